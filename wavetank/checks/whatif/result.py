"""The result of ``whatif``: a verdict, the problems found, and the steps that lead to them."""

from __future__ import annotations

from typing import NamedTuple

from attrs import define, field, frozen

from wavetank.core.traces.trace import Trace
from wavetank.invariants.plurals import format_count

STEP_MESSAGE_TEMPLATES = {
    "cordon": "{node} is cordoned",
    "drain": "the drain of {node} begins",
    "uncordon": "{node} is upgraded and uncordoned",
    "add": "{node} is added as a copy of {why}",
    "provision": "NodePool {why} adds {node}",
    "remove": "{node} is removed",
    "lose": "{node} is lost",
    "evict": "{pod} is evicted from {node}",
    "preempt": "{pod} is preempted on {node} by {why}",
    "vanish": "{pod} is lost with {node}",
    "delete": "{pod} is deleted",
    "bind": "{pod} starts on {node}",
    "move": "the replacement of {pod} starts on {node}",
    "wait": "{pod} stays pending: {why}",
    "strand": "the replacement of {pod} stays pending: {why}",
    "refuse": "the eviction of {pod} from {node} is rejected: {why}",
    "before": "{why}",
}


class ScheduleStep(NamedTuple):
    """One event of an operation.

    - ``verb``: a key of :data:`STEP_MESSAGE_TEMPLATES`.
    - ``node``, ``pod``: the node's name and the pod's key. A replacement keeps the original's key.
    - ``why``: further detail for the message.
    """

    verb: str
    node: str = ""
    pod: str = ""
    why: str = ""

    def __str__(self) -> str:
        return STEP_MESSAGE_TEMPLATES[self.verb].format(**self._asdict())


@frozen
class Blocker:
    """One reason why an operation fails.

    - ``kind``: budget, unschedulable, unmanaged, unreachable, quota or admission.
    - ``about``: the object that it concerns.
    - ``title``, ``why``, ``advice``: the parts of the message.
    - ``pods``: the keys of the affected pods.
    - ``schedule``: the steps that lead to it.
    """

    kind: str
    about: str
    title: str
    why: str
    advice: str = ""
    pods: tuple[str, ...] = ()
    schedule: tuple[ScheduleStep, ...] = ()


@frozen
class SimulationProgress:
    """The progress of a simulation: model ``steps``, ``evictions``, and pods still
    ``unreplaced``.
    """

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
class WhatIfResult:
    """The result of a question. It is filled in during the work, so an interrupt loses nothing.

    - ``question``, ``figures``: the question and the summary, as text.
    - ``problems``: empty if the operation works.
    - ``warnings``: side effects of an operation, even if it works.
    - ``schedule``: every step taken.
    - ``waves``: the order of an upgrade.
    - ``remarks``: further notes, such as the feasibility solver's result.
    - ``remedies``: alternatives that were tried and work.
    - ``placement_exists``: whether the pending and moved pods can all be placed; None if not
      checked or undecided.
    - ``run``, ``trace``: the simulation's progress, and a trace that reproduces a problem.
    - ``plan``: the plan's prediction, ``works`` or ``fails``; "" if unknown.
    - ``provisional``: the expected verdict and its basis, while there is no verdict.
    - ``seconds_lacking``: how much longer the timeout would have to be, at the present rate.
    - ``undecided``: why the absence of problems is inconclusive; "" once it is conclusive.
    """

    question: str
    figures: str = ""
    problems: list[Blocker] = field(factory=list)
    warnings: list[str] = field(factory=list)
    schedule: list[ScheduleStep] = field(factory=list)
    waves: list[list[str]] = field(factory=list)
    remarks: list[str] = field(factory=list)
    remedies: list[str] = field(factory=list)
    placement_exists: bool | None = None
    run: SimulationProgress | None = None
    plan: str = ""
    provisional: str = ""
    seconds_lacking: int = 0
    trace: Trace | None = None
    undecided: str = "the evaluation did not finish in time; increase --timeout"

    @property
    def verdict(self) -> str:
        """``works``, ``fails`` or ``undecided``."""
        return "fails" if self.problems else "undecided" if self.undecided else "works"
