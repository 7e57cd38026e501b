"""ServiceAccount: a pod runs as an account of its namespace, which has to be there.

Models ``plugin/pkg/admission/serviceaccount``. Left out: the volume with the account's token, and
accounts that allow only secrets that they list.
"""

from __future__ import annotations

from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.ephemeral_containers import MIRROR
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.admission.about import About, looked_up
from wavetank.model.apiserver.asks import Part
from wavetank.model.evolve import evolve


def with_account(about: About) -> Part:
    """The pod with the name of its account, or why it is refused."""
    pod: Pod = about.obj
    rest, namespace = pod.spec.rest, pod.metadata.namespace
    if MIRROR in pod.metadata.annotations:
        names_one = "serviceAccountName" in rest
        return (
            about.refused("a mirror pod may not reference service accounts") if names_one else pod
        )
    name = rest.get("serviceAccountName") or "default"
    key = f"{namespace}/{name}"
    account: ServiceAccount | None = yield from looked_up(ServiceAccount.kind, key)
    if account is None:
        return about.refused(
            f'error looking up service account {key}: serviceaccount "{name}" not found'
        )
    rest = rest.set("serviceAccountName", name)  # its older name is told, and never stored
    secrets = account.rest.get("imagePullSecrets")
    if secrets and not rest.get("imagePullSecrets"):
        rest = rest.set("imagePullSecrets", secrets)
    return evolve(pod, spec=evolve(pod.spec, rest=rest))
