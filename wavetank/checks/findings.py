"""Findings about manifests, from static checks or from simulations."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import Enum

from attrs import field, frozen

from wavetank.checks.experiment import Experiment
from wavetank.checks.finding_types import FindingType, finding_type
from wavetank.invariants.plurals import format_count
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.traces.trace import Trace


class Severity(Enum):
    """The severity of a finding, in the order of a report.

    - ``WRONG``: an error. The install, upgrade or drain fails, or traffic stops. It exits 1.
    - ``UNDECIDED``: the check reached no verdict.
    - ``WARNING``: specific to these manifests and probably unintended, but no certain failure.
    - ``NOTE``: routine or informative. All notes of one type are printed as one line.
    """

    WRONG = "wrong"
    UNDECIDED = "undecided"
    WARNING = "warning"
    NOTE = "note"

    @property
    def label(self) -> str:
        """The word that reports print."""
        return "error" if self is Severity.WRONG else self.value

    @property
    def rank(self) -> int:
        """Its position in a report."""
        return list(Severity).index(self)

    @property
    def is_decided(self) -> bool:
        """Whether this is an error, a warning or a note."""
        return self is not Severity.UNDECIDED

    def reaches(self, level: Severity) -> bool:
        """Return whether a finding of this severity fails a check with ``--fail-on level``."""
        return self.is_decided and self.rank <= level.rank


FAIL_LEVELS = {each.label: each for each in Severity if each.is_decided}
"""The values of ``--fail-on``."""


@frozen
class ManifestFinding:
    """One finding.

    - ``name``: the id or name of its type (see :attr:`type`).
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
    """

    name: str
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

    @property
    def type(self) -> FindingType:
        """The id and headline of this type of finding."""
        return finding_type(self.name)

    @property
    def others(self) -> tuple[str, ...]:
        """The similar objects that this finding also stands for (see :func:`describe_similar`)."""
        return tuple(
            n for line in self.story if isinstance(line, SimilarObjects) for n in line.names
        )

    @property
    def undecided(self) -> bool:
        """Whether the check could not reach a verdict."""
        return self.weight is Severity.UNDECIDED


class SimilarObjects(str):
    """A line of a story that abbreviates a list of objects, and keeps all their ``names``."""

    names: tuple[str, ...] = ()


def describe_similar(others: Sequence[str], most: int = 3) -> tuple[str, ...]:
    """Return a line that names other objects with the same finding, or () if there are none."""
    more = f" and {format_count(len(others) - most, 'other')}" if len(others) > most else ""
    line = SimilarObjects(f"also affects {', '.join(others[:most])}{more}")
    line.names = tuple(others)
    return (line,) if others else ()


def reword_story(story: Sequence[str], reword: Callable[[str], str]) -> tuple[str, ...]:
    """Reword each line, and keep the names of the similar objects that a line abbreviates."""
    return tuple(
        describe_similar([*map(reword, line.names)])[0]
        if isinstance(line, SimilarObjects)
        else reword(line)
        for line in story
    )
