"""A repeated run passes a rule what Hypothesis would, or else the test is undecided."""

import uuid
from dataclasses import dataclass, field
from functools import partial

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, consumes, initialize, multiple, precondition, rule

from tests.stateful.apps import counterexample, run_test
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.stateful import EtcdMachine, KubeMachine, procedure
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation
from wavetank.stateful.hypothesis_api.contexts import run_in_hypothesis_test
from wavetank.stateful.hypothesis_api.draws import Draw, ResultId

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_shipped_traces", "no_margins")]

RUNS = {"examples": 8, "stateful_step_count": 6}


class Quiet(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False

    def write(self):
        self.etcd_client().put("a", "")


class Counter:
    """It has no ``__eq__``. Its ``add`` has a race, and counts twice after a lost reply."""

    def __init__(self, etcd):
        self.etcd = etcd

    def add(self):
        for _ in range(2):
            old = self.etcd.get("n")
            if old and self.etcd.put("n", str(int(old.kvs[0].value) + 1)):
                return


@dataclass
class Job:
    attempts: list = field(default_factory=list)


class Tally:
    def __init__(self):
        self.writes = 0


def failing_calls(machine):
    """Return the calls of the machine's trace, which must fail again from its file's text."""
    trace = load_trace(dump_trace(counterexample(machine, **RUNS)), "trace.json")
    assert replay(trace).outcome == "same"
    return [each.text for each in trace.machine.calls]


@pytest.mark.costly
def test_a_race_on_objects_in_a_list_from_a_bundle_fails():
    class Race(Quiet):
        counters = Bundle("counters")

        @initialize(target=counters)
        def make(self):
            return multiple(*(Counter(self.etcd_client()) for _ in range(3)))

        @procedure(two=st.lists(consumes(counters), min_size=2, max_size=2))
        def add(self, two):
            two[0].etcd.put("n", "0")
            self.concurrently(two[0].add, two[1].add)
            assert two[0].etcd.get("n").kvs[0].value == "2"

    assert failing_calls(Race)[-1].count("Counter object>") == 2


@pytest.mark.costly
def test_a_reply_is_lost_in_a_call_that_maps_the_result_of_a_rule():
    class LostReply(Quiet):
        counters = Bundle("counters")

        @rule(target=counters)
        def make(self):
            return Counter(self.etcd_client())

        @procedure(add=counters.map(lambda counter: counter.add), lost_replies=True)
        def add_once(self, add):
            etcd = self.etcd_client()
            if etcd.put("n", "0"):
                add()
                assert not (found := etcd.get("n")) or int(found.kvs[0].value) <= 1

    assert len(failing_calls(LostReply)) == 2


def test_equal_values_of_a_bundle_stay_apart_and_reports_show_each_change():
    class Tickets(Quiet):
        tickets = Bundle("tickets")

        @initialize(target=tickets)
        def open(self):
            self.second = {"uses": 0}
            return multiple({"uses": 0}, self.second)

        @rule(data=st.data())
        def use(self, data):
            data.draw(self.tickets.flatmap(st.just))["uses"] += 1
            assert self.second["uses"] < 2

    assert failing_calls(Tickets)[1:] == ["use(data=[{'uses': 0}])", "use(data=[{'uses': 1}])"]


@pytest.mark.costly
def test_a_watch_and_a_client_come_from_two_bundles():
    class Watches(Quiet):
        clients = Bundle("clients")
        watches = Bundle("watches")

        @initialize(target=clients)
        def connect(self):
            return self.etcd_client()

        @rule(target=watches, client=clients)
        def watch(self, client):
            return client.watch("a")

        @rule(client=clients, watch=consumes(watches))
        def put(self, client, watch):
            assert not client.put("a", "1")

    assert [each.partition("(")[0] for each in failing_calls(Watches)] == [
        "connect",
        "watch",
        "put",
    ]


@pytest.mark.costly
def test_timelines_and_shrinking_follow_an_object_as_its_arguments_change():
    class Releases(KubeMachine):
        start_converged = True
        faults = {}
        user_operations = []
        vary = ()
        fix_seconds = 0
        jobs = Bundle("jobs")

        @initialize(target=jobs, size=st.integers(0, 50))
        def plan(self, size):
            return Job([size])

        @rule(job=jobs.filter(lambda job: job.attempts[0] > 2))
        def apply(self, job):
            assert not self.kubectl.scale("web", 1)

    assert failing_calls(Releases) == ["plan(size=3)", "apply(job=Job(attempts=[3]))"]


def test_a_call_without_the_call_that_filled_its_bundle_is_skipped_and_consumes_nothing():
    class Pairs(Quiet):
        numbers = Bundle("numbers")

        @rule(target=numbers)
        def make(self):
            return 1

        @rule(a=consumes(numbers), b=consumes(numbers))
        def use(self, a, b):
            raise AssertionError

    def use(*numbers):
        a, b = (Draw(results=[ResultId("make", each, 0)]) for each in numbers)
        return RuleInvocation("use", {"a": a, "b": b})

    makes = [RuleInvocation("make", {}, number=each) for each in (0, 2)]
    uses = [use(0, 1), use(0, 2)]
    script = MachineScript((*makes, *uses))
    failure, _, skipped = run_in_hypothesis_test(partial(Pairs.replay_script, script))
    assert skipped == uses[:1]
    assert failure.script.entries[-1].arguments["b"].results == [ResultId("make", 1, 0)]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("strategy", "choose"),
    [
        (st.randoms(use_true_random=False), lambda random: random.randint(0, 9)),
        (st.functions(like=lambda: 0, returns=st.integers(0, 9)), lambda function: function()),
    ],
    ids=["randoms", "functions"],
)
def test_a_value_that_goes_on_drawing_repeats_its_failure(strategy, choose):
    class Chooses(Quiet):
        @rule(source=strategy)
        def put(self, source):
            self.write()
            assert choose(source) < 5

    assert len(failing_calls(Chooses)) == 1


