"""Code that a user adds to a failing machine leaves it failing."""

import pytest
from hypothesis.stateful import initialize, invariant, rule

import wavetank as w
from tests.stateful.apps import brief_counterexample, deployment, run_test, violated_claim
from wavetank.core.extensions import invariants_for
from wavetank.invariants.invariant import Invariant, Kind, is_user_declared
from wavetank.stateful import (
    EtcdMachine,
    FullMachine,
    KubeMachine,
    NetworkMachine,
    RaftMachine,
    RunbookMachine,
    for_each,
    operations_finish,
    procedure,
    within_seconds,
)
from wavetank.stateful.options import built_in_invariants

pytestmark = [
    pytest.mark.slow,
    pytest.mark.usefixtures("whole_search"),
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]


def true_method():
    def extension(self):
        assert self.state is not None

    return extension


def true_of_subject():
    def extension(self, name):
        assert name

    return extension


def declared(decorator, function):
    decorator(function)
    return {}


def holds(state):
    assert state is not None


def holds_in_step(before, action, after):
    assert after is not None


def remembers(memory, seen):
    yield from ()
    return memory


EXTENSIONS = {
    "nothing": lambda model: {},
    "invariant": lambda model: {"extension": invariant()(true_method())},
    "teardown": lambda model: {"teardown": true_method()},
    "rule": lambda model: {"extension": rule()(true_method())},
    "initialize": lambda model: {"extension": initialize()(true_method())},
    "always": lambda model: declared(w.always(model), holds),
    "transition": lambda model: declared(w.transition(model), holds_in_step),
    "eventually": lambda model: declared(w.eventually(model, within=5), holds),
    "history": lambda model: declared(w.history(model, start=0, sees=(w.Bound,)), remembers),
    "sometimes": lambda model: declared(w.sometimes(model), lambda state: True),
}
CLUSTER_EXTENSIONS = EXTENSIONS | {
    "deadline": lambda model: {"extension": invariant()(within_seconds(60)(true_method()))},
    "for_each": lambda model: {"extension": invariant()(for_each("Node")(true_of_subject()))},
    "claim": lambda model: {"extension": operations_finish()},
    "procedure": lambda model: {"extension": procedure(true_method())},
}


@pytest.fixture
def break_model(monkeypatch):
    """Replace the built-in invariants with one that the model violates."""

    def replace(component, is_wrong, kind=Kind.ALWAYS, **fields):
        def model_is_right(state):
            if is_wrong(state):
                yield "it is wrong"

        model_is_right.__module__ = "wavetank.invariants.kube.test"
        added = Invariant("model_is_right", component, kind, "", model_is_right, "", **fields)

        def selected(model, anomaly):
            return (added, *filter(is_user_declared, invariants_for(model, anomaly)))

        monkeypatch.setattr(built_in_invariants, "invariants_for", selected)

    return replace


def extended(base, body, **options):
    return type("Extended", (base,), {"__module__": __name__, **options, **body})


def is_cordoned(plane):
    return any(each.spec.unschedulable for each in plane.objects("Node"))


def is_terminating(plane):
    return any(each.metadata.deletion_timestamp for each in plane.objects("Pod"))


@pytest.mark.costly
@pytest.mark.parametrize("extension", CLUSTER_EXTENSIONS)
@pytest.mark.parametrize("base", [KubeMachine, NetworkMachine, FullMachine, RunbookMachine])
def test_cluster_with_manifests(app, break_model, base, extension):
    break_model("kube", is_terminating)
    machine = extended(
        app(deployment(replicas=1), machine=base),
        CLUSTER_EXTENSIONS[extension]("kube"),
        user_operations=["delete_pod"],
        check_model=None,
    )
    assert violated_claim(machine) == "model_is_right"


@pytest.mark.parametrize("extension", EXTENSIONS)
@pytest.mark.parametrize("base", [RaftMachine, EtcdMachine])
def test_raft_and_etcd(break_model, no_shipped_traces, base, extension):
    break_model("raft", lambda group: group.leaders())
    machine = extended(base, EXTENSIONS[extension](base.model), hunt_steps=2_000)
    trace = brief_counterexample(machine, examples=5, stateful_step_count=20)
    assert trace.invariant == "model_is_right"


@pytest.mark.parametrize("extension", ["nothing", "invariant", "teardown"])
def test_failure_of_liveness(app, break_model, extension):
    break_model("kube", lambda plane: plane.user_operations_left == 0, Kind.EVENTUALLY, within=3)
    machine = extended(
        app(deployment(replicas=1)),
        EXTENSIONS[extension]("kube"),
        user_operations=["delete_pod"],
        max_user_operations=1,
    )
    assert violated_claim(machine) == "model_is_right"


PAIR = {"user_operations": ["cordon", "delete_pod"], "max_user_operations": 2, "vary": ()}


@pytest.mark.costly
def test_pairs_keep_them_without_manifests_or_on_request(app, break_model):
    break_model("kube", lambda plane: is_cordoned(plane) and is_terminating(plane))
    body = EXTENSIONS["invariant"]("kube") | PAIR
    example = extended(KubeMachine, body, start_converged=True, faults={})
    assert violated_claim(example) == "model_is_right"
    asked = extended(app(deployment(replicas=1)), body, check_model=True)
    assert violated_claim(asked) == "model_is_right"


@pytest.mark.parametrize(
    ("options", "line"),
    [
        ({}, "pairs and other timings checked only your claims"),
        ({"check_model": False}, "the built-in invariants (check_model = False)"),
        ({"skip_invariants": ["scheduler"]}, "built-in invariants that skip_invariants leaves out"),
        ({"only_invariants": ["scheduler"]}, "built-in invariants that only_invariants leaves out"),
    ],
)
def test_default_summary_says_where_they_were_off(app, options, line):
    body = EXTENSIONS["invariant"]("kube")
    one_cordon = {"user_operations": ["cordon"], "max_disturbances": 1, "vary": ()}
    machine = extended(app(deployment(replicas=1)), body, **one_cordon, **options)
    assert line in run_test(machine, is_verbose=False, is_brief=True)
