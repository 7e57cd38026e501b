"""What a plain test has done to its cluster, so that its claims can be judged once it has ended."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.core.runs.fair_schedule import is_fair_work
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.model.api.meta import controller_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.edit_operations import DeleteMatching
from wavetank.model.cluster.users import DeleteObject, Uncordon
from wavetank.model.interface import Action
from wavetank.stateful.claims.request_claims import RequestClaim, request_claim_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


class Mark(Enum):
    """A moment of a test at which it takes no step."""

    BEGIN_UNCHECKED = auto()
    END_UNCHECKED = auto()
    END_OF_TEST = auto()


@frozen
class Entry:
    """An ``event`` of a test, and the ``plane`` just before it.

    - ``follows_wait``: the cluster has taken steps of its own since the previous entry.
    - ``follows_read``: the test has looked at this state, and so may have waited for it.
    - ``is_in_outage``: a claim with a deadline is false.
    """

    event: Action | RequestClaim | Mark
    plane: ControlPlane
    follows_wait: bool
    follows_read: bool
    is_in_outage: bool


@frozen
class Ending:
    """The ``entries`` of a test, and a ``fork`` of its execution after them.

    The fork is None if the test ends with ``unchecked()``, which excuses what follows from it.
    """

    entries: tuple[Entry, ...]
    fork: Execution[Any] | None


class Journal:
    """The disturbances, repairs and claims about requests of one plain test.

    A *clean-up* begins with the deletion of an object that nothing recreates, and only further
    such deletions, repairs and waits follow. The claims are judged as if it had not happened.
    """

    def __init__(self, execution: Execution[Any]) -> None:
        self._execution = execution
        self._entries: list[Entry] = []
        self._claims: set[RequestClaim] = set()
        self._before_clean_up: Ending | None = None
        self._has_waited = False
        self._has_read = False
        self._open_pauses = 0
        self._has_left_pause = False

    def note_read(self) -> None:
        """Record that the test's own code reads the present state."""
        self._has_read = True

    def note_step(self, action: Action) -> None:
        """Record the step that the run is about to take."""
        model = self._execution.run.model
        is_own = is_disturbance(model, action)
        if is_own and _deletes_for_good(self._execution.plane, action):
            self._before_clean_up = self.ending()
        elif is_own and not isinstance(action, Uncordon):
            self._before_clean_up = None
        if is_own or not (isinstance(action, PassTime) or is_fair_work(model, action)):
            self._add(action)  # it may be a repair
        if not is_own:
            self._has_waited = True
        self._has_read = False
        self._has_left_pause = False

    def note_claims(self) -> None:
        """Record the claims about requests that are checked from now on."""
        for each in self._execution.own_invariants.invariants:
            claim = request_claim_of(each.function)
            if claim is not None and claim not in self._claims:
                self._claims.add(claim)
                self._before_clean_up = None
                self._add(claim)

    def begin_pause(self) -> None:
        """Record that a block of ``unchecked()`` begins."""
        self._open_pauses += 1
        self._add(Mark.BEGIN_UNCHECKED)

    def end_pause(self) -> None:
        """Record that it ends."""
        self._open_pauses -= 1
        self._has_left_pause = True
        self._add(Mark.END_UNCHECKED)

    def ending(self) -> Ending:
        """Return the test as it is now, or as it was before its clean-up."""
        if self._before_clean_up is not None:
            return self._before_clean_up
        is_excused = self._open_pauses or self._has_left_pause
        entries = (*self._entries, self._entry(Mark.END_OF_TEST))
        return Ending(entries, None if is_excused else self._execution.fork())

    def _add(self, event: Action | RequestClaim | Mark) -> None:
        self._entries.append(self._entry(event))
        self._has_waited = False

    def _entry(self, event: Action | RequestClaim | Mark) -> Entry:
        is_in_outage = bool(self._execution.own_invariants.false_since)
        return Entry(event, self._execution.plane, self._has_waited, self._has_read, is_in_outage)


def _deletes_for_good(plane: ControlPlane, action: Action) -> bool:
    """Return whether an action deletes an object without a controller, other than a Node."""
    if isinstance(action, DeleteObject):
        kind, _, key = action.obj.partition(" ")
    elif isinstance(action, DeleteMatching):
        kind = plane.config.deletions[action.deletion].kind
        key = action.key
    else:
        return False
    deleted = plane.stored_object(kind, key)
    return deleted is not None and kind != "Node" and controller_of(deleted) is None
