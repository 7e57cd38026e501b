"""What a resource's status says in one run, and not in others."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from wavetank.invariants.served.final_state import object_name
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.json_mapping import thaw
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.edit_effects import requested_values
from wavetank.programs.operators.status import custom_resources_in
from wavetank.programs.operators.user_operations import UserOperation

Statement = tuple[str, str, str]
"""A resource, the path of a field in its status, and the field's value without any digits."""

Statements = dict[Statement, str]
"""Statements, each with its whole text."""

_FLAGS = ("True", "False")
_REJECTION_CODE = re.compile(
    r"\b(immutable|invalid|unsupported|not (supported|allowed)|rejected|^stalled"
    r"|(?<!connection )refused|validation (failed|error)|failed validation)\b"
)
_FAILURE_CODE = re.compile(r"(?<!\bno )(?<!\bnot )\b(failed|failure|error|required)\b")


def _status_values(value: Any, path: str = "status") -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for key, each in value.items():
            yield from _status_values(each, f"{path}.{key}")
    elif isinstance(value, list):
        for each in value:
            key = each.get("type", "") if isinstance(each, dict) else ""
            yield from _status_values(each, f"{path}[{key}]")
    elif isinstance(value, str | bool) and value != "":
        yield path, str(value)


class StatusReader:
    """Compares what statuses say. Numbers, times and values ``echoed`` from specs say nothing."""

    def __init__(self, echoed: Collection[str] = ()) -> None:
        values = (rf"(?<!\w){re.escape(e)}(?!\w)" for e in sorted(echoed, key=len, reverse=True))
        self._noise = re.compile("|".join((*values, r"[\da-f]*\d[\da-f]*")))

    def _statements(self, resources: Sequence[CustomResource]) -> Statements:
        return {
            (object_name(each), path, text if text in _FLAGS else self._noise.sub("", text)): text
            for each in resources
            for path, text in _status_values(thaw(each.status))
        }

    def final(self, cluster: OperatorCluster) -> Statements:
        """Return what a run's final statuses say, each with its whole text."""
        return self._statements(custom_resources_in(cluster.session.plane))

    def new(self, cluster: OperatorCluster, others: Sequence[OperatorCluster]) -> Statements:
        """Return what a run's final statuses say, and those of the other runs have never said."""
        known = {key for e in others for key in (*self._statements(e.statuses), *self.final(e))}
        return {key: text for key, text in self.final(cluster).items() if key not in known}

    def withdrawn(
        self, statements: Statements, undone: OperatorCluster, before: OperatorCluster
    ) -> Statements:
        """Return the statements that are negated, or as ``before``, once edits are ``undone``."""
        now, earlier = self.final(undone), self.final(before)

        def is_withdrawn(statement: Statement) -> bool:
            successors = [each for each in now if each[:2] == statement[:2]]
            return statement not in now and all(e in earlier or e[2] in _FLAGS for e in successors)

        return {each: text for each, text in statements.items() if is_withdrawn(each)}


def new_statements(cluster: OperatorCluster, others: Sequence[OperatorCluster]) -> Statements:
    """Return what only this run's final statuses say, even if that just echoes the spec."""
    return StatusReader().new(cluster, others)


def echoed_values(edits: Sequence[UserOperation]) -> set[str]:
    """Return the strings and booleans that the edits set, as a message may quote them."""
    values = [each for each in requested_values(edits) if isinstance(each, str | bool)]
    return {text for each in values for text in (str(each), str(each).lower()) if text}


def gives_reason(statements: Statements) -> bool:
    """Return whether statements are a condition, a rejection, or more than a phase and flags."""
    words = [word for text in statements.values() if text not in _FLAGS for word in text.split()]
    has_condition = any(path.endswith("].status") for _, path, _ in statements)
    return len(words) > 1 or has_condition or declares_rejection(statements)


def _codes(statements: Statements) -> Iterator[str]:
    """Yield what is meant for programs: phases, reasons and conditions, but no messages."""
    for (_, path, _), text in statements.items():
        if condition := re.search(r"\[(\w+)]\.status$", path):
            if text == "True":
                yield _as_words(condition[1])
            elif text == "False" and condition[1].endswith(("Accepted", "Valid")):
                yield "invalid"
        elif path.endswith((".reason", ".phase", ".state", ".status")) and " " not in text:
            yield _as_words(text)


def _as_words(code: str) -> str:
    return " ".join(re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", code)).lower()


def declares_rejection(statements: Statements) -> bool:
    """Return whether a phase, a reason or a condition says that a spec will not be applied."""
    return any(map(_REJECTION_CODE.search, _codes(statements)))


def declares_failure(statements: Statements) -> bool:
    """Return whether one of them says that, or that applying the spec has failed."""
    return declares_rejection(statements) or any(map(_FAILURE_CODE.search, _codes(statements)))
