"""Machine-readable output of ``check``: SARIF for code scanning and JUnit XML for CI."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote
from xml.etree import ElementTree as Xml

from attrs import frozen

from wavetank.checks.finding_types import finding_type
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.linters import linter_checks_for
from wavetank.checks.runner import CheckResult
from wavetank.inventory.workloads import kind_and_key_of
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.traces.trace import Trace
from wavetank.version import __version__

SARIF_LEVELS = {
    Severity.WRONG: "error",
    Severity.WARNING: "warning",
    Severity.UNDECIDED: "note",
    Severity.NOTE: "note",
}
"""The SARIF level of each severity."""


@frozen
class ReportEntry:
    """A finding or a counterexample, in a common form.

    - ``name``: the name of its type of finding, or of the violated invariant.
    - ``lines``: the description.
    - ``place``: the source location of its object, or None if there is no single object.
    """

    name: str
    lines: tuple[str, ...]
    weight: Severity
    place: SourceLocation | None

    @property
    def text(self) -> str:
        """The description as one string."""
        return "\n".join(self.lines)


def report_entries(checked: CheckResult) -> Iterator[ReportEntry]:
    """Yield all findings and counterexamples, in the order in which they are printed."""
    manifests = checked.manifests
    places = dict(zip(map(kind_and_key_of, manifests.objects), manifests.places, strict=True))
    for cause in checked.causes:
        yield _finding_entry(cause, places.get(cause.about))
    for trace in checked.result.traces:
        yield _trace_entry(trace)


def _finding_entry(cause: ManifestFinding, place: SourceLocation | None) -> ReportEntry:
    lines = (*cause.story, f"fix: {cause.suggestion}", *cause.happened)
    return ReportEntry(cause.name, lines, cause.weight, place)


def _trace_entry(trace: Trace) -> ReportEntry:
    steps = (f"{n}. {each.sentence()}" for n, each in enumerate(trace.actions, start=1))
    weight = Severity.UNDECIDED if trace.verdict == "not_reached" else Severity.WRONG
    return ReportEntry(trace.invariant, (*trace.evidence, *steps), weight, None)


def format_sarif(checked: CheckResult) -> str:
    """Return a log in the Static Analysis Results Interchange Format, version 2.1.0."""
    found = tuple(report_entries(checked))
    rules = list({finding_type(each.name).id: _sarif_rule(each.name) for each in found}.values())
    driver = {"name": "wavetank", "version": __version__, "rules": rules}
    log = {
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{"tool": {"driver": driver}, "results": [_sarif_result(each) for each in found]}],
    }
    return json.dumps(log, indent=2)


def _sarif_rule(name: str) -> dict[str, Any]:
    """Return the SARIF rule for a type of finding, with the names that linters have for it."""
    kind = finding_type(name)
    rule: dict[str, Any] = {"id": kind.id, "name": kind.headline}
    if known := linter_checks_for(name):
        rule["properties"] = {"linted_as": list(known)}
    return rule


def _sarif_result(found: ReportEntry) -> dict[str, Any]:
    result: dict[str, Any] = {
        "ruleId": finding_type(found.name).id,
        "level": SARIF_LEVELS[found.weight],
        "message": {"text": f"{finding_type(found.name).headline}: {found.text}"},
    }
    if found.place is not None:
        file, line = found.place.file, found.place.line
        where = {"artifactLocation": {"uri": quote(file)}, "region": {"startLine": line}}
        result["locations"] = [{"physicalLocation": where}]
    return result


def format_junit(checked: CheckResult) -> str:
    """Return a JUnit XML test suite. Problems are failed cases, and undecided findings are skipped.

    A warning passes, with its text as output. Without findings there is one case, which passes, or
    is skipped if something was left unchecked.
    """
    found = tuple(report_entries(checked))
    suite = Xml.Element("testsuite", name="wavetank check", time=f"{checked.result.seconds:.3f}")
    for each in found:
        where = each.place.file if each.place is not None else ", ".join(checked.paths)
        case = Xml.SubElement(suite, "testcase", classname=where, name=finding_type(each.name).id)
        tag = {Severity.WRONG: "failure", Severity.UNDECIDED: "skipped"}.get(each.weight)
        if tag is None:
            Xml.SubElement(case, "system-out").text = each.text
        else:
            Xml.SubElement(case, tag, message=each.lines[0]).text = each.text
    if not found:
        name = "no problem found"
        case = Xml.SubElement(suite, "testcase", classname=", ".join(checked.paths), name=name)
        if checked.is_undecided:
            Xml.SubElement(case, "skipped", message="the check is incomplete")
    suite.set("tests", str(max(len(found), 1)))
    suite.set("failures", str(checked.problems))
    suite.set("skipped", str(len(suite.findall("testcase/skipped"))))
    Xml.indent(suite)
    return Xml.tostring(suite, encoding="unicode", xml_declaration=True)
