"""A write that takes effect after its call has timed out.

A run with a lost write lists the places at which that could arrive: after each later call of any
client, and before one that follows a read of the state. The arrival is a second injection, which
counts as no further disturbance.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from attrs import evolve, frozen

from wavetank.core.traces.places import When
from wavetank.stateful.calls.call_records import NOT_RETURNED, CallRecord

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


@frozen
class HeldWrite:
    """The lost request of a ``call``. Until ``deadline``, the search may still ``send`` it."""

    send: Callable[[], object]
    call: CallRecord
    deadline: float

    def new_record(self, second: float, steps: int) -> CallRecord:
        """Return the record of its arrival, which a report lists like a call."""
        return evolve(
            self.call, second=second, steps=steps, result=NOT_RETURNED, injected=[], answered=None
        )

    def arrive(self, execution: Execution[Any], record: CallRecord, when: When) -> None:
        """Perform it for nobody, before or after another call, and record its result.

        Before a call, the user's invariants must wait: a rule may have recorded what it will do.
        """
        __tracebackhide__ = True
        checks = execution.checks.unchecked if when is When.BEFORE else execution.checks.as_one_step
        kubectl = execution.kubectl
        with checks(), kubectl.for_other_client(), kubectl.expecting_rejections():
            record.note_result(self.send(), kubectl.error, is_short=True)
