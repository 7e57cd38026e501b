"""The default questions about a Service, and their answers as values."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from enum import Enum
from functools import cached_property
from math import inf
from typing import Any

from attrs import astuple, evolve, field, frozen

from wavetank.core.models import OPERATIONS_MODEL, model_named
from wavetank.core.runs.run import Run, remember_initial_state
from wavetank.engine.question_conditions import Condition, Likelihood
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.services.outcome import FailingRequest
from wavetank.report.explanation.explanation import Explanation
from wavetank.report.explanation.failures import explain_failing_request
from wavetank.report.explanation.history import History
from wavetank.search.assumptions.found_placements import Placement
from wavetank.search.timelines.timeline import Timeline

NO_ZONES = "the nodes are not in several zones"
ON_DELETE = "with updateStrategy OnDelete, a rollout replaces no pod"
NOT_AT_MINIMUM = "at its autoscaler's minReplicas, its pods or other workloads' do not become ready"
FAILED_START = "its pods do not become ready under some durations or placements"

NOISE_SECONDS = 30
NOISE_SHARE = 0.25
"""An outage is longer than another only if it exceeds that by both of these margins."""


class Question(Enum):
    """A disturbance that every Service is tested against. The value is its title."""

    ROLLOUT = "rollout"
    BAD_RELEASE = "bad release"
    DRAIN = "drain"
    NODE_LOSS = "node loss"
    ZONE_LOSS = "zone loss"
    COLD_START = "cold start"


def is_longer(seconds: float | None, other: float | None) -> bool:
    """Return whether an outage exceeds another by more than noise. None stands for no outage."""
    if seconds is None or other is None:
        return seconds is not None
    return seconds > longest_alike(other)


def longest_alike(seconds: float) -> float:
    """Return the longest outage that exceeds this one only by noise."""
    return seconds + max(NOISE_SECONDS, NOISE_SHARE * seconds)


@frozen(slots=False, eq=False)
class Counterexample:
    """A timeline in which requests to a Service fail.

    - ``service``: the kind and key of the Service that it was played for.
    - ``config``, ``actions``: the start of its run, and all its steps.
    - ``failed_after``: the number of those up to the first failed request.
    - ``placement``: the placement that it needs, if any.
    - ``is_total``: whether no pod answers, so that a retry does not help.
    - ``is_contended``: other workloads, which were left out, may not allow that placement.
    - ``is_at_minimum``: it needs an autoscaler to have scaled down to its minimum.
    - ``known_start``: the initial state of ``config``, which a worker process does not send.
    """

    service: str
    timeline: Timeline
    config: KubeConfig
    actions: tuple[Any, ...]
    failed_after: int
    placement: Placement | None
    is_total: bool
    is_contended: bool = False
    is_at_minimum: bool = False
    known_start: Any = field(default=None, kw_only=True, repr=False)

    def __reduce__(self) -> tuple[Any, ...]:
        return Counterexample, astuple(self, recurse=False)[:-1]

    def _new_run(self) -> Run[Any]:
        model = model_named(OPERATIONS_MODEL)
        if self.known_start is not None:
            remember_initial_state(model, self.config, self.known_start)
        return Run(model, self.config, Checker.of(model, ()))

    @property
    def start(self) -> Any:
        """The state before the disturbance."""
        return self._new_run().state

    @cached_property
    def run(self) -> Run[Any]:
        """The run up to the first failed request."""
        run = self._new_run()
        run.follow(self.actions[: self.failed_after])
        return run

    @property
    def disturbances(self) -> list[Any]:
        """The faults or user operations of the counterexample's timeline."""
        return [each for _, each in self.timeline.disturbances]

    @cached_property
    def explanation(self) -> Explanation:
        """The causes of the outage, as a failed ``requests_succeed`` has them."""
        target = f"service/{self.service.partition(' ')[2]}"
        first, *_ = self.run.state.failing_requests(target, allow_partial=self.is_total)
        return explain_failing_request(History.of_run(self.run), first, self.is_total)


