"""What must hold of disruption budgets, and of evictions that ask them.

Sources: Kubernetes documentation (Disruptions; API-initiated Eviction), and
``kubernetes_invariants`` names in brackets. Rules of this file: a status is held against what its
writer's caches showed, by a count made here; how many pods there should be is taken from the status
where it depends on who made them.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended, is_ready
from wavetank.invariants.kube.rollouts import part_of
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.apiserver.requests import Evict, Get, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.work import ReceiveAnswer
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

CONTROLLER = ProcessName("disruption-controller")

AWAITED_SECONDS = 120
"""For so long an evicted pod counts as gone, though it is still there."""


Scales = tuple[tuple[str, int, str, int | None], ...]
"""What the controller has read in this sync: kind and key, the code, the uid and the replicas."""


def guarded(budget: PodDisruptionBudget, pods: Iterable[Pod]) -> list[Pod]:
    """The pods that the budget is about."""
    return [
        pod
        for pod in pods
        if pod.metadata.namespace == budget.metadata.namespace
        and selects(budget.spec.selector, pod.metadata.labels)
    ]


def healthy(pods: Iterable[Pod], evicted: Mapping[str, int], now: int) -> int:
    """How many of the pods are ready and stay; ``evicted``: when by name, by the API server."""
    return sum(
        is_ready(pod)
        and not is_deleting(pod)
        and now - evicted.get(pod.metadata.name, now - AWAITED_SECONDS) >= AWAITED_SECONDS
        for pod in pods
    )


def desired(budget: PodDisruptionBudget, expected: int) -> int:
    """How many have to be healthy, where so many pods are expected."""
    spec = budget.spec
    if spec.max_unavailable is not None:
        return max(0, expected - part_of(spec.max_unavailable, expected, up=True))
    return part_of(spec.min_available or 0, expected, up=True)


def _wrong(budget: PodDisruptionBudget, pods: list[Pod], now: int, was: Mapping[str, int]) -> str:
    """What is wrong with the counts in the status, "" when nothing is."""
    status = budget.status
    count = healthy(pods, was, now)
    if status.current_healthy != count:
        return f"it tells {status.current_healthy} healthy pods, there are {count}"
    least = desired(budget, status.expected_pods)
    if status.desired_healthy != least:
        return f"it wants {status.desired_healthy} healthy pods, its spec says {least}"
    spare = max(0, count - least) if status.expected_pods else 0
    if status.disruptions_allowed != spare:
        return f"it lets {status.disruptions_allowed} pods go, {spare} can be spared"
    return ""


@history(
    "kube",
    source="disruption.go: trySync, updatePdbStatus [PDB-2]",
    sees=(Asked,),
    by=(CONTROLLER,),
)
def a_budget_tells_what_can_be_spared(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """What the disruption controller writes is what its caches show, over what it has seen.

    Without the version that it is based on, the write could undo what was evicted meanwhile.
    """
    request = seen.request
    if not isinstance(request, UpdateStatus) or not seen.process.startswith(CONTROLLER):
        return
    budget, view = request.obj, seen.view
    if not isinstance(budget, PodDisruptionBudget):
        return
    if request.resource_version is None:
        yield f"{seen.sentence()}, whatever it is by now"
        return
    cached = view.get(PodDisruptionBudget, key_of(budget))
    if cached is not None and request.resource_version != view.resource_version(budget):
        yield f"{seen.sentence()} as it is since, by what was counted before"
        return
    if cached is None or not budget.status.observed_generation:
        return
    pods = guarded(budget, view.list(Pod, budget.metadata.namespace))
    for pod in pods:
        name = pod.metadata.name
        at = cached.status.disrupted_pods.get(name)
        is_awaited = at is not None and view.now - at < AWAITED_SECONDS and not is_deleting(pod)
        if is_awaited and name not in budget.status.disrupted_pods:
            yield f"{seen.sentence()}, and forgets {name}, which is still to go"
    if budget.status == evolve(cached.status, disruptions_allowed=0):
        return  # it may have given up: where nobody says how many there should be, nobody goes
    wrong = _wrong(budget, pods, view.now, cached.status.disrupted_pods)
    if wrong:
        yield f"{seen.sentence()}: {wrong}"


def _have_owners(plane: ControlPlane, pods: Iterable[Pod]) -> bool:
    owners = [controller_of(pod) for pod in pods]
    sets = {rs.metadata.uid for rs in plane.objects("ReplicaSet")}
    return all(owner is not None and owner.uid in sets for owner in owners)


@eventually("kube", source="Kubernetes documentation: Disruptions [PDB-2]", within=rounds_to_rest)
def budgets_are_counted(plane: ControlPlane) -> Iterator[str]:
    """The status of every budget tells how its pods are, by its newest spec."""
    if CONTROLLER not in plane.processes:
        return
    for budget in plane.objects(PodDisruptionBudget.kind):
        if is_deleting(budget):
            continue
        pods = guarded(budget, plane.objects(Pod.kind))
        if not isinstance(budget.spec.min_available, int) and not _have_owners(plane, pods):
            continue  # nobody says how many there should be
        name, status = f"the budget {key_of(budget)}", budget.status
        if status.observed_generation != budget.metadata.generation:
            yield f"{name} was not counted since its spec has changed"
            continue
        wrong = _wrong(budget, pods, plane.clock, status.disrupted_pods)
        if wrong:
            yield f"{name}: {wrong}"


def _nobody(plane: ControlPlane) -> frozenset[str]:
    return frozenset()


@ghost("kube", start=_nobody, sees=(ApiEvent,))
def paid_for(
    pods: frozenset[str], before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> frozenset[str]:
    """The keys of the pods for whose eviction a budget was charged, until they are gone."""
    if seen.kind == PodDisruptionBudget.kind and isinstance(seen.request, Evict):
        return pods | {seen.request.key}
    is_gone = seen.kind == Pod.kind and seen.verb == "deleted" and seen.key in pods
    return pods - {seen.key} if is_gone else pods


@transition(
    "kube",
    source="disruption.go: buildDisruptedPodMap [PDB-3, PDB-4]",
    sees=(ApiEvent,),
    of=(PodDisruptionBudget.kind,),
    ghosts=(paid_for,),
)
def evictions_are_not_forgotten(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    paid: frozenset[str],
) -> Iterator[str]:
    """A budget remembers an evicted pod until it is on its way out, or two minutes have passed."""
    for seen in observed:
        if seen.kind != PodDisruptionBudget.kind or seen.verb != "updated":
            continue
        kept, writer = seen.obj.status.disrupted_pods, after.processes.get(ProcessName(seen.by))
        now = seen.at + (0 if writer is None else writer.skew)
        for name, at in seen.before.status.disrupted_pods.items():
            pod = after.object(Pod.kind, f"{seen.obj.metadata.namespace}/{name}")
            if name in kept or pod is None or is_deleting(pod) or now - at >= AWAITED_SECONDS:
                continue
            is_its = selects(seen.obj.spec.selector, pod.metadata.labels)
            if is_its and key_of(pod) in paid and pod.metadata.creation_timestamp <= at:
                yield f"{seen.sentence()}, and forgets that {name} was evicted {now - at} s ago"


@transition(
    "kube",
    source="Kubernetes documentation: API-initiated Eviction [PDB-1]",
    sees=(ApiEvent, Answered),
    ghosts=(paid_for,),
)
def an_eviction_is_paid_for(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent | Answered, ...],
    paid: frozenset[str],
) -> Iterator[str]:
    """Who evicts a pod that serves takes one disruption from its budget, if there is one left.

    A pod that is not ready goes for nothing, while enough others are healthy or where the budget
    says so. Asked over the atomic store, where nothing comes between a look and the answer.
    """
    if after.etcd is not None or isinstance(action, ReceiveAnswer):
        return
    for seen in observed:
        if not isinstance(seen.request, Evict):
            continue
        if isinstance(seen, ApiEvent) and seen.kind == PodDisruptionBudget.kind:
            had, has = (each.status.disruptions_allowed for each in (seen.before, seen.obj))
            if had < 1 or has != had - 1:
                yield f"{seen.sentence()}: it let {had} pods go before, and lets {has} go now"
            continue
        pod = before.object(Pod.kind, seen.request.key)
        if pod is None or is_deleting(pod) or pod.status.phase != "Running":
            continue
        about = [b for b in before.objects(PodDisruptionBudget.kind) if guarded(b, (pod,))]
        if len(about) != 1 or not about[0].status.observed_generation:
            continue
        status = about[0].status
        always_allows = about[0].spec.rest.get("unhealthyPodEvictionPolicy") == "AlwaysAllow"
        has_enough = status.current_healthy >= status.desired_healthy > 0
        is_free = not is_ready(pod) and (always_allows or has_enough)
        if isinstance(seen, Answered):
            if is_free and seen.response.code == 429:
                yield f"{seen.sentence()}, though it is not ready, and enough others are"
        elif not is_free and seen.request.key not in paid and seen.verb == "updated":
            yield f"{seen.sentence()}, and {key_of(about[0])} was not charged for it"


@eventually(
    "kube",
    source="Kubernetes documentation: Safely Drain a Node [DRAIN-LIVE]",
    within=rounds_to_rest,
    anomaly="F5",
)
def drains_come_to_their_end(plane: ControlPlane) -> Iterator[str]:
    """Whoever drains a node is told in the end that its pods are gone."""
    for node in plane.processes[KUBECTL].memory or ():
        left = sum(not has_ended(pod) for pod in plane.objects(Pod.kind) if _is_on(pod, node))
        yield f"the drain of node {node} goes on: {left} of its pods are left"


def _is_on(pod: Pod, node: str) -> bool:
    return pod.spec.node_name == node


@history(
    "kube",
    source="disruption.go: getExpectedScale [PDB-2]",
    start=(),
    sees=(
        ReconcileBegan,
        Asked,
        Answered,
    ),
    by=(CONTROLLER,),
)
def a_budget_expects_what_workloads_ask_for(
    read: Scales, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, Scales]:
    """A budget expects as many pods as a Deployment wants, whatever it has just now."""
    if isinstance(seen, ReconcileBegan):
        return ()
    if isinstance(seen, Answered):
        request, response = seen.request, seen.response
        if not isinstance(request, Get):
            return read
        found = response.obj if response.ok else None
        size = getattr(getattr(found, "spec", None), "replicas", None)
        uid = "" if found is None else found.metadata.uid
        return (*read, (f"{request.kind} {request.key}", response.code, uid, size))
    budget, view = getattr(seen.request, "obj", None), seen.view
    if not isinstance(budget, PodDisruptionBudget) or isinstance(budget.spec.min_available, int):
        return read
    sets = {rs.metadata.uid: rs for rs in view.list(ReplicaSet, budget.metadata.namespace)}
    sizes: dict[str, int | None] = {}
    for owner in filter(None, map(controller_of, guarded(budget, view.list(Pod)))):
        rs = sets.get(owner.uid)
        above = owner if rs is None else controller_of(rs)
        if rs is not None and (above is None or above.kind != "Deployment"):
            sizes[owner.uid] = rs.spec.replicas
        elif above is not None:
            name = f"{above.kind} {budget.metadata.namespace}/{above.name}"
            answers = {each[1:] for each in read if each[0] == name}
            if len(answers) > 1:
                return read  # it was told one thing for one pod, and another for the next
            code, uid, size = answers.pop() if answers else (0, "", None)
            if rs is not None and code in (200, 404) and uid != above.uid:
                sizes[owner.uid] = rs.spec.replicas
            else:
                sizes[above.uid] = size if uid == above.uid else None
    wanted, status = sum(size or 0 for size in sizes.values()), budget.status
    if None in sizes.values():
        if status.disruptions_allowed:
            yield f"{seen.sentence()}: it lets pods go, and cannot know how many there should be"
    elif status.expected_pods != wanted and (
        budget.spec.min_available,
        budget.spec.max_unavailable,
    ) != (None, None):
        yield f"{seen.sentence()}: it expects {status.expected_pods} pods, {wanted} are wanted"
    return read


@history(
    "kube",
    source="disruption.go: trySync, recheckQueue [PDB-4]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=(CONTROLLER,),
)
def an_eviction_is_not_awaited_for_ever(
    due: FrozenMap[str, int], seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, FrozenMap[str, int]]:
    """Who counts an evicted pod as gone looks again when its two minutes are over: no event tells
    of a deletion that never comes. Asked of budgets that can always be counted."""
    name = seen.process
    if isinstance(seen, ReconcileBegan):
        budget = seen.view.get(PodDisruptionBudget, str(seen.key))
        if budget and budget.status.disrupted_pods and isinstance(budget.spec.min_available, int):
            evicted = budget.status.disrupted_pods
            left = (
                evicted[pod.metadata.name] + AWAITED_SECONDS - seen.view.now
                for pod in guarded(budget, seen.view.list(Pod))
                if pod.metadata.name in evicted and not is_deleting(pod)
            )
            if soonest := min((each for each in left if each > 0), default=0):
                return due.set(name, soonest)
    elif isinstance(seen, Answered):
        if seen.response.ok:
            return due
    elif name in due and (seen.requeue_after is None or seen.requeue_after > due[name]):
        yield f"{seen.sentence()}, and sleeps when an eviction is overdue in {due[name]} s"
    return due.discard(name) if name in due else due
