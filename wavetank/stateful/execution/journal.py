"""What a plain test has done to its cluster, so that its claims can be judged once it has ended."""

from __future__ import annotations

from collections.abc import Iterable
from copy import copy
from enum import Enum, auto
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.core.runs.fair_schedule import is_fair_work
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.manifests.inventory.workloads import POD_SOURCE_KINDS
from wavetank.model.api.meta import KubeObject, controller_of, key_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.edit_operations import DeleteMatching
from wavetank.model.cluster.users import DeleteObject, DeletePod, Uncordon
from wavetank.model.interface import Action
from wavetank.stateful.claims.request_claims import RequestClaim, request_claim_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

_APPLICATION_KINDS = frozenset((*POD_SOURCE_KINDS, "Namespace", "Service", "Ingress", "HTTPRoute"))
"""The kinds whose deletion can remove what a claim is about."""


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

    A *final deletion* removes a part of an application for good, and only other deletions, repairs
    and waits follow it. It may be a clean-up, so the journal keeps the test as it was before.

    - ``ends_with_clean_up``: a final deletion has removed an object of the initial manifests, and
      the test has not waited for any effect of that.
    """

    def __init__(self, execution: Execution[Any]) -> None:
        self._execution = execution
        self._checks = execution.own_invariants
        self._entries: list[Entry] = []
        self._claims: set[RequestClaim] = set()
        self._before_final_deletions: list[Ending] = []
        self.ends_with_clean_up = False
        self._has_waited = False
        self._has_read = False
        self._open_pauses = 0
        self._has_left_pause = False

    def note_read(self) -> None:
        """Record that the test's own code reads the present state."""
        self._has_read = True

    def note_step(self, action: Action) -> None:
        """Record the step that the run is about to take."""
        model = self._execution.model
        is_own = is_disturbance(model, action)
        if is_own and (deleted := _deleted_object(self._execution.plane, action)) is not None:
            self._note_deletion(deleted)
        elif is_own and not isinstance(action, Uncordon):
            self._forget_deletions()
        is_routine = isinstance(action, PassTime) or is_fair_work(model, action)
        if is_own or not is_routine or action in self._execution.time.schedule.outages.held:
            self._add(action)  # it may be a repair
        if not is_own:
            self._has_waited = True
        if isinstance(action, PassTime):
            self.ends_with_clean_up = False
        self._has_read = False
        self._has_left_pause = False

    def note_healed(self, repairs: Iterable[Action]) -> None:
        """Record the repairs that will look like routine work, such as a probe that passes."""
        for each in repairs:
            if is_fair_work(self._execution.model, each):
                self._add(each)

    def note_claims(self) -> None:
        """Record the claims about requests that are checked from now on."""
        self._forget_deletions()
        for each in self._checks.invariants:
            claim = request_claim_of(each.function)
            if claim is not None and claim not in self._claims:
                self._claims.add(claim)
                self._add(claim)

    def begin_pause(self) -> None:
        """Record that a block of ``unchecked()`` begins."""
        self._open_pauses += 1
        self._add(Mark.BEGIN_UNCHECKED)

    def end_pause(self) -> None:
        """Record that a block of ``unchecked()`` ends."""
        self._open_pauses -= 1
        self._has_left_pause = True
        self._add(Mark.END_UNCHECKED)

    def endings(self) -> list[Ending]:
        """Return the test as it is now, and before each series of final deletions, latest first."""
        return [self._ending(), *reversed(self._before_final_deletions)]

    def _note_deletion(self, deleted: KubeObject) -> None:
        if deleted.kind not in _APPLICATION_KINDS or controller_of(deleted) is not None:
            return
        if self._has_waited or not self._before_final_deletions:
            self._before_final_deletions.append(self._ending())
        start = self._execution.setup.start_plane
        if start.stored_object(deleted.kind, key_of(deleted)) is not None:
            self.ends_with_clean_up = True

    def _forget_deletions(self) -> None:
        self._before_final_deletions.clear()
        self.ends_with_clean_up = False

    def _ending(self) -> Ending:
        is_excused = self._open_pauses or self._has_left_pause
        entries = (*self._entries, self._entry(Mark.END_OF_TEST))
        execution = self._execution
        return Ending(entries, None if is_excused else execution.fork(copy(execution.machine)))

    def _add(self, event: Action | RequestClaim | Mark) -> None:
        self._entries.append(self._entry(event))
        self._has_waited = False

    def _entry(self, event: Action | RequestClaim | Mark) -> Entry:
        is_in_outage = bool(self._checks.false_since)
        return Entry(event, self._execution.plane, self._has_waited, self._has_read, is_in_outage)


def _deleted_object(plane: ControlPlane, action: Action) -> KubeObject | None:
    """Return the object, other than a Node, that an action deletes."""
    if isinstance(action, DeleteObject):
        kind, _, key = action.obj.partition(" ")
    elif isinstance(action, DeleteMatching):
        kind = plane.config.deletions[action.deletion].kind
        key = action.key
    elif isinstance(action, DeletePod):
        kind = "Pod"
        key = action.pod
    else:
        return None
    return None if kind == "Node" else plane.stored_object(kind, key)
