"""A write that takes effect after its call has timed out.

A run *holds* a lost write, and lists the injection points at which it could still take effect:
after each later call of any client, and before a call that follows a read of the state. The late
write is a second injection, which counts as no further disturbance.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from attrs import evolve, frozen

from wavetank.core.traces.places import When
from wavetank.stateful.calls.call_records import NOT_RETURNED, CallRecord

if TYPE_CHECKING:
    from wavetank.stateful.execution.check_timing import CheckTiming
    from wavetank.stateful.execution.kubectl_session import KubectlSession


@frozen
class HeldWrite:
    """The lost request of a ``call``. Until ``deadline``, the search may still ``send`` it."""

    send: Callable[[], object]
    call: CallRecord
    deadline: float

    def new_record(self, second: float, steps: int) -> CallRecord:
        """Return the record of the late write, which a report lists like a call."""
        return evolve(
            self.call, second=second, steps=steps, result=NOT_RETURNED, injected=[], answered=None
        )

    def perform(
        self, checks: CheckTiming, kubectl: KubectlSession, record: CallRecord, when: When
    ) -> None:
        """Send the write before or after another call, and record the result that no client gets.

        Before a call, the user's invariants must wait: a rule may have recorded what it will do.
        """
        __tracebackhide__ = True
        timing = checks.unchecked() if when is When.BEFORE else checks.as_one_step()
        with timing, kubectl.for_other_client(), kubectl.expecting_rejections():
            record.note_result(self.send(), kubectl.error, is_short=True)
