"""Timelines run a user's code as Hypothesis would: no false alarm, and no search that is lost."""

import gc

import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st
from hypothesis.control import current_build_context
from hypothesis.stateful import (
    Bundle,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from tests.stateful.apps import (
    action_type_names,
    brief_counterexample,
    deployment,
    run_test,
)
from wavetank.core.errors import BadInput
from wavetank.stateful import within_seconds
from wavetank.stateful.execution.run_arguments import RunArguments
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.hypothesis_api.draws import describe_argument
from wavetank.stateful.hypothesis_api.strategy_values import example_records, simplest_record

pytestmark = pytest.mark.usefixtures("whole_search")


class Ledger:
    def __init__(self):
        self.owners = []


LEDGERS = st.builds(Ledger)


@pytest.mark.slow
def test_a_factory_makes_the_instance_of_each_timeline(app):
    class Shop(app(deployment(replicas=1))):
        user_operations = ["cordon"]
        max_disturbances = 1
        vary = ()

        def __init__(self, ledger):
            super().__init__()
            self.ledger = ledger
            ledger.owners.append(id(self))

        @invariant()
        def has_its_own_ledger(self):
            assert len(self.ledger.owners) == self.expected

    def factory():
        machine = Shop(Ledger())
        machine.expected = 1
        return machine

    once = settings(Shop.TestCase.settings, max_examples=1, stateful_step_count=1, database=None)
    run_state_machine_as_test(factory, settings=once)


@pytest.mark.costly
def test_each_timeline_gets_new_arguments(app):
    class Shop(app(deployment(replicas=1))):
        max_disturbances = 1
        vary = ()
        check_model = False

        @rule(ledger=LEDGERS, random=st.randoms())
        def book(self, ledger, random):
            ledger.owners.append(random.choice("ab"))
            assert len(ledger.owners) == 1
            self.kubectl.scale("web", 2)

        @rule(data=st.data())
        def book_again(self, data):
            self.book(data.draw(LEDGERS), data.draw(st.randoms()))

    assert "single disturbances" in run_test(Shop)


@st.composite
def drawn_in_steps(draw):
    return [draw(st.data()).draw(st.integers()), draw(st.shared(st.text(), key="name"))]


@pytest.mark.slow
@pytest.mark.parametrize(
    "strategy",
    [
        st.builds(dict, sizes=st.lists(st.integers()), name=st.text()),
        st.fixed_dictionaries({"a": st.integers()}, optional={"b": st.none()}),
        st.sets(st.integers(0, 9)).filter(len).map(sorted),
        st.integers(1, 3).flatmap(lambda n: st.tuples(*[st.booleans()] * n)),
        st.recursive(st.just(()), st.lists, max_leaves=3),
        drawn_in_steps(),
    ],
)
def test_example_is_redrawn_without_the_choices_of_the_test_case(strategy):
    @settings(database=None, deadline=None, suppress_health_check=list(HealthCheck))
    @given(st.none())
    def check(_):
        examples = example_records(strategy)
        assert len(examples) > 3
        for example in examples:
            drawn = RunArguments(None).repeat(strategy, example)
            assert describe_argument(drawn.value) == describe_argument(example)
        assert not current_build_context().data.choices

    check()


def test_the_search_for_a_value_forces_no_garbage_collection(monkeypatch):
    collections = []
    monkeypatch.setattr(gc, "collect", lambda: collections.append("full"))
    assert simplest_record(st.integers(0, 9), lambda number: number > 4) == [5]
    assert not collections


@pytest.mark.costly
def test_pytest_fail_in_teardown_of_an_aborted_run_is_ignored(app):
    class Shop(app(deployment(replicas=1))):
        start_converged = False
        max_disturbances = 1

        @rule()
        def look(self):
            pass

        def teardown(self):
            if not self.state.ready_pods("web"):
                pytest.fail("web is down")

    assert "rules called: look" in run_test(Shop)


@pytest.mark.costly
def test_a_deadline_applies_to_pytest_fail(app):
    class Shop(app(deployment(replicas=1))):
        start_converged = False

        @invariant()
        @within_seconds(60)
        def web_starts(self):
            if not self.state.ready_pods("web"):
                pytest.fail("web is down")

    assert "the undisturbed run" in run_test(Shop)


@pytest.mark.costly
def test_an_initializer_that_rejects_its_first_arguments_gets_others(app):
    class Shop(app(deployment())):
        faults = {"crash_node": 1}

        @initialize(size=st.sampled_from(range(8)))
        def prepare(self, size):
            assume(size > 5)

        @invariant()
        def no_pod_is_replaced(self):
            assert len(self.state.pods_of("web")) == 2

    assert "CrashNode" in action_type_names(brief_counterexample(Shop))


@pytest.mark.costly
def test_an_assumption_in_teardown_does_not_end_the_search(app):
    class Shop(app(deployment(replicas=1))):
        max_disturbances = 1
        is_scaled = False
        vary = ()

        @rule()
        def scale(self):
            self.is_scaled = self.kubectl.scale("web", 2) or self.is_scaled

        def teardown(self):
            assume(self.is_scaled)

    assert "timelines: the one disturbance" in run_test(Shop)


@pytest.mark.slow
def test_the_summary_says_if_no_timeline_could_begin(app):
    class Shop(app(deployment(replicas=1))):
        faults = {"crash_node": 1}

        @initialize(machine=st.runner())
        def prepare(self, machine):
            pass

    assert "timelines: none could be played" in run_test(Shop)


@pytest.mark.costly
def test_the_summary_names_the_rules_that_only_random_runs_called(app):
    class Shop(app(deployment(replicas=1))):
        sizes = Bundle("sizes")
        vary = ()
        check_model = False

        @initialize(target=sizes)
        def prepare(self):
            return 2

        @rule(sizes=st.lists(sizes, min_size=1))
        def scale(self, sizes):
            self.kubectl.scale("web", sizes[0])

    assert "called only in random runs: scale" in run_test(Shop, 5, stateful_step_count=8)


@pytest.mark.costly
def test_a_rule_that_changes_an_attribute_from_before_init_is_paired(app):
    class Shop(app(deployment(replicas=1))):
        faults = {"crash_node": 1}

        def __init__(self):
            self.is_sale = False
            super().__init__()

        @rule()
        def begin_sale(self):
            self.is_sale |= len(self.state.pods_of("web")) == len(self.state.serving_pods("web"))

        @invariant()
        def no_pod_is_replaced_in_a_sale(self):
            assert not self.is_sale or len(self.state.pods_of("web")) == 1

    assert "CrashNode" in action_type_names(brief_counterexample(Shop))


def test_a_failure_on_the_way_to_teardown_replays(app):
    class Shop(app(deployment(replicas=1))):
        start_converged = False
        only_invariants = []
        max_disturbances = 0

        @invariant()
        def nothing_starts(self):
            assert not self.state.ready_pods("web")

        def teardown(self):
            pass

    failure = Shop.replay_script(MachineScript((), ends=True))[0]
    assert Shop.replay_script(failure.script)[0].name == failure.name == "nothing_starts"


@pytest.mark.slow
def test_without_a_recovery_phase_the_checker_stays_until_teardown(app):
    class Shop(app(deployment(replicas=3))):
        start_converged = False
        only_invariants = ["replicaset_creates_no_surplus_pods"]
        max_disturbances = 0

        def teardown(self):
            assert self.current_run.checker is self._wavetank.setup.start.checker

    run_test(Shop)


@pytest.mark.costly
def test_bad_input_in_a_precondition_is_not_lost(app):
    class Shop(app(deployment(replicas=1))):
        faults = {"crash_node": 1}
        vary = ()
        check_model = False

        @precondition(lambda self: self.state.ready_pods("web") or self.kubectl.scale("wbe", 2))
        @rule()
        def look(self):
            pass

    with pytest.raises(BadInput, match="did you mean 'web'"):
        run_test(Shop)


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_attributes_with_common_names_are_left_to_the_user(app):
    class Shop(app(deployment(replicas=1))):
        max_disturbances = 1

        def __init__(self):
            super().__init__()
            self._clock = self._requests = self._schedule = self._timeouts = None

        @rule()
        def heal(self):
            self.kubectl.scale("web", 2)
            self.converge()

        @invariant()
        @within_seconds(60)
        def all_are_ready(self):
            assert self.state.ready_pods("web") == self.state.pods_of("web")

    assert "timelines: the one disturbance" in run_test(Shop)
