"""Runs an operator, restarting it after each crash or exit, until it has converged."""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import blake2b
from typing import Any

from attrs import field, frozen

from wavetank.operators.blocking import BlockingSocket
from wavetank.operators.errands import Errand
from wavetank.operators.loop import ModelledLoop, Spins, refuse_others
from wavetank.operators.pinned import pinned
from wavetank.operators.program import Program
from wavetank.operators.tank import Tank
from wavetank.serve.fate import Fate, Oddity

COMES_BACK_S = 10.0
"""Seconds before an operator that exited on its own is restarted."""

SAID_MOST = 200
"""Maximum number of operator warnings that are kept."""


@frozen
class Outcome:
    """The result of one operator run.

    - ``tank``: the cluster in its final state, with the trace.
    - ``errands``: the user operations.
    - ``oddities``: the injected faults.
    - ``log``: every request and watch delivery.
    - ``said``: the warnings that the operator logged.
    - ``ended``: one reason for each time the operator exited on its own.
    """

    tank: Tank = field(repr=False)
    errands: tuple[Errand, ...]
    oddities: tuple[Oddity, ...]
    log: tuple[str, ...] = field(repr=False)
    said: tuple[str, ...] = field(repr=False)
    ended: tuple[str, ...]

    @property
    def digest(self) -> str:
        """A hash of all traffic between the operator and the cluster."""
        return blake2b("\n".join(self.log).encode(), digest_size=8).hexdigest()


def live(program: Program, config: Any, errands: Sequence[Errand], fate: Fate) -> Outcome:
    """Run the operator to the end. Raises ``BadInput`` if ``program`` is not an operator."""
    tank = Tank(config, errands, fate)
    agenda = tank.agenda
    warnings: list[str] = []
    exit_reasons: list[str] = []

    def connect(address: tuple[str, int], *_: Any, **__: Any) -> BlockingSocket:
        refuse_others(*address)
        return BlockingSocket(agenda, tank.ask, lambda: tank.is_up)

    def hear(words: str) -> None:
        if tank.is_up and len(warnings) < SAID_MOST:
            warnings.append(words)

    with pinned(agenda, fate.seed, connect, hear) as begin:
        tank.begin()
        incarnation = 0
        while not tank.is_over:
            incarnation += 1
            begin(incarnation)
            _one_life(program, tank, exit_reasons)
            restart_at = agenda.now + tank.down
            while agenda.now < restart_at and not tank.is_over:
                agenda.go_on(restart_at)
    return Outcome(
        tank,
        tuple(errands),
        tuple(fate.struck),
        tuple(tank.log),
        tuple(warnings),
        tuple(exit_reasons),
    )


def _one_life(program: Program, tank: Tank, exit_reasons: list[str]) -> None:
    loop = ModelledLoop(tank.agenda, tank.connect)
    tank.is_up, tank.stop = True, loop.stop
    main = loop.create_task(program.start())

    def end(task: Any) -> None:
        if tank.is_up and not tank.is_over:
            error = None if task.cancelled() else task.exception()
            reason = (
                "it has come to its end" if error is None else f"{type(error).__name__}: {error}"
            )
            exit_reasons.append(reason)
            tank.tell(f"the operator ends: {reason}")
            tank.kill(COMES_BACK_S)

    main.add_done_callback(end)
    try:
        loop.run_forever()
    except Spins:
        exit_reasons.append("it does something again and again without ever waiting")
        tank.kill(COMES_BACK_S)
    finally:
        tank.is_up, tank.stop = False, lambda: None
        loop.bury()
