"""What is wrong with manifests: found without running anything, or shown by a run."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum

from attrs import field, frozen

from wavetank.checks.experiment import Experiment
from wavetank.invariants.plurals import format_count
from wavetank.traces.trace import Trace


class Weight(Enum):
    """How much it weighs: it is wrong, it cannot be decided, or it is as somebody may want it."""

    WRONG = "wrong"
    UNDECIDED = "undecided"
    WARNING = "warning"


@frozen
class Cause:
    """Something that is wrong.

    ``name``: what, in a few words that are the same for all of its kind.
    ``story``: why, a line each.
    ``suggestion``: what would help.
    ``weight``: whether it is wrong for certain.
    ``about_nodes``: whether other nodes would change it.
    ``about``: kind and key of the object that has to change (``Service default/web``), "" for many.
    ``shown``: the run that shows it, where one does; ``happened``: what happens in it, a line each.
    ``blames``: the fields or kinds that it comes of, where several can lead to it.
    ``experiment``: how to come to such a run.
    """

    name: str
    story: tuple[str, ...]
    suggestion: str
    weight: Weight = Weight.WRONG
    about_nodes: bool = False
    about: str = ""
    shown: Trace | None = None
    happened: tuple[str, ...] = ()
    blames: tuple[str, ...] = ()
    experiment: Experiment | None = field(default=None, eq=False, repr=False)

    @property
    def undecided(self) -> bool:
        """Whether it could not be decided."""
        return self.weight is Weight.UNDECIDED


def the_same_of(others: Sequence[str], most: int = 3) -> tuple[str, ...]:
    """The line of a story that names what is alike; none where nothing is."""
    more = f" and {format_count(len(others) - most, 'other')}" if len(others) > most else ""
    return (f"the same of {', '.join(others[:most])}{more}",) if others else ()
