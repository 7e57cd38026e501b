"""Machine-readable output of ``check``: SARIF for code scanning and JUnit XML for CI."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote
from xml.etree import ElementTree as Xml

from attrs import frozen

from wavetank.checks.causes import Cause, Weight
from wavetank.checks.checks import Checked
from wavetank.checks.linters import linted_as
from wavetank.inventory.workloads import about
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.traces.trace import Trace
from wavetank.version import __version__

LEVELS = {Weight.WRONG: "error", Weight.WARNING: "warning", Weight.UNDECIDED: "note"}
"""The SARIF level of each severity."""


@frozen
class Found:
    """A finding or a counterexample, in a common form.

    - ``name``: the headline, which is the same for all of its type.
    - ``lines``: the description.
    - ``place``: the source location of its object, or None if there is no single object.
    """

    name: str
    lines: tuple[str, ...]
    weight: Weight
    place: SourceLocation | None

    @property
    def text(self) -> str:
        """The description as one string."""
        return "\n".join(self.lines)


def all_found(checked: Checked) -> Iterator[Found]:
    """Yield all findings and counterexamples, in the order in which they are printed."""
    manifests = checked.manifests
    places = dict(zip(map(about, manifests.objects), manifests.places, strict=True))
    for cause in checked.causes:
        yield _of_cause(cause, places.get(cause.about))
    for trace in checked.result.traces:
        yield _of_trace(trace)


def _of_cause(cause: Cause, place: SourceLocation | None) -> Found:
    lines = (*cause.story, f"try: {cause.suggestion}", *cause.happened)
    return Found(cause.name, lines, cause.weight, place)


def _of_trace(trace: Trace) -> Found:
    steps = (f"{n}. {each.sentence()}" for n, each in enumerate(trace.actions, start=1))
    weight = Weight.UNDECIDED if trace.verdict == "not_reached" else Weight.WRONG
    return Found(trace.invariant, (*trace.evidence, *steps), weight, None)


def as_sarif(checked: Checked) -> str:
    """Return a log in the Static Analysis Results Interchange Format, version 2.1.0."""
    found = tuple(all_found(checked))
    rules = [_rule(name) for name in dict.fromkeys(each.name for each in found)]
    driver = {"name": "wavetank", "version": __version__, "rules": rules}
    log = {
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{"tool": {"driver": driver}, "results": [_result(each) for each in found]}],
    }
    return json.dumps(log, indent=2)


def _rule(name: str) -> dict[str, Any]:
    """Return the SARIF rule for a type of finding, with the names that linters have for it."""
    rule: dict[str, Any] = {"id": _slug(name), "name": name}
    if known := linted_as(name):
        rule["properties"] = {"linted_as": list(known)}
    return rule


def _slug(name: str) -> str:
    return name.replace(",", "").replace(" ", "-").replace("_", "-")


def _result(found: Found) -> dict[str, Any]:
    result: dict[str, Any] = {
        "ruleId": _slug(found.name),
        "level": LEVELS[found.weight],
        "message": {"text": f"{found.name}: {found.text}"},
    }
    if found.place is not None:
        file, line = found.place.file, found.place.line
        where = {"artifactLocation": {"uri": quote(file)}, "region": {"startLine": line}}
        result["locations"] = [{"physicalLocation": where}]
    return result


def as_junit(checked: Checked) -> str:
    """Return a JUnit XML test suite. Problems are failed cases, and undecided findings are skipped.

    A warning passes, with its text as output. Without findings there is one case, which passes, or
    is skipped if something was left unchecked.
    """
    found = tuple(all_found(checked))
    suite = Xml.Element("testsuite", name="wavetank check", time=f"{checked.result.seconds:.3f}")
    for each in found:
        where = each.place.file if each.place is not None else ", ".join(checked.paths)
        case = Xml.SubElement(suite, "testcase", classname=where, name=each.name)
        tag = {Weight.WRONG: "failure", Weight.UNDECIDED: "skipped"}.get(each.weight)
        if tag is None:
            Xml.SubElement(case, "system-out").text = each.text
        else:
            Xml.SubElement(case, tag, message=each.lines[0]).text = each.text
    if not found:
        name = "no problem found"
        case = Xml.SubElement(suite, "testcase", classname=", ".join(checked.paths), name=name)
        if checked.is_undecided:
            Xml.SubElement(case, "skipped", message="not all of it was run")
    suite.set("tests", str(max(len(found), 1)))
    suite.set("failures", str(checked.problems))
    suite.set("skipped", str(len(suite.findall("testcase/skipped"))))
    Xml.indent(suite)
    return Xml.tostring(suite, encoding="unicode", xml_declaration=True)
