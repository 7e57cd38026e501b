"""Findings about manifests, from static checks or from simulations."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import Enum
from typing import TYPE_CHECKING, NamedTuple

from attrs import field, frozen

from wavetank.checks.assumptions import Assumption
from wavetank.checks.experiment import Experiment
from wavetank.checks.finding_types import finding_type
from wavetank.core.traces.trace import Trace
from wavetank.engine.acceptance.finding_ids import (
    FindingType,
    Severity,
)
from wavetank.engine.operations.plans import OperationKind
from wavetank.invariants.plurals import join_with_others
from wavetank.invariants.statements import (
    FailureReason,
)
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.inventory.workloads import POD_SOURCE_KINDS
from wavetank.manifests.located_yaml import SourceLocation

if TYPE_CHECKING:
    from wavetank.engine.fixes.candidates import Candidate, Workloads


class Remedy(Enum):
    """What a suggestion advises, for the notes that summarize several findings."""

    ACCEPT = "accept the outage of a workload that holds state"
    MAKE_ROOM = "make room for a second pod"
    SURGE = "set maxSurge"
    ROLLING_UPDATE = "use strategy RollingUpdate"
    PRE_STOP = "add a preStop sleep"
    READINESS_PROBE = "add a readinessProbe"
    BETTER_PROBE = "change a readinessProbe, or add one beside it"
    BUDGET = "add a PodDisruptionBudget"
    MIN_REPLICAS = "raise an autoscaler's minReplicas"
    RAISE_QUOTA = "raise a quota, since no strategy helps"
    AVOID_PREEMPTION = "keep the rollout of another workload from preempting its pods"


@frozen
class Fix:
    """A candidate suggestion: its ``text``, and its ``edits`` if it is mechanical.

    ``cause`` is added to the finding's explanation if the fix is chosen. ``candidate`` has the
    engine's remedies that it stands for. If the ``gate_may_warn`` of it, it is not called
    verified.
    """

    text: str
    edits: tuple[Edit, ...] = ()
    remedies: tuple[Remedy, ...] = ()
    cause: str = ""
    candidate: Candidate = field(default=frozenset(), kw_only=True, eq=False, repr=False)
    gate_may_warn: bool = field(default=False, kw_only=True)


class PlannedFix(NamedTuple):
    """What a finding adds to the patch: a ``candidate``, if any, for one of the ``targets``."""

    targets: Workloads
    candidate: Candidate = frozenset()


@frozen
class FormerId:
    """The object and trigger under which earlier versions reported a finding."""

    object: str
    trigger: str


def _finding_type_name(kind: FindingType | str) -> str:
    return kind if isinstance(kind, str) else kind.name or kind.id


def _string_set(items: Iterable[str]) -> frozenset[str]:
    return frozenset(items)


@frozen
class ManifestFinding:
    """One finding.

    - ``name``: its type, which is stored by its name or id (see :attr:`type`).
    - ``story``: the explanation, one line each.
    - ``suggestion``: how to fix it.
    - ``weight``: its severity.
    - ``about_nodes``: whether it depends on the nodes.
    - ``about``: kind and key of the object to change (``Service default/web``), or "" for several.
    - ``shown``, ``happened``: the trace that reproduces it, if any, and a summary of its events.
    - ``blames``: the fields or kinds responsible, where several can cause this finding.
    - ``experiment``: how to obtain such a trace.
    - ``field_path``: the field to change within ``about`` (``spec.ports[0].targetPort``), which
      gives the line number. For a field that is not set, its nearest parent is used.
    - ``place``: its location, if no field gives that, as for an object that an upgrade deletes.

    Later stages decide by its structured evidence. They neither parse nor compare stories:

    - ``subject``: what distinguishes it from other findings of its type about that object, such
      as a port or a key. By default that is ``missing``.
    - ``triggers``: the faults that it stands for, such as permissions, each of which must be
      accepted. By default that is the subject. Unlike it, they are no part of the identity.
    - ``stable_object``: the object in its id, if ``about`` has a generated name, as a pod does.
    - ``former_id``: another id that accepts it, because existing files have that one.
    - ``missing``: kind and key of the absent object, if that is the cause.
    - ``meant``: kind and key of the object of the input that was evidently meant in its place.
    - ``supplier``: what may supply the absent object, which makes the finding a note.
    - ``assumes``: what it takes for granted about the cluster or a program.
    - ``doubts``: the assumptions that nothing corroborates, which have made it a note.
    - ``mentions``: kind and key of the other objects involved, such as the workload of a Service.
    - ``reasons``: the causes that a simulation observed.
    - ``remedies``: what the suggestion advises.
    - ``operation``: the type of routine operation that found it.
    - ``fixes``: candidate suggestions, best first, which are tried before one is printed.
    - ``verified``: the edits with which a repeated check no longer had this finding.
    - ``is_fix_assumed``: that check was of a container whose needs are a guess.
    - ``planned``: its part of the patch, or None if a patch cannot change its workload.
    - ``is_conditional``: it depends on a fact that the input does not give, such as Helm's version.
    - ``is_exposed``: it affects clients outside the cluster, so it is not routine.
    - ``needs_placement``: it needs a less lucky placement than the first.
    - ``needs_scale_down``: it needs an autoscaler to have scaled down to its minimum.
    - ``accepted_because``: the reason that the user gave for accepting it.
    """

    name: str = field(converter=_finding_type_name)
    story: tuple[str, ...]
    suggestion: str
    weight: Severity = Severity.WRONG
    about_nodes: bool = False
    about: str = ""
    shown: Trace | None = None
    happened: tuple[str, ...] = ()
    blames: tuple[str, ...] = ()
    experiment: Experiment | None = field(default=None, eq=False, repr=False)
    field_path: str = ""
    place: SourceLocation | None = field(default=None, kw_only=True)
    subject: str = field(default="", kw_only=True)
    triggers: frozenset[str] = field(default=frozenset(), converter=_string_set, kw_only=True)
    stable_object: str = field(default="", kw_only=True)
    former_id: FormerId | None = field(default=None, kw_only=True)
    missing: str = field(default="", kw_only=True)
    meant: str = field(default="", kw_only=True)
    supplier: str = field(default="", kw_only=True)
    assumes: tuple[Assumption, ...] = field(default=(), kw_only=True)
    doubts: tuple[Assumption, ...] = field(default=(), kw_only=True)
    mentions: tuple[str, ...] = field(default=(), kw_only=True)
    reasons: frozenset[FailureReason] = field(default=frozenset(), kw_only=True)
    remedies: tuple[Remedy, ...] = field(default=(), kw_only=True)
    operation: OperationKind | None = field(default=None, kw_only=True)
    fixes: tuple[Fix, ...] = field(default=(), kw_only=True, repr=False)
    verified: tuple[Edit, ...] = field(default=(), kw_only=True)
    is_fix_assumed: bool = field(default=False, kw_only=True)
    planned: PlannedFix | None = field(default=None, kw_only=True, eq=False, repr=False)
    is_conditional: bool = field(default=False, kw_only=True)
    is_exposed: bool = field(default=False, kw_only=True)
    needs_placement: bool = field(default=False, kw_only=True)
    needs_scale_down: bool = field(default=False, kw_only=True)
    accepted_because: str = field(default="", kw_only=True, eq=False)

    @property
    def verification(self) -> tuple[str, ...]:
        """A line that says how the fix was verified, or () if it was not."""
        edits = " and ".join(dict.fromkeys(map(str, self.verified)))
        if not edits:
            return ()
        if self.is_fix_assumed:
            return (f"tried: {edits} is enough for that assumed need; the real one is unknown",)
        return (f"verified: checked again after {edits}, and the finding is gone",)

    def is_a(self, *kinds: FindingType) -> bool:
        """Return whether the finding is of one of these types."""
        type_id = self.type.id
        return any(type_id == each.id for each in kinds)

    @property
    def identity(self) -> tuple[str, str, str]:
        """The finding's type id, object and subject, which no unrelated change affects."""
        object_name = self.about or next(iter(self.mentions), "")
        return self.type.id, object_name, self.subject or self.missing

    @property
    def all_triggers(self) -> list[str]:
        """The finding's triggers in order, or else its subject, which may be ""."""
        return sorted(self.triggers) or [self.identity[2]]

    @property
    def evidence(self) -> Hashable:
        """What distinguishes it from another finding with the same identity."""
        return (
            self.identity,
            self.field_path,
            self.missing,
            self.mentions,
            self.blames,
            self.triggers,
        )

    @property
    def identities(self) -> frozenset[tuple[str, str, str]]:
        """The identity for each object that it stands for."""
        type_id, object_name, subject = self.identity
        names = (object_name, *(() if self.about else self.mentions), *self.others)
        return frozenset((type_id, _with_namespace(name), subject) for name in names)

    @property
    def type(self) -> FindingType:
        """The id and headline of this type of finding."""
        return finding_type(self.name)

    @property
    def others(self) -> tuple[str, ...]:
        """The similar objects that it also stands for (see ``describe_similar_objects``)."""
        return tuple(
            n for line in self.story if isinstance(line, SimilarObjects) for n in line.names
        )

    @property
    def undecided(self) -> bool:
        """Whether the check could not reach a verdict."""
        return self.weight is Severity.UNDECIDED


def _with_namespace(title: str) -> str:
    """Add the default namespace to a workload's title if it has none.

    ``Deployment web`` becomes ``Deployment default/web``.
    """
    kind, _, key = title.partition(" ")
    return f"{kind} default/{key}" if kind in POD_SOURCE_KINDS and "/" not in key else title


class SimilarObjects(str):
    """A line of an explanation that abbreviates a list of objects, and keeps all ``names``."""

    names: tuple[str, ...] = ()


def describe_similar_objects(others: Sequence[str], most: int = 3) -> tuple[str, ...]:
    """Return a line that names other objects with the same finding, or () if there are none."""
    line = SimilarObjects(f"also affects {join_with_others(others, most)}")
    line.names = tuple(others)
    return (line,) if others else ()


def map_explanation_lines(story: Sequence[str], reword: Callable[[str], str]) -> tuple[str, ...]:
    """Reword each line, and keep the names of the similar objects that a line abbreviates."""
    return tuple(
        describe_similar_objects([*map(reword, line.names)])[0]
        if isinstance(line, SimilarObjects)
        else reword(line)
        for line in story
    )
