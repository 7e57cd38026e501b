"""Deprecated names from before the conformance suites had one interface.

New code uses :mod:`wavetank.selftest.conformance.suite`.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.cli import conform_controllers, conform_scheduler
from wavetank.cli.conform_report import (
    RECORDING_ARGUMENT_HELP,
    add_suite_parser,
    print_table,
    run_suite,
)
from wavetank.selftest.conformance.controllers.decision import (
    DecisionCase,
    DecisionKind,
    DecisionResult,
)
from wavetank.selftest.conformance.controllers.decision_files import DECISION_KINDS
from wavetank.selftest.conformance.controllers.suite import (
    AgreementRow,
    ControllersSuite,
    rows_by_kind,
)
from wavetank.selftest.conformance.scheduler.decisions import SCHEDULER_DECISION
from wavetank.selftest.conformance.scheduler.suite import rows_by_plugin
from wavetank.selftest.conformance.suite import SuiteReport, load_suite


@frozen
class Suite:
    """A subcommand for recorded decisions, as an adapter over :class:`ControllersSuite`."""

    name: str
    help: str
    epilog: str
    recordings: tuple[DecisionKind, ...]
    by: str
    rows: Callable[[Sequence[DecisionResult]], Mapping[str, AgreementRow]]

    def _suite(self) -> ControllersSuite:
        suite = ControllersSuite()
        vars(suite).update(recordings=self.recordings, by=self.by, count=self.rows)
        return suite

    def add_to(self, suites: Any) -> None:
        """Add the subcommand."""
        parser = add_suite_parser(suites, self.name, self.help, self.epilog, self.run)
        parser.add_argument("path", type=Path, metavar="DIR_OR_FILE", help=RECORDING_ARGUMENT_HELP)

    def run(self, options: argparse.Namespace) -> int:
        """Run the subcommand and return its exit code."""
        return run_suite(self._suite(), [options.path], options)

    def show(self, outcomes: Sequence[DecisionResult]) -> None:
        """Print the table."""
        print_table(self._suite().table(_as_report(outcomes, 0)))

    def as_data(self, outcomes: Sequence[DecisionResult], seconds: float) -> Any:
        """Return the ``--json`` output."""
        return self._suite().as_json(_as_report(outcomes, seconds))


def _as_report(
    outcomes: Sequence[DecisionResult], seconds: float
) -> SuiteReport[DecisionCase, DecisionResult]:
    return SuiteReport(tuple((each.case, [each]) for each in outcomes), seconds)


CONTROLLERS_SUITE = Suite(
    "controllers",
    conform_controllers.HELP,
    conform_controllers.EPILOG,
    DECISION_KINDS,
    "recording",
    rows_by_kind,
)
SCHEDULER_SUITE = Suite(
    "scheduler",
    conform_scheduler.HELP,
    conform_scheduler.EPILOG,
    (SCHEDULER_DECISION,),
    "plugin",
    rows_by_plugin,
)

Questions = Callable[[Path], Iterable[Callable[[], str]]]
KINDS = (*DECISION_KINDS, SCHEDULER_DECISION)
BY_SUFFIX = {
    ".txt": lambda path: load_suite("raft").trials(path)[0](),
    ".ndjson": lambda path: load_suite("trace").trials(path)[0](),
}
BY_FIELD: Mapping[str, Questions] = {
    "etcd": load_suite("etcd").trials,
    "images": load_suite("kubelet").trials,
    "steps": load_suite("apiserver").trials,
    "rounds": load_suite("cluster").trials,
    "role": load_suite("scenes").trials,
    "decisions": load_suite("scheduler").trials,
}

LOOKING_ON = "back_offs kubelet_work kubelets needs node_pressure pod_statuses terminations"
"""The former files of the kubelet's invariants, which are now in ``invariants/kube/kubelet/``."""
