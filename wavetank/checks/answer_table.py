"""The table of ``check``: each Service against each default question."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import IntEnum, StrEnum
from math import inf
from typing import Any, NamedTuple

from attrs import evolve

from wavetank.checks.assumed_startups import AssumedStartup, assumed_startups, describe_startups
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.locations import object_index
from wavetank.checks.rules.claims import VOLUME_BLOCKS_ROLLOUT
from wavetank.checks.rules.cold_start import COLD_START_FINDINGS
from wavetank.checks.rules.node_count import ROLLOUT_NEEDS_SPARE_NODE
from wavetank.checks.rules.operations import DRAIN_BLOCKED, DRAIN_STUCK, ROLLOUT_STUCK
from wavetank.checks.scripted_pods import declared_behaviours
from wavetank.engine.answers import (
    NO_ZONES,
    NOT_AT_MINIMUM,
    Answer,
    Answers,
    Counterexample,
    Question,
    is_longer,
)
from wavetank.engine.question_conditions import Likelihood
from wavetank.engine.question_runs import NODE_QUESTIONS
from wavetank.engine.questions import LIMIT_REACHED
from wavetank.invariants.feasibility.problem import (
    anti_affinity_of,
    hard_spread_constraints,
    host_ports_of,
)
from wavetank.invariants.plurals import abbreviate_names, format_count
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.selections import selections_of
from wavetank.manifests.inventory.service_roles import ServiceRole, service_role
from wavetank.manifests.inventory.workloads import Workload, kind_and_key_of
from wavetank.manifests.inventory.zone_nodes import required_zones
from wavetank.model.api.meta import key_of
from wavetank.model.grouping import group_pairs
from wavetank.search.assumptions.assumptions import may_close
from wavetank.search.assumptions.durations import short_name

MAX_ROWS = 12
"""The most rows that are printed without ``--verbose``."""

ARROW = "→"

HEADINGS = ("Service", *(each.value for each in Question))

_ROLE_LABELS = {
    ServiceRole.EXPOSED: "exposed",
    ServiceRole.METRICS: "metrics",
    ServiceRole.SINGLE_POD: "one member",
}

_UNFINISHED = {
    Question.COLD_START: (COLD_START_FINDINGS, "never starts", "may not start"),
    Question.ROLLOUT: (
        (ROLLOUT_STUCK, ROLLOUT_NEEDS_SPARE_NODE, VOLUME_BLOCKS_ROLLOUT),
        "stuck",
        "may be stuck",
    ),
    Question.DRAIN: ((DRAIN_BLOCKED, DRAIN_STUCK), "blocked", "may be blocked"),
}
"""By question, the findings that answer it better than a slice, with the text for an error and for
a warning.
"""


class _Flaw(IntEnum):
    NONE = 0
    DROPS_REQUESTS = 1
    UNFINISHED = 2
    DOWN = 3
    STAYS_DOWN = 4


class Health(StrEnum):
    """How a cell is coloured. The recovery from a cold start is neutral, since all have one."""

    GOOD = "good"
    DEGRADED = "degraded"
    CONDITIONAL = "conditional"
    DOWN = "down"
    NEUTRAL = "neutral"


class Cell(NamedTuple):
    """The ``answer`` for a Service of some ``manifests``.

    ``finding`` says that its operation never ends. ``before`` is the answer in the base revision,
    and ``was_fortunate`` says that it survived there only because of the generated nodes' size.
    """

    answer: Answer
    manifests: Manifests
    finding: ManifestFinding | None = None
    before: Answer | None = None
    was_fortunate: bool = False

    @property
    def text(self) -> str:
        """Such as ``down 7 min if on one node``, or ``survives → down 7 min`` after a change."""
        text = self.answer.describe()
        return (
            f"{self.before.describe()} {ARROW} {text}" if self.before and self.is_changed else text
        )

    @property
    def counterexample(self) -> Counterexample | None:
        """The timeline that its text describes, if there is one."""
        return None if self.finding else self.answer.worst or self.answer.counterexample

    @property
    def is_changed(self) -> bool:
        """Whether it reads differently in the base."""
        return self.before is not None and self.before.describe() != self.answer.describe()

    @property
    def is_in_one_zone(self) -> bool:
        """Whether no zone loss was simulated, and all the Service's pods require the same zone."""
        if self.answer.undecided != NO_ZONES:
            return False
        backends = selections_of(self.manifests).get(self.answer.service, ())
        zones = {required_zones(each.spec) for each in backends}
        return len(zones) == 1 and len(zones.pop()) == 1

    @property
    def depends_on_node_size(self) -> bool:
        """Whether it survives only because its pods do not all fit on one generated node."""
        question, selections = self.answer.question, selections_of(self.manifests)
        if question not in NODE_QUESTIONS or self.manifests.of_kind("Node"):
            return False
        backends = selections.get(self.answer.service, ())
        if not self.answer.survives or len(backends) != 1 or _may_be_kept_apart(backends[0]):
            return False
        budgets = map(kind_and_key_of, self.manifests.of_kind("PodDisruptionBudget"))
        has_budget = any(each in backends for name in budgets for each in selections[name])
        return not (question is Question.DRAIN and has_budget)

    @property
    def is_regression(self) -> bool:
        """Whether it is worse than a decided answer of the base, by more than noise."""
        old, new = self.before, self.answer
        if old is None or old.undecided not in ("", NOT_AT_MINIMUM):
            return False
        if self.is_in_one_zone:
            return _flaw(old) < _Flaw.STAYS_DOWN
        if new.is_likelier_than(old):
            return True
        if new.likelihood is Likelihood.UNLUCKY and self.was_fortunate:
            return False
        if old.likelihood is not None and new.likelihood is not None:
            if new.likelihood < old.likelihood:
                return False
            if is_longer(new.down_seconds, old.down_seconds):
                return True
        return _flaw(new) > _flaw(old)

    @property
    def health(self) -> Health:
        """The colour of its answer."""
        flaw = _flaw(self.answer)
        if flaw >= _Flaw.DOWN:
            is_certain = self.answer.likelihood is Likelihood.CERTAIN
            return Health.DOWN if is_certain else Health.CONDITIONAL
        if flaw or self.is_regression:
            return Health.DEGRADED
        return Health.GOOD if self.answer.survives else Health.NEUTRAL


