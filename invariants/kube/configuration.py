"""What must hold of ConfigMaps and Secrets that pods have in their volumes.

Source: Kubernetes documentation (ConfigMaps: mounted ConfigMaps are updated automatically), and
``kubernetes_invariants`` names in brackets. Rules of this file: which version a pod goes by is on
its machine; no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import always, eventually
from wavetank.invariants.kube.kubelet.pod_dependencies import sees_single_files
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import counts
from wavetank.invariants.kube.views import machines
from wavetank.invariants.kube.wellness import has_key, needs_of_volumes
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.machine import Sandbox


def _mounting(plane: ControlPlane) -> Iterator[tuple[str, Sandbox, Pod]]:
    """(node, what runs, pod) of the pods that have something of the sort in their volumes."""
    for node, machine in plane.machines.items():
        for sandbox in machine.pods.values():
            pod = plane.object(Pod.kind, sandbox.key) if sandbox.mounted else None
            if pod is not None and pod.metadata.uid == sandbox.uid and counts(pod):
                yield node, sandbox, pod


@eventually(
    "kube", source="Kubernetes documentation: ConfigMaps, volumes [CM-1]", within=rounds_to_rest
)
def mounted_configuration_is_followed(plane: ControlPlane) -> Iterator[str]:
    """What is in a pod's volumes is the newest version of the object that they are filled from."""
    for node, sandbox, pod in _mounting(plane):
        needs = needs_of_volumes(pod.spec)
        space = pod.metadata.namespace
        if not all(has_key(plane, kind, space, of, key) for kind, of, key in needs):
            continue  # a volume that cannot be filled stays as it was
        for name, version in sandbox.mounted.items() if not sees_single_files(pod) else ():
            now = plane.store.get(store_key(*name.split(" ", 1)))
            if now is not None and now.mod_revision != version:
                yield (
                    f"pod {sandbox.key} on {node} has {name} as of {version}, and it is of "
                    f"{now.mod_revision} by now"
                )


@always(
    "kube",
    source="Kubernetes documentation: ConfigMaps, volumes [CM-1]",
    when=machines,
    anomaly="H14",
)
def replicas_have_one_configuration(plane: ControlPlane) -> Iterator[str]:
    """The pods of one owner have the same version of everything in their volumes."""
    seen: dict[tuple[str, str], tuple[int, str]] = {}
    for node, sandbox, pod in _mounting(plane):
        owner = controller_of(pod)
        for name, version in sandbox.mounted.items() if owner is not None else ():
            uid = "" if owner is None else owner.uid
            there = seen.setdefault((uid, name), (version, f"{sandbox.key} on {node}"))
            if there[0] != version:
                yield (
                    f"pod {sandbox.key} on {node} has {name} as of {version}, and pod {there[1]} "
                    f"as of {there[0]}"
                )
