"""What a scenario is worth as a seed: the features that it reaches, each with a weight.

Reaching a condition does not show a bug in it. A condition therefore counts again if the step sent
a request, or if it enqueued a key or set a retry that led to a write.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from enum import IntEnum, auto
from functools import cache
from hashlib import blake2b
from typing import Any, NamedTuple

import attrs

from wavetank.core.conditions.recording import CoverageRecording
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.apiserver.requests import Get, List
from wavetank.model.client.observed import Answered, Asked, Notified, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.scenarios import combinations
from wavetank.search.scenarios.phases import current_phases, phase_of
from wavetank.search.scenarios.search import ScenarioOutcome


class Sort(IntEnum):
    """The sorts of feature. Those up to ``FAULT`` describe what the components did."""

    CONDITION = 0
    SUPPORT = auto()  # a condition of the API server, the client library or a helper
    DECIDES = auto()  # a condition in a step that sent a request
    WAKES = auto()  # a condition that enqueued a key or set a retry, and a write followed
    REACTION = auto()  # a changed field or a failed request, and the write that followed
    IN_PHASE = auto()  # a changed field, a phase, and the component that wrote
    FAULT = auto()  # a disturbed request
    ANY_SUBJECT = auto()  # a value, or a disturbance in a phase, in whichever subject
    SINGLE = auto()  # the same within one subject
    MULTIPLE = auto()  # a combination with a further feature
    WRITTEN = auto()
    PINNED = auto()
    KILLS = auto()  # it is the best seed that detects a mutant
    VARIATION = auto()  # a written variation or patch, in whichever subject
    HELPER = auto()  # a condition of a shared helper, and the component that evaluated it
    TWO_STEP = auto()  # a reaction in a two-step branch, and its pattern


WEIGHTS = {
    Sort.CONDITION: (1, 0.5, 0.25, 0.1),
    Sort.SUPPORT: (0.6, 0.15),
    Sort.DECIDES: (0.15, 0.03),
    Sort.WAKES: (0.2, 0.05),
    Sort.REACTION: (0.3, 0.05),
    Sort.IN_PHASE: (0.15,),
    Sort.FAULT: (0.3,),
    Sort.ANY_SUBJECT: (0.08,),
    Sort.SINGLE: (0.02,),
    Sort.MULTIPLE: (0.001,),
    Sort.WRITTEN: (1.5,),
    Sort.PINNED: (50,),
    Sort.KILLS: (4,),
    Sort.VARIATION: (0.7, 0.25, 0.1),
    Sort.HELPER: (0.5, 0.2),
    Sort.TWO_STEP: (0.3,),
}
"""The value of reaching a feature for the first time, the second time, and so on."""

SORT_MASK = 15

_DECIDING = ("model/controllers", "model/scheduler", "model/kubelet", "model/machines")


@cache
def feature(sort: Sort, *parts: Hashable) -> int:
    """Return a number that is the same in every process, and has the sort in its lowest bits."""
    digest = blake2b(repr(parts).encode(), digest_size=7).digest()
    return int.from_bytes(digest) & ~SORT_MASK | sort


def features_of(outcome: ScenarioOutcome) -> frozenset[int]:
    """Return the features of a scenario that was played with a :class:`Recorder`."""
    found = {e if isinstance(e, int) else feature(Sort.FAULT, e) for e in outcome.features}
    for kind, subject, *parts in combinations.combinations_of(outcome.scenario.recipe, outcome.met):
        is_multiple = kind in (
            combinations.FEATURE_PAIR,
            combinations.FEATURE_X_DISTURBANCE_X_PHASE,
        )
        found.add(feature(Sort.MULTIPLE if is_multiple else Sort.SINGLE, kind, subject, *parts))
        if kind in (combinations.FEATURE_VALUE, combinations.DETAILED_DISTURBANCE_X_PHASE):
            found.add(feature(Sort.ANY_SUBJECT, kind, *parts))
        if kind == combinations.FEATURE_VALUE and _is_written(parts[0]):
            found.add(feature(Sort.VARIATION, *parts))
    restarts = (each for each in outcome.met if each.name in ("crash", "crash_node"))
    found.update(feature(Sort.IN_PHASE, *each) for each in restarts)
    edits = (each.detail.partition(" & ")[0] for each in outcome.met if each.name == "edit")
    return frozenset(found).union(feature(Sort.VARIATION, e) for e in edits if _is_written(e))


def _is_written(choice: str) -> bool:
    return (
        choice.startswith((combinations.VARIATION_PREFIX, "then.", "patch."))
        and ".field" not in choice
    )


class _Cause(NamedTuple):
    """Why a process has work: the ``goals`` of that step, what ``changed``, and the ``phases``."""

    goals: frozenset[int]
    changed: tuple[str, ...]
    phases: frozenset[str] = frozenset()
    is_alone: bool = True


class Recorder:
    """Collects features from the runs of a checker that has its :meth:`invariant`.

    ``story`` counts what happened: the requests of the control plane with their times and results,
    and the phases that kubelets reported. ``last`` has the features that were taken last.
    """

    def __init__(self, probes: CoverageRecording) -> None:
        self._probes, goals = probes, probes.goals
        self._deciding = {n for n, goal in enumerate(goals) if goal.file.startswith(_DECIDING)}
        self.conditions = [
            feature(Sort.CONDITION if n in self._deciding else Sort.SUPPORT, goal.key)
            for n, goal in enumerate(goals)
        ]
        self._helpers = {n for n, goal in enumerate(goals) if goal.file.startswith("model/api/")}
        self.story: Counter[tuple[Any, ...]] = Counter()
        self.last: set[int] = set()
        self._reached: set[int] = set()
        self._found: set[int] = set()
        self._state: ControlPlane | None = None
        self._in_step: frozenset[int] = frozenset()
        self._failure: tuple[str, ...] = ()

    def take(self) -> set[int]:
        """Return the features since the last call."""
        found = self._found | {self.conditions[n] for n in self._probes.take()}
        found.update(map(self.conditions.__getitem__, self._reached))
        self._found, self._reached, self.last = set(), set(), found
        return found

    def invariant(self) -> Invariant:
        """Return an invariant that always holds, and whose ghost variable observes each step."""
        observations = (Notified, ReconcileBegan, Asked, Answered, ReconcileRan)

        @ghost("kube", start=lambda plane: FrozenMap(), sees=observations)
        def causes_of_work(causes: Any, before: Any, seen: Any, after: Any) -> Any:
            """The cause of each queued key, and of each process's present reconcile."""
            if isinstance(seen, Answered):
                self._tell(seen, after)
            return self._see(causes, before, seen, after)

        holds = Invariant("recorder", "kube", Kind.ALWAYS, "", lambda plane, causes: (), "")
        return attrs.evolve(holds, ghosts=(causes_of_work,))

    def _tell(self, seen: Any, after: ControlPlane) -> None:
        site, obj = _site(seen.request), getattr(seen.request, "obj", None)
        if site.endswith(":Lease"):
            return
        if not seen.process.startswith(KUBELET_PREFIX):
            outcome = getattr(seen.request, "node_name", ""), seen.response.code
            self.story[seen.process, site, after.clock, *outcome] += 1
        elif obj and not (phase := phase_of(after, obj)).startswith("starting"):
            self.story[seen.process, site, after.clock, phase] = 1

    def _see(self, causes: Any, before: ControlPlane, seen: Any, after: ControlPlane) -> Any:
        if after is not self._state:
            self._state, self._in_step, self._failure = after, self._probes.take(self._deciding), ()
            helpers, actor = self._probes.take(self._helpers), _actor(seen.process)
            self._reached |= self._in_step | helpers
            if isinstance(seen, Notified | ReconcileBegan) and self._in_step:
                user = actor, isinstance(seen, Notified)
                self._found.update(feature(Sort.HELPER, user, self.conditions[n]) for n in helpers)
        if (name := seen.process) == KUBECTL:
            return causes
        match seen:
            case Notified() if seen.events and name in before.processes:
                return self._notified(causes, before, seen, after)
            case ReconcileBegan():
                key = name, str(seen.key)
                return causes.set((name, ""), causes.get(key)).discard(key)
            case Answered() if not seen.response.ok:
                self._failure = (f"{_site(seen.request)} {seen.response.code}",)
            case ReconcileRan() if seen.requeue_after is not None:
                if (key := (name, str(seen.key))) not in causes:
                    return causes.set(key, _Cause(self._in_step, self._failure or ("timer",)))
            case Asked():
                self._add(Sort.DECIDES, self._in_step)
                if (cause := causes.get((name, ""))) and not isinstance(seen.request, Get | List):
                    self._credit(cause, name, _site(seen.request))
        return causes

    def _notified(self, causes: Any, before: Any, seen: Notified, after: Any) -> Any:
        name, event = seen.process, seen.events[0]
        old, new = before.processes[name], after.processes[name]
        for key in old.queue:
            if (cause := causes.get((name, str(key)))) and cause.is_alone:
                causes = causes.set((name, str(key)), cause._replace(is_alone=False))
        woken = {*new.queue} - {*old.queue} | {key for _, key in {*new.later} - {*old.later}}
        if woken:
            is_update = event.type == "MODIFIED"
            fields = _changed_fields(event.old, event.obj) if is_update else (event.type,)
            waiting = (each for each in current_phases(before) if each.startswith("unschedulable"))
            phases = {phase_of(before, event.old or event.obj)}
            phases.update(waiting if "scheduler" in name else ())
            changed = (f"{event.kind} {' '.join(fields)}",)
            for key in woken:
                cause = _Cause(self._in_step, changed, frozenset(phases))
                causes = causes.set((name, str(key)), cause)
        return causes

    def _credit(self, cause: _Cause, process: str, site: str) -> None:
        actor = _actor(process)
        self._add(Sort.WAKES, cause.goals if cause.is_alone else ())
        for changed in cause.changed:
            self._found.add(feature(Sort.REACTION, actor, changed, site if cause.is_alone else ""))
            self._found.update(feature(Sort.IN_PHASE, actor, changed, e) for e in cause.phases)
            if site.startswith("Bind"):
                self._found.update(feature(Sort.CONDITION, changed, e) for e in cause.phases)

    def _add(self, sort: Sort, goals: Iterable[int]) -> None:
        self._found.update([self.conditions[n] | sort for n in goals])


def _actor(process: str) -> str:
    return next(
        (each for each in (KUBELET_PREFIX, "garbage-collector") if each in process), process
    )


def _site(request: Any) -> str:
    kind = getattr(request, "kind", None) or getattr(getattr(request, "obj", None), "kind", "Pod")
    return f"{type(request).__name__}:{kind}"


def _changed_fields(old: Any, new: Any) -> Iterator[str]:
    """Yield the first changed field in each of ``metadata``, ``spec`` and ``status``."""
    for part in ("metadata", "spec", "status"):
        was, now = getattr(old, part, None), getattr(new, part, None)
        if was is not now and type(was) is type(now) and attrs.has(type(was)):
            names = (each.name for each in attrs.fields(type(was)) if each.name != "generation")
            yield next((e for e in names if getattr(was, e) != getattr(now, e)), "")