@frozen
class Answer:
    """The worst that happens to a ``service``, by kind and key, in the timelines of a question.

    - ``down_seconds``: the longest time in which no pod answers; None if one always does. It is
      infinite if the Service does not recover while the disturbance lasts.
    - ``drops_requests``: requests fail although a pod could answer. Except in a rollout, that
      counts only if the proxies know no such pod.
    - ``unfinished``: the state of an operation that never ends, such as ``blocked``, or "".
    - ``undecided``: why not all timelines were played, or "".
    - ``counterexample``: the timeline of its outage, or else of its failed requests. It may be that
      of another Service of the same shape.
    - ``failed_requests``: in rollouts, the first request that failed for each port, path and
      reason, with the workload that was rolled out. These too may be those of another Service.
    - ``worst``: the timeline of the last of its ``outages``, or else of its failed requests. A
      ``counterexample`` may be shorter, and need less bad luck.
    - ``seconds_by_condition``: the longest outage under each condition that has one.
    - ``untried``: the placements that their search has left out.
    - ``assumed``: a phrase for the range of each duration.
    """

    service: str
    question: Question
    down_seconds: float | None = None
    drops_requests: bool = False
    unfinished: str = ""
    undecided: str = ""
    counterexample: Counterexample | None = None
    failed_requests: tuple[tuple[str, FailingRequest], ...] = ()
    worst: Counterexample | None = None
    seconds_by_condition: Mapping[Condition, float] = field(factory=dict, hash=False)
    untried: tuple[str, ...] = ()
    assumed: tuple[str, ...] = ()

    def with_outage(self, condition: Condition, seconds: float) -> Answer:
        """Return the answer with an outage under a condition, unless it has a longer one."""
        longest = max(seconds, self.seconds_by_condition.get(condition, 0))
        return evolve(self, seconds_by_condition={**self.seconds_by_condition, condition: longest})

    def with_conditions(self, change: Callable[[Condition], Condition]) -> Answer:
        """Return the answer with each condition changed."""
        answer = evolve(self, seconds_by_condition={})
        for condition, seconds in self.seconds_by_condition.items():
            answer = answer.with_outage(change(condition), seconds)
        return answer

    def longest_outage(self, least: Likelihood) -> float | None:
        """Return the seconds of the longest outage that is at least this likely, or None."""
        found = self.seconds_by_condition.items()
        if not found:
            return self.down_seconds
        return max((n for condition, n in found if condition.likelihood >= least), default=None)

    @property
    def outages(self) -> list[tuple[Condition, float]]:
        """The likeliest outage, and each less likely one that is longer by more than noise."""
        if self.down_seconds is None:
            return []
        found = self.seconds_by_condition or {Condition(): self.down_seconds}
        kept: list[tuple[Condition, float]] = []
        for condition in sorted(found, key=lambda each: (-each.likelihood, each.is_at_minimum)):
            if not kept or is_longer(found[condition], kept[-1][1]):
                kept.append((condition, found[condition]))
        return [*kept[:-1], (kept[-1][0], self.down_seconds)]

    @property
    def likelihood(self) -> Likelihood | None:
        """The likelihood of the answer's likeliest outage, or None if it has no outage."""
        return next((condition.likelihood for condition, _ in self.outages), None)

    def is_likelier_than(self, old: Answer) -> bool:
        """Return whether an outage that needs no unlucky placement is new, or longer."""
        levels = Likelihood.CERTAIN, Likelihood.SCALED_DOWN
        return any(is_longer(self.longest_outage(e), old.longest_outage(e)) for e in levels)

    @property
    def survives(self) -> bool:
        """Whether some pod has answered throughout all timelines."""
        return self.down_seconds is None and not self.undecided

    @property
    def harm(self) -> tuple[bool, bool, bool]:
        """A key that orders answers from good to bad. The length of an outage does not count."""
        is_down = self.down_seconds is not None and self.question is not Question.COLD_START
        return self.down_seconds == inf, is_down, self.drops_requests

    def is_worse_than(self, old: Answer) -> bool:
        """Return whether the answer has a new outage, failed request or blocked operation."""
        is_blocked = bool(self.unfinished and not old.unfinished)
        return not old.undecided and (self.harm > old.harm or is_blocked)

    def describe_outage(self) -> str:
        """Return a phrase such as ``is down for 64 s``."""
        if (seconds := self.down_seconds or 0) == inf:
            return "stays down"
        return "is down for " + (
            f"{seconds / 60:.0f} min" if seconds >= 120 else f"{seconds:.0f} s"
        )

    def describe(self) -> str:
        """Return the text of a table's cell, such as ``down 7 min if on one node``."""
        if self.question is Question.COLD_START and self.unfinished:
            return str(self)
        phrases = []
        for condition, seconds in self.outages:
            outage = evolve(self, down_seconds=seconds)
            phrases.append(f"{outage} if {condition}" if str(condition) else str(outage))
        return "; ".join(phrases) or str(self)

    def __str__(self) -> str:
        """Return the worst outcome without its condition, such as ``down 64 s``."""
        is_cold = self.question is Question.COLD_START and self.unfinished
        if self.down_seconds is not None and not is_cold:
            return self.describe_outage().removeprefix("is ").replace(" for", "")
        if self.unfinished or self.drops_requests:
            return self.unfinished or "drops requests"
        if self.undecided:
            return {NO_ZONES: "no zones", ON_DELETE: "OnDelete"}.get(self.undecided, "undecided")
        return "survives"


@frozen
class Answers:
    """The ``answers`` for each Service and question, and what they have ``assumed``.

    ``steps`` is their cost in small steps, which does not depend on the number of processes.
    ``storage`` has a note for each way in which their storage is assumed.
    """

    answers: tuple[Answer, ...] = ()
    assumed: tuple[str, ...] = ()
    steps: int = 0
    storage: tuple[str, ...] = ()

    def __iter__(self) -> Iterator[Answer]:
        return iter(self.answers)