class ServiceRow(NamedTuple):
    """The ``cells`` of a ``service``, by kind and key, in the order of the questions."""

    service: str
    role: ServiceRole
    cells: tuple[Cell, ...]

    @property
    def answers(self) -> tuple[Answer, ...]:
        return tuple(each.answer for each in self.cells)

    @property
    def name(self) -> str:
        return short_name(self.service.partition(" ")[2])


class RowGroup(NamedTuple):
    """The ``names`` of Services that share a row of a report, with the first one's ``row``."""

    names: list[str]
    row: ServiceRow

    def title(self, max_names: int | None = None) -> str:
        """Return the names, and their role unless it is the ordinary one."""
        names = abbreviate_names(self.names, max_names or len(self.names))
        label = _ROLE_LABELS.get(self.row.role)
        return f"{names} ({label})" if label else names


class AnswerTable(NamedTuple):
    """The ``rows``, those that matter most first, and the durations that they have ``assumed``.

    ``steps`` is what the answers have cost, in small steps. ``startups`` has the start-ups that
    differ from the default. ``accepting`` names the workloads that are assumed to accept
    connections during a declared shutdown.
    """

    rows: tuple[ServiceRow, ...] = ()
    assumed: tuple[str, ...] = ()
    steps: int = 0
    startups: tuple[AssumedStartup, ...] = ()
    accepting: tuple[str, ...] = ()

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

        rows: dict[str, list[Cell]] = {}
        for answer in answers:
            cell = Cell(answer, manifests)
            types, *texts = _UNFINISHED.get(answer.question, ((), "", ""))
            for each in (
                e for e in reversed(findings) if e.is_a(*types) and e.weight is not Severity.NOTE
            ):
                if with_workloads(each.about, *each.mentions) & with_workloads(answer.service):
                    text = texts[each.weight is not Severity.WRONG]
                    cell = Cell(evolve(answer, unfinished=text), manifests, each)
            rows.setdefault(answer.service, []).append(cell)
        backends = [each for name in rows for each in selections[name]]
        return cls(
            tuple(
                ServiceRow(name, service_role(manifests, index.named(name)), tuple(own))
                for name, own in rows.items()
            ),
            answers.assumed,
            answers.steps,
            tuple(assumed_startups(manifests, backends)),
            tuple(_assumed_to_accept(backends)),
        )

    @classmethod
    def merged(cls, tables: Sequence[AnswerTable]) -> AnswerTable:
        """Return the worst answer of several environments in each cell, or its regression."""
        rows: dict[str, ServiceRow] = {}
        for row in (row for each in tables for row in each.rows):
            pairs = zip(rows.setdefault(row.service, row).cells, row.cells, strict=True)
            rows[row.service] = row._replace(cells=tuple(max(e, key=_badness) for e in pairs))
        assumed = dict.fromkeys(line for each in tables for line in each.assumed)
        ranked = sorted(rows.values(), key=lambda each: each.role)
        startups = tuple(startup for each in tables for startup in each.startups)
        accepting = tuple(name for each in tables for name in each.accepting)
        steps = sum(each.steps for each in tables)
        return cls(tuple(ranked), tuple(assumed), steps, startups, accepting)

    def compared_with(self, base: AnswerTable, renamed: Mapping[str, str]) -> AnswerTable:
        """Return the table with the base's answers in its cells. ``renamed`` has the new names."""
        earlier = {
            (renamed.get(row.service, row.service), each.answer.question): each
            for row in base.rows
            for each in row.cells
        }

        def compared(cell: Cell) -> Cell:
            if (old := earlier.get((cell.answer.service, cell.answer.question))) is None:
                return cell._replace(before=None)
            return cell._replace(before=old.answer, was_fortunate=old.depends_on_node_size)

        rows = (row._replace(cells=tuple(map(compared, row.cells))) for row in self.rows)
        return self._replace(rows=tuple(rows))

    def groups(self, is_verbose: bool = False) -> list[RowGroup]:
        """Return the Services that share a role and all cells. Changed rows come first."""
        groups: dict[tuple[Any, ...], RowGroup] = {}
        has_one_namespace = len({each.service.partition("/")[0] for each in self.rows}) == 1
        for row in sorted(self.rows, key=_rank_by_change):
            name = row.name.rpartition("/")[2] if has_one_namespace else row.name
            key = row.role, is_verbose and name, *(each.text for each in row.cells)
            groups.setdefault(key, RowGroup([], row)).names.append(name)
        return list(groups.values())

    def count_undecided(self) -> list[str]:
        """Return a phrase such as ``3 undecided cells`` for a verdict, or none."""
        count = sum(str(each) == "undecided" for row in self.rows for each in row.answers)
        return [format_count(count, "undecided cell")] if count else []

    def describe_scope(self) -> Iterator[str]:
        """Yield why cells are undecided, and what all answers have assumed."""
        undecided = group_pairs(
            (each.undecided, row.name)
            for row in self.rows
            for each in row.answers
            if each.undecided not in ("", NO_ZONES)
        )
        for reason, names in undecided.items():
            fix = "; raise --steps or --timeout" if reason == LIMIT_REACHED else ""
            yield f"undecided for {abbreviate_names(names)}: {reason}{fix}"
        yield from self._describe_weak_passes()
        if self.assumed:
            yield (
                "each cell is the worst of single disturbances, with slow containers and unlucky "
                "placements; a test (--write-test) also tries pairs and other timings"
            )
            yield "a bad release never becomes ready; without a readiness probe, it crashes"
            yield f"assumed: {max(self.assumed, key=len)}"
            if self.accepting:
                yield (
                    "assumed to accept new connections after SIGTERM, which most servers do not: "
                    f"{abbreviate_names(dict.fromkeys(self.accepting))}; declare "
                    "accepts_after_sigterm beside stops_in"
                )
            yield from describe_startups(self.startups)

    def _describe_weak_passes(self) -> Iterator[str]:
        """Yield why a Service that survives may not do so in a real cluster."""
        reasons: list[tuple[str, str]] = []
        for row in self.rows:
            for cell in (each for each in row.cells if each.answer.survives):
                reasons += (
                    (f"not all placements were tried ({e})", row.name) for e in cell.answer.untried
                )
                if cell.depends_on_node_size:
                    reasons.append(
                        ("only the generated nodes' size keeps the pods apart", row.name)
                    )
        for reason, names in group_pairs(dict.fromkeys(reasons)).items():
            yield f"{reason}: {abbreviate_names(names)}"

    def as_json(self) -> list[dict[str, Any]]:
        """Return an entry for each Service."""
        return [
            {
                "service": row.service,
                "role": row.role.name.lower(),
                **{e.answer.question.name.lower(): _encode_cell(e) for e in row.cells},
            }
            for row in self.rows
        ]


