"""Sorts the violations of an operator hunt into new, accepted and already reported findings.

Only the systematic runs, which have at most one fault and are the same for every seed, add a
trigger to a known symptom. A random run counts only for a symptom that is not known.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence

from attrs import define, evolve, field, frozen

from wavetank.checks.known_findings import KnownFindings
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.invariants.statements import symptom_of
from wavetank.programs.operators.causes import ENDLESS_WRITES_INVARIANT, violation_causes
from wavetank.programs.operators.cluster import (
    DELETED_CHILD_INVARIANT,
    REJECTED_REQUEST_INVARIANT,
    UP_TO_DATE_INVARIANT,
)
from wavetank.programs.operators.finding_ids import (
    ANY,
    STATUS_RANK,
    SURPLUS_RANK,
    FindingId,
    RunObjects,
    edit_verb,
    fault_kind,
    operation_under_fault,
    resource_kind,
    subject_of,
    symptom_rank,
)
from wavetank.programs.operators.interface import OperatorRun
from wavetank.programs.operators.lifecycle import UPGRADE_OPERATION, WAIT_METHOD
from wavetank.programs.operators.oracle import FinalStateOracle
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.results import (
    AcceptedFinding,
    OperatorCounterexample,
)
from wavetank.programs.operators.status_statements import new_statements
from wavetank.programs.operators.user_operations import Operations, UserOperation
from wavetank.search.causes import Cause

FINAL_STATE_INVARIANT = "operator_converges_to_fault_free_state"


@frozen
class Sighting:
    """One id that a run shows.

    - ``causes``: the symptoms that the id stands for. ``effects``: all that are new in the run.
    - ``operation``: the user operation that triggers it. ``samples``: the resources concerned.
    - ``is_systematic``: whether every seed makes this run, so that the id needs no shrinking.
    """

    id: FindingId
    plan: OperatorPlan
    outcome: OperatorRun = field(repr=False)
    causes: frozenset[Cause]
    effects: frozenset[Cause]
    operation: UserOperation
    samples: tuple[str, ...]
    is_systematic: bool

    @property
    def is_ignored_edit(self) -> bool:
        """Whether the finding is an ignored edit, whose id is clear in any run."""
        return any(each.signature.problem == "ignored" for each in self.causes)

    @property
    def covering_ids(self) -> tuple[FindingId, ...]:
        """The finding's id, and the more general one that stands for it too."""
        is_child = self.id.invariant == DELETED_CHILD_INVARIANT
        return self.id, self.id.for_all_children if is_child else self.id.as_edit

    @property
    def description(self) -> str:
        """The finding in one line."""
        evidence = self.outcome.cluster.evidence(self.id.invariant)
        kind = next(iter(self.causes)).signature.kind
        kind = self.id.subject.partition("-")[2] if self.is_ignored_edit else kind
        lines = (e for e in evidence if (symptom := symptom_of(e)) and symptom.kind == kind)
        line = next(lines, "".join(evidence[:1]))
        fault = f", with the fault {self.id.fault}" if self.id.fault else ""
        text = self.outcome.cluster.conceal(f"after a user {self.operation.words}{fault}: {line}")
        return " ".join(text.split())


@define
class _NewFinding:
    """A counterexample, and the sightings of its symptom, its own first."""

    counterexample: OperatorCounterexample
    sightings: list[Sighting]


