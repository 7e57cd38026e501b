"""A timeline that ends in an explored state changes no verdict and no summary."""

from itertools import product

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import brief_counterexample, deployment, run_test
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.model.cluster.failures import CrashNode
from wavetank.search.timelines.symmetry import without_symmetric_targets
from wavetank.search.timelines.visits import VisitPlayer
from wavetank.stateful import requests_succeed, within_seconds
from wavetank.stateful.execution.claim_state import ClaimState
from wavetank.stateful.options.setup import load_machine_setup

pytestmark = [pytest.mark.usefixtures("whole_search"), pytest.mark.slow]

SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""

CORDONED_FIRST = []


@pytest.fixture
def visits(monkeypatch):
    """The timeline and the cost of each visit."""
    played, play = [], VisitPlayer.play

    def record(self, subject):
        play(self, subject)
        played.append((self.result.timeline, self.result.steps, self.result.actions))

    monkeypatch.setattr(VisitPlayer, "play", record)
    return played


@pytest.mark.costly
@pytest.mark.parametrize(
    "options",
    [
        {"user_operations": ["drain"], "max_user_operations": 2},
        {"user_operations": ["cordon"], "max_user_operations": 1, "faults": {"crash_node": 1}},
    ],
)
def test_pruning_saves_steps_and_changes_nothing_else(app, monkeypatch, visits, options):
    def run():
        claims = {"answers": requests_succeed("web", within=10_000), "vary": ()}
        machine = type("Web", (app(deployment(replicas=1), SERVICE),), claims | options)
        visits.clear()
        first = small_steps_checked()
        return run_test(machine), list(visits), small_steps_checked() - first

    *pruned, fewer = run()
    monkeypatch.setattr("wavetank.search.timelines.explored.MAX_EXPLORED_STATES", 0)
    *whole, steps = run()
    assert pruned == whole
    assert fewer < 0.9 * steps


@pytest.fixture
def cordons(app):
    """Two cordons lead to the same state in either order."""

    class Cordons(app(deployment(replicas=1))):
        user_operations = ["cordon"]
        max_user_operations = max_disturbances = 2
        vary = ()

    return Cordons


def cordoned(state):
    return [node.metadata.name for node in state.objects("Node") if node.spec.unschedulable]


def check_order(state, seen, forbidden):
    """Fail long after two cordons in this order, and so only beyond their common state."""
    if not cordoned(state):
        seen.clear()
    seen += [name for name in cordoned(state) if name not in seen]
    assert seen != forbidden or state.clock < 1000


def in_an_attribute(base, order):
    class Remembers(base):
        def __init__(self):
            super().__init__()
            self.seen = []

        @invariant()
        def claim(self):
            check_order(self.state, self.seen, order)

    return Remembers


def in_a_closure(base, order):
    seen = []

    class Remembers(base):
        @invariant()
        def claim(self):
            check_order(self.state, seen, order)

    return Remembers


def in_a_global(base, order):
    class Remembers(base):
        @invariant()
        def claim(self):
            check_order(self.state, CORDONED_FIRST, order)

    return Remembers


def in_the_store(base, order):
    class Remembers(base):
        @invariant()
        def claim(self):
            events = (each.current.value for each in self.state.store.history)
            names = [e.metadata.name for e in events if e.kind == "Node" and e.spec.unschedulable]
            assert list(dict.fromkeys(names)) != order or self.state.clock < 1000

    return Remembers


def in_the_run(base, order):
    class Remembers(base):
        @invariant()
        def claim(self):
            nodes = [each.node for each in self.current_run.actions if hasattr(each, "node")]
            assert nodes != order or self.state.clock < 1000

    return Remembers


ORDERS = (["n1", "n2"], ["n2", "n1"])
MEMORIES = (in_an_attribute, in_a_closure, in_a_global, in_the_store, in_the_run)


@pytest.mark.costly
@pytest.mark.parametrize(("memory", "order"), list(product(MEMORIES, ORDERS)))
def test_a_claim_that_remembers_the_past_is_refuted(cordons, memory, order):
    actions = brief_counterexample(memory(cordons, order)).actions
    assert [each.node for each in actions if type(each).__name__ == "Cordon"] == order


