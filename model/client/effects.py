"""Operations that a controller's program can yield besides API requests, and its result type.

The process completes its local operations immediately, without interleaving, so a ``Recall`` and
the ``Remember`` after it are one atomic step. Other components can run only while a program waits
for the API server.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any, TypeAlias

from attrs import field

from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.client.election_state import ElectionState
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve
from wavetank.model.interface import Observation
from wavetank.model.machines.commands import MachineCommand
from wavetank.model.program import Program
from wavetank.model.values import frozen


@frozen
class Recall:
    """A read of the process's in-memory state. The result is its memory."""


@frozen
class Remember:
    """A write that replaces the process's entire ``memory``, which is lost on a crash."""

    memory: Hashable


@frozen
class Look:
    """A read of the current informer caches. The result is a :class:`View`."""


@frozen
class ReadMonotonicClock:
    """A read of the monotonic clock: seconds since the simulation began, without clock jumps."""


@frozen
class SetElectionState:
    """A write that sets the process's leader election state to ``candidacy``."""

    candidacy: ElectionState


@frozen
class Spawn:
    """A request to run ``program`` with ``arguments`` concurrently. The result is None."""

    program: Callable[..., Program[Any, Any, Any]] = field(eq=False)
    arguments: tuple[Any, ...] = ()


@frozen
class Enqueue:
    """A request to add ``keys`` to the process's own work queue. The result is None."""

    keys: tuple[Hashable, ...]


@frozen
class EmitObservation:
    """A request to emit ``observation``, an externally visible event."""

    observation: Observation


Effect: TypeAlias = (
    Request
    | Recall
    | Remember
    | Look
    | ReadMonotonicClock
    | SetElectionState
    | Spawn
    | Enqueue
    | EmitObservation
    | MachineCommand
)
"""Everything that a program can yield: to the API server, its own process or its machine."""


@frozen
class Reconciled:
    """The result of one reconcile.

    - ``requeue_after``: seconds after which to reconcile the key again even without a change; 0 for
      immediately, None for never.
    - ``note``: a short clause that describes the decision, shown in counterexample steps.
    - ``is_rate_limited``: the requeue goes through the work queue's rate limiter, as with
      ``AddRateLimited``. A built-in controller then backs off. Any other retries at once.
    - ``is_muted``: the timer enqueues nothing. It only marks an instant that a run can advance to.
    - ``max_backoff``: seconds after which another timer of the key ends the back-off, or None.
    """

    requeue_after: int | None = None
    note: str = ""
    is_rate_limited: bool = field(default=False, eq=False, repr=False, metadata={"digest": False})
    is_muted: bool = field(default=False, repr=False, kw_only=True, metadata={"digest": False})
    max_backoff: int | None = field(
        default=None, repr=False, kw_only=True, metadata={"digest": False}
    )


Reconciling: TypeAlias = Program[Effect, Any, Reconciled | None]
"""The return type of ``reconcile(view, key)``.

A reconcile may return None; its key is then requeued if its last response was an error.
"""


def try_again(note: str = "") -> Reconciled:
    """Return the result of a failed reconcile, which requeues the key with a rate limit."""
    return Reconciled(requeue_after=0, note=note, is_rate_limited=True)


def requeue_after_error(answer: Response) -> Reconciled:
    """Return the result of a reconcile that failed with this error response."""
    return try_again(f"{answer.reason}: {answer.message}")


def with_availability_timer(retry: Reconciled, min_ready_seconds: int, gained: int) -> Reconciled:
    """Return the result of a workload's failed sync that has found ``gained`` more pods ready.

    The event of a pod that becomes ready starts a timer of ``minReadySeconds`` (``updatePod``). The
    work queue keeps the earlier of that timer and the back-off.
    """
    if min_ready_seconds and gained > 0:
        return evolve(retry, max_backoff=min_ready_seconds)
    return retry


def is_error_except_not_found(answer: Response) -> bool:
    """Return whether the response is an error other than 404 NotFound."""
    return not answer.ok and answer.code != 404


def is_deeply_immutable(memory: Any) -> bool:
    """Return whether the memory is a deeply immutable value."""
    try:
        hash(memory)
        digest(memory)
    except TypeError:
        return False
    return True


def is_valid_reconcile_result(result: Any) -> bool:
    """Return whether a program's return value is a well-formed :class:`Reconciled`."""
    if not isinstance(result, Reconciled) or not isinstance(result.note, str):
        return False
    after: Any = result.requeue_after
    return after is None or type(after) is int
