"""StatefulSets: pod identity, ordering, rolling updates, claims, status and convergence.

Source: Kubernetes documentation (StatefulSets). Requests are compared with the controller's cache,
and convergence with the stored state. A pod is *available* if it is running, not terminating, and
has been ready for minReadySeconds.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.oracle.admission import has_quota_on
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.missed_events import MissedKeys, unwoken
from wavetank.invariants.kube.oracle.names import (
    REVISION_HASH_LABEL,
    SCHEDULER_PROCESS,
    STATEFUL_SET_CONTROLLER,
)
from wavetank.invariants.kube.oracle.ownership import (
    created_dependent,
    has_orphans,
    selected_dependents,
)
from wavetank.invariants.kube.oracle.pod_health import can_be_ready, stays_healthy
from wavetank.invariants.kube.oracle.pods import has_been_ready_for, is_ready
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.kube.oracle.status_updates import (
    cached_status,
    find_status_mismatches,
    status_update_of,
)
from wavetank.invariants.kube.oracle.volumes import claim_keys
from wavetank.invariants.plurals import format_count
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent


def _ordinal(name: str) -> int:
    digits = name.rpartition("-")[2]
    return int(digits) if digits.isdecimal() else -1


def _cached_pods(view: View, owner: StatefulSet) -> Mapping[int, Pod]:
    """Return the cached pods that are named after the StatefulSet, by ordinal."""
    name = str(owner.metadata.name)
    return {
        _ordinal(pod.metadata.name): pod
        for pod in view.list(Pod, owner.metadata.namespace)
        if pod.metadata.name.rpartition("-")[0] == name
    }


def _owned_pods(plane: ControlPlane, owner: StatefulSet) -> dict[int, Pod]:
    """Return the stored pods that the StatefulSet owns, by ordinal."""
    uid = owner.metadata.uid
    return {
        _ordinal(pod.metadata.name): pod
        for pod in plane.objects(Pod.kind)
        if any(each.uid == uid for each in pod.metadata.owner_references)
    }


def _is_available(pod: Pod | None, owner: StatefulSet, now: int) -> bool:
    """Return whether the pod is running, not terminating, and ready for minReadySeconds."""
    if pod is None or is_deleting(pod) or pod.status.phase != "Running" or not is_ready(pod):
        return False
    return has_been_ready_for(pod, owner.spec.min_ready_seconds, now)


def has_revision(view: View, owner: StatefulSet, version: str) -> bool:
    """Return whether this StatefulSet, and not a deleted one of its name, owns the revision."""
    revisions = view.managed_by("ControllerRevision", owner.metadata.uid)
    return any(each.metadata.name == version for each in revisions)


POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"


@history(
    "kube",
    source="StatefulSet documentation: pod identity, stable storage, partitions",
    sees=(Asked,),
    by=("statefulset-controller",),
)
def a_stateful_pod_has_its_identity(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A StatefulSet pod's name, hostname and claims are derived from its ordinal.

    Pods below the partition are created at the current revision, and the others at the update
    revision.
    """
    found = created_dependent(seen)
    if found is None or not isinstance(found[0], StatefulSet):
        return
    owner, pod = found
    name, spec, prefix = pod.metadata.name, owner.spec, seen.sentence()
    wanted = [f"{owner.metadata.name}-{spec.start + nth}" for nth in range(spec.replicas)]
    if name not in wanted:
        yield (
            f"{prefix}, but that name is outside the StatefulSet's ordinals (expected pods: "
            f"{', '.join(wanted) or 'none'})"
        )
        return
    rest = pod.spec.rest
    if pod.metadata.labels.get(POD_NAME_LABEL) != name or rest.get("hostname") != name:
        yield f"{prefix}, but its pod-name label or its hostname is not {name}"
    if rest.get("subdomain", "") != owner.spec.service_name:
        yield (
            f"{prefix}, but its subdomain is not the StatefulSet's serviceName "
            f"{owner.spec.service_name}"
        )
    claims = {
        each["name"]: each["persistentVolumeClaim"]["claimName"]
        for each in rest.get("volumes") or ()
        if "persistentVolumeClaim" in each
    }
    for each in owner.spec.volume_claim_templates:
        template = each["metadata"]["name"]
        claim = f"{template}-{name}"
        if claims.get(template) != claim:
            yield f"{prefix}, but its volume {template} does not use PersistentVolumeClaim {claim}"
        cached = seen.view.get(PersistentVolumeClaim, f"{owner.metadata.namespace}/{claim}")
        if cached is not None and is_deleting(cached):
            yield f"{prefix}, although its PersistentVolumeClaim {claim} is being deleted"
    yield from _check_pod_revision(seen.view, owner, pod, prefix)


