"""Escapes pytest's reports, before the terminal, JUnit or a worker of pytest-xdist gets them.

Any exception, warning or captured line may quote a manifest, so all of them are escaped once the
simulator is loaded. The reports of a project that does not use wavetank stay as they are. Those of
wavetank's tests also lose the passwords that only their form gives away.
"""

from __future__ import annotations

import sys
from collections.abc import Generator
from pathlib import Path
from typing import Any
from warnings import WarningMessage

import pytest

from wavetank.core.output.log_commands import escape_inline_log_commands
from wavetank.core.output.safe_text import escape_output
from wavetank.core.secrets.program_output import hide_in_output
from wavetank.core.secrets.secret_texts import has_hidden_values, hide_in_message
from wavetank.plugin.present_test import PresentTest
from wavetank.plugin.report_passwords import COLOUR, hide_passwords_in
from wavetank.plugin.safe_comparisons import explain_without_values
from wavetank.plugin.summary import BRIEF_ATTRIBUTE

_PACKAGE = Path(__file__).parents[1]


def _is_simulator_loaded() -> bool:
    return "wavetank.model" in sys.modules


class SafeReports:
    """A pytest plugin whose hooks see each report last."""

    def __init__(self, config: pytest.Config) -> None:
        self._is_own_suite = config.rootpath == _PACKAGE.parent
        self._test = PresentTest(config)
        config.pluginmanager.register(self._test)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self) -> Generator[None, Any, Any]:
        """Escape the report of a test."""
        report = yield
        if report.sections or not report.passed:
            self._test.register_served_values()
        if self._test.uses_wavetank:
            hide_passwords_in(report)
        return self._escape_report(report)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_make_collect_report(self) -> Generator[None, Any, Any]:
        """Escape the error of a module that reads manifests when it is imported."""
        report = yield
        if report.failed and _is_simulator_loaded():
            hide_passwords_in(report)
        return self._escape_report(report)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_assertrepr_compare(
        self, config: pytest.Config, op: str, left: object, right: object
    ) -> Generator[None, Any, Any]:
        """Keep the pieces of passwords and of Secrets' values out of the diff of an assertion."""
        explanations = yield
        if not (self._test.uses_wavetank or has_hidden_values()):
            return explanations
        self._test.register_served_values()
        hide = hide_in_output if self._test.uses_wavetank else hide_in_message
        masked = explain_without_values(config, op, left, right, hide)
        return explanations if masked is None else masked

    @pytest.hookimpl(tryfirst=True)
    def pytest_warning_recorded(self, warning_message: WarningMessage) -> None:
        """Escape a warning. wavetank's own begin with a test's name, which is no setting."""
        text = str(warning_message.message)
        is_own = warning_message.category.__module__.startswith("wavetank.")
        hidden = hide_in_output(text) if self._test.uses_wavetank and not is_own else text
        if _is_simulator_loaded() and (escaped := escape_output(hidden)) != text:
            warning_message.message = escaped

    def pytest_make_parametrize_id(self, val: object) -> str | None:
        """Escape a test's ID that is made from the name of a file, such as ``##[error].yaml``.

        An ID never begins a line, so one such as ``30d`` or ``::1`` stays as it is.
        """
        if not isinstance(val, str) or not _is_simulator_loaded():
            return None
        plain = val.encode("unicode_escape").decode()  # as pytest does
        return None if (escaped := escape_inline_log_commands(plain)) == plain else escaped

    def _escape_report(self, report: Any) -> Any:
        for name in ("longrepr", "sections", "wasxfail", BRIEF_ATTRIBUTE):
            if _is_simulator_loaded() and hasattr(report, name):
                setattr(report, name, self._escaped(getattr(report, name)))
        if properties := getattr(report, "user_properties", None):
            report.user_properties = [
                self._escaped(each) if str(each[0]).startswith("wavetank ") else each
                for each in properties
            ]
        return report

    def _escaped(self, part: Any) -> Any:
        """Escape each string in a part of a report. pytest's own objects are changed in place."""
        if isinstance(part, str):
            return escape_output(COLOUR.sub("", str(part)))
        if type(part) in (list, tuple):
            return type(part)(map(self._escaped, part))
        if hasattr(part, "toterminal") and hasattr(part, "__dict__"):
            if self._is_own_frame(part):  # its variables may hold the text of a Secret
                part.reprfuncargs = part.reprlocals = None
            vars(part).update({name: self._escaped(each) for name, each in vars(part).items()})
        return part

    def _is_own_frame(self, entry: Any) -> bool:
        location = getattr(entry, "reprfileloc", None)
        if location is None or self._is_own_suite:
            return False
        return Path(location.path).resolve().is_relative_to(_PACKAGE.resolve())
