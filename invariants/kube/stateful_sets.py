"""What Kubernetes promises of StatefulSets: one pod of each name, in order, one after the other.

Sources: the documentation of StatefulSets, and ``kubernetes_invariants`` names in brackets. Rules
of this file: an order is held against what the controller saw, the end against the cluster.
Whether a pod is up, and which it should be, is said here anew.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.claims import claimed_by
from wavetank.invariants.kube.letting_in import bounds
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_been_ready_for, is_ready
from wavetank.invariants.kube.room import can_be_ready
from wavetank.invariants.kube.unwoken import Unwoken, unwoken
from wavetank.invariants.kube.wellness import stay_well
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent

CONTROLLER = "statefulset-controller"


def _number(name: str) -> int:
    digits = name.rpartition("-")[2]
    return int(digits) if digits.isdecimal() else -1


def _pods(view: View, owner: StatefulSet) -> Mapping[int, Pod]:
    """The pods that bear its name, by number."""
    name = str(owner.metadata.name)
    return {
        _number(pod.metadata.name): pod
        for pod in view.list(Pod, owner.metadata.namespace)
        if pod.metadata.name.rpartition("-")[0] == name
    }


def _is_up(pod: Pod | None, owner: StatefulSet, now: int) -> bool:
    """Whether the pod runs, stays, and has been ready for as long as the StatefulSet asks."""
    if pod is None or is_deleting(pod) or pod.status.phase != "Running" or not is_ready(pod):
        return False
    return has_been_ready_for(pod, owner.spec.min_ready_seconds, now)


@history(
    "kube",
    source="StatefulSet documentation: deployment and scaling guarantees [STS-2]",
    sees=(Asked,),
    by=(CONTROLLER,),
)
def stateful_pods_come_and_go_in_order(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """With OrderedReady a pod comes when all before it are up, and goes when none is behind it."""
    if seen.process != CONTROLLER or not isinstance(seen.request, Create | Delete):
        return
    owner = seen.view.get(StatefulSet, str(seen.key))
    if owner is None or owner.spec.pod_management_policy == "Parallel":
        return
    pods, first = _pods(seen.view, owner), owner.spec.start
    if isinstance(seen.request, Create):
        if not isinstance(seen.request.obj, Pod):
            return
        number = _number(seen.request.obj.metadata.name)
        for before in range(first, number):
            if not _is_up(pods.get(before), owner, seen.view.now):
                yield f"{seen.sentence()}, though {owner.metadata.name}-{before} is not up"
    elif seen.request.kind == Pod.kind:
        number = _number(seen.request.key)
        owned = seen.view.managed_by(Pod, owner.metadata.uid)
        own = [pod for pod in owned if selects(owner.spec.selector, pod.metadata.labels)]
        behind = [each for each, pod in pods.items() if each > number and pod in own]
        if behind and number >= first + owner.spec.replicas:
            yield f"{seen.sentence()}, though {owner.metadata.name}-{max(behind)} is still there"


@history(
    "kube",
    source="StatefulSet documentation: rolling updates, partitions, maxUnavailable [STS-3]",
    start=(),
    sees=(ReconcileBegan, Asked),
    by=(CONTROLLER,),
)
def stateful_pods_are_replaced_from_the_top(
    gone: tuple[int, ...], seen: ReconcileBegan | Asked
) -> Generator[str, None, tuple[int, ...]]:
    """An update replaces pods from the highest number down to the partition.

    While as many as may be are not up, it replaces none that is.
    """
    if seen.process != CONTROLLER:
        return gone
    if isinstance(seen, ReconcileBegan):
        return ()
    request = seen.request
    owner = seen.view.get(StatefulSet, str(seen.key))
    if owner is None or not isinstance(request, Delete) or request.kind != Pod.kind:
        return gone
    spec, number, pods = owner.spec, _number(request.key), _pods(seen.view, owner)
    wanted = range(spec.start, spec.start + spec.replicas)
    pod = pods.get(number)
    if pod is None or number not in wanted or pod.status.phase in ("Failed", "Succeeded"):
        return gone
    update = spec.update_strategy.rolling_update
    if update is not None and number < spec.start + update.partition:
        yield f"{seen.sentence()}, though the partition begins at {spec.start + update.partition}"
    version = "controller-revision-hash"
    for other, there in pods.items():
        same = there.metadata.labels.get(version) == pod.metadata.labels.get(version)
        manager = controller_of(there)
        is_its = manager is None or manager.uid == owner.metadata.uid
        stays = is_its and other not in gone and not is_deleting(there)
        if other in wanted and other > number and same and stays:
            yield f"{seen.sentence()}, though {there.metadata.name} is as old"
    now = seen.view.now
    down = [each for each in wanted if each in gone or not _is_up(pods.get(each), owner, now)]
    most = _most_down(owner)
    if number not in down and len(down) >= most:
        yield f"{seen.sentence()}: {len(down)} of them are not up already, {most} may be"
    return (*gone, number)


def _most_down(owner: StatefulSet) -> int:
    """How many pods an update may take down at once."""
    update = owner.spec.update_strategy.rolling_update
    said = None if update is None else update.max_unavailable
    if isinstance(said, str):
        said = owner.spec.replicas * int(said.removesuffix("%")) // 100
    return max(said or 1, 1)


@eventually(
    "kube", source="StatefulSet documentation [STS-LIVE]", within=rounds_to_rest, ghosts=(unwoken,)
)
def stateful_sets_converge(plane: ControlPlane, asleep: Unwoken = frozenset()) -> Iterator[str]:
    """A StatefulSet has one pod of each number, of its template, and no others.

    Where a version that never becomes ready was in between, users have to delete its pods
    (anomaly C1); where a pod has waited for its old claim to go, they have to wake the controller
    (anomaly C10).
    """
    for owner in plane.objects(StatefulSet.kind):
        if (CONTROLLER, key_of(owner)) in asleep:
            continue
        pods, space = _of(plane, owner), owner.metadata.namespace
        if owner.spec.volume_claim_templates and bounds(plane, space, ".storage", "claims"):
            continue
        if all(
            stay_well(plane, pod.spec, pod.metadata.namespace) for pod in pods.values()
        ) and not _may_have_waited_for_a_claim(plane, owner):
            yield from _what_is_missing(plane, owner)


@eventually(
    "kube",
    source="pkg/controller/statefulset/stateful_set.go: no event of a claim is handled; KEP-1847",
    within=rounds_to_rest,
    anomaly="C10",
)
def a_pod_comes_once_its_old_claim_is_gone(plane: ControlPlane) -> Iterator[str]:
    """A StatefulSet that is scaled down and up again has all its pods, its old claims or not."""
    for owner in plane.objects(StatefulSet.kind):
        if _may_have_waited_for_a_claim(plane, owner):
            yield from _what_is_missing(plane, owner)


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 67250",
    within=rounds_to_rest,
    anomaly="C1",
)
def a_mended_stateful_set_recovers(plane: ControlPlane) -> Iterator[str]:
    """A StatefulSet comes to a good version also after a bad one."""
    for owner in plane.objects(StatefulSet.kind):
        yield from _what_is_missing(plane, owner)


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 128529; StatefulSet documentation: partitions",
    within=rounds_to_rest,
    anomaly="C6",
)
def a_partition_is_an_ordinal(plane: ControlPlane) -> Iterator[str]:
    """An update reaches all pods whose number is the partition or greater."""
    for owner in plane.objects(StatefulSet.kind):
        update = owner.spec.update_strategy.rolling_update
        if update is None or is_deleting(owner) or not can_be_ready(plane, owner):
            continue
        images = [container.image for container in owner.spec.template.spec.containers]
        for number, pod in _of(plane, owner).items():
            if number >= update.partition and [c.image for c in pod.spec.containers] != images:
                yield f"pod {key_of(pod)} is of an old version: the partition is {update.partition}"


def _of(plane: ControlPlane, owner: StatefulSet) -> dict[int, Pod]:
    """Its pods that have not ended, by number."""
    uid = owner.metadata.uid
    return {
        _number(pod.metadata.name): pod
        for pod in plane.objects(Pod.kind)
        if any(each.uid == uid for each in pod.metadata.owner_references)
    }


def _may_have_waited_for_a_claim(plane: ControlPlane, owner: StatefulSet) -> bool:
    """Whether a pod is missing with its claims, and claims go with pods that are too many.

    So it looks when the claims of the pod before it went after the controller had last looked.
    """
    spec, name, namespace = owner.spec, owner.metadata.name, owner.metadata.namespace
    templates = [str(each["metadata"]["name"]) for each in spec.volume_claim_templates]
    if not templates or spec.persistent_volume_claim_retention_policy.when_scaled != "Delete":
        return False
    pods = _of(plane, owner)
    claims = {key_of(claim) for claim in plane.objects(PersistentVolumeClaim.kind)}
    return any(
        number not in pods
        and not any(f"{namespace}/{each}-{name}-{number}" in claims for each in templates)
        for number in range(spec.start, spec.start + spec.replicas)
    )


def _lacks_a_class(plane: ControlPlane, owner: StatefulSet) -> bool:
    """Whether a pod waits for a volume that nobody makes: the StorageClass of its claim is gone."""
    if not owner.spec.volume_claim_templates:
        return False
    if not any(machine.attaches for machine in plane.machines.values()):
        return False  # pods start whether or not their claims are bound
    spec, name, namespace = owner.spec, owner.metadata.name, owner.metadata.namespace
    for template in spec.volume_claim_templates:
        for number in range(spec.start, spec.start + spec.replicas):
            key = f"{namespace}/{template['metadata']['name']}-{name}-{number}"
            claim = plane.object(PersistentVolumeClaim.kind, key)
            if claim is None or claim.status.phase == "Bound":
                continue
            wanted = claim.spec.storage_class_name
            if wanted and plane.object(StorageClass.kind, wanted) is None:
                return True
    return False


def _volumes_missing(owner: StatefulSet, pod: Pod) -> Iterator[str]:
    """The claims of the StatefulSet that the pod has no volume for: it was another's."""
    there = {
        (each.get("persistentVolumeClaim") or {}).get("claimName")
        for each in pod.spec.rest.get("volumes") or ()
    }
    for template in owner.spec.volume_claim_templates:
        name = f"{template['metadata']['name']}-{pod.metadata.name}"
        if name not in there:
            yield name


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 141876",
    within=rounds_to_rest,
    anomaly="C9",
)
def an_adopted_pod_gets_its_volumes(plane: ControlPlane) -> Iterator[str]:
    """A pod that a StatefulSet has taken in comes to have the claims that it wants."""
    for owner in plane.objects(StatefulSet.kind):
        for pod in _of(plane, owner).values() if can_be_ready(plane, owner) else ():
            for name in _volumes_missing(owner, pod):
                yield f"pod {key_of(pod)} has no volume for the claim {name}"


