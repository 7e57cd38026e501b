"""Runs an operator, restarting it after each crash or exit, until it has converged."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import frozen

from wavetank.operators.blocking_socket import BlockingSocket
from wavetank.operators.determinism import deterministic_environment
from wavetank.operators.event_loop import BusyLoopError, SimulatedEventLoop, require_cluster_address
from wavetank.operators.interface import OperatorRun as OperatorRun
from wavetank.operators.program import OperatorProgram
from wavetank.operators.simulation import OperatorSimulation
from wavetank.operators.user_operations import UserOperation
from wavetank.serve.fault_schedule import FaultSchedule

RESTART_DELAY_S = 10.0
"""Seconds before an operator that exited on its own is restarted."""

MAX_WARNINGS = 200
"""Maximum number of operator warnings that are kept."""


@frozen
class PythonRunner:
    """The :class:`OperatorRunner` for a Python operator, which runs on simulated time."""

    program: OperatorProgram

    @property
    def name(self) -> str:
        """The operator's file or module."""
        return self.program.name

    def run(
        self, config: Any, errands: Sequence[UserOperation], fate: FaultSchedule
    ) -> OperatorRun:
        """Run the operator to the end."""
        return run_operator(self.program, config, errands, fate)


def run_operator(
    program: OperatorProgram, config: Any, errands: Sequence[UserOperation], fate: FaultSchedule
) -> OperatorRun:
    """Run the operator to the end. Raises ``BadInput`` if ``program`` is not an operator."""
    tank = OperatorSimulation(config, errands, fate)
    agenda = tank.agenda
    warnings: list[str] = []
    exit_reasons: list[str] = []

    def connect(address: tuple[str, int], *_: Any, **__: Any) -> BlockingSocket:
        require_cluster_address(*address)
        return BlockingSocket(agenda, tank.ask, lambda: tank.is_up)

    def hear(words: str) -> None:
        if tank.is_up and len(warnings) < MAX_WARNINGS:
            warnings.append(words)

    with deterministic_environment(agenda, fate.seed, connect, hear) as begin:
        tank.begin()
        incarnation = 0
        while not tank.is_over:
            incarnation += 1
            begin(incarnation)
            _run_until_exit(program, tank, exit_reasons)
            restart_at = agenda.now + tank.down
            while agenda.now < restart_at and not tank.is_over:
                agenda.go_on(restart_at)
    return OperatorRun(
        tank,
        tuple(errands),
        tuple(fate.struck),
        tuple(tank.log),
        tuple(warnings),
        tuple(exit_reasons),
    )


def _run_until_exit(
    program: OperatorProgram, tank: OperatorSimulation, exit_reasons: list[str]
) -> None:
    loop = SimulatedEventLoop(tank.agenda, tank.connect)
    tank.is_up, tank.stop = True, loop.stop
    main = loop.create_task(program.start())

    def end(task: Any) -> None:
        if tank.is_up and not tank.is_over:
            error = None if task.cancelled() else task.exception()
            reason = (
                "its main coroutine returned"
                if error is None
                else f"{type(error).__name__}: {error}"
            )
            exit_reasons.append(reason)
            tank.tell(f"the operator exits: {reason}")
            tank.kill(RESTART_DELAY_S)

    main.add_done_callback(end)
    try:
        loop.run_forever()
    except BusyLoopError:
        exit_reasons.append("it is stuck in a busy loop")
        tank.kill(RESTART_DELAY_S)
    finally:
        tank.is_up, tank.stop = False, lambda: None
        loop.bury()
