"""A reproduction as Markdown, for an issue: the defect, commands, requests, objects and logs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any

import yaml

from benchmarks.real_defects.catalogue import Defect, defects
from benchmarks.real_defects.kubectl import script_lines, why_no_script
from benchmarks.real_defects.recording import CASE, Note, Recording, Request

MAX_WRITES_IN_A_ROW, MAX_LOG_LINES, MAX_BODY_WIDTH, MAX_LOG_WIDTH = 20, 200, 240, 400
"""Limits on what the programs produce, since some defects are endless loops."""

_ROUTINE_LOG_LINE = re.compile(
    r"I.{20} +\d+ (flags|controllermanager|serving|envvar|feature_gate|plugins|client_builder"
    r"|reflector|shared_informer|graph_builder|registry|configfile|request)\.go:"
    r"|E.*(Server rejected event|The watchlist request ended with an error)"
)
"""Lines about a start, client-side throttling, the proxy's refusal of Events, and an old etcd."""


def report_lines(defect: Defect, recording: Recording, *, is_full: bool = False) -> Iterator[str]:
    """Yield the report of a run with the trigger. Unless it ``is_full``, long parts are cut."""
    yield f"- Condition: {defect.trigger}"
    yield f"- Expected: {defect.expected}"
    yield f"- Symptom: {defect.observed}"
    yield f"- Cause (model-labelled): {defect.cause}"
    if defect.first_with_cause != defect.name:
        first = defects()[defect.first_with_cause]
        yield f"- Cause of `{first.name}`: {first.cause}"
    yield f"- Class (model-labelled): {defect.classification}"
    if reason := why_no_script(recording):
        yield from ("", f"There are no kubectl commands for this case: {reason}.")
    else:
        yield from _section("Commands", script_lines(recording), "sh")
    yield from _section("Requests", _step_lines(recording, is_full))
    objects = yaml.safe_dump_all(map(_without_managed_fields, recording.objects), sort_keys=False)
    yield from _section("Objects at the end", objects.splitlines() or ["# none"], "yaml")
    for name, log in recording.logs:
        lines = log.splitlines()
        yield from _section(f"Log of {name}", lines if is_full else _shorten_log(lines))


def _section(title: str, lines: Iterable[str], language: str = "text") -> Iterator[str]:
    text = "\n".join(lines)
    fence = max(["``", *re.findall("`+", text)], key=len) + "`"
    yield from ("", f"### {title}", "", fence + language, text, fence)


def _cut(lines: Sequence[str], limit: int) -> Sequence[str]:
    if len(lines) <= limit + 1:
        return lines
    omitted = f"[{len(lines) - limit} lines omitted; --full prints them]"
    return [*lines[: limit // 2], omitted, *lines[-limit // 2 :]]


def _shorten_log(lines: Sequence[str]) -> list[str]:
    kept = [_clip(each, MAX_LOG_WIDTH) for each in lines if not _ROUTINE_LOG_LINE.match(each)]
    routine = len(lines) - len(kept)
    note = [f"[{routine} routine lines omitted; --full prints them]"] if routine else []
    return [*note, *_cut(kept, MAX_LOG_LINES)]


def _clip(text: str, width: int) -> str:
    return text if len(text) <= width else text[:width] + "..."


def _step_lines(recording: Recording, is_full: bool) -> Iterator[str]:
    def is_by_program(step: Request | Note) -> bool:
        return isinstance(step, Request) and step.sender != CASE

    for are_by_programs, steps in groupby(recording.steps, is_by_program):
        may_cut = are_by_programs and not is_full
        lines = [f"{each.seconds:6.1f}s  {_describe(each, may_cut)}" for each in steps]
        yield from _cut(lines, MAX_WRITES_IN_A_ROW) if may_cut else lines


def _describe(step: Request | Note, may_cut: bool) -> str:
    if isinstance(step, Note):
        return f"FAULT: {step.text}" if step.is_fault else step.text
    body = _without_managed_fields(step.body)
    if may_cut and step.method == "PUT" and body:  # an update carries the whole object
        parts = ("status",) if step.target.subresource == "status" else body.keys() - {"metadata"}
        body = {
            key: body[key] for key in body if key in parts and key not in ("kind", "apiVersion")
        }
    text = json.dumps(body, separators=(",", ":")) if body else ""
    text = _clip(text, MAX_BODY_WIDTH) if may_cut else text
    code = step.code or "no response"
    return f"{step.sender}: {step.method} {step.path} -> {code} {text}".rstrip()


def _without_managed_fields(obj: Any) -> Any:
    if not obj or "metadata" not in obj:
        return obj
    return obj | {"metadata": {k: v for k, v in obj["metadata"].items() if k != "managedFields"}}
