"""Deviations from the fair schedule: what may happen in place of its next step.

The step's lane (its watch, request or work queue; see the scheduler) may be delayed, or a fault may
happen if its budget allows. Faults of a process, request or watch strike the one that is about to
act. Every instance of any other fault (of a node, an API server or a container, or one defined by
the user) may happen before every step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from attrs import frozen

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import Receive, Send
from wavetank.model.fault_impact import impact_of, stops
from wavetank.model.interface import Action, Rule
from wavetank.search.explore.delays.scheduler import FairScheduler, lane_of, process_of


@frozen
class Deviation:
    """A ``fault`` that happens before ``step``, or a delay of the step's lane if it is None.

    ``seconds``: the minimum duration of the delay.
    """

    step: Action
    fault: Action | None = None
    seconds: int = 0

    def apply(self, scheduler: FairScheduler) -> None:
        """Make the deviation in a schedule whose next step is ``step``."""
        if self.fault is not None:
            scheduler.run.step(self.fault)
            scheduler.changed = True
        if self.fault is None or impact_of(self.fault).delays_response:
            scheduler.delay(self.step, self.seconds)

    def sentence(self) -> str:
        """Describe the deviation."""
        if self.fault is None:
            duration = f" for {self.seconds} seconds" if self.seconds else ""
            return f"delayed{duration}: {lane_of(self.step).sentence()}"
        return self.fault.sentence()


def deviations_at(
    plane: ControlPlane, step: Action, faults: Sequence[Rule[ControlPlane]], seconds: int
) -> Iterator[Deviation]:
    """Yield the deviations that can replace ``step``, given the rules of the allowed faults.

    Unless ``seconds`` is 0, they include a delay of that duration.
    """
    yield Deviation(step)
    if seconds:
        yield Deviation(step, seconds=seconds)
    for rule in faults:
        for fault in _fault_candidates(plane, step, rule):
            if rule.why_not(plane, fault) is None:
                yield Deviation(step, fault)


def _fault_candidates(
    plane: ControlPlane, step: Action, rule: Rule[ControlPlane]
) -> Iterator[Action]:
    kind: Callable[..., Action] = rule.action
    target = impact_of(kind).target
    if stops(kind, "process"):
        if (process := process_of(step)) is not None:
            yield kind(process)
    elif target == "watch":
        if isinstance(step, Receive):
            yield kind(step.informer)
    elif target == "request":
        if isinstance(step, Send):
            yield kind(step.process, step.key)
    else:
        yield from rule.enabled(plane)
