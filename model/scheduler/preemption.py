"""Preemption: which pods would have to go so that a pod fits, on which node.

Models ``plugins/defaultpreemption`` and ``pkg/scheduler/framework/preemption``. Rules of this file:
nothing is decided by chance; where the real scheduler would take any of several nodes, all are
named.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cached_property
from math import inf

from attrs import frozen

from wavetank.model.api.meta import Condition
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.scheduler.profile import CURRENT, Profile, first_refusal, prepared
from wavetank.model.scheduler.refusal import Refusal
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot, only_with, with_node, with_pods


@frozen
class Candidate:
    """A node on which the pod would fit.

    ``node_name``: its name. ``victims``: the pods that have to go, the most important first
    (in 1.20: first those whose budget would be broken).
    ``violations``: how many of them break a budget.
    """

    node_name: str
    victims: tuple[Pod, ...]
    violations: int


@frozen
class Preemption:
    """What one scheduling cycle knows when a pod fits nowhere.

    ``pod``: the one that waits. ``snapshot``: what runs where. ``nominated``: pending pods for
    which room is being made, each on its ``nominated_node_name``. ``budgets``: as last counted.
    ``profile``: the plugins that are asked.
    """

    pod: Pod
    snapshot: Snapshot
    nominated: tuple[Pod, ...] = ()
    budgets: tuple[PodDisruptionBudget, ...] = ()
    profile: Profile = CURRENT

    def is_eligible(self) -> bool:
        """Whether the pod may make room for itself: not where its policy forbids it, nor while
        less important pods are still leaving the node that was chosen for it before."""
        pod = self.pod
        if pod.spec.rest.get("preemptionPolicy") == "Never":
            return False
        info = self.snapshot.named(pod.status.nominated_node_name)
        if info is None or not self._may_help(info):
            return True
        less = (each for each in info.pods if each.spec.priority < pod.spec.priority)
        return not any(is_leaving(each, self.profile.is_1_20) for each in less)

    def _may_help(self, info: NodeInfo) -> bool:
        refusal = self.refuses(info)
        return refusal is not None and not refusal.unresolvable

    def refuses(self, info: NodeInfo) -> Refusal | None:
        """Why the pod does not fit on the node as ``info`` has it."""
        return self.first_refusal(info)[1]

    def first_refusal(self, info: NodeInfo) -> tuple[str, Refusal | None]:
        """The same with the plugin that says so.

        Nominated pods that are no less important count as if they ran there; and it has to fit
        without them, too, for they may never come (``RunFilterPluginsWithNominatedPods``).
        """
        expected = [
            each
            for each in self.nominated
            if each.status.nominated_node_name == info.name
            and each.metadata.uid != self.pod.metadata.uid
            and each.spec.priority >= self.pod.spec.priority
        ]
        for there in (with_pods(info, expected), info) if expected else (info,):
            seen = (
                with_node(self.snapshot, there) if expected or self._looks_around else self.snapshot
            )
            found = first_refusal(prepared(self.profile, self.pod, seen), self.pod, there)
            if found[1] is not None:
                break
        return found

    @cached_property
    def _looks_around(self) -> bool:
        """Whether PreFilter would find something else with fewer pods on a node."""
        return not all(row[0].is_local for row in prepared(self.profile, self.pod, self.snapshot))

    def candidates(self) -> tuple[Candidate, ...]:
        """The nodes on which the pod would fit if less important ones went, ascending by name.

        The search ends when there are as many as the profile asks for, and one breaks no budget.
        """
        args, found = self.profile.config, list[Candidate]()
        nodes = list(filter(self._may_help, self.snapshot.nodes))
        share = len(nodes) * args.min_candidate_nodes_percentage // 100
        enough = max(share, args.min_candidate_nodes_absolute)
        for each in filter(None, map(self._candidate, nodes)):
            found.append(each)
            if len(found) >= enough and not all(one.violations for one in found):
                break
        return tuple(found)

    def _candidate(self, info: NodeInfo) -> Candidate | None:
        """The least that has to go from the node; None when that does not help."""
        least = self.pod.spec.priority
        stay = [each for each in info.pods if each.spec.priority >= least]
        less = [each for each in info.pods if each.spec.priority < least]
        if not less or self.refuses(left := only_with(info, stay)) is not None:
            return None
        guarded, free = _by_budget(sorted(less, key=_importance), self.budgets)
        victims: list[Pod] = []
        broken = 0
        for number, each in enumerate((*guarded, *free)):
            # As many as possible are spared, those with a budget first.
            if self.refuses(spared := with_pods(left, (each,))) is None:
                left = spared
            else:
                victims.append(each)
                broken += number < len(guarded)
        if not self.profile.is_1_20:
            victims.sort(key=_importance)
        return Candidate(info.name, tuple(victims), broken) if victims else None


PREEMPTED = Condition(
    "DisruptionTarget",
    reason="PreemptionByScheduler",
    message="default-scheduler: preempting to accommodate a higher priority pod",
)
"""What is written into a pod that has to go for another's sake."""


