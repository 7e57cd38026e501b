"""Containers start with what they need, and see it change where they should.

Sources: Kubernetes documentation (ConfigMaps; Secrets; Volumes; Images), and
``kubernetes_invariants`` names in brackets. Rules of this file: what a pod needs is read from its
spec anew; machines are looked at, and no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.back_offs import begun
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.probing import container_of
from wavetank.invariants.kube.terminations import known_pod
from wavetank.invariants.kube.views import machines
from wavetank.invariants.kube.wellness import needs_of
from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.world import Action


@transition(
    "kube", source="Kubernetes documentation: ConfigMaps; Secrets; Images; Volumes", when=machines
)
def containers_start_with_what_they_need(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """Its image, what its environment and its pod's volumes are made of, and attached disks."""
    for node, sandbox, run, _ in begun(before, after):
        pod = known_pod(after, node, sandbox)
        container = None if pod is None else container_of(pod, run.name)
        if pod is None or container is None:
            continue
        name = f"container {run.name} of {sandbox.key}"
        if container.image in after.config.missing_images:
            yield f"{name} runs, and nobody has its image {container.image}"
        space = pod.metadata.namespace
        bare = evolve(pod.spec, init_containers=(), containers=())
        own = evolve(
            pod.spec, init_containers=(), containers=(container,), rest=type(container.rest)()
        )
        for spec, has in ((bare, sandbox.mounted), (own, run.given)):
            for kind, wanted, key in needs_of(spec):
                read = f"{kind} {space}/{wanted}"
                if read in after.config.granted:
                    continue
                if read not in has:
                    yield f"{name} runs without {read}"
                    continue
                there = after.store.keys.get(store_key(kind, f"{space}/{wanted}"))
                if not key or there is None or there.mod_revision != has[read]:
                    continue
                if key not in {*there.value.data, *(there.value.rest.get("binaryData") or ())}:
                    yield f"{name} runs without {key} of {read}"
        claims = sum(1 for _ in _claims(pod.spec))
        if after.machines[node].attaches and len(sandbox.volumes) != claims:
            yield f"{name} runs with {len(sandbox.volumes)} of its {claims} volumes"


def _claims(spec: PodSpec) -> Iterator[str]:
    for volume in (spec.rest.get("volumes") or ()) if spec.rest else ():
        if volume.get("persistentVolumeClaim"):
            yield volume["persistentVolumeClaim"]["claimName"]


@eventually(
    "kube",
    source="Kubernetes documentation: ConfigMaps, mounted ones are updated [CM-1]",
    within=rounds_to_rest,
)
def mounted_config_is_that_of_the_api(plane: ControlPlane) -> Iterator[str]:
    """What a pod has in its volumes becomes what the API has, where it sees whole volumes."""
    for node, machine in plane.machines.items():
        for sandbox in machine.pods.values():
            pod = known_pod(plane, node, sandbox) if sandbox.mounted else None
            if pod is None or sandbox.state != "running" or _sees_single_files(pod):
                continue
            for name, version in sandbox.mounted.items():
                kind, _, key = name.partition(" ")
                found = plane.store.keys.get(store_key(kind, key))
                if found is not None and found.mod_revision != version:
                    yield f"{sandbox.key} has {name} as of {version}, it is of {found.mod_revision}"


def _sees_single_files(pod: Pod) -> bool:
    both = (*pod.spec.init_containers, *pod.spec.containers)
    mounts = [mount for each in both for mount in each.rest.get("volumeMounts") or ()]
    return any(each.get("subPath") for each in mounts)
