"""KubeMachine screens scenarios before its random runs, and stores a failing one."""

import gc
from random import Random

import pytest
from hypothesis import seed, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, run_state_machine_as_test

from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario
from wavetank.stateful import KubeMachine
from wavetank.stateful.options import screening
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = pytest.mark.slow

BRIEF = settings(max_examples=4, stateful_step_count=1, deadline=None, database=None)
PLAIN = [Scenario({"subject": "deployment"}, (f"work {steps}",)) for steps in range(9)]
RARE = Scenario({"subject": "deployment", "web.replicas": 7}, ("settle",))


@pytest.fixture
def corpus(monkeypatch):
    """The seeds that machines screen. Their runs draw simple clusters instead of other seeds."""
    seeds = []
    monkeypatch.setattr(screening, "shuffled_seeds", lambda random, _: list(seeds))
    monkeypatch.setattr("wavetank.stateful.options.generated_clusters.shipped_seeds", lambda: PLAIN)
    monkeypatch.setattr("wavetank.stateful.options.generated_clusters.SEED_START_SHARE", 1)
    return seeds


@pytest.fixture
def played(monkeypatch):
    scenarios, play = [], ScenarioSearch.play

    def record(search, scenario):
        scenarios.append(scenario)
        return play(search, scenario)

    monkeypatch.setattr(ScenarioSearch, "play", record)
    return scenarios


def small_deployments():
    class Small(KubeMachine):
        only_invariants = ()

        @invariant()
        def few_replicas(self):
            assert all(each.spec.replicas < 7 for each in self.state.objects("Deployment"))

    return Small


def failure_of(machine, **changes):
    with pytest.raises(AssertionError) as failure:
        run_state_machine_as_test(machine, settings=settings(BRIEF, **changes))
    return failure.value


@pytest.mark.costly
def test_a_screened_failure_replays_without_the_search(corpus):
    corpus += [PLAIN[0], RARE]
    machine, database = small_deployments(), InMemoryExampleDatabase()
    first = failure_of(machine, database=database, derandomize=False)
    corpus.clear()
    stored = failure_of(machine, database=database, derandomize=False)
    assert first.wavetank_trace.config == stored.wavetank_trace.config


def test_seeds_are_played_once_in_order_within_the_settings(corpus, played):
    corpus += PLAIN
    pop_totals()
    threshold = gc.get_threshold()
    run_state_machine_as_test(seed(1)(small_deployments()), settings=BRIEF)
    assert 1 < len(played) < len(PLAIN)
    assert played == PLAIN[: len(played)]
    assert pop_totals()[0].counts.scenarios == len(played)
    assert gc.get_threshold() == threshold


@pytest.mark.costly
def test_machine_with_custom_setup_is_checked_in_scenarios(corpus):
    corpus += PLAIN
    begun, checked, ended = [], set(), []

    class Counts(small_deployments()):
        only_invariants = ("scheduler",)

        def __init__(self):
            super().__init__()
            begun.append(self)

        @invariant()
        def count(self):
            checked.add(id(self))

        def teardown(self):
            ended.append(self)

    pop_totals()
    run_state_machine_as_test(seed(1)(Counts), settings=BRIEF)
    (totals,) = pop_totals()
    assert totals.counts.scenarios
    with_fixed_seed = totals.repeatable.counts.runs
    assert len(checked) == totals.counts.runs + totals.counts.scenarios + with_fixed_seed
    assert len(begun) == len(ended)


def test_an_error_in_screening_is_reported_and_is_not_flaky(corpus):
    corpus.append(Scenario({"subject": "deployment"}, ("nonsense",)))
    with pytest.raises(ValueError, match="unknown scenario command"):
        run_state_machine_as_test(
            small_deployments(), settings=settings(BRIEF, phases=["generate"])
        )


@pytest.mark.costly
def test_new_scenarios_follow_the_seeds(corpus, monkeypatch):
    corpus.append(PLAIN[0])
    monkeypatch.setattr(screening, "MIN_GUIDED_STEPS", 1)
    monkeypatch.setattr(screening, "COVERAGE_FEEDBACK_PACKAGES", ("wavetank.model.client",))
    search = screening.ScenarioScreening(Checker.of(KUBE, ()), lambda config: config, Random(0))
    found = search.find_failure(1000, lambda outcome: any(type(x) is int for x in outcome.new))
    assert found is not None


@pytest.mark.costly
def test_the_scenarios_vary_unless_the_test_is_seeded(corpus, monkeypatch):
    numbers = []
    monkeypatch.setattr(
        screening, "shuffled_seeds", lambda random, _: numbers.append(random.random()) or []
    )
    for _ in range(2):
        run_state_machine_as_test(small_deployments(), settings=settings(BRIEF, derandomize=False))
        run_state_machine_as_test(small_deployments(), settings=settings(BRIEF, derandomize=True))
        run_state_machine_as_test(seed(1)(small_deployments()), settings=BRIEF)
    assert numbers[0] != numbers[3]
    assert numbers[1:3] == numbers[4:]


@pytest.mark.costly
def test_the_machine_driver_plays_seeds(played):
    result = HuntRequest.of(model="kube", driver="machine", budget="120").carry_out()
    assert played
    assert not result.traces
