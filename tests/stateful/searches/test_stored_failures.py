"""A failure of any search is one record in the example database, which is tried first."""

from contextlib import ExitStack
from unittest import SkipTest

import pytest
from hypothesis import Phase, core, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from tests.stateful.apps import deployment, play_again
from tests.stateful.searches.test_walks import PRE_VOTE_IS_RECORDED
from wavetank.core.defects.source_edit import apply_edits
from wavetank.core.secrets.secret_texts import HIDDEN_IN_TRACES
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful import EtcdMachine, KubeMachine, RaftMachine, procedure, runner
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.searches import searches

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("whole_search", "only_singles")]

BRIEF = settings(max_examples=1, stateful_step_count=1, deadline=None, derandomize=False)
ONLY_STORED = [Phase.reuse]


class Bug:
    """Stands for the code under test, which can be repaired while the machine stays the same."""

    is_present = True
    edits = ExitStack()

    @classmethod
    def repair(cls):
        cls.is_present = False
        cls.edits.close()


@pytest.fixture
def bug_in_model():
    with Bug.edits:
        Bug.edits.enter_context(apply_edits([PRE_VOTE_IS_RECORDED]))
        yield


@pytest.fixture(autouse=True)
def _unexplained(monkeypatch):
    monkeypatch.setattr(runner, "_explain_failures", lambda *_: None)
    monkeypatch.setattr(Bug, "is_present", True)
    yield
    pop_totals()


@pytest.fixture
def database():
    return InMemoryExampleDatabase()


def run(machine, database, **changes):
    machine.TestCase.settings = settings(BRIEF, database=database, **changes)
    machine.TestCase().runTest()


def fails(machine, database, **changes):
    with pytest.raises(AssertionError):
        run(machine, database, **changes)


def entries(database):
    return [value for values in database.data.values() for value in values]


def forbid_searches(monkeypatch):
    def forbidden(*_):
        pytest.fail("it has searched")

    monkeypatch.setattr(searches, "_play", forbidden)


def in_timeline(app):
    class Fragile(app(deployment(replicas=1))):
        faults = {"crash_node": 1}

        @invariant()
        def web_is_up(self):
            assert self.state.ready_pods("web") or not Bug.is_present

    return Fragile


def in_schedule(_app):
    class Counter(EtcdMachine):
        start_converged = True
        built_in_rules = False
        faults = {}

        def increment(self):
            etcd = self.etcd_client()
            etcd.put("n", str(int(etcd.get("n").kvs[0].value) + 1))

        @procedure(password=st.sampled_from(["first", "tr0ub4dor-and-3"]))
        def two_clients(self, password):
            self.etcd_client().put("n", "0")
            self.concurrently(self.increment, self.increment)
            is_counted = self.etcd_client().get("n").kvs[0].value == "2"
            assert is_counted or password == "first" or not Bug.is_present

    return Counter


def in_scenario(_app):
    class Generated(KubeMachine):
        only_invariants = ()

        @invariant()
        def has_no_pod(self):
            assert not (Bug.is_present and self.state.objects("Pod"))

    Generated.hunt_steps = 2000
    return Generated


def in_shipped_trace(_app):
    class Leaderless(RaftMachine):
        hunt_steps = 0

        @invariant()
        def has_no_leader(self):
            assert not (Bug.is_present and self.state.leaders())

    return Leaderless


def in_walk(app):
    machine = in_shipped_trace(app)
    machine.hunt_steps = 4000
    machine.only_invariants = ()
    return machine


def in_built_in_walk(_app):
    class Broken(RaftMachine):
        hunt_steps = 20_000

    return Broken


def in_random_run(app):
    class Counting(app(deployment(replicas=1))):
        max_disturbances = 0
        built_in_rules = False

        @rule()
        def count(self):
            assert not Bug.is_present

    return Counting


MACHINES = {
    "timelines": in_timeline,
    "inside calls": in_schedule,
    "scenarios": in_scenario,
    "shipped traces": in_shipped_trace,
    "walk for all invariants": in_walk,
    "walk for the built-in invariants": in_built_in_walk,
    "random runs": in_random_run,
}


@pytest.mark.costly
@pytest.mark.parametrize("search", MACHINES)
def test_a_failure_returns_without_a_search_until_it_is_repaired(
    search, app, database, monkeypatch, request
):
    if search.startswith("walk"):
        request.getfixturevalue("no_shipped_traces")
    if search == "walk for the built-in invariants":
        request.getfixturevalue("bug_in_model")
    machine = MACHINES[search](app)
    fails(machine, database)
    stored = entries(database)
    assert all(f'["{search}"'.encode() in each for each in stored) and stored
    assert not any(b"tr0ub4dor" in each for each in stored)

    forbid_searches(monkeypatch)
    fails(machine, database)
    fails(machine, database, phases=ONLY_STORED)
    assert entries(database) == stored

    Bug.repair()
    run(machine, database, phases=ONLY_STORED)
    assert not entries(database)


