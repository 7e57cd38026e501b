"""Constants and small functions of release 07ac9cd9 that present tables have replaced."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from wavetank.model.api import pod_requests
from wavetank.model.api.kinds import kind_by_name, validate_object
from wavetank.model.api.meta import KubeObject, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.client.flags import FLAG_DEFAULTS
from wavetank.model.client.view import View

REPLACEMENTS = {
    "LAYERS": "wavetank.core.models.huntable_model_names",
    "GRACE_SECONDS": 'View.flag("node-monitor-grace-period")',
    "plural": "wavetank.model.api.kinds.kind_by_name",
    "pods_of": "View.managed_by",
    "replica_sets_of": "View.managed_by",
    "requests_of": "wavetank.model.api.pod_requests.effective_requests",
    "validation_error": "wavetank.model.api.kinds.validate_object",
}

LAYERS = ("raft", "etcd", "kube", "full")
WITH_CONTROLLERS = ("kube", "full")
GRACE_SECONDS = FLAG_DEFAULTS["node-monitor-grace-period"]
PLACES = ("position", "number")  # of c07ea808: the action fields that it could not read
Plain = str | int | bool | None


def plural(kind: str) -> str:
    """Return the resource name of a kind: ``pods`` for ``Pod``."""
    return kind_by_name(kind).plural


def is_trace_file(path: Path) -> bool:
    """Return whether a JSON file declares itself a trace, or is too damaged to tell."""
    try:
        text = path.read_text(encoding="utf-8")
    except (OSError, UnicodeDecodeError):
        return True
    return "wavetank trace" in text[:400] or not text.rstrip().endswith(("}", "]"))


def requests_of(pod: Pod) -> Mapping[str, int]:
    """Return the total resource requests of a pod."""
    return pod_requests.effective_requests(pod.spec)


def pods_of(view: View, rs: ReplicaSet) -> list[Pod]:
    """Return the cached pods that a ReplicaSet controls."""
    return list(view.managed_by(Pod, rs.metadata.uid))


def replica_sets_of(view: View, deployment: Deployment) -> list[ReplicaSet]:
    """Return the cached ReplicaSets that a Deployment controls and that remain, oldest first."""
    owned = (
        rs for rs in view.managed_by(ReplicaSet, deployment.metadata.uid) if not is_deleting(rs)
    )
    return sorted(owned, key=lambda rs: (rs.metadata.creation_timestamp, rs.metadata.name))


def validation_error(obj: KubeObject) -> str | None:
    """Return the first reason why an object is invalid, or None."""
    return next((f"{cause.field}: {cause.message}" for cause in validate_object(obj)), None)