def test_a_trace_has_no_password_that_comes_from_a_bundle(tmp_path):
    (tmp_path / "app.yaml").write_text(
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: db}, spec: {selector: "
        "{matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {containers: "
        "[{name: db, image: 'db:v1', env: [{name: DB_PASSWORD, value: MARKER-4711-x}]}]}}}}"
    )

    class Logins(KubeMachine):
        manifests = tmp_path / "app.yaml"
        start_converged = True
        faults = {}
        user_operations = []
        vary = ()
        fix_seconds = 0
        logins = Bundle("logins")

        @initialize(target=logins)
        def read(self):
            return Job(["MARKER-4711-x"])

        @rule(login=logins)
        def log_in(self, login):
            raise AssertionError

    calls = counterexample(Logins, **RUNS).machine.calls
    assert calls[-1].text.startswith("log_in(login=Job(")
    assert "MARKER" not in repr(calls)


@pytest.mark.costly
def test_each_schedule_has_its_own_drawn_values():
    class Fresh(Quiet):
        @procedure(pair=st.tuples(st.builds(Tally), st.builds(list)), data=st.data())
        def write_twice(self, pair, data):
            drawn = data.draw(st.fixed_dictionaries({"tally": st.builds(Tally)}))["tally"]
            self.concurrently(self.write, self.write)
            assert (pair[0].writes, pair[1], drawn.writes) == (0, [], 0)
            pair[0].writes = drawn.writes = 1
            pair[1].append(1)

    assert "schedules of write_twice" in run_test(Fresh, **RUNS)


@pytest.mark.costly
def test_what_hypothesis_shares_keeps_its_identity():
    log = []
    jobs = [Job(), Job()]
    sentinel = object()
    shared = st.shared(st.integers(0, 1))

    class Shares(Quiet):
        @procedure(
            job=st.sampled_from(jobs),
            nested=st.tuples(st.just(log), st.sampled_from([sentinel, len])),
            a=shared,
            b=shared,
        )
        def write_twice(self, job, nested, a, b):
            self.concurrently(self.write, self.write)
            assert any(job is each for each in jobs)
            assert nested[0] is log and nested[1] in (sentinel, len) and a == b

    assert "schedules of write_twice" in run_test(Shares, **RUNS)


@pytest.mark.costly
def test_the_machine_and_its_attributes_are_those_of_the_repeated_run():
    class Own(Quiet):
        jobs = Bundle("jobs")

        @initialize(target=jobs)
        def plan(self):
            self.planned = [Job(), Job()]
            return self.planned[1]

        @precondition(lambda self: self.bundle("jobs"))
        @procedure(job=jobs, machine=st.runner(), data=st.data(), restart_after=1)
        def work(self, job, machine, data):
            drawn = data.draw(st.sampled_from(self.planned))
            self.write()
            assert job is self.planned[1] and machine is self
            assert any(drawn is each for each in self.planned)

    assert "kills" in run_test(Own, **RUNS)


@pytest.mark.costly
def test_a_call_that_needs_a_step_of_the_model_is_searched_after_that_step():
    class Later(Quiet):
        built_in_rules = True
        hunt_steps = 0

        def __init__(self):
            super().__init__()
            self.first = self.state

        @precondition(lambda self: self.state is not self.first)
        @procedure(data=st.data())
        def write_twice(self, data):
            names = [uuid.uuid4().hex for _ in range(2)]
            assert data.draw(st.sampled_from(names)) in names
            self.concurrently(self.write, self.write)

    assert "after the steps of one random run" in run_test(Later, **RUNS)


@pytest.mark.parametrize("search", ["schedules", "faults inside rules"])
def test_a_call_that_no_new_instance_repeats_is_undecided(search):
    spent = []

    class Leaks(Quiet):
        tokens = Bundle("tokens")

        @initialize(target=tokens)
        def issue(self):
            return Tally()

        @precondition(lambda self: not spent)
        @procedure(token=tokens, lost_replies=True)
        def spend(self, token):
            spent.append(token)
            if search == "schedules":
                self.concurrently(self.write, self.write)
            self.write()

    reason = f"undecided: the search of {search} cannot repeat a call of spend, .* precondition"
    with pytest.raises(BadInput, match=reason):
        run_test(Leaks, **RUNS)


def test_saved_choices_that_no_longer_fit_their_strategy_are_rejected():
    class Edited(Quiet):
        @rule(tally=st.integers(0, 3).map(lambda _: Tally()))
        def count(self, tally):
            pass

    call = RuleInvocation("count", {"tally": Draw([7], is_saved=True)})
    with pytest.raises(InvalidScript, match="no longer gives the saved value"):
        run_in_hypothesis_test(partial(Edited.replay_script, MachineScript((call,))))
