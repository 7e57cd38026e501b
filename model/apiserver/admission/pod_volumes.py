"""Volumes that the API server of a complete cluster adds to a new pod, or marks on it.

The token volume is part of the ServiceAccount plugin (``plugin/pkg/admission/serviceaccount``).
"""

from __future__ import annotations

from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.config import ROOT_CA_CONFIG_MAP
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.meta import with_annotation
from wavetank.model.api.pod import MIRROR_ANNOTATION, Container, Pod
from wavetank.model.api.untyped_fields import enumerate_list_field, string_field
from wavetank.model.api.volume_attachment import EPHEMERAL_CLAIMS_ANNOTATION
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.admission.service_account import admit_service_account
from wavetank.model.apiserver.effects import GetFromCache, Subroutine
from wavetank.model.apiserver.requests import Response
from wavetank.model.evolve import evolve

TOKEN_MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
_TOKEN_VOLUME_PREFIX = "kube-api-access-"
_TOKEN_VOLUME_NAME = f"{_TOKEN_VOLUME_PREFIX}wvtnk"
"""The name of the token volume. A real one ends in five random characters."""

_NAMESPACE_FIELD_REF = {"apiVersion": "v1", "fieldPath": "metadata.namespace"}
_TOKEN_VOLUME_SOURCES = (
    {"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
    {"configMap": {"name": ROOT_CA_CONFIG_MAP, "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
    {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": _NAMESPACE_FIELD_REF}]}},
)
_TOKEN_VOLUME: UntypedFields = freeze(
    {
        "name": _TOKEN_VOLUME_NAME,
        "projected": {"defaultMode": 0o644, "sources": [*_TOKEN_VOLUME_SOURCES]},
    }
)
_TOKEN_VOLUME_MOUNT: UntypedFields = freeze(
    {"name": _TOKEN_VOLUME_NAME, "readOnly": True, "mountPath": TOKEN_MOUNT_PATH}
)


def admit_service_account_token(about: AdmissionAttributes) -> Subroutine:
    """Return the pod with its service account and token volume, or a rejection.

    A namespace without a ``default`` account is exempt: its controller is off or has not run.
    """
    namespace = about.obj.metadata.namespace
    if (yield GetFromCache(ServiceAccount.kind, f"{namespace}/default")) is None:
        return about.obj
    pod = yield from admit_service_account(about)
    if isinstance(pod, Response) or MIRROR_ANNOTATION in pod.metadata.annotations:
        return pod
    name = pod.spec.rest["serviceAccountName"]
    account = yield GetFromCache(ServiceAccount.kind, f"{namespace}/{name}")
    by_default = account is None or account.obj.rest.get("automountServiceAccountToken", True)
    is_mounted = pod.spec.rest.get("automountServiceAccountToken", by_default)
    return _with_token_volume(pod) if is_mounted else pod


def _with_token_volume(pod: Pod) -> Pod:
    spec = pod.spec
    volumes = spec.rest.get("volumes") or ()
    names = (string_field(each, "name") for each in volumes)
    existing_name = next((name for name in names if name.startswith(_TOKEN_VOLUME_PREFIX)), "")
    mount = _TOKEN_VOLUME_MOUNT.set("name", existing_name) if existing_name else _TOKEN_VOLUME_MOUNT

    def mounted(container: Container) -> Container:
        mounts = container.rest.get("volumeMounts") or ()
        if any(each.get("mountPath") == TOKEN_MOUNT_PATH for each in mounts):
            return container
        return evolve(container, rest=container.rest.set("volumeMounts", (*mounts, mount)))

    init_containers = tuple(map(mounted, spec.init_containers))
    containers = tuple(map(mounted, spec.containers))
    if (init_containers, containers) == (spec.init_containers, spec.containers):
        return pod
    rest = spec.rest if existing_name else spec.rest.set("volumes", (*volumes, _TOKEN_VOLUME))
    return evolve(
        pod, spec=evolve(spec, init_containers=init_containers, containers=containers, rest=rest)
    )


def mark_ephemeral_claims(pod: Pod) -> Pod:
    """Return the pod marked as needing claims, if it has generic ephemeral volumes."""
    if not any("ephemeral" in each for _, each in enumerate_list_field(pod.spec.rest, "volumes")):
        return pod
    return with_annotation(pod, EPHEMERAL_CLAIMS_ANNOTATION, "true")
