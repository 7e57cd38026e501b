"""What ``whatif`` answers: a verdict, what stands in the way, and the steps that show it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from attrs import define, field, frozen

from wavetank.invariants.plurals import format_count
from wavetank.traces.trace import Trace

SENTENCES = {
    "cordon": "{node} is cordoned",
    "drain": "the drain of {node} begins",
    "uncordon": "{node} is back, upgraded",
    "add": "{node} joins, a node like {why}",
    "remove": "{node} is removed",
    "lose": "{node} is lost",
    "evict": "{pod} is evicted from {node}",
    "preempt": "{pod} is preempted on {node}, for {why}",
    "vanish": "{pod} is gone with {node}",
    "delete": "{pod} is deleted",
    "bind": "{pod} starts on {node}",
    "move": "{pod} is replaced on {node}",
    "wait": "{pod} stays pending: {why}",
    "strand": "the replacement of {pod} stays pending: {why}",
    "refuse": "the eviction of {pod} from {node} is refused: {why}",
    "before": "{why}",
}


class Step(NamedTuple):
    """What happens: a ``verb`` of :data:`SENTENCES`, to a ``node`` and a ``pod`` (by key).

    A pod that is made in the place of another goes by that one's key. ``why``: further words.
    """

    verb: str
    node: str = ""
    pod: str = ""
    why: str = ""

    def __str__(self) -> str:
        return SENTENCES[self.verb].format(**self._asdict())


@frozen
class Problem:
    """One thing that stands in the way.

    ``kind``: budget, unschedulable, unmanaged, unreachable, quota or admission. ``about``: the
    object that it concerns.
    ``title``, ``why``, ``advice``: in words. ``pods``: keys. ``schedule``: what shows it.
    """

    kind: str
    about: str
    title: str
    why: str
    advice: str = ""
    pods: tuple[str, ...] = ()
    schedule: tuple[Step, ...] = ()


@frozen
class Ran:
    """How far a run in the model has come: small ``steps``, ``evictions``, pods ``unreplaced``."""

    steps: int
    evictions: int
    unreplaced: int

    def __str__(self) -> str:
        waiting = (
            f", {format_count(self.unreplaced, 'pod')} not replaced" if self.unreplaced else ""
        )
        return (
            f"{format_count(self.evictions, 'eviction')} in "
            f"{format_count(self.steps, 'step')}{waiting}"
        )


@define
class Answer:
    """It is filled in as the work goes on, so that an interrupt loses nothing.

    ``question``, ``figures``: in words. ``problems``: none if it works. ``warnings``: what somebody
    will not like though it works. ``schedule``: all that happened. ``waves``: the order of an
    upgrade. ``remarks``: what feasibility says. ``run``: in the model, whose ``trace`` shows a
    problem. ``plan``: works or fails, as looking ahead has expected of it; "" for not known.
    ``remedies``: what was tried instead, and works. ``undecided``: why the absence
    of problems means nothing, "" once it does. ``placement_exists``: for the pods that found no
    node, with those that moved; None where that was not asked, or not decided.
    ``provisional``: what is expected while there is no verdict, and on which grounds.
    ``seconds_lacking``: by how much the timeout falls short, at the pace so far.
    """

    question: str
    figures: str = ""
    problems: list[Problem] = field(factory=list)
    warnings: list[str] = field(factory=list)
    schedule: list[Step] = field(factory=list)
    waves: list[list[str]] = field(factory=list)
    remarks: list[str] = field(factory=list)
    remedies: list[str] = field(factory=list)
    placement_exists: bool | None = None
    run: Ran | None = None
    plan: str = ""
    provisional: str = ""
    seconds_lacking: int = 0
    trace: Trace | None = None
    undecided: str = "it has not come to its end; --timeout gives it more time"

    @property
    def verdict(self) -> str:
        """works, fails or undecided."""
        return "fails" if self.problems else "undecided" if self.undecided else "works"


def some(names: Iterable[str], most: int = 4) -> str:
    """``a, b, c, d and 7 more``; each once."""
    every = list(dict.fromkeys(names))
    more = f" and {len(every) - most:,} more" if len(every) > most else ""
    return ", ".join(every[:most]) + more
