"""A trace passes only if its disturbances also pass on the other targets that its test allows."""

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import invariant, precondition, rule

from tests.stateful.apps import app, counterexample, deployment, node, whole_search
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.stateful import RaftMachine, procedure

__all__ = ["app", "whole_search"]

pytestmark = pytest.mark.slow

NAMES = ("n1", "n2", "n3", "n4")
NODES = [
    node(name, f"topology.kubernetes.io/zone: {zone}")
    for name, zone in zip(NAMES, "abcc", strict=True)
]


def web(*nodes):
    """One replica on each of these nodes."""
    pinned = f"""
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - {{key: kubernetes.io/hostname, operator: In, values: [{", ".join(nodes)}]}}
"""
    return deployment(replicas=len(nodes), spread=True).rstrip() + pinned


@pytest.fixture
def replay_after_move(app, whole_search):
    """Save a failure with the pods on the nodes ``before``, and replay it with others."""

    def replay(define, before, after):
        def machine(nodes):
            class Base(app(web(*nodes), *NODES)):
                @invariant()
                def a_pod_serves(self):
                    assert self.state.serving_pods("web")

            return define(Base)

        saved = dump_trace(counterexample(machine(before)))
        return machine(after).replay_trace(load_trace(saved, "trace.json", to_view=True))

    return replay


def with_options(**options):
    return lambda base: type("Shop", (base,), options)


def with_drawn_node(base):
    class Shop(base):
        has_crashed = False

        @precondition(lambda self: not self.has_crashed)
        @rule(name=st.sampled_from(NAMES))
        def crash(self, name):
            self.has_crashed = True
            self.inject("crash_node", name)

    return Shop


def with_fixed_node(base):
    class Shop(base):
        @rule()
        def crash(self):
            self.inject("crash_node", "n1")

    return Shop


@pytest.mark.costly
def test_two_crashes_follow_two_moved_pods(replay_after_move):
    result = replay_after_move(with_options(faults={"crash_node": 2}), ["n1", "n2"], ["n3", "n4"])
    assert result.outcome == "same"
    assert "node n3" in result.why and "node n4" in result.why


@pytest.mark.costly
def test_two_replicas_in_one_other_zone_still_fail(replay_after_move):
    result = replay_after_move(with_options(faults={"lose_zone": 1}), ["n1"], ["n3", "n4"])
    assert result.outcome == "same"
    assert "zone c" in result.why


@pytest.mark.costly
def test_a_node_that_a_rule_draws_is_varied(replay_after_move):
    result = replay_after_move(with_drawn_node, ["n1"], ["n4"])
    assert result.outcome == "same"
    assert "name='n4'" in result.why


@pytest.mark.costly
def test_three_replicas_survive_any_two_crashes(replay_after_move):
    define = with_options(faults={"crash_node": 2})
    result = replay_after_move(define, ["n1", "n2"], ["n2", "n3", "n4"])
    assert result.outcome == "holds"
    assert "other targets" in result.why


@pytest.mark.costly
def test_two_zones_survive_the_loss_of_either(replay_after_move):
    result = replay_after_move(with_options(faults={"lose_zone": 1}), ["n1"], ["n2", "n3"])
    assert result.outcome == "holds"


@pytest.mark.costly
def test_a_node_that_a_rule_names_is_not_varied(replay_after_move):
    assert replay_after_move(with_fixed_node, ["n1"], ["n2"]).outcome == "holds"


@pytest.mark.costly
def test_only_the_same_check_counts(replay_after_move):
    def define(base):
        class Shop(base):
            faults = {"crash_node": 1}

            @invariant()
            def n4_is_ready(self):
                assert self.state.object("Node", "n4").status.ready == "True"

        return Shop

    classes = iter([with_options(faults={"crash_node": 1}), define])
    result = replay_after_move(lambda base: next(classes)(base), ["n1"], ["n2", "n3"])
    assert result.outcome == "holds"


@pytest.mark.costly
def test_a_fault_that_the_test_has_dropped_is_not_tried(replay_after_move):
    classes = iter([with_options(faults={"crash_node": 1}), with_options(faults={"cut_node": 1})])
    result = replay_after_move(lambda base: next(classes)(base), ["n1"], ["n2"])
    assert result.outcome == "not_enabled"


@pytest.mark.costly
def test_a_search_that_is_cut_short_is_undecided(replay_after_move, monkeypatch):
    monkeypatch.setattr("wavetank.core.traces.targets.MAX_RUNS", 2)
    result = replay_after_move(with_options(faults={"crash_node": 1}), ["n1"], ["n2", "n3"])
    assert result.outcome == "undecided"
    assert "limit of 2 runs" in result.why