def _check_pod_revision(view: View, owner: StatefulSet, pod: Pod, prefix: str) -> Iterator[str]:
    update, status = owner.spec.update_strategy.rolling_update, owner.status
    is_observed = status.observed_generation == owner.metadata.generation
    if update is None or not status.current_revision or not is_observed:
        return
    number = int(pod.metadata.name.rpartition("-")[2])
    is_below = number < owner.spec.start + update.partition
    wanted = status.current_revision if is_below else status.update_revision
    is_new = pod.metadata.labels.get(REVISION_HASH_LABEL) == status.update_revision
    if is_new and not has_revision(view, owner, wanted):
        return  # the previous revision no longer exists
    if pod.metadata.labels.get(REVISION_HASH_LABEL) != wanted:
        yield (
            f"{prefix} at revision {pod.metadata.labels.get(REVISION_HASH_LABEL)}; expected "
            f"revision {wanted}"
        )


@history(
    "kube",
    source="StatefulSet documentation: deployment and scaling guarantees",
    sees=(Asked,),
    by=(STATEFUL_SET_CONTROLLER,),
)
def stateful_pods_come_and_go_in_order(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """With OrderedReady, pods are created in ordinal order and scaled down in reverse order.

    A pod is created only when all lower ordinals are available, and deleted only when all higher
    ones are gone.
    """
    if seen.process != STATEFUL_SET_CONTROLLER or not isinstance(seen.request, Create | Delete):
        return
    owner = seen.view.get(StatefulSet, str(seen.key))
    if owner is None or owner.spec.pod_management_policy == "Parallel":
        return
    pods, first = _cached_pods(seen.view, owner), owner.spec.start
    if isinstance(seen.request, Create):
        if not isinstance(seen.request.obj, Pod):
            return
        number = _ordinal(seen.request.obj.metadata.name)
        for before in range(first, number):
            if not _is_available(pods.get(before), owner, seen.view.now):
                yield (
                    f"{seen.sentence()}, but OrderedReady requires pod "
                    f"{owner.metadata.name}-{before} to be available first"
                )
    elif seen.request.kind == Pod.kind:
        number = _ordinal(seen.request.key)
        owned = seen.view.managed_by(Pod, owner.metadata.uid)
        selected = [
            pod for pod in owned if selector_matches(owner.spec.selector, pod.metadata.labels)
        ]
        higher = [each for each, pod in pods.items() if each > number and pod in selected]
        if higher and number >= first + owner.spec.replicas:
            yield (
                f"{seen.sentence()}, but OrderedReady requires pod "
                f"{owner.metadata.name}-{max(higher)} to be removed first"
            )


@history(
    "kube",
    source="StatefulSet documentation: rolling updates, partitions, maxUnavailable",
    start=(),
    sees=(ReconcileBegan, Asked),
    by=(STATEFUL_SET_CONTROLLER,),
)
def stateful_pods_are_replaced_from_the_top(
    gone: tuple[int, ...], seen: ReconcileBegan | Asked
) -> Generator[str, None, tuple[int, ...]]:
    """A rolling update replaces pods from the highest ordinal down to the partition.

    It replaces no available pod while maxUnavailable pods are already unavailable.
    """
    if seen.process != STATEFUL_SET_CONTROLLER:
        return gone
    if isinstance(seen, ReconcileBegan):
        return ()
    request = seen.request
    owner = seen.view.get(StatefulSet, str(seen.key))
    if owner is None or not isinstance(request, Delete) or request.kind != Pod.kind:
        return gone
    spec, number, pods = owner.spec, _ordinal(request.key), _cached_pods(seen.view, owner)
    wanted = range(spec.start, spec.start + spec.replicas)
    pod = pods.get(number)
    if pod is None or number not in wanted or pod.status.phase in ("Failed", "Succeeded"):
        return gone
    update = spec.update_strategy.rolling_update
    if update is not None and number < spec.start + update.partition:
        yield (
            f"{seen.sentence()}, although the partition allows updates only from ordinal "
            f"{spec.start + update.partition} up"
        )
    version = "controller-revision-hash"
    for other, other_pod in pods.items():
        same = other_pod.metadata.labels.get(version) == pod.metadata.labels.get(version)
        manager = controller_of(other_pod)
        is_ours = manager is None or manager.uid == owner.metadata.uid
        stays = is_ours and other not in gone and not is_deleting(other_pod)
        if other in wanted and other > number and same and stays:
            yield (
                f"{seen.sentence()}, but pod {other_pod.metadata.name} has a higher ordinal and "
                "must be updated first"
            )
    now = seen.view.now
    unavailable = [
        each for each in wanted if each in gone or not _is_available(pods.get(each), owner, now)
    ]
    most = _max_unavailable(owner)
    if number not in unavailable and len(unavailable) >= most:
        yield (
            f"{seen.sentence()}, exceeding maxUnavailable={most}; pods already unavailable: "
            f"{len(unavailable)}"
        )
    return (*gone, number)


def _max_unavailable(owner: StatefulSet) -> int:
    """Return how many pods may be unavailable during a rolling update."""
    update = owner.spec.update_strategy.rolling_update
    amount = None if update is None else update.max_unavailable
    if isinstance(amount, str):
        amount = owner.spec.replicas * int(amount.removesuffix("%")) // 100
    return max(amount or 1, 1)


@history(
    "kube",
    source="StatefulSet documentation: status, rolling updates",
    sees=(Asked,),
    by=("statefulset-controller",),
)
def a_stateful_set_tells_what_there_is(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A StatefulSet's status counts the pods in the controller's cache.

    currentRevision becomes updateRevision when a rolling update is complete, and not earlier.
    """
    owner = status_update_of(seen, StatefulSet)
    if owner is None or has_orphans(seen.view, owner, Pod):
        return
    pods, now = selected_dependents(seen.view, owner, Pod), seen.view.now
    ready = [pod for pod in pods if pod.status.phase == "Running" and is_ready(pod)]
    seconds, status = owner.spec.min_ready_seconds, owner.status
    versions = [
        pod.metadata.labels.get("controller-revision-hash") for pod in pods if not is_deleting(pod)
    ]
    yield from find_status_mismatches(
        seen,
        status,
        {
            "replicas": len(pods),
            "ready_replicas": len(ready),
            "available_replicas": sum(has_been_ready_for(pod, seconds, now) for pod in ready),
            "updated_replicas": versions.count(status.update_revision),
            "current_replicas": versions.count(status.current_revision),
            "observed_generation": owner.metadata.generation,
        },
    )
    is_over = versions.count(status.update_revision) == len(pods) == len(ready)
    is_over &= len(pods) == owner.spec.replicas
    rolls = owner.spec.update_strategy.type == "RollingUpdate"
    if rolls and is_over and status.current_revision != status.update_revision:
        yield (
            f"{seen.sentence()}: all pods are updated and ready, but currentRevision still "
            "differs from updateRevision"
        )
    previous = cached_status(seen, StatefulSet).current_revision
    if (
        not (rolls and is_over)
        and previous
        and status.current_revision
        not in (
            previous,
            status.update_revision if not has_revision(seen.view, owner, previous) else previous,
        )
    ):
        yield f"{seen.sentence()}: currentRevision changes before all pods are updated and ready"


@eventually(
    "kube",
    source="StatefulSet documentation",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER, SCHEDULER_PROCESS),
    ghosts=(unwoken,),
)
def stateful_sets_converge(plane: ControlPlane, asleep: MissedKeys = frozenset()) -> Iterator[str]:
    """A StatefulSet eventually has exactly one pod for each ordinal, at the expected revision.

    Two cases need a user's help and are exempt. Pods of an intermediate revision that never becomes
    ready must be deleted (anomaly C1). A pod that waited for its old claim to be deleted needs
    another sync (anomaly C10).
    """
    for owner in plane.objects(StatefulSet.kind):
        if (STATEFUL_SET_CONTROLLER, key_of(owner)) in asleep:
            continue
        pods, namespace = _owned_pods(plane, owner), owner.metadata.namespace
        if owner.spec.volume_claim_templates and has_quota_on(
            plane, namespace, ".storage", "claims"
        ):
            continue
        if all(
            stays_healthy(plane, pod.spec, pod.metadata.namespace) for pod in pods.values()
        ) and not _may_have_waited_for_a_claim(plane, owner):
            yield from _find_unconverged(plane, owner)


def _find_unconverged(plane: ControlPlane, owner: StatefulSet) -> Iterator[str]:
    if is_deleting(owner) or not can_be_ready(plane, owner) or _lacks_storage_class(plane, owner):
        return
    spec, pods = owner.spec, _owned_pods(plane, owner)
    wanted = range(spec.start, spec.start + spec.replicas)
    if any(_is_name_taken(plane, owner, number) for number in wanted if number not in pods):
        return
    if any(True for pod in pods.values() for _ in _missing_claims(owner, pod)):
        return
    images = [container.image for container in spec.template.spec.containers]
    update = spec.update_strategy.rolling_update
    updated_from = spec.start + (spec.replicas if update is None else update.partition)
    for number in wanted:
        pod = pods.get(number)
        if pod is None:
            yield f"StatefulSet {key_of(owner)} is missing pod {owner.metadata.name}-{number}"
        elif number >= updated_from and [c.image for c in pod.spec.containers] != images:
            yield (
                f"pod {key_of(pod)} has not been updated to the current template of StatefulSet "
                f"{key_of(owner)}"
            )
    for number in sorted(pods.keys() - set(wanted)):
        yield (
            f"surplus pod {key_of(pods[number])} still exists, although its StatefulSet has "
            f"spec.replicas={spec.replicas}"
        )
    if owner.status.replicas != len(pods):
        yield (
            f"StatefulSet {key_of(owner)} reports status.replicas={owner.status.replicas}, but "
            f"has {format_count(len(pods), 'pod')}"
        )


def _is_name_taken(plane: ControlPlane, owner: StatefulSet, number: int) -> bool:
    """Return whether a pod has this ordinal's name. If not owned, it blocks the StatefulSet."""
    key = f"{owner.metadata.namespace}/{owner.metadata.name}-{number}"
    return plane.object(Pod.kind, key) is not None


def _lacks_storage_class(plane: ControlPlane, owner: StatefulSet) -> bool:
    """Return whether a pod waits for a claim whose StorageClass has been deleted."""
    if not owner.spec.volume_claim_templates:
        return False
    if not any(machine.attaches for machine in plane.machines.values()):
        return False  # here pods start even if their claims are unbound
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


def _missing_claims(owner: StatefulSet, pod: Pod) -> Iterator[str]:
    """Yield the StatefulSet's claims for which an adopted pod has no volume."""
    mounted = {
        (each.get("persistentVolumeClaim") or {}).get("claimName")
        for each in pod.spec.rest.get("volumes") or ()
    }
    for template in owner.spec.volume_claim_templates:
        name = f"{template['metadata']['name']}-{pod.metadata.name}"
        if name not in mounted:
            yield name


def _may_have_waited_for_a_claim(plane: ControlPlane, owner: StatefulSet) -> bool:
    """Return whether a pod and its claims are missing under the policy ``whenScaled: Delete``.

    This state results when the previous pod's claims were removed after the controller's last sync.
    """
    spec, name, namespace = owner.spec, owner.metadata.name, owner.metadata.namespace
    templates = [str(each["metadata"]["name"]) for each in spec.volume_claim_templates]
    if not templates or spec.persistent_volume_claim_retention_policy.when_scaled != "Delete":
        return False
    pods = _owned_pods(plane, owner)
    claims = {key_of(claim) for claim in plane.objects(PersistentVolumeClaim.kind)}
    return any(
        number not in pods
        and not any(f"{namespace}/{each}-{name}-{number}" in claims for each in templates)
        for number in range(spec.start, spec.start + spec.replicas)
    )


@eventually(
    "kube",
    source="pkg/controller/statefulset/stateful_set.go: PersistentVolumeClaim events are not "
    "handled; KEP-1847",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER, SCHEDULER_PROCESS),
    anomaly="C10",
)
def a_pod_comes_once_its_old_claim_is_gone(plane: ControlPlane) -> Iterator[str]:
    """A StatefulSet that is scaled down and up again gets all its pods, even if claims were
    deleted.
    """
    for owner in plane.objects(StatefulSet.kind):
        if _may_have_waited_for_a_claim(plane, owner):
            yield from _find_unconverged(plane, owner)


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 67250",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER, SCHEDULER_PROCESS),
    anomaly="C1",
)
def a_mended_stateful_set_recovers(plane: ControlPlane) -> Iterator[str]:
    """A StatefulSet converges to a working template even after a rollout of a broken one."""
    for owner in plane.objects(StatefulSet.kind):
        yield from _find_unconverged(plane, owner)


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 128529; StatefulSet documentation: partitions",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER, SCHEDULER_PROCESS),
    anomaly="C6",
)
def a_partition_is_an_ordinal(plane: ControlPlane) -> Iterator[str]:
    """A rolling update reaches every pod whose ordinal is at least the partition."""
    for owner in plane.objects(StatefulSet.kind):
        update = owner.spec.update_strategy.rolling_update
        if update is None or is_deleting(owner) or not can_be_ready(plane, owner):
            continue
        images = [container.image for container in owner.spec.template.spec.containers]
        for number, pod in _owned_pods(plane, owner).items():
            if number >= update.partition and [c.image for c in pod.spec.containers] != images:
                yield (
                    f"pod {key_of(pod)} has not been updated, although its ordinal {number} is at "
                    f"or above partition={update.partition}"
                )


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 141876",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER),
    anomaly="C9",
)
def an_adopted_pod_gets_its_volumes(plane: ControlPlane) -> Iterator[str]:
    """A pod that a StatefulSet adopts eventually has a volume for each volumeClaimTemplate."""
    for owner in plane.objects(StatefulSet.kind):
        for pod in _owned_pods(plane, owner).values() if can_be_ready(plane, owner) else ():
            for name in _missing_claims(owner, pod):
                yield (
                    f"pod {key_of(pod)} has no volume for its StatefulSet's PersistentVolumeClaim "
                    f"{name}"
                )


