"""What stays the same while pods move: whose they are, and which budgets guard them."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from attrs import define, evolve, field

from wavetank.inventory.admission import Admission
from wavetank.inventory.budgets import WITHOUT_SCALE, Owned, needs
from wavetank.inventory.creation import Creation, PodCreator
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetStatus
from wavetank.model.api.selectors import matches
from wavetank.model.scheduler.config import SchedulerConfig
from wavetank.model.scheduler.profile import Profile

STAY = ("DaemonSet", "Node")
"""Owners whose pods belong to one node: a drain leaves them, and they end with it."""


class Owner(NamedTuple):
    """Who makes a pod anew, by ``kind``, ``namespace`` and ``name``; the Pod itself for nobody."""

    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}"


@define
class Facts:
    """``config``: of the scheduler, and its ``profiles`` by name. ``objects``: by kind.

    ``admission``: what the API server adds to new pods.
    ``pods``: by key, as they were at first; ``owners``: of each; ``members``: their keys by owner.
    ``workloads``: the objects of owners, where known; ``replicas``: what they ask for. ``unwell``:
    pods that never get ready. ``budgets``: by key, with the pods that they expect and need;
    ``uncountable``: those that allow nothing, with the owner that has no scale; ``guards``: their
    keys by pod. ``least_priority``: of all pods. ``assumptions``: sentences, and about whom.
    ``unserved``: by node, the keys of daemons that wait for it from the start.
    ``written_off``: pods that never end terminating, and that nobody misses.
    ``creator``: admits new pods and tracks quota usage. ``rejected``: by owner, the latest attempt
    to create pods, if the API server rejected some.
    """

    config: SchedulerConfig
    profiles: Mapping[str, Profile]
    objects: dict[str, list[Any]]
    admission: Admission
    pods: dict[str, Pod] = field(factory=dict)
    owners: dict[str, Owner] = field(factory=dict)
    members: dict[Owner, list[str]] = field(factory=dict)
    workloads: dict[Owner, Any] = field(factory=dict)
    replicas: dict[Owner, int] = field(factory=dict)
    unwell: set[str] = field(factory=set)
    budgets: dict[str, PodDisruptionBudget] = field(factory=dict)
    uncountable: dict[str, Owner] = field(factory=dict)
    guards: dict[str, tuple[str, ...]] = field(factory=dict)
    least_priority: int = 2**31
    assumptions: dict[str, list[str]] = field(factory=dict)
    unserved: dict[str, list[str]] = field(factory=dict)
    written_off: set[str] = field(factory=set)
    creator: PodCreator = field()
    rejected: dict[Owner, Creation] = field(factory=dict)

    @creator.default
    def _new_creator(self) -> PodCreator:
        return PodCreator(self.admission)

    def assume(self, sentence: str, *about: str) -> None:
        """Note what is taken for granted; each sentence is told once."""
        self.assumptions.setdefault(sentence, []).extend(about)

    def enrol(self, pod: Pod, owner: Owner) -> None:
        """There is one more pod."""
        key = key_of(pod)
        self.pods[key], self.owners[key] = pod, owner
        self.members.setdefault(owner, []).append(key)
        self.least_priority = min(self.least_priority, pod.spec.priority)

    def stays(self, key: str) -> bool:
        """Whether the pod belongs to its node, as the copies on a new node do."""
        return key not in self.owners or self.owners[key].kind in STAY

    def profile_of(self, pod: Pod) -> Profile:
        """The first one stands in for schedulers that are not known."""
        return self.profiles.get(pod.spec.scheduler_name) or next(iter(self.profiles.values()))

    def count_budgets(self) -> None:
        """Find the pods of each budget, and what it needs of them."""
        alike: dict[str, dict[Any, list[str]]] = defaultdict(lambda: defaultdict(list))
        for key, pod in self.pods.items() if self.objects[PodDisruptionBudget.kind] else ():
            alike[pod.metadata.namespace][pod.metadata.labels].append(key)
        for budget in self.objects[PodDisruptionBudget.kind]:
            groups, selector = alike[budget.metadata.namespace].items(), budget.spec.selector
            keys = [key for labels, some in groups if matches(selector, labels) for key in some]
            self.budgets[key_of(budget)] = evolve(budget, status=self._needs(budget, keys))
            for key in keys:
                self.guards[key] = (*self.guards.get(key, ()), key_of(budget))

    def _needs(self, budget: PodDisruptionBudget, keys: Iterable[str]) -> PodDisruptionBudgetStatus:
        owners = Counter(self.owners[key] for key in keys)
        found = needs(budget, [Owned(o.kind, n, self._scale(o, n)) for o, n in owners.items()])
        if found is None:
            self.uncountable[key_of(budget)] = min(
                owners, key=lambda o: (o.kind not in WITHOUT_SCALE, o in self.replicas)
            )
        status = found or PodDisruptionBudgetStatus()
        return evolve(status, observed_generation=budget.metadata.generation)

    def _scale(self, owner: Owner, selected: int) -> int | None:
        """Its replicas; without them all its pods, where a budget selects only some."""
        there = len(self.members[owner])
        return self.replicas.get(owner, there if there > selected else None)
