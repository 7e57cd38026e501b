"""Containers start with what they need, and see it change where they should.

Sources: Kubernetes documentation (ConfigMaps; Secrets; Volumes; Images), and
``kubernetes_invariants`` names in brackets. Rules of this file: what a pod needs is read from its
spec anew; machines are looked at, and no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.kubelet.container_restarts import begun
from wavetank.invariants.kube.kubelet.termination import known_pod
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.probing import container_of
from wavetank.invariants.kube.views import machines
from wavetank.invariants.kube.wellness import (
    has_key,
    needs_of,
    needs_of_environments,
    needs_of_volumes,
)
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.apiserver.requests import Delete, Get
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Action

MIRROR = "kubernetes.io/config.mirror"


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
        shared, own = needs_of_volumes(pod.spec), needs_of_environments(container)
        for needs, has in ((shared, sandbox.mounted), (own, run.given)):
            for kind, wanted, key in needs:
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


def sees_single_files(pod: Pod) -> bool:
    """Whether it has some volume by ``subPath`` alone."""
    both = (*pod.spec.init_containers, *pod.spec.containers)
    mounts = [mount for each in both for mount in each.rest.get("volumeMounts") or ()]
    whole = {each.get("name") for each in mounts if not each.get("subPath")}
    return any(each.get("name") not in whole for each in mounts)


@eventually(
    "kube", source="Kubernetes documentation: ConfigMaps; Secrets [KUB-5]", within=rounds_to_rest
)
def who_has_what_it_needs_starts(plane: ControlPlane) -> Iterator[str]:
    """A container is held up only while its pod lacks an image, or a ConfigMap, a Secret or a key
    that is not optional. Claims are left to ``volumes_find_their_places``."""
    for node, machine in plane.machines.items():
        for sandbox in machine.pods.values():
            held = [run for run in sandbox.containers if run.held_up_by]
            pod = known_pod(plane, node, sandbox) if held and sandbox.state == "running" else None
            if pod is None or any(_claims(pod.spec)):
                continue
            space, containers = (
                pod.metadata.namespace,
                pod.spec.init_containers + pod.spec.containers,
            )
            if all(each.image not in plane.config.missing_images for each in containers) and all(
                f"{kind} {space}/{name}" in plane.config.granted
                or has_key(plane, kind, space, name, key)
                for kind, name, key in needs_of(pod.spec)
            ):
                yield f"{sandbox.key} has all that it needs, and waits: {held[0].held_up_by}"


@transition(
    "kube",
    source="Kubernetes documentation: ConfigMaps, subPath; Static Pods [CM-1]",
    sees=(Asked,),
    by=("kubelet-",),
)
def kubelets_ask_for_a_reason(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A kubelet deletes no pod that is well and wanted, be it a mirror; and it does not read again
    what running containers have only by ``subPath``."""
    for seen in observed:
        request = seen.request
        if isinstance(request, Delete):
            pod = seen.view.get(Pod, request.key)
            files = after.machines[seen.process[8:]].static
            uid = next((each.metadata.uid for each in files if key_of(each) == request.key), None)
            is_own = pod and uid in (None, pod.metadata.annotations.get(MIRROR))
            if pod and is_own and not is_deleting(pod) and not has_ended(pod):
                yield f"{seen.sentence()}, and nobody wants it to go"
        elif isinstance(request, Get) and request.kind in ("ConfigMap", "Secret"):
            pod = seen.view.get(Pod, str(seen.key))
            if pod and len(pod.spec.rest.get("volumes") or ()) == 1 and sees_single_files(pod):
                sandbox = after.machines[pod.spec.node_name].pods.get(pod.metadata.uid)
                if sandbox and all(run.state == "running" for run in sandbox.containers):
                    yield f"{seen.sentence()}, which {sandbox.key} has by subPath alone"
