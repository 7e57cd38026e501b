"""Fault that suspends a request's handler between its reads and its next write.

With the atomic store, ``Send`` runs a handler's reads and its next write in one step. This fault
runs only the reads, so other requests can write in between and the handler's compare-and-swap can
fail. The request stays pending: the next ``Send`` for it, also within ``CatchUp`` or the recovery
phase, resumes the handler. With a replicated etcd every read and write is already a separate step,
so the fault is never enabled there.
"""

from __future__ import annotations

from wavetank.model.apiserver.api_server import InFlightRequest
from wavetank.model.apiserver.atomic_runner import HandlerProgress, run_until_next_write
from wavetank.model.apiserver.requests import Get, List
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import why_not_send_request
from wavetank.model.cluster.programs import OfProgram, ProgramSelector, describe_request
from wavetank.model.cluster.request_handling import get_or_start_handler, with_request_handler
from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Rule, Transition
from wavetank.model.program import SuspendedProgram
from wavetank.model.semantic_types import ProcessName
from wavetank.model.values import frozen

SUSPEND_HANDLER_FAULT = "suspend handler"
"""The name of the fault's budget."""


@frozen
class SuspendHandler(OfProgram):
    """The API server reads what a request needs, and is suspended just before it writes."""

    affects = Impact("handler")

    def sentence(self) -> str:
        request = describe_request(self.process, self.key)
        return f"the API server reads for {request}, and is suspended before its write"


def can_suspend_handler(plane: ControlPlane) -> bool:
    """Return whether a handler can still be suspended in this run."""
    return plane.etcd is None and not plane.faults.is_spent(SUSPEND_HANDLER_FAULT)


def _advance_to_next_write(
    plane: ControlPlane, process: ProcessName, number: int
) -> HandlerProgress | None:
    """Return the handler advanced to its next write; None if it has none, or is there already."""
    cache = plane.cache_for(process)
    assert cache is not None
    running = get_or_start_handler(plane, process, number)
    progress = run_until_next_write(plane.store, cache, HandlerProgress(running, plane.mint))
    is_already_suspended = (
        progress.running is running and (process, number) in plane.server_of(process).handling
    )
    return (
        progress
        if isinstance(progress.running, SuspendedProgram) and not is_already_suspended
        else None
    )


def _why_not_suspend(plane: ControlPlane, process: ProcessName, number: int) -> str | None:
    if plane.etcd is not None:
        return "with a replicated etcd, a handler's reads and writes are already separate steps"
    reason = why_not_send_request(plane, process, number)
    if reason is not None:
        return reason
    is_read = isinstance(plane.processes[process].running[number].request, Get | List)
    if is_read or _advance_to_next_write(plane, process, number) is None:
        return "the handler has no read that is followed by a write"
    return None


SUSPENDABLE_PROGRAMS = ProgramSelector(_why_not_suspend, "the process has no request to send")
"""The programs whose request has a handler that can be suspended."""


def _suspend_handler(plane: ControlPlane, action: SuspendHandler) -> Transition[ControlPlane]:
    process = action.process
    number = SUSPENDABLE_PROGRAMS.target(plane, action)
    progress = _advance_to_next_write(plane, process, number)
    assert progress is not None
    assert isinstance(progress.running, SuspendedProgram)
    handling = InFlightRequest(plane.processes[process].running[number].request, progress.running)
    return Transition(
        with_request_handler(evolve(plane, mint=progress.mint), process, number, handling)
    )


def suspension_rules() -> tuple[Rule[ControlPlane], ...]:
    """Return the rule that suspends a handler."""
    rule = fault_rule(
        SUSPEND_HANDLER_FAULT,
        SuspendHandler,
        _suspend_handler,
        SUSPENDABLE_PROGRAMS.domains,
        SUSPENDABLE_PROGRAMS.refuse,
        weight=4,
        candidates=SUSPENDABLE_PROGRAMS.candidates(SuspendHandler),
    )
    return (evolve(rule, allowed=can_suspend_handler),)
