"""The search that aims the disturbances of a trace at other targets.

An edit that only moves a pod makes the saved steps pass, although the same fault on another node
still causes the failure. A *target* is where a disturbance strikes. What it does there, such as
the image of a rollout, stays as it was saved.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import attrs

from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX, component_name_of
from wavetank.model.interface import Action
from wavetank.model.values import frozen

MAX_RUNS = 1000
"""Most runs with other targets. A replay that needs more is undecided."""

_TARGET_FIELDS = frozenset(
    {"node", "pod", "zone", "pool", "host", "process", "server"}
    | {"member", "source", "target", "endpoint"}
)


@frozen(eq=False)
class Candidate[S]:
    """A trace's ``steps`` with other targets. Each of the ``changes`` is a sentence.

    - ``position``: where the last change is. Further ones come later, so no run is repeated.
    - ``assumed``: a description of the run's durations and placement.
    """

    steps: S
    changes: tuple[str, ...] = ()
    position: tuple[int, ...] = ()
    assumed: str = ""

    def changed(self, steps: S, change: str, position: tuple[int, ...]) -> Candidate[S]:
        """Return the candidate with one more change."""
        return Candidate(steps, (*self.changes, change), position, self.assumed)

    def describe_failure(self, check: str) -> str:
        """Return why the trace does not pass, if ``check`` fails in this run."""
        why = f"the saved steps hold, but {check} fails on another target: "
        return why + "; ".join(filter(None, (*self.changes, self.assumed)))


@frozen
class TargetSearch[S, F]:
    """The result of :func:`search_targets`: its ``runs``, and the failing candidate ``found``."""

    runs: int
    found: tuple[Candidate[S], F] | None = None
    is_cut_short: bool = False

    def describe_passes(self) -> str:
        """Return what was tried, or "" if there is no other target."""
        runs = format_count(self.runs, "run")
        if self.is_cut_short:
            return f"the search of other targets ended at its limit of {runs}, with some untried"
        return f"also on all other targets, in {runs}" if self.runs else ""


def search_targets[S, F](
    saved: Iterable[Candidate[S]],
    with_next_change: Callable[[Candidate[S]], Iterable[Candidate[S]]],
    failure_of: Callable[[Candidate[S]], F | None],
) -> TargetSearch[S, F]:
    """Run each combination of targets until one fails, those with the fewest changes first."""
    parents = deque(saved)
    runs = 0
    while parents:
        for candidate in with_next_change(parents.popleft()):
            if runs == MAX_RUNS:
                return TargetSearch(runs, is_cut_short=True)
            runs += 1
            if (failure := failure_of(candidate)) is not None:
                return TargetSearch(runs, (candidate, failure))
            parents.append(candidate)
    return TargetSearch(runs)


def _fields(action: Any) -> dict[str, Any]:
    return attrs.asdict(action, recurse=False)


def targets_of(action: Action) -> dict[str, Any]:
    """Return the fields that say where an action strikes. In a user's own, that is the first."""
    fields = _fields(action)
    is_users = not type(action).__module__.startswith("wavetank.")
    names = _TARGET_FIELDS.union(list(fields)[:1]) if is_users else _TARGET_FIELDS
    return {name: value for name, value in fields.items() if name in names}


def has_other_target(saved: Action, other: object) -> bool:
    """Return whether two actions differ only in their targets. A process needs a peer."""
    if type(other) is not type(saved) or other == saved:
        return False
    if attrs.evolve(other, **targets_of(saved)) != saved:  # type: ignore[misc]
        return False
    return _program_of(other) == _program_of(saved)


def _program_of(action: object) -> str:
    process: Any = str(getattr(action, "process", ""))
    return KUBELET_PREFIX if process.startswith(KUBELET_PREFIX) else component_name_of(process)


def describe_change(saved: Action, other: Action) -> str:
    """Return a text such as ``node n2 loses power (instead of n1)``."""
    now = targets_of(other)
    old = (str(value) for name, value in targets_of(saved).items() if value != now[name])
    return f"{other.sentence()} (instead of {' and '.join(old)})"


def with_swapped_target[S](
    steps: Iterable[S], saved: Action, other: Action, is_kept: Callable[[Action], bool]
) -> Iterator[S]:
    """Yield the steps after a changed disturbance, so that its repair follows it to its target."""
    swaps: dict[Any, Any] = {}
    for old, new in zip(targets_of(saved).values(), targets_of(other).values(), strict=True):
        if old != new and swaps.keys().isdisjoint((old, new)):
            swaps |= {old: new, new: old}
    swaps |= {f"{KUBELET_PREFIX}{old}": f"{KUBELET_PREFIX}{new}" for old, new in swaps.items()}
    for step in steps:
        yield step if not isinstance(step, Action) or is_kept(step) else _swapped(step, swaps)


def _swapped(action: Any, swaps: dict[Any, Any]) -> Any:
    changes = {name: swaps.get(value, value) for name, value in targets_of(action).items()}
    if hasattr(action, "informer"):
        process, separator, kind = action.informer.partition("/")
        changes["informer"] = swaps.get(process, process) + separator + kind
    return attrs.evolve(action, **changes)
