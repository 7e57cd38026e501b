"""Records the script of one run, while the run takes its steps."""

from __future__ import annotations

from collections.abc import Iterable
from copy import copy

from wavetank.model.interface import Action
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.execution.scripts import (
    EntryActionSpan,
    MachineScript,
    RuleInvocation,
    ScriptEntries,
)
from wavetank.stateful.runtime.run_status import RunMode


class ScriptLog:
    """The entries that a run has taken so far, since the ``start`` of a script.

    - ``mode``: whether the run chooses its entries, or repeats those of an earlier run.
    - ``start``, ``fair_time``, ``checks_model``: as in ``MachineScript``.
    - ``spans``: each entry, with the actions that it has produced.
    - ``first_action``: the number of actions before the script, once the script has begun.
    """

    def __init__(self, script: MachineScript, mode: RunMode) -> None:
        self.mode = mode
        self.start = script.start
        self.fair_time = script.fair_time
        self.checks_model = script.checks_model
        self.spans: list[EntryActionSpan] = []
        self.first_action: int | None = None

    @property
    def has_begun(self) -> bool:
        """Whether the machine's set-up is over. Its actions belong to every run."""
        return self.first_action is not None

    @property
    def entries(self) -> ScriptEntries:
        """The actions and the calls of rules that the run has taken."""
        return tuple(span.entry for span in self.spans)

    @property
    def calls(self) -> list[RuleInvocation]:
        """The calls of the user's rules among the entries."""
        return [span.entry for span in self.spans if isinstance(span.entry, RuleInvocation)]

    @property
    def logs(self) -> list[RuleLog]:
        """The log of each call. An atomic rule has none."""
        return [span.log for span in self.spans if span.log is not None]

    def log_of(self, entry: Action | RuleInvocation) -> RuleLog | None:
        """Return the log of the first entry that equals this one, or None."""
        return next((span.log for span in self.spans if span.entry == entry), None)

    def begin(self, first_action: int) -> None:
        """Begin the script after that many actions."""
        self.first_action = first_action

    def add(
        self, entry: Action | RuleInvocation, start: int, stop: int, log: RuleLog | None = None
    ) -> None:
        """Add an entry that has produced the run's actions from ``start`` to ``stop``."""
        self.spans.append(EntryActionSpan(entry, start, stop, log))

    def keep_first(self, entries: int) -> None:
        """Forget the later entries, which a replay takes by itself in its recovery phase."""
        del self.spans[entries:]

    def require_model_checks(self) -> None:
        """Record that only the built-in invariants show the failure of this script."""
        self.checks_model = True

    def with_entries(self, entries: Iterable[Action | RuleInvocation]) -> MachineScript:
        """Return a script that begins like this one, and has these entries."""
        return MachineScript(tuple(entries), start=self.start, fair_time=self.fair_time)

    def fork(self) -> ScriptLog:
        """Return a log for a fork of the run."""
        fork = copy(self)
        fork.spans = list(self.spans)
        return fork