@history(
    "kube",
    source="StatefulSet documentation: PersistentVolumeClaim retention",
    sees=(Asked,),
    by=("statefulset-controller",),
)
def a_claim_goes_with_whom_its_policy_names(
    nothing: None, seen: Asked
) -> Generator[str, None, None]:
    """A claim's owner references follow the StatefulSet's persistentVolumeClaimRetentionPolicy.

    With ``whenScaled: Delete``, a scaled-down pod owns its claim. Otherwise, with
    ``whenDeleted: Delete``, the StatefulSet does.
    """
    request = seen.request
    if not isinstance(request, Update) or not isinstance(request.obj, PersistentVolumeClaim):
        return
    owner, claim = seen.view.get(StatefulSet, str(seen.key)), request.obj
    if owner is None:
        return
    policy, spec = owner.spec.persistent_volume_claim_retention_policy, owner.spec
    number = claim.metadata.name.rpartition("-")[2]
    is_wanted = number.isdecimal() and 0 <= int(number) - spec.start < spec.replicas
    wanted = [StatefulSet.kind] if policy.when_deleted == "Delete" else []
    if policy.when_scaled == "Delete" and not is_wanted:
        wanted = [Pod.kind]
    owners = [each.kind for each in claim.metadata.owner_references]
    if [kind for kind in owners if kind in (Pod.kind, StatefulSet.kind)] != wanted:
        yield (
            f"{seen.sentence()} with ownerReferences of kind {', '.join(owners) or 'none'}, but "
            f"persistentVolumeClaimRetentionPolicy requires {', '.join(wanted) or 'none'}"
        )


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ApiEvent, Asked))
def lost_claims(
    keys: frozenset[str], before: ControlPlane, seen: ApiEvent | Asked, after: ControlPlane
) -> frozenset[str]:
    """The keys of claims that were garbage collected and have not been recreated.

    They were owned by a StatefulSet, or by a pod without the controller's cache showing that when
    it created the next pod.
    """
    if isinstance(seen, Asked):
        return (
            keys.union(_claims_wrongly_reused(after, seen))
            if seen.process == STATEFUL_SET_CONTROLLER
            else keys
        )
    if seen.kind != PersistentVolumeClaim.kind:
        return keys
    if seen.verb == "deleted" and _has_owner_of_kind(seen.before, StatefulSet.kind):
        return keys | {seen.key}
    return keys - {seen.key} if seen.verb == "created" else keys