def is_leaving(pod: Pod, whyever: bool) -> bool:
    """Whether the pod is on its way out because it was preempted, or for any other reason."""
    if pod.metadata.deletion_timestamp is None:
        return False
    return whyever or any(
        (each.type, each.reason) == (PREEMPTED.type, PREEMPTED.reason)
        for each in pod.status.conditions
    )


def _importance(pod: Pod) -> tuple[float, float]:
    """More important first: by priority, then what has run for longer (``MoreImportantPod``)."""
    return -pod.spec.priority, _started(pod)


def _started(pod: Pod) -> float:
    """When its kubelet took it on; one that has not been taken on begins now."""
    return inf if pod.status.start_time is None else pod.status.start_time


def _by_budget(
    pods: Sequence[Pod], budgets: Sequence[PodDisruptionBudget]
) -> tuple[list[Pod], list[Pod]]:
    """The pods whose eviction, one after the other, would break a budget; and the others."""
    left = [budget.status.disruptions_allowed for budget in budgets]
    guarded: list[Pod] = []
    free: list[Pod] = []
    for pod in pods:
        breaks = False
        for number, budget in enumerate(budgets):
            if _guards(budget, pod):
                left[number] -= 1
                breaks = breaks or left[number] < 0
        (guarded if breaks else free).append(pod)
    return guarded, free


def _guards(budget: PodDisruptionBudget, pod: Pod) -> bool:
    """One that has been evicted already is not counted twice; an empty selector guards nothing."""
    selector = budget.spec.selector
    return (
        budget.metadata.namespace == pod.metadata.namespace
        and selector not in (None, LabelSelector())
        and bool(pod.metadata.labels)
        and matches(selector, pod.metadata.labels)
        and pod.metadata.name not in budget.status.disrupted_pods
    )


SHIFT = 2**31
"""Added to each priority before they are summed, so that more victims are never better."""

PREFERENCES: tuple[Callable[[Candidate], float], ...] = (
    lambda each: each.violations,
    lambda each: each.victims[0].spec.priority,
    lambda each: sum(pod.spec.priority + SHIFT for pod in each.victims),
    lambda each: len(each.victims),
    lambda each: -_first_started(each.victims),
)
"""Least is best; each decides among those that are equal by the ones before."""


def _first_started(victims: Sequence[Pod]) -> float:
    """When the first of the most important victims was started."""
    return _started(min(victims, key=_importance))


def best(found: Sequence[Candidate]) -> tuple[str, ...]:
    """The nodes among which the real scheduler takes any (``pickOneNodeForPreemption``)."""
    left = list(found)
    for preference in PREFERENCES:
        least = min(map(preference, left), default=None)
        left = [each for each in left if preference(each) == least]
    return tuple(each.node_name for each in left)