def _assumed_to_accept(workloads: Iterable[Workload]) -> Iterator[str]:
    """Yield those that declare a slow shutdown, but not whether their ports stay open in it."""
    for workload in workloads:
        if any(map(may_close, declared_behaviours(workload).values())):
            yield short_name(key_of(workload.template_of))


def _may_be_kept_apart(workload: Workload) -> bool:
    """Return whether a hard constraint, or a volume of each pod, may limit its pods on one node."""
    spec = workload.spec
    constraints = anti_affinity_of(spec) or hard_spread_constraints(spec) or host_ports_of(spec)
    return workload.kind != "Deployment" or bool(constraints)


def _flaw(answer: Answer) -> _Flaw:
    """Return the worst flaw of an answer. The recovery from a cold start is none."""
    stays_down, is_down, drops_requests = answer.harm
    if stays_down or is_down:
        return _Flaw.STAYS_DOWN if stays_down else _Flaw.DOWN
    if answer.unfinished:
        return _Flaw.UNFINISHED
    is_cold_start = answer.question is Question.COLD_START
    return _Flaw.DROPS_REQUESTS if drops_requests and not is_cold_start else _Flaw.NONE


def _badness(cell: Cell) -> tuple[Any, ...]:
    answer = cell.answer
    outcome = answer.harm, answer.unfinished, answer.down_seconds or 0, bool(answer.undecided)
    return cell.is_regression, *outcome, answer.likelihood or 0, cell.is_changed


def _rank_by_change(row: ServiceRow) -> tuple[bool, bool]:
    has_regression = any(each.is_regression for each in row.cells)
    return not has_regression, not any(each.is_changed for each in row.cells)


def _encode_cell(cell: Cell) -> dict[str, Any]:
    data = _encode_answer(cell.answer)
    if cell.before is not None:
        data |= {"base": _encode_answer(cell.before), "regression": cell.is_regression}
    return data


def _encode_answer(answer: Answer) -> dict[str, Any]:
    data = {
        "answer": str(answer),
        "survives": None if answer.undecided and answer.down_seconds is None else answer.survives,
        "down_seconds": None if answer.down_seconds == inf else answer.down_seconds,
    }
    if outages := answer.outages:
        data["condition"] = str(outages[-1][0]) or None
        data["certain"] = answer.likelihood is Likelihood.CERTAIN
    return data