class FindingLedger:
    """The findings of one hunt.

    - ``known``: what the user has accepted. With ``accepts_all``, new findings are accepted too.
    - ``systematic``: returns the user operations of the runs that every seed makes.
    - ``accepted``: the accepted findings that were seen, by id.
    """

    def __init__(
        self,
        known: KnownFindings,
        oracle: FinalStateOracle,
        systematic: Callable[[], Collection[Operations]],
        *,
        accepts_all: bool = False,
    ) -> None:
        self.known = known
        self._oracle = oracle
        self._systematic = systematic
        self._accepts_all = accepts_all
        self.accepted: dict[str, AcceptedFinding] = {}
        self._new: list[_NewFinding] = []
        self._seen: dict[FindingId, Sighting] = {}

    @property
    def counterexamples(self) -> list[OperatorCounterexample]:
        """One counterexample for each cause that is not accepted, with all its ids."""
        return [
            evolve(
                each.counterexample,
                ids=tuple(str(one.id) for one in each.sightings),
                samples=tuple(dict.fromkeys(s for one in each.sightings for s in one.samples)),
            )
            for each in self._new
        ]

    # -- The ids of a run -------------------------------------------------------------------------

    def sightings(
        self, plan: OperatorPlan, outcome: OperatorRun, *, is_random: bool = False
    ) -> list[Sighting]:
        """Return the ids of what a judged run shows, and its fault-free run does not.

        Without faults, a symptom belongs to the shortest start of the run that has it.
        """
        if not outcome.cluster.broken:
            return []
        plan = evolve(plan, faults=outcome.faults)
        systematic = self._systematic()
        requests = tuple(each for each in plan.operations if each.method != WAIT_METHOD)
        is_systematic = not is_random and requests in systematic
        reference = self._oracle.fault_free(plan)
        if outcome.faults:
            operation = operation_under_fault(outcome)
            earlier = [reference]
        else:
            operation = plan.operations[-1]
            starts = (plan.operations[:end] for end in range(1, len(plan.operations)))
            earlier = [
                self._oracle.fault_free(evolve(plan, operations=each))
                for each in starts
                if each in systematic
            ]
        effects = {
            name: violation_causes(outcome, name).difference(
                *(violation_causes(each, name) for each in earlier)
            )
            for name in outcome.cluster.broken
        }
        objects = RunObjects(outcome, reference)
        found = {}
        if not outcome.faults:
            for start in earlier:
                for each in self.sightings(evolve(plan, operations=start.operations), start):
                    if each.causes & violation_causes(outcome, each.id.invariant):
                        found[each.id] = each
        for cause in _leading_causes(effects, is_upgrade=operation == UPGRADE_OPERATION):
            symptom = cause.signature
            trigger = operation
            if symptom.problem == "ignored":
                edits = [e for e in plan.operations if symptom.fields[0] in e.edited_fields]
                trigger = edits[-1] if edits else operation
            samples = objects.samples_behind(cause.invariant, symptom, trigger)
            name = FindingId(
                cause.invariant,
                resource_kind(samples),
                objects.describe(trigger),
                subject_of(symptom),
                fault_kind(outcome.faults),
            )
            names = [name]
            if symptom.problem == "ignored":
                kinds = self._oracle.stale_kinds(plan, symptom.kind, symptom.fields[0]) or (ANY,)
                edit = f"{edit_verb(trigger, plan.operations)}:{symptom.fields[0]}"
                names = [
                    FindingId(cause.invariant, symptom.kind, edit, f"stale-{e}") for e in kinds
                ]
            for name in names:
                alike = effects[cause.invariant]
                found[name] = Sighting(
                    name,
                    plan,
                    outcome,
                    frozenset(
                        (cause, *(e for e in alike if subject_of(e.signature) == name.subject))
                    ),
                    frozenset().union(*effects.values()),
                    trigger,
                    tuple(samples),
                    is_systematic,
                )
        return list(found.values())

    # -- What is known ----------------------------------------------------------------------------

    def is_seen(self, sighting: Sighting) -> bool:
        """Return whether a finding that this hunt has recorded explains the sighting."""
        if any(each in self._seen for each in sighting.covering_ids):
            return True
        if not sighting.is_systematic:
            return any(_explains(each, sighting) for each in self._seen.values())
        # A restart against a stale API server is also a crash.
        is_crash = any(each.what == "elsewhere" for each in sighting.plan.faults)
        return is_crash and sighting.id._replace(fault="crash") in self._seen

    def acceptance_of(self, sighting: Sighting) -> tuple[str, Acceptance] | None:
        """Return the id under which the user has accepted a sighting, and the entry."""
        name = sighting.id
        is_clear = sighting.is_systematic or sighting.is_ignored_edit
        if is_clear:
            for text in map(str, (*sighting.covering_ids, *self._former_ids(sighting))):
                if entry := self.known.acceptance_of(text):
                    return text, entry
        if sighting.is_systematic or not name.fault:
            return None
        symptoms = {(each.invariant, subject_of(each.signature)) for each in sighting.effects}
        for entry in self.known.acceptances:
            parts = entry.id.split("/")
            if len(parts) > len(name) and (parts[1], parts[4]) in symptoms:
                return entry.id, entry
        return None

    def _former_ids(self, sighting: Sighting) -> list[FindingId]:
        """Return the ids that release 0.4.0 may have given to a sighting."""
        name = sighting.id
        cluster = sighting.outcome.cluster
        first = self._oracle.first
        former = []
        if name.invariant == ENDLESS_WRITES_INVARIANT and cluster.last_exception is not None:
            former.append(name._replace(subject=subject_of(cluster.last_exception)))
        if sighting.operation.edited_fields and first and new_statements(cluster, [first.cluster]):
            refused = name._replace(invariant=UP_TO_DATE_INVARIANT, subject="refused")
            former += (refused, refused.as_edit)
        return former

    def settle(self, sighting: Sighting) -> bool:
        """Record a sighting if it is seen or accepted, and return whether it is."""
        if self.is_seen(sighting):
            return True
        if (accepted := self.acceptance_of(sighting)) is None:
            return False
        self._accept(sighting, accepted[0], accepted[1].reason, is_new=False)
        return True

    def join(self, sighting: Sighting) -> bool:
        """Record a new id if it needs no counterexample of its own, and return whether so."""
        related = [each for each in self._seen.values() if _has_symptom(each, sighting)]
        for provisional in (each for each in related if not each.is_systematic):
            if sighting.is_systematic:
                self._forget(provisional)
        if self._accepts_all:
            self._accept(sighting, str(sighting.id), sighting.description, is_new=True)
            return True
        for finding in self._new:
            if _has_symptom(finding.sightings[0], sighting):
                finding.sightings.append(self._seen.setdefault(sighting.id, sighting))
                return True
        return False

    def add(self, sighting: Sighting, counterexample: OperatorCounterexample) -> None:
        """Record a new finding."""
        self._seen[sighting.id] = sighting
        self._new.append(_NewFinding(counterexample, [sighting]))

    def _accept(self, sighting: Sighting, name: str, reason: str, *, is_new: bool) -> None:
        if name == str(sighting.id):
            self._seen[sighting.id] = sighting
        self.accepted.setdefault(name, AcceptedFinding(name, reason, sighting.samples, is_new))

    def _forget(self, provisional: Sighting) -> None:
        """Drop what a random run has found: another seed might not give that id."""
        del self._seen[provisional.id]
        self._new = [each for each in self._new if each.sightings[0] is not provisional]
        for each in self._new:
            each.sightings = [one for one in each.sightings if one is not provisional]
        if (accepted := self.accepted.get(str(provisional.id))) and accepted.is_new:
            del self.accepted[accepted.id]


