"""A run with real components for steps that were written for the model."""

from __future__ import annotations

from collections.abc import Callable

from wavetank.invariants.checker import Checker
from wavetank.invariants.evaluation import Finding
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.process_actions import CatchUp, Send
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.interface import Action, Model, Row
from wavetank.model.semantic_types import ProcessName
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.releases import KubernetesRelease
from wavetank.programs.kubernetes.run import MAX_TIMER_ROUNDS, RealRun

MAX_WRITES_PER_OBJECT = 100
"""The writes at one instant, for each initial object, after which a cluster is never idle."""


class TurnBasedRealRun(RealRun):
    """A run in which a program's turn includes its short timers, as the model's turn would.

    With ``in_bursts``, a turn also leaves the events of its own writes for the next one. It checks
    nothing until :meth:`warm_up`. ``after_step`` is given each step and the state before it.
    """

    def __init__(
        self,
        model: Model[ControlPlane],
        config: KubeConfig,
        release: KubernetesRelease,
        *,
        in_bursts: bool = False,
    ) -> None:
        super().__init__(Checker.of(model, ()), config, release, in_bursts=in_bursts)
        self._instant = self.state.clock, self.state.store.revision
        self.after_step: Callable[[ControlPlane, Action], None] = lambda before, action: None

    def warm_up(self, rounds: int, checker: Checker[ControlPlane]) -> None:
        """Take the model's warm-up rounds, and then begin to check with ``checker``."""
        for _ in range(rounds):
            self.follow(self.model.recovery(self.state))
        self.start_checking(checker)

    def take(self, row: Row[ControlPlane], action: Action) -> tuple[Finding, ...]:
        """Take a step. The turn of a real process need not be enabled."""
        if self.state.clock != self._instant[0]:
            self._instant = self.state.clock, self.state.store.revision
        limit = MAX_WRITES_PER_OBJECT * (1 + len(self.config.objects))
        if self.state.store.revision - self._instant[1] > limit:
            raise CannotJudge(f"the cluster is still busy after {limit} writes at one instant")
        if isinstance(action, CatchUp) and action.process in self.components:
            self._take_turn(action.process)
        else:
            before = self.state
            super().take(row, action)
            self.after_step(before, action)
        return self.findings

    def _take_turn(self, name: ProcessName) -> None:
        has_sent = False

        def attempt(action: Action) -> bool:
            nonlocal has_sent
            if self.in_bursts and has_sent and isinstance(action, ServerReceives):
                return False
            is_taken = self.attempt(action)
            has_sent |= is_taken and isinstance(action, Send)
            return is_taken

        for _ in range(MAX_TIMER_ROUNDS):
            self.give_turn(name, attempt)
            if not self.run_short_timers(name.__eq__):
                return