def _claims_wrongly_reused(plane: ControlPlane, seen: Asked) -> Iterator[str]:
    pod = seen.request.obj if isinstance(seen.request, Create) else None
    for key in claim_keys(pod) if isinstance(pod, Pod) else ():
        shown = seen.view.get(PersistentVolumeClaim, key)
        stored_claim = plane.object(PersistentVolumeClaim.kind, key)
        seems_to_stay = shown is not None and not _has_owner_of_kind(shown, Pod.kind)
        if seems_to_stay and (stored_claim is None or _has_owner_of_kind(stored_claim, Pod.kind)):
            yield key


def _has_owner_of_kind(claim: PersistentVolumeClaim, kind: str) -> bool:
    return any(each.kind == kind for each in claim.metadata.owner_references)


@eventually(
    "kube",
    source="kubernetes/kubernetes issues 74374 and 89910; StatefulSet documentation: stable "
    "storage",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER),
    ghosts=(lost_claims,),
)
def stateful_pods_have_their_claims(plane: ControlPlane, gone: frozenset[str]) -> Iterator[str]:
    """The claims of every StatefulSet pod eventually exist.

    A claim that is deleted under a running pod stays missing until the pod is recreated. So claims
    that a user may delete are exempt, as are garbage-collected claims of an earlier StatefulSet or
    pod of the same name.
    """
    configured = {key_of(obj) for obj in (*plane.config.objects, *plane.config.edits)}
    for owner in plane.objects(StatefulSet.kind):
        names = [str(each["metadata"]["name"]) for each in owner.spec.volume_claim_templates]
        for pod in _owned_pods(plane, owner).values() if names and not is_deleting(owner) else ():
            for name in names:
                key = f"{pod.metadata.namespace}/{name}-{pod.metadata.name}"
                is_there = plane.object(PersistentVolumeClaim.kind, key) is not None
                if not is_there and key not in configured | gone and not is_deleting(pod):
                    yield f"pod {key_of(pod)} exists, but its PersistentVolumeClaim {key} does not"