def test_a_record_of_one_way_to_start_a_test_serves_the_other(app, database, monkeypatch):
    machine = in_timeline(app)
    with pytest.raises(AssertionError):
        run_state_machine_as_test(lambda: machine(), settings=settings(BRIEF, database=database))
    forbid_searches(monkeypatch)
    fails(machine, database)


@pytest.mark.parametrize(
    "damage",
    [
        lambda entry: b"",
        lambda entry: entry[:-3],
        lambda entry: entry.replace(b"timelines", b"inside calls"),
        lambda entry: b"\xff\x00" * 40,
        lambda entry: b'["timelines", 0, null]',
    ],
)
def test_a_damaged_entry_is_deleted_and_the_search_runs(damage, app, database):
    machine = in_timeline(app)
    fails(machine, database)
    ((key, (record,)),) = database.data.items()
    database.delete(key, record)
    database.save(key, damage(record))
    fails(machine, database)
    assert entries(database) == [record]


@pytest.mark.costly
def test_a_failure_under_other_options_is_not_reported(app, database):
    class Twice(app(deployment(replicas=1))):
        built_in_rules = False
        calls = 0

        @rule()
        def call(self):
            self.calls += 1
            assert self.calls < 2

    with pytest.MonkeyPatch.context() as patch:
        play_again(patch, SearchStage.PAIRS)
        fails(Twice, database)
    Twice.max_disturbances = 1
    run(Twice, database)
    assert not entries(database)


@pytest.mark.costly
def test_parametrized_tests_of_equally_named_classes_keep_their_own_records(
    app, database, monkeypatch
):
    fragile = in_timeline(app)
    monkeypatch.setenv("PYTEST_CURRENT_TEST", "test_web.py::test_web[fragile] (call)")
    fails(fragile, database)
    with monkeypatch.context() as patch:
        patch.setenv("PYTEST_CURRENT_TEST", "test_web.py::test_web[robust] (call)")
        patch.setattr(Bug, "is_present", False)
        run(in_timeline(app), database)
    fails(fragile, database, phases=ONLY_STORED)
    assert not any(b"fragile" in key for key in database.data)


def test_a_stored_schedule_gets_only_arguments_that_its_procedure_takes_now(app, database):
    machine = in_schedule(app)
    fails(machine, database)
    narrower = procedure(password=st.just("first"))(lambda self, password: None)
    narrower.__name__ = "two_clients"
    edited = type(machine.__name__, (machine,), {"two_clients": narrower})
    edited.__module__ = machine.__module__
    edited.__qualname__ = machine.__qualname__
    run(edited, database, phases=ONLY_STORED)
    assert not entries(database)


def test_a_case_that_would_show_a_secret_is_searched_for_instead(app, database, monkeypatch):
    monkeypatch.setitem(HIDDEN_IN_TRACES, "crash_node", "crash_node")
    machine = in_timeline(app)
    fails(machine, database)
    (record,) = entries(database)
    assert b"crash_node" not in record
    fails(machine, database, phases=ONLY_STORED)


def test_a_random_run_that_would_show_a_secret_is_searched_for_too(app, database, monkeypatch):
    monkeypatch.setitem(HIDDEN_IN_TRACES, "is_sequence", "is_sequence")
    machine = in_random_run(app)
    fails(machine, database)
    (record,) = entries(database)
    assert record.endswith(b"null]")
    fails(machine, database, phases=ONLY_STORED)


def test_a_test_of_only_stored_failures_is_skipped_if_its_record_cannot_be_played(app, database):
    class Mistaken(app(deployment(replicas=1))):
        built_in_rules = False

        @rule()
        def wait(self):
            assert not Bug.is_present
            self.run_for(-1)

    fails(Mistaken, database)
    Bug.repair()
    with pytest.raises(SkipTest):
        run(Mistaken, database, phases=ONLY_STORED)


def test_without_the_reuse_phase_the_record_is_not_read(app, database, monkeypatch):
    machine = in_timeline(app)
    fails(machine, database)
    forbid_searches(monkeypatch)
    with pytest.raises(pytest.fail.Exception, match="it has searched"):
        run(machine, database, phases=[Phase.generate])


def test_a_test_of_only_stored_failures_is_skipped_if_there_is_none(app, database):
    with pytest.raises(SkipTest):
        run(in_timeline(app), database, phases=ONLY_STORED)


def test_a_forced_seed_and_derandomize_switch_the_database_off(app, database, monkeypatch):
    machine = in_random_run(app)
    machine.TestCase.settings = settings(settings(BRIEF, database=database), derandomize=True)
    with pytest.raises(AssertionError):
        machine.TestCase().runTest()
    monkeypatch.setattr(core, "global_force_seed", 1)
    fails(machine, database)
    assert not entries(database)
