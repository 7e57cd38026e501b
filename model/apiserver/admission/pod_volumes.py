"""Volumes that the API server of a complete cluster adds to a new pod, or marks on it.

The token volume is part of the ServiceAccount plugin (``plugin/pkg/admission/serviceaccount``).
"""

from __future__ import annotations

from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.config import ROOT_CA
from wavetank.model.api.ephemeral_containers import MIRROR
from wavetank.model.api.json_mapping import Rest, freeze
from wavetank.model.api.pod import Container, Pod
from wavetank.model.api.untyped_fields import items_of, text_of
from wavetank.model.api.volume_attachment import EPHEMERAL_CLAIMS
from wavetank.model.apiserver.admission.attributes import About
from wavetank.model.apiserver.admission.service_account import with_account
from wavetank.model.apiserver.effects import FromCache, Part
from wavetank.model.apiserver.requests import Response
from wavetank.model.evolve import evolve

TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
_PREFIX = "kube-api-access-"
_NAME = f"{_PREFIX}wvtnk"
"""The name of the token volume. A real one ends in five random characters."""

_NAMESPACE = {"apiVersion": "v1", "fieldPath": "metadata.namespace"}
_SOURCES = (
    {"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
    {"configMap": {"name": ROOT_CA, "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
    {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": _NAMESPACE}]}},
)
_VOLUME: Rest = freeze({"name": _NAME, "projected": {"defaultMode": 0o644, "sources": [*_SOURCES]}})
_MOUNT: Rest = freeze({"name": _NAME, "readOnly": True, "mountPath": TOKEN_PATH})


def with_account_and_token(about: About) -> Part:
    """Return the pod with its service account and token volume, or a rejection.

    A namespace without a ``default`` account is exempt: its controller is off or has not run.
    """
    namespace = about.obj.metadata.namespace
    if (yield FromCache(ServiceAccount.kind, f"{namespace}/default")) is None:
        return about.obj
    pod = yield from with_account(about)
    if isinstance(pod, Response) or MIRROR in pod.metadata.annotations:
        return pod
    name = pod.spec.rest["serviceAccountName"]
    account = yield FromCache(ServiceAccount.kind, f"{namespace}/{name}")
    by_default = account is None or account.obj.rest.get("automountServiceAccountToken", True)
    is_mounted = pod.spec.rest.get("automountServiceAccountToken", by_default)
    return _with_token(pod) if is_mounted else pod


def _with_token(pod: Pod) -> Pod:
    spec = pod.spec
    volumes = spec.rest.get("volumes") or ()
    names = (text_of(each, "name") for each in volumes)
    existing = next((name for name in names if name.startswith(_PREFIX)), "")
    mount = _MOUNT.set("name", existing) if existing else _MOUNT

    def mounted(container: Container) -> Container:
        mounts = container.rest.get("volumeMounts") or ()
        if any(each.get("mountPath") == TOKEN_PATH for each in mounts):
            return container
        return evolve(container, rest=container.rest.set("volumeMounts", (*mounts, mount)))

    inits, mains = tuple(map(mounted, spec.init_containers)), tuple(map(mounted, spec.containers))
    if (inits, mains) == (spec.init_containers, spec.containers):
        return pod
    rest = spec.rest if existing else spec.rest.set("volumes", (*volumes, _VOLUME))
    return evolve(pod, spec=evolve(spec, init_containers=inits, containers=mains, rest=rest))


def with_ephemeral_claims(pod: Pod) -> Pod:
    """Return the pod marked as needing claims, if it has generic ephemeral volumes."""
    if not any("ephemeral" in each for _, each in items_of(pod.spec.rest, "volumes")):
        return pod
    annotations = pod.metadata.annotations.set(EPHEMERAL_CLAIMS, "true")
    return evolve(pod, metadata=evolve(pod.metadata, annotations=annotations))