@pytest.mark.costly
def test_a_node_from_a_data_draw_is_varied(replay_after_move):
    def define(base):
        class Shop(base):
            @rule(data=st.data())
            def crash(self, data):
                chosen = data.draw(st.sampled_from(self.state.objects("Node")))
                self.inject("crash_node", chosen.metadata.name)

        return Shop

    result = replay_after_move(define, ["n1"], ["n3"])
    assert result.outcome == "same"
    assert "n3" in result.why


@pytest.mark.costly
def test_a_pod_that_only_exists_at_that_step_is_a_target(app, whole_search):
    def machine(name):
        class Shop(app(deployment(replicas=1), deployment("late", 0), deployment("later", 0))):
            faults = {"lose_readiness": 1}
            is_started = False

            @precondition(lambda self: not self.is_started)
            @rule()
            def start(self):
                with self.unchecked():
                    self.kubectl.scale(name, 1)
                    self.run_for(120)
                self.is_started = True

            @invariant()
            def it_serves(self):
                assert not self.is_started or self.state.serving_pods(name)

        return Shop

    result = machine("later").replay_trace(counterexample(machine("late")))
    assert result.outcome == "same"
    assert "later-" in result.why


@pytest.mark.costly
@pytest.mark.parametrize(("after", "outcome"), [(["n3"], "same"), (["n2", "n3"], "holds")])
def test_a_fault_inside_a_procedure_is_varied(app, whole_search, after, outcome):
    def machine(nodes):
        class Shop(app(web(*nodes), *NODES)):
            faults = {"crash_node": 1}

            @procedure
            def watch(self):
                was_serving = self.state.serving_pods("web")
                self.run_for(20)
                assert self.state.serving_pods("web") or not was_serving

        return Shop

    trace = counterexample(machine(["n1"]))
    assert any(call.inside for call in trace.machine.calls)
    assert machine(after).replay_trace(trace).outcome == outcome


@pytest.mark.parametrize(("vital", "outcome"), [(3, "same"), (9, "holds")])
def test_another_member_is_a_target(vital, outcome):
    def machine(member):
        class Group(RaftMachine):
            faults = {"crash": 1}

            @invariant()
            def it_runs(self):
                members = self.state.members
                assert member not in members or self.state.running(member) is not None

        return Group

    assert machine(vital).replay_trace(counterexample(machine(1), examples=50)).outcome == outcome


CHECK = """
from wavetank import always

@always("kube")
def the_vital_node_is_ready(state):
    node = state.object("Node", {!r})
    assert node is None or not node.spec.unschedulable
"""


@pytest.mark.costly
@pytest.mark.parametrize(("vital", "code"), [("n3", 1), ("n9", 0)])
def test_the_trace_of_a_hunt_is_varied_after_an_edit(wavetank, tmp_path, vital, code):
    (tmp_path / "app.yaml").write_text("---".join([deployment(), *NODES]))
    (tmp_path / "checks.py").write_text(CHECK.format("n1"))
    own = "--with", "checks.py"
    done = wavetank(
        *("hunt", "app.yaml", *own, "--invariant", "the_vital_node_is_ready", "--seed", "1"),
        *("--start-converged", "--faults=none", "--user-operations=cordon", "--steps=2000"),
    )
    assert done.returncode == 1, done.stderr
    (trace,) = (tmp_path / "traces").glob("*.json")

    (tmp_path / "checks.py").write_text(CHECK.format(vital) + "# edited\n")
    done = wavetank("replay", str(trace), *own)
    assert done.returncode == code
    expected = "n3 (instead of n1)" if code else "also on all other targets"
    assert expected in done.stdout.splitlines()[-1]


@pytest.mark.costly
def test_equal_idle_nodes_do_not_exhaust_the_search(app, whole_search, monkeypatch):
    def machine(replicas):
        nodes = (node(f"n{number}") for number in range(1, 13))

        class Shop(app(deployment(replicas=replicas, spread=True), *nodes)):
            faults = {"crash_node": 1}
            vary = ()

            @invariant()
            def a_pod_serves(self):
                assert self.state.serving_pods("web")

        return Shop

    trace = counterexample(machine(1))
    monkeypatch.setattr("wavetank.core.traces.targets.MAX_RUNS", 5)
    assert machine(2).replay_trace(trace).outcome == "holds"