@pytest.mark.costly
def test_pruning_would_hide_such_a_claim(cordons, monkeypatch):
    monkeypatch.setattr(ClaimState, "view", lambda self, execution: ())
    refuted = 0
    for order in ORDERS:
        try:
            run_test(in_an_attribute(cordons, order))
        except AssertionError:
            refuted += 1
    assert refuted == 1


@pytest.mark.costly
@pytest.mark.parametrize("nodes", [["n1", "n2"], ["n1", "n3"], ["n2", "n3"]])
def test_a_deadline_about_named_nodes_is_refuted(cordons, nodes):
    class Named(cordons):
        @invariant()
        @within_seconds(600)
        def claim(self):
            assert cordoned(self.state) != nodes

    assert "false for" in str(brief_counterexample(Named).evidence)


@pytest.mark.costly
def test_replicas_on_equal_nodes_are_different_targets(app):
    """A rollout deletes the first of two equal pods, so it matters which node has crashed."""
    strategy = "RollingUpdate, rollingUpdate: {maxUnavailable: 1}"

    class Rollout(app(deployment(strategy=strategy))):
        faults = {"crash_node": 1}
        user_operations = ["rollout"]
        max_user_operations, max_disturbances, vary = 1, 2, ()

        @invariant()
        def a_pod_serves(self):
            assert self.state.serving_pods("web")

    assert CrashNode("n2") in brief_counterexample(Rollout).actions


@pytest.mark.costly
def test_no_pair_is_visited_if_the_limits_allow_one_disturbance(cordons, visits):
    class Once(cordons):
        max_user_operations = 1

        @invariant()
        def serves(self):
            assert self.state.serving_pods("web")

    assert "all 3 single disturbances" in run_test(Once)
    assert len(visits) == len({timeline for timeline, _, _ in visits})


def crashes_kept(machine):
    state = load_machine_setup(machine).start.state
    crashes = [CrashNode(each) for each in state.nodes]
    return [each.node for each in without_symmetric_targets(state, crashes)]


def test_adjacent_nodes_with_equal_pods_are_one_target(app):
    assert crashes_kept(app(deployment(replicas=2))) == ["n1", "n3"]
    assert crashes_kept(app(deployment(replicas=1))) == ["n1", "n2"]


def test_nodes_differ_for_a_stateful_set_and_for_a_pod_that_selects_one(app):
    ordinals = (
        deployment().replace("Deployment", "StatefulSet").replace("strategy", "updateStrategy")
    )
    assert crashes_kept(app(ordinals)) == ["n1", "n2", "n3"]
    pinned = deployment(pod="\n      nodeSelector: {kubernetes.io/hostname: n1}")
    assert crashes_kept(app(pinned)) == ["n1", "n2", "n3"]


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_a_claim_that_names_a_node_gets_every_target_in_every_corner(app, visits):
    def crashed_in_corners(machine):
        visits.clear()
        run_test(machine)
        corners = (each for each, _, _ in visits if each.assumptions.longest == ("shutdown",))
        return {action.node for each in corners for _, action in each.disturbances}

    class Counts(app(deployment())):
        faults, max_disturbances, vary = {"crash_node": 1}, 1, ["durations"]

        @invariant()
        def has_pods(self):
            assert self.state.pods_of("web")

    class Names(Counts):
        @invariant()
        def has_pods(self):
            assert self.state.get("Node", "n2")

    assert crashed_in_corners(Counts) == {"n1", "n3"}
    assert crashed_in_corners(Names) == {"n1", "n2", "n3"}


def names_a_node(self):
    assert len(self.state.pods_on_node("n2")) < 9


def reads_an_endpoint(self):
    assert all(each.node_name != "n9" for each in self.state.ready_endpoints("web"))


def takes_the_last_pod(self):
    assert self.state.pods_of("web")[-1] in self.state.pods_of("web")


def unpacks_the_pods(self):
    *_, last = self.state.pods_of("web")
    assert last


def counts_pods(self):
    assert len(self.state.serving_pods("web")) + len(self.state.ready_endpoints("web")) > 0


@pytest.mark.parametrize(
    "claim", [names_a_node, reads_an_endpoint, takes_the_last_pod, unpacks_the_pods, counts_pods]
)
def test_only_a_claim_that_counts_is_symmetric(app, claim):
    machine = type("Web", (app(deployment(), SERVICE),), {"claim": invariant()(claim)})
    assert ClaimState(machine()).is_symmetric == (claim is counts_pods)
