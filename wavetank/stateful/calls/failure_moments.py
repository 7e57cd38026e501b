"""When the user's code has failed. A run may go on after that, as when a library catches it."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from wavetank.stateful.calls.rule_run import RuleRun

_ATTRIBUTE = "wavetank_moment"


class FailureMoment(NamedTuple):
    """The number of the run's actions at a failure, and that of the failing client or 0."""

    steps: int
    client: int


def note_moment(error: BaseException, rule_run: RuleRun) -> None:
    """Record that an error happens now, unless it has happened before."""
    clients = rule_run.running_clients
    steps = rule_run.calls.new_record("assert", ()).steps
    moment = FailureMoment(steps, clients.present.client if clients else 0)
    vars(error).setdefault(_ATTRIBUTE, moment)


def moment_of(error: BaseException) -> FailureMoment | None:
    """Return when an error has happened, if that was recorded."""
    moment: FailureMoment | None = vars(error).get(_ATTRIBUTE)
    return moment