def _leading_causes(effects: dict[str, frozenset[Cause]], *, is_upgrade: bool) -> Iterator[Cause]:
    """Yield the symptoms of a run that are not mere consequences of others."""
    names: Sequence[str] = [name for name, causes in effects.items() if causes]
    if REJECTED_REQUEST_INVARIANT in names:
        names = [REJECTED_REQUEST_INVARIANT]
    for name in [each for each in names if each != FINAL_STATE_INVARIANT] or names:
        causes = sorted(effects[name], key=lambda e: (symptom_rank(e.signature), e.signature))
        rank = symptom_rank(causes[0].signature)
        if name != FINAL_STATE_INVARIANT and (name != UP_TO_DATE_INVARIANT or is_upgrade):
            yield from causes
        elif rank == STATUS_RANK:
            yield causes[0]
        else:  # each wrong object counts, or an accepted one would hide the others
            last = max(rank, SURPLUS_RANK)
            yield from (each for each in causes if symptom_rank(each.signature) <= last)


def _has_symptom(earlier: Sighting, later: Sighting) -> bool:
    """Return whether two sightings are one cause, possibly with different triggers."""
    kinds = {earlier.id.resource, later.id.resource} - {ANY}
    is_alike = bool(earlier.id.fault) == bool(later.id.fault) and len(kinds) < 2
    return is_alike and not later.causes.isdisjoint(earlier.effects)


def _explains(known: Sighting, random: Sighting) -> bool:
    """Return whether a random run shows nothing but a known finding."""
    if random.id.fault:
        return bool(known.id.fault) and not known.effects.isdisjoint(random.effects)
    is_triggered = known.operation in random.plan.operations or known.operation.method != "PATCH"
    return is_triggered and not known.id.fault and random.causes <= known.effects
