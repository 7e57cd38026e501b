"""Deprecated methods that run an operator in this process, attached by ``members.txt``."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any

from wavetank.compat.in_process.loading import start_operator
from wavetank.compat.in_process.transport import MemoryTransport
from wavetank.core.support.deprecation import warn_deprecated
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.simulation import OperatorSimulation

_REPLACEMENT = "wavetank.programs.operators.runner.run_operator"


def start(program: OperatorProgram) -> Coroutine[Any, Any, Any]:
    """Import the operator into this process and return its main coroutine."""
    warn_deprecated("OperatorProgram.start", _REPLACEMENT)
    return start_operator(program)


def connect(
    simulation: OperatorSimulation, loop: asyncio.AbstractEventLoop, protocol: asyncio.BaseProtocol
) -> asyncio.Transport:
    """Open a connection. Raises ``ConnectionRefusedError`` if the operator is down."""
    warn_deprecated("OperatorSimulation.connect", _REPLACEMENT)
    if not simulation.is_up:
        raise ConnectionRefusedError("the operator has been killed")
    return MemoryTransport(loop, protocol, simulation.ask)
