"""Why a user's controller or operator keeps writing: the field, and who else writes it."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any, NamedTuple

from wavetank.core.algorithms.differences import find_differences
from wavetank.invariants.own.tracking import controller_that_wrote
from wavetank.invariants.served.final_state import IGNORED_KINDS
from wavetank.model.api.object_codec import SERVER_MANAGED_FIELDS, encode_object
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.operators import OPERATOR_CLIENT_NAME
from wavetank.model.grouping import group_pairs
from wavetank.report.explanation.history import History

ENDLESS_WRITE_INVARIANTS = (
    "controller_does_not_loop_on_own_writes",
    "controller_eventually_stops_writing",
    "operator_eventually_stops_writing",
)

COMPARED_CHANGES = 4
"""The last changes of a field that must come from one writer, or from two in turn."""

MAX_COMPARED_WRITES = 40
"""The last writes of an object that are searched for those changes."""

MAX_LINES = 3


class _Change(NamedTuple):
    """What a ``writer`` has done to a field, such as ``removes it``."""

    writer: str
    effect: str
    is_users: bool


def explain_endless_writes(history: History) -> list[str]:
    """Return a line for each field that keeps changing, first those that two writers contest."""
    writes = (each for _, each in history.observations(ApiEvent) if _is_users(each))
    contested: list[str] = []
    repeated: list[str] = []
    for kind, key in dict.fromkeys((e.kind, e.key) for e in islice(writes, COMPARED_CHANGES)):
        recent = islice(history.writes(kind, key), MAX_COMPARED_WRITES)
        by_field = group_pairs(pair for _, each in recent for pair in _changes_in(each))
        for path, changes in by_field.items():
            writers = [each.writer for each in changes[:COMPARED_CHANGES]]
            if len(writers) < COMPARED_CHANGES or writers[:-2] != writers[2:]:
                continue
            own, other = sorted(changes[:2], key=lambda each: not each.is_users)
            subject = f"{path} of {kind} {key}" if path else f"{kind} {key}"
            if own.is_users and own.writer != other.writer:
                contested.append(
                    f"two writers undo each other's changes to {subject}: "
                    f"{own.writer} {own.effect}, and {other.writer} {other.effect}"
                )
            elif own.is_users:
                repeated.append(f"{own.writer} changes {subject} again and again")
    return (contested or repeated)[:MAX_LINES]


def _is_users(write: ApiEvent) -> bool:
    is_operators = write.writer == OPERATOR_CLIENT_NAME and write.kind not in IGNORED_KINDS
    return is_operators or controller_that_wrote(write) is not None


def _changes_in(write: ApiEvent) -> Iterator[tuple[str, _Change]]:
    """Yield the path of each changed field with its change. The path of the object is ""."""
    writer = component_name_of(write.writer)
    if write.verb != "updated":
        effect = "creates it" if write.verb == "created" else "deletes it"
        yield "", _Change(writer, effect, _is_users(write))
        return
    before = encode_object(write.before)
    for path, old, new in find_differences("", before, encode_object(write.obj)):
        if not path.startswith(SERVER_MANAGED_FIELDS):
            yield path, _Change(writer, _describe_effect(old, new), _is_users(write))


def _describe_effect(old: Any, new: Any) -> str:
    """Only numbers are shown, since a string may be a credential."""
    if isinstance(new, int):
        return f"sets it to {str(new).lower()}"
    if new is None:
        return "removes it"
    return "adds it" if old is None else "changes it"
