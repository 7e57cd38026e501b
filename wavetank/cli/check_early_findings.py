"""Prints what the rules of ``check`` find, before its simulations begin."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from attrs import define

from wavetank.checks.acceptance import Acceptance, accept_findings, annotated_acceptances
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.result import CheckResult
from wavetank.cli.check_report import (
    format_unread,
    print_findings,
    print_next_command,
    report_width,
)
from wavetank.cli.options import warn_each
from wavetank.cli.terminal import print_line, print_lines, wrap_line
from wavetank.core.support.status_line import without_live_line


@define
class EarlyFindingsPrinter:
    """Prints the errors and warnings that none of the ``acceptances`` covers.

    ``findings``, ``invalid`` and ``unread`` have what was printed, which the report does not
    repeat. ``advise`` adds the next command to a result with skipped input.
    """

    acceptances: Sequence[Acceptance]
    suggests_quick: bool
    findings: Sequence[ManifestFinding] = ()
    invalid: Sequence[str] = ()
    unread: Sequence[str] = ()
    advise: Callable[[CheckResult], CheckResult] = lambda checked: checked

    def print(self, checked: CheckResult) -> None:
        """Print the result of the rules, and say that the check goes on."""
        accepted = accept_findings(checked, (*self.acceptances, *unapplied_annotations(checked)))
        self.findings = [each for each in accepted.causes if each.weight.reaches(Severity.WARNING)]
        hint = " (--quick is faster)" if self.suggests_quick else ""
        with without_live_line():
            self.warn_of_invalid(checked)
            print_findings(self.findings, checked, saved=None)
        if checked.skipped:
            self._print_skipped(self.advise(accepted))
        with without_live_line():
            print_line(f"the rules are checked; the simulations follow{hint}")

    def _print_skipped(self, checked: CheckResult) -> None:
        self.unread = list(format_unread(checked))
        with without_live_line():
            print_lines(wrap_line(each, report_width()) for each in self.unread)
            print_line("this check cannot pass, because input was skipped", style="bold")
            print_next_command(checked)

    def warn_of_invalid(self, checked: CheckResult) -> None:
        """Print each invalid document once."""
        messages = list(dict.fromkeys(each.message for each in checked.invalid))
        warn_each(each for each in messages if each not in self.invalid)
        self.invalid = messages


def unapplied_annotations(checked: CheckResult) -> list[Acceptance]:
    """Return the annotated acceptances, unless each environment has applied its own."""
    if len(checked.environments) > 1 or checked.change:
        return []
    return list(annotated_acceptances(checked.manifests))
