"""What replaces the step cache and the fair schedule when real programs take part in a run."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from typing import TYPE_CHECKING, Any

from wavetank.core.runs.fair_schedule import MIN_SECONDS, FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.invariants.kube.oracle.convergence import SECONDS_PER_ROUND
from wavetank.model.cluster.clock import PassTime
from wavetank.model.fault_impact import stops
from wavetank.model.interface import Action

if TYPE_CHECKING:
    from wavetank.stateful.options.machine_setup import MachineSetup


SETTLE_SECONDS = 60
"""The time for which effects play out, unless a node is lost and its pods must be evicted."""


class RealProgramSchedule(FairSchedule):
    """A fair schedule that skips no time, because no state shows the timers of a real program."""

    def play_out(self, waits_until: Callable[[], int] = int) -> Iterator[Action]:
        """Yield the steps of a fixed time, and then those until ``waits_until``."""
        has_lost_node = any(stops(e, "node") for e in self.outages.held.values())
        yield from self.run_for(MIN_SECONDS if has_lost_node else SETTLE_SECONDS)
        yield from self.run_for(max(waits_until() - self._plane.clock, 0))

    def _tick(self, seconds: int) -> PassTime:
        return super()._tick(min(seconds, SECONDS_PER_ROUND))


class UncachedStepRunner(StepCache):
    """Takes the steps of one machine in place of its step cache, and caches nothing."""

    def begin(self, setup: MachineSetup) -> Run[Any]:
        """Return the run after its warm-up, given the machine's set-up for the model."""
        raise NotImplementedError

    def recover(self, run: Run[Any]) -> None:
        """Take the recovery phase as one turn."""
        raise NotImplementedError

    def derive[T](self, run: Run[Any], key: Hashable, make: Callable[[], T]) -> T:
        """Return ``make()``, without caching it."""
        return make()
