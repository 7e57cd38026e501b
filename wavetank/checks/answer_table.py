"""The table of ``check``: each Service against each default question."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import inf
from textwrap import wrap
from typing import Any, NamedTuple

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.locations import object_index
from wavetank.checks.rules.cold_start import COLD_START_FINDINGS
from wavetank.checks.rules.node_count import ROLLOUT_NEEDS_SPARE_NODE
from wavetank.checks.rules.operations import DRAIN_BLOCKED, DRAIN_STUCK, ROLLOUT_STUCK
from wavetank.engine.answers import NO_ZONES, Answer, Answers, Question
from wavetank.engine.questions import LIMIT_REACHED
from wavetank.invariants.plurals import abbreviate_names, format_count
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.selections import selections_of
from wavetank.manifests.inventory.service_roles import ServiceRole, service_role
from wavetank.model.grouping import group_pairs
from wavetank.search.assumptions.durations import short_name

MAX_ROWS = 12
"""The most rows that are printed without ``--verbose``."""

MIN_NAME_WIDTH = 24

_ROLE_LABELS = {
    ServiceRole.EXPOSED: "exposed",
    ServiceRole.METRICS: "metrics",
    ServiceRole.SINGLE_POD: "one member",
}

_UNFINISHED = {
    Question.COLD_START: (COLD_START_FINDINGS, "never starts", "may not start"),
    Question.ROLLOUT: ((ROLLOUT_STUCK, ROLLOUT_NEEDS_SPARE_NODE), "stuck", "may be stuck"),
    Question.DRAIN: ((DRAIN_BLOCKED, DRAIN_STUCK), "blocked", "may be blocked"),
}
"""By question, the findings that answer it better than a slice, with the text for an error and for
a warning.
"""


class ServiceRow(NamedTuple):
    """The ``answers`` for a ``service``, by kind and key, in the order of the questions."""

    service: str
    role: ServiceRole
    answers: tuple[Answer, ...]

    @property
    def name(self) -> str:
        return short_name(self.service.partition(" ")[2])


class AnswerTable(NamedTuple):
    """The ``rows``, those that matter most first, and the durations that they have ``assumed``."""

    rows: tuple[ServiceRow, ...] = ()
    assumed: tuple[str, ...] = ()

    @classmethod
    def of(
        cls, answers: Answers, findings: Sequence[ManifestFinding], manifests: Manifests
    ) -> AnswerTable:
        """Return the engine's answers, with the operations that these findings say never end."""
        selections, index = selections_of(manifests), object_index(manifests)

        def with_workloads(*names: str) -> set[str]:
            return {
                *names,
                *(each.kind_and_key for name in names for each in selections.get(name, ())),
            }

        rows: dict[str, list[Answer]] = {}
        for answer in answers:
            types, *texts = _UNFINISHED.get(answer.question, ((), "", ""))
            for each in (
                e for e in reversed(findings) if e.is_a(*types) and e.weight is not Severity.NOTE
            ):
                if with_workloads(each.about, *each.mentions) & with_workloads(answer.service):
                    answer = evolve(answer, unfinished=texts[each.weight is not Severity.WRONG])
            rows.setdefault(answer.service, []).append(answer)
        return cls(
            tuple(
                ServiceRow(name, service_role(manifests, index.named(name)), tuple(own))
                for name, own in rows.items()
            ),
            answers.assumed,
        )

    @classmethod
    def merged(cls, tables: Sequence[AnswerTable]) -> AnswerTable:
        """Return the worst answer of several environments in each cell."""
        rows: dict[str, ServiceRow] = {}
        for row in (row for each in tables for row in each.rows):
            pairs = zip(rows.setdefault(row.service, row).answers, row.answers, strict=True)
            rows[row.service] = row._replace(answers=tuple(max(e, key=_badness) for e in pairs))
        assumed = dict.fromkeys(line for each in tables for line in each.assumed)
        return cls(tuple(sorted(rows.values(), key=lambda each: each.role)), tuple(assumed))

    def cells(self, is_verbose: bool = False) -> list[list[str]]:
        """Return the heading, and a row for the Services that share a role and all answers."""
        groups: dict[tuple[Any, ...], list[str]] = {}
        has_one_namespace = len({each.service.partition("/")[0] for each in self.rows}) == 1
        for row in self.rows:
            name = row.name.rpartition("/")[2] if has_one_namespace else row.name
            key = row.role, is_verbose and name, *map(str, row.answers)
            groups.setdefault(key, []).append(name)
        rows = [["Service", *(each.value for each in Question)]]
        for (role, _, *cells), (first, *others) in groups.items():
            label = f" ({_ROLE_LABELS[role]})" if role in _ROLE_LABELS else ""
            rows.append([", ".join((first, *others)) + label, *cells])
        return rows

    def describe_scope(self) -> Iterator[str]:
        """Yield why cells are undecided, and what all answers have assumed."""
        undecided = group_pairs(
            (each.undecided, row.name)
            for row in self.rows
            for each in row.answers
            if each.undecided not in ("", NO_ZONES)
        )
        for reason, names in undecided.items():
            fix = "; raise --steps or --timeout" * (reason == LIMIT_REACHED)
            yield f"undecided for {abbreviate_names(names)}: {reason}{fix}"
        if self.assumed:
            yield (
                "each cell is the worst of single disturbances, with slow containers and unlucky "
                "placements; a test (--write-test) also tries pairs and other timings"
            )
            yield "a bad release never becomes ready; without a readiness probe, it crashes"
            yield f"assumed: {max(self.assumed, key=len)}"

    def as_json(self) -> list[dict[str, Any]]:
        """Return an entry for each Service."""
        return [
            {
                "service": row.service,
                "role": row.role.name.lower(),
                **{each.question.name.lower(): _encode_answer(each) for each in row.answers},
            }
            for row in self.rows
        ]


def _badness(answer: Answer) -> tuple[Any, ...]:
    return answer.harm, answer.unfinished, answer.down_seconds or 0, bool(answer.undecided)


def _encode_answer(answer: Answer) -> dict[str, Any]:
    return {
        "answer": str(answer),
        "survives": None if answer.undecided and answer.down_seconds is None else answer.survives,
        "down_seconds": None if answer.down_seconds == inf else answer.down_seconds,
    }


def format_table(table: AnswerTable, width: int, is_verbose: bool) -> Iterator[str]:
    """Yield aligned lines. The names of a row wrap within their column."""
    heading, *rows = table.cells(is_verbose)
    shown = rows if is_verbose else rows[:MAX_ROWS]
    widths = [max(map(len, column)) for column in zip(heading, *shown, strict=True)]
    widths[0] = min(widths[0], max(width - sum(widths[1:]) - 2 * len(widths), MIN_NAME_WIDTH))
    for names, *cells in (heading, *shown):
        first, *others = wrap(names, widths[0], break_on_hyphens=False, break_long_words=False)
        yield "  ".join(map(str.ljust, (first, *cells), widths)).rstrip()
        yield from (f" {each}" for each in others)
    if len(rows) > len(shown):
        yield f"and {format_count(len(rows) - len(shown), 'more row')} in --verbose"
