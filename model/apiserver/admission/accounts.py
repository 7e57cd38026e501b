"""ServiceAccount: a pod runs as an account of its namespace, which has to be there.

Models ``plugin/pkg/admission/serviceaccount``. Left out: the volume with the account's token, and
accounts that allow only secrets that they list.
"""

from __future__ import annotations

from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.admission.about import CREATE, About
from wavetank.model.apiserver.asks import FromCache, Part, read
from wavetank.model.evolve import evolve

_MIRROR = "kubernetes.io/config.mirror"


def with_account(about: About) -> Part:
    """The pod with the name of its account, or why it is refused."""
    pod: Pod = about.obj
    if about.operation != CREATE or _MIRROR in pod.metadata.annotations:
        return pod
    rest, namespace = pod.spec.rest, pod.metadata.namespace
    name = rest.get("serviceAccountName") or "default"
    key = f"{namespace}/{name}"
    cached = yield FromCache(ServiceAccount.kind, key)
    found = cached or (yield from read(store_key(ServiceAccount.kind, key)))
    if found is None:
        return about.refused(
            f'error looking up service account {key}: serviceaccount "{name}" not found'
        )
    account: ServiceAccount = found.obj if cached else found.value
    rest = rest.set("serviceAccountName", name)  # its older name is told, and never stored
    secrets = account.rest.get("imagePullSecrets")
    if secrets and not rest.get("imagePullSecrets"):
        rest = rest.set("imagePullSecrets", secrets)
    return evolve(pod, spec=evolve(pod.spec, rest=rest))
