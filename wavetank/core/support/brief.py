"""Lines of a report that have a brief form, which is printed unless ``-v`` is given.

Such a line is its full text wherever it is stored or compared: in traces, JSON, JUnit properties
and exceptions. A line without a brief form is always printed, so a new fact is never hidden.
"""

from __future__ import annotations

import os
from collections.abc import Iterable

_PLAIN_WORDS = {
    "this timeline": "this run",
    "its timelines and": "its planned runs and",
    "without timelines": "without planned runs",
    "known timelines": "planned runs",
    "the timelines nearest to a failure": "the runs with the least margin",
    "of the timelines": "of the search",
    "a slice with": "a part of the cluster with",
    "single disturbances": "single faults or operations",
    "single disturbance": "single fault or operation",
    "the one disturbance": "the one fault or operation",
    "no disturbance": "no fault or operation",
    "start-up 0 s, shutdown 0 s, endpoint propagation 0 s": (
        "instant start-up, shutdown and routing"
    ),
    "probe phase early": "probes start with the container",
    "probe phase late": "a probe just misses the end of the start-up",
}
"""The terms of the full text, which saved traces have too, in words that need no glossary."""


class _Line(str):
    brief: tuple[str, ...]


def wants_full_reports() -> bool:
    """Return whether the environment asks for the full text without ``-v``."""
    return os.getenv("WAVETANK_FULL_REPORTS", "") not in ("", "0")


def with_brief(text: str, *brief: str) -> str:
    """Return ``text`` with the lines that replace it in a brief report."""
    line = _Line(text)
    line.brief = brief
    return line


def detail(text: str) -> str:
    """Return a line that a brief report leaves out."""
    return with_brief(text)


def briefly(lines: Iterable[str]) -> list[str]:
    """Return the brief form of these lines."""
    brief = [each for line in lines for each in getattr(line, "brief", (line,)) if each]
    for term, plain in _PLAIN_WORDS.items():
        brief = [each.replace(term, plain) for each in brief]
    return brief


def labelled(label: str, phrases: Iterable[str], brief_label: str = "") -> str:
    """Return a line such as ``not tried: a; b``. Its brief form has a line for each phrase."""
    phrases = list(phrases)
    brief = (f"{brief_label or label}: {each}" for each in briefly(phrases))
    return with_brief(f"{label}: {'; '.join(phrases)}", *brief)
