"""The explanations of 0.7.0, which knew a failed check by its line and the words of its source."""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from attrs import evolve

from wavetank.core.traces.objects_read import Reads
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.report.explanation.causes import Cause
from wavetank.report.explanation.history import History
from wavetank.report.explanation.topics import Question

REPLACEMENTS = {
    "": "wavetank.report.explanation.topics:Question.is_about",
    "seen_later": "wavetank.report.explanation.history:History.elapsed",
}


def asks_about_leases(words: Iterable[str]) -> bool:
    """Return whether a statement with these words asks who holds a Lease."""
    return any(re.search(r"controller_leader|holder|(^|_)[Ll]ease", each) for each in words)


def asks_about_etcd_leader(words: Iterable[str]) -> bool:
    """Return whether a statement with these words asks who leads etcd."""
    return any(re.search(r"leader|election|^term$", each) for each in words)


def _question(words: set[str]) -> Question:
    fields = set()
    if asks_about_leases(words):
        fields.add("holder_identity")
    if asks_about_etcd_leader(words):
        fields.add("leader")
    return Question(frozenset(fields), frozenset(words))


def with_outage(
    present: Callable[..., Any], history: History, causes: Sequence[Cause], names: set[str]
) -> Any:
    return present(history, causes, _question(names))


def components_named_by(present: Callable[..., Any], plane: ControlPlane, words: set[str]) -> Any:
    return present(plane, _question(words))


def explain_failover(present: Callable[..., Any], history: History, words: set[str]) -> Any:
    return present(history, _question(words))


def seen_later(elapsed: int, causes: Sequence[Cause]) -> tuple[Cause, ...]:
    """Return the causes of a state ``elapsed`` seconds ago, with ``20 s ago`` counted from now."""

    def shift(match: re.Match[str]) -> str:
        return f"{int(match[1].replace(',', '')) + elapsed:,} s ago"

    return tuple(evolve(e, text=re.sub(r"(\d[\d,]*) s ago", shift, e.text)) for e in causes)


def last_statement_words(reads: Reads) -> set[str]:
    """Return the names, attributes and strings in the simple statement that ended the call.

    The message of an ``assert`` is left out.
    """
    statement = next((e for frame, e in reads._last_statements() if frame is reads._call), None)
    if statement is None or hasattr(statement, "body"):
        return set()
    nodes = ast.walk(statement.test if isinstance(statement, ast.Assert) else statement)
    values = (getattr(node, field, None) for node in nodes for field in ("id", "attr", "value"))
    return {each for each in values if isinstance(each, str)}
