"""Runs an operator, restarting it after each crash or exit, until it has converged."""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import blake2b
from typing import Any

from attrs import field, frozen

from wavetank.operators.blocking_socket import BlockingSocket
from wavetank.operators.determinism import deterministic_environment
from wavetank.operators.event_loop import BusyLoopError, SimulatedEventLoop, require_cluster_address
from wavetank.operators.program import OperatorProgram
from wavetank.operators.simulation import OperatorSimulation
from wavetank.operators.user_operations import UserOperation
from wavetank.serve.fault_schedule import FaultSchedule, InjectedFault

RESTART_DELAY_S = 10.0
"""Seconds before an operator that exited on its own is restarted."""

MAX_WARNINGS = 200
"""Maximum number of operator warnings that are kept."""


@frozen
class OperatorRun:
    """The result of one operator run.

    - ``tank``: the cluster in its final state, with the trace.
    - ``errands``: the user operations.
    - ``oddities``: the injected faults.
    - ``log``: every request and watch delivery.
    - ``said``: the warnings that the operator logged.
    - ``ended``: one reason for each time the operator exited on its own.
    """

    tank: OperatorSimulation = field(repr=False)
    errands: tuple[UserOperation, ...]
    oddities: tuple[InjectedFault, ...]
    log: tuple[str, ...] = field(repr=False)
    said: tuple[str, ...] = field(repr=False)
    ended: tuple[str, ...]

    @property
    def digest(self) -> str:
        """A hash of all traffic between the operator and the cluster."""
        return blake2b("\n".join(self.log).encode(), digest_size=8).hexdigest()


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