def _is_taken(plane: ControlPlane, owner: StatefulSet, number: int) -> bool:
    """Whether a pod that is not its own bears the name: then it has to wait for that to go."""
    key = f"{owner.metadata.namespace}/{owner.metadata.name}-{number}"
    return plane.object(Pod.kind, key) is not None


def _what_is_missing(plane: ControlPlane, owner: StatefulSet) -> Iterator[str]:
    if is_deleting(owner) or not can_be_ready(plane, owner) or _lacks_a_class(plane, owner):
        return
    spec, pods = owner.spec, _of(plane, owner)
    wanted = range(spec.start, spec.start + spec.replicas)
    if any(_is_taken(plane, owner, number) for number in wanted if number not in pods):
        return
    if any(True for pod in pods.values() for _ in _volumes_missing(owner, pod)):
        return
    images = [container.image for container in spec.template.spec.containers]
    update = spec.update_strategy.rolling_update
    updated_from = spec.start + (spec.replicas if update is None else update.partition)
    for number in wanted:
        pod = pods.get(number)
        if pod is None:
            yield f"StatefulSet {key_of(owner)} has no pod {owner.metadata.name}-{number}"
        elif number >= updated_from and [c.image for c in pod.spec.containers] != images:
            yield f"pod {key_of(pod)} is still of an old version"
    for number in sorted(pods.keys() - set(wanted)):
        yield f"pod {key_of(pods[number])} is one too many"
    if owner.status.replicas != len(pods):
        yield f"StatefulSet {key_of(owner)} tells of {owner.status.replicas} pods, not {len(pods)}"


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ApiEvent, Asked))
def lost_claims(
    keys: frozenset[str], before: ControlPlane, seen: ApiEvent | Asked, after: ControlPlane
) -> frozenset[str]:
    """The claims that were not made again since they went with a StatefulSet, or with a pod of
    which the controller's cache showed nothing when it made the next."""
    if isinstance(seen, Asked):
        return keys.union(_taken_to_stay(after, seen)) if seen.process == CONTROLLER else keys
    if seen.kind != PersistentVolumeClaim.kind:
        return keys
    if seen.verb == "deleted" and _goes_with(seen.before, StatefulSet.kind):
        return keys | {seen.key}
    return keys - {seen.key} if seen.verb == "created" else keys


