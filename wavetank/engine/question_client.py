"""Asks one default question as a claim: the client of the search that fills one cell of the table.

The claim is that of the test which ``check`` writes. A test ends at its first failure, but a cell
shows the longest outage, so here a timeline records its failure and the search goes on.

Every question assumes a slow start-up. A rollout, a drain and a cold start try both a quick and a
slow shutdown. Drains and losses start from each unlucky placement. If another workload can affect
the Service, every question tries both shutdowns and all placements. In a rollout and a drain, a
pod's containers without a readiness probe also start last. A Job's pod behind the Service may hide
an outage while it runs, so such a Job is also tried with its shortest run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from math import inf
from typing import NamedTuple

from attrs import evolve

from wavetank.core.errors import BadInput
from wavetank.core.runs.step_cache import StepCache
from wavetank.engine.answers import Answer, Counterexample, Question
from wavetank.engine.client import PassedElsewhere, Play, SearchBudget
from wavetank.engine.cluster_client import RunFailure
from wavetank.engine.question_conditions import (
    BADLY_PLACED,
    IN_ONE_ZONE,
    ON_ONE_NODE,
    Condition,
    are_together,
    separated_placement,
)
from wavetank.engine.question_runs import NODE_QUESTIONS, Outage, OutageMeter, is_movable
from wavetank.engine.setup import Setup
from wavetank.engine.setups import Setups
from wavetank.engine.turns import Engine
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import containers_and_sidecars
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions, AssumptionSpace
from wavetank.search.assumptions.durations import ENDPOINTS, MAX_SECONDS, RUN, STARTUP
from wavetank.search.assumptions.placement import WorstPlacements
from wavetank.search.timelines.target import Violated

UNLIMITED_STEPS = 10**9
"""No limit, in small steps, for each search. All questions of a Service share the real limit."""


class ServiceSlice(NamedTuple):
    """The part of a cluster that some Services depend on, with its ``setups``.

    - ``config``: its cluster, in which no pod has a node yet.
    - ``has_rivals``: other workloads may affect their backends, as by a preemption.
    - ``is_contended``: some that compete for its room are left out.
    - ``is_at_minimum``: the autoscaled workloads have their fewest replicas.
    - ``is_partial``: it lacks workloads that kept it from starting, so it shows only outages.
    """

    setups: Setups[Setup]
    config: KubeConfig
    has_rivals: bool
    is_contended: bool = False
    is_at_minimum: bool = False
    is_partial: bool = False

    def search_placements(self) -> WorstPlacements:
        """Return the unlucky placements. Their search reuses the latest warm-up."""
        pods = self.setups.under().start.state.objects("Pod")
        return self.setups.space.worst if sum(map(is_movable, pods)) > 1 else WorstPlacements()

    def find_placements(self) -> list[str]:
        """Return the labels of the unlucky placements."""
        return [each.label for each in self.search_placements().placements]


class QuestionClient:
    """The :class:`~wavetank.engine.client.Client` for a question about the Services of a slice.

    It makes the ``answers``, by Service, worse as it plays. A timeline raises ``Unfinished`` once
    ``is_spent`` says so. ``timelines`` counts those that had a disturbance. ``has_failed_start``
    says that the cluster did not start under some assumptions.
    """

    input_errors: tuple[type[Exception], ...] = (BadInput,)
    has_patterns = False

    def __init__(
        self,
        part: ServiceSlice,
        backends: Sequence[Workload],
        question: Question,
        answers: dict[str, Answer],
        is_spent: Callable[..., bool],
        selects_job: bool = False,
    ) -> None:
        self.setups = part.setups
        self.budget = SearchBudget(
            UNLIMITED_STEPS, 1, reduces=False, only_singles_under=self._until_worst
        )
        self.engine = Engine(budget=0)
        self.timelines = 0
        self.has_failed_start = False
        self._part = part
        self._luckiest_placement = ""
        self._depends_on_placement = question in NODE_QUESTIONS or part.has_rivals
        self._backends = backends
        self._question = question
        self._answers = answers
        self._is_spent = is_spent
        self._selects_job = selects_job

    def _until_worst(self, space: AssumptionSpace) -> Iterator[Assumptions]:
        """Yield the assumptions, except those under which every Service is known to stay down."""
        for each in self._assumptions(space):
            is_lucky = each.placement == self._luckiest_placement
            least = Condition("" if is_lucky else BADLY_PLACED, self._part.is_at_minimum).likelihood
            if all(answer.longest_outage(least) == inf for answer in self._answers.values()):
                continue
            if self.setups.can_start(each):
                yield each
            else:
                self.has_failed_start = True

    @property
    def untried(self) -> tuple[str, ...]:
        """The limits that the search for placements has reached."""
        return self._part.search_placements().gaps if self._depends_on_placement else ()

    def _assumptions(self, space: AssumptionSpace) -> Iterator[Assumptions]:
        """Yield the corners and placements of a test that can make the answer worse."""
        question = self._question
        placements = self._part.find_placements() if self._depends_on_placement else []
        timings = space.timings() or [LUCKIEST]
        # Only a preemption makes the loss of a node wait for a pod to stop.
        waits_for_shutdown = question in (Question.ROLLOUT, Question.DRAIN, Question.COLD_START)
        if not waits_for_shutdown and not self._part.has_rivals:
            timings = timings[:1]
        if question in (Question.ROLLOUT, Question.DRAIN):
            timings += self._unprobed_corners(space, timings[0])
        if self._selects_job:
            timings += [each.with_shortest(RUN) for each in timings]
        if separated := self._separated_placement(timings[0]):
            self._luckiest_placement = separated
            placements.insert(0, separated)
        yield from timings
        # If slow containers keep an operation from advancing, quick ones may still lose requests.
        if question is Question.ROLLOUT and any(e.unfinished for e in self._answers.values()):
            yield Assumptions((ENDPOINTS,))
        for label in placements:
            yield from (evolve(each, placement=label) for each in timings)

    def _separated_placement(self, timing: Assumptions) -> str:
        """Return a luckier placement if the scheduler's own has all pods together, or else ""."""
        if not self._shared_domain(LUCKIEST):
            return ""
        moves = self._part.search_placements().moves
        is_zonal = self._question is Question.ZONE_LOSS
        label = separated_placement(moves, self._backends, is_zonal) if moves else ""
        return label if label and self.setups.can_start(evolve(timing, placement=label)) else ""

    def _shared_domain(self, assumptions: Assumptions) -> str:
        """Return a phrase if the question's disturbance can hit all pods at once, or else ""."""
        is_zonal = self._question is Question.ZONE_LOSS
        plane = self.setups.under(assumptions).start.state
        if self._question in NODE_QUESTIONS and are_together(plane, self._backends, is_zonal):
            return IN_ONE_ZONE if is_zonal else ON_ONE_NODE
        return ""

    def _condition(self, assumptions: Assumptions) -> Condition:
        is_lucky = assumptions.placement == self._luckiest_placement
        placement = "" if is_lucky else self._shared_domain(assumptions) or BADLY_PLACED
        return Condition(placement, self._part.is_at_minimum)

    def _unprobed_corners(self, space: AssumptionSpace, slow: Assumptions) -> Iterator[Assumptions]:
        """Yield the corner in which a pod is ready before its unprobed containers listen."""
        late = {
            f"{STARTUP} {key}": MAX_SECONDS
            for workload in self._backends
            for each in containers_and_sidecars(workload.spec)
            for key in [f"{key_of(workload.template_of)}/{each.name}"]
            if not each.readiness_probe and any(key == part for part, _, _ in space.variables())
        }
        if late:
            quick = tuple(name for name in slow.longest if name != STARTUP)
            yield Assumptions(quick, chosen=FrozenMap(late))

    def play(
        self, play: Play, known: StepCache, assumptions: Assumptions, is_counted: bool = False
    ) -> RunFailure | None:
        """Play a timeline, and keep what is worse than the answers. Only a model's error fails."""
        start = self.setups.under(assumptions).start
        meter = OutageMeter(
            start, known, self._question, self._answers, self._backends, self._is_spent
        )
        try:
            play(meter)
        except Violated:
            return RunFailure(meter)
        if meter.disturbances:
            self.timelines += 1
            for name, outage in meter.outages.items():
                self._answers[name] = self._worse(self._answers[name], meter, outage, assumptions)
        return None

    def _worse(
        self, answer: Answer, meter: OutageMeter, outage: Outage, assumptions: Assumptions
    ) -> Answer:
        """Return the worse of an answer and the outcome of a timeline."""
        answer = evolve(answer, unfinished=answer.unfinished or meter.unfinished())
        failed_after = outage.first_down if outage.is_total else outage.first_failure
        if failed_after is None:
            return answer
        found = Counterexample(
            answer.service,
            meter.timeline(assumptions),
            meter.run.config,
            tuple(meter.run.actions),
            failed_after,
            self.setups.space.placement_under(assumptions),
            outage.is_total,
            self._part.is_contended,
            self._part.is_at_minimum,
            known_start=self.setups.under(assumptions).start.state,
        )
        is_longer = outage.is_total and outage.seconds > (answer.down_seconds or 0)
        is_first = answer.counterexample is None or (is_longer and answer.down_seconds is None)
        failed = ((meter.rolled_out, each) for each in outage.failed.values())
        answer = evolve(
            answer,
            down_seconds=outage.seconds if is_longer else answer.down_seconds,
            drops_requests=True,
            counterexample=found if is_first else answer.counterexample,
            worst=found if is_first else answer.worst,
            failed_requests=(*answer.failed_requests, *failed),
        )
        condition = self._condition(assumptions)
        if not outage.is_total or outage.seconds <= answer.seconds_by_condition.get(condition, 0):
            return answer
        answer = answer.with_outage(condition, outage.seconds)
        last_shown, _ = answer.outages[-1]
        return evolve(answer, worst=found) if condition == last_shown else answer

    def workers(self, is_counted: bool) -> AbstractContextManager[PassedElsewhere]:
        return nullcontext(lambda visit, known: None)