def _taken_to_stay(plane: ControlPlane, seen: Asked) -> Iterator[str]:
    pod = seen.request.obj if isinstance(seen.request, Create) else None
    for key in claimed_by(pod) if isinstance(pod, Pod) else ():
        shown = seen.view.get(PersistentVolumeClaim, key)
        there = plane.object(PersistentVolumeClaim.kind, key)
        seems_to_stay = shown is not None and not _goes_with(shown, Pod.kind)
        if seems_to_stay and (there is None or _goes_with(there, Pod.kind)):
            yield key


def _goes_with(claim: PersistentVolumeClaim, kind: str) -> bool:
    return any(each.kind == kind for each in claim.metadata.owner_references)


@eventually(
    "kube",
    source="kubernetes/kubernetes issues 74374 and 89910; StatefulSet documentation: stable "
    "storage [STS-4, STS-LIVE]",
    within=rounds_to_rest,
    ghosts=(lost_claims,),
)
def stateful_pods_have_their_claims(plane: ControlPlane, gone: frozenset[str]) -> Iterator[str]:
    """The claims that a StatefulSet's pod has been given are there.

    Who deletes one of a pod that runs takes it away until the pod is made anew. So does the
    collector, with the claims of an earlier set of the same name, or unseen, of an earlier pod.
    """
    configured = {key_of(obj) for obj in (*plane.config.objects, *plane.config.edits)}
    for owner in plane.objects(StatefulSet.kind):
        names = [str(each["metadata"]["name"]) for each in owner.spec.volume_claim_templates]
        for pod in _of(plane, owner).values() if names and not is_deleting(owner) else ():
            for name in names:
                key = f"{pod.metadata.namespace}/{name}-{pod.metadata.name}"
                is_there = plane.object(PersistentVolumeClaim.kind, key) is not None
                if not is_there and key not in configured | gone and not is_deleting(pod):
                    yield f"pod {key_of(pod)} is there, and its claim {key} is not"
