"""A user's own Kubernetes fault, with its own name and limit, and the spelling of fault names."""

import json

import pytest

from tests.support.apart import run_pytest_in_fork
from wavetank import BadInput, CrashNode, FrozenMap, KubeConfig, RaftConfig, model_named
from wavetank.core.extensions import load_extensions
from wavetank.core.models import all_models, built_in_faults
from wavetank.core.variants.restrictions import Restrictions, fault_limits
from wavetank.invariants.kube.oracle.state import was_fault_injected

RACKS = """
from wavetank import *

RACKS = {"a": ("n1", "n2"), "b": ("n3",)}

@frozen
class RackOutage(Action):
    rack: str

def outage(cluster, action):
    for node in RACKS[action.rack]:
        yield CrashNode(node)

add_rule("kube", fault_rule("rack_outage", RackOutage, outage, lambda cluster: (tuple(RACKS),)))
"""
TWO_SERVE = """
@always("kube")
def two_pods_serve(cluster):
    assert len(cluster.serving_pods("web")) >= 2
"""
MODELS = ("kube", "network", "full")


@pytest.fixture
def load(tmp_path):
    def load(text=RACKS):
        (tmp_path / "racks.py").write_text(text)
        load_extensions([str(tmp_path / "racks.py")])

    return load


def start_with_rack_outage(model, **faults):
    """Return the model, a converged state with these fault limits, and the outage's class."""
    built_model = model_named(model)
    config = Restrictions(start_converged=True, faults=faults).apply(
        built_model, built_model.config()
    )
    action = next(row.action for row in built_model.rules if row.name == "rack_outage")
    return built_model, built_model.start(config), action


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS)
def test_composite_fault_spends_only_its_own_limit(load, model):
    load()
    built_model, state, outage = start_with_rack_outage(model, rack_outage=1, crash_node=1)
    done = built_model.step(state, outage("a"))
    assert [pod.spec.node_name for pod in done.state.serving_pods("web")] == ["n3"]
    assert {seen.node for seen in done.observed if hasattr(seen, "node")} == {"n1", "n2"}
    assert built_model.why_not(done.state, CrashNode("n3")) is None
    assert (
        built_model.why_not(done.state, outage("b"))
        == "no 'rack_outage' faults are left in this run"
    )


@pytest.mark.slow
def test_invariants_see_the_parts_of_a_composite_fault(load):
    load()
    model, state, outage = start_with_rack_outage("kube", rack_outage=1)
    assert not was_fault_injected(state, "crash node")
    after = model.step(state, outage("a")).state
    assert was_fault_injected(after, "crash node")
    assert not was_fault_injected(after, "cut node")
    assert model.why_not(after, CrashNode("n3")) == "no 'crash_node' faults are left in this run"


@pytest.mark.slow
def test_impossible_steps_are_skipped_and_an_empty_fault_is_disabled(load):
    load()
    model, state, outage = start_with_rack_outage("kube", rack_outage=2, crash_node=1)
    state = model.step(model.step(state, CrashNode("n1")).state, outage("a")).state
    assert len(state.serving_pods("web")) == 1
    assert model.why_not(state, outage("a")) == "none of its steps is possible"


@pytest.mark.slow
def test_a_node_that_this_cluster_lacks_is_skipped(load):
    load(RACKS.replace('"n1"', '"worker-1"').replace('"n3"', '"worker-3"'))
    model, state, outage = start_with_rack_outage("kube", rack_outage=1)
    assert len(model.step(state, outage("a")).state.serving_pods("web")) == 2
    assert model.why_not(state, outage("b")) == "none of its steps is possible"


@pytest.mark.parametrize(
    "nodes",
    [
        '[pod.spec.node_name for pod in cluster.pods_of("frontend")]',
        '[n.metadata.name for n in cluster.objects(Node) if n.metadata.labels["rack"] == "a"]',
    ],
)
def test_a_fault_for_other_manifests_loads(load, nodes):
    load(RACKS.replace("RACKS[action.rack]", nodes))
    assert "rack_outage" in {row.fault for row in model_named("kube").rules}


@pytest.mark.slow
def test_a_step_can_also_call_the_model(load):
    load(RACKS.replace("yield CrashNode(node)", STEPS_BY_HAND))
    model, state, outage = start_with_rack_outage("kube", rack_outage=1)
    assert len(model.step(state, outage("a")).state.serving_pods("web")) == 1


STEPS_BY_HAND = (
    "cluster = KUBE.step(cluster, CrashNode(node)).state\n    return Transition(cluster)"
)


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize(
    ("faults", "limit"), [(None, 1), ({"crash_node": 1}, 0), ({"Rack-Outage": 3}, 3)]
)
def test_the_limit_is_one_unless_the_faults_are_listed(load, model, faults, limit):
    load()
    built_model = model_named(model)
    config = Restrictions(faults=faults).apply(built_model, built_model.config())
    assert fault_limits(config).get("rack_outage", 0) == limit
    assert Restrictions().apply(built_model, config) == config


def test_a_configuration_without_faults_gets_none(load):
    load()
    config = KubeConfig(faults=FrozenMap())
    assert Restrictions().apply(model_named("kube"), config) == config


@pytest.mark.costly
def test_a_fault_can_be_added_to_each_model(load):
    load(RACKS.replace('add_rule("kube",', f"for model in {MODELS}: add_rule(model,"))
    model, state, outage = start_with_rack_outage("full", rack_outage=1)
    assert len(model.step(state, outage("a")).state.serving_pods("web")) == 1


@pytest.mark.slow
@pytest.mark.parametrize("name", ["crash_node", "crash node"])
def test_a_fault_can_share_a_built_in_limit(load, name):
    load(RACKS.replace('"rack_outage"', repr(name)))
    model, state, outage = start_with_rack_outage("kube", crash_node=1)
    state = model.step(state, outage("a")).state
    assert len(state.serving_pods("web")) == 1
    assert "faults are left" in model.why_not(state, CrashNode("n3"))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ('"rack_outage"', '"crash_ndoe"', "no fault 'crash_ndoe'; did you mean 'crash_node'"),
        ('"rack_outage"', '"drop"', "drop is a fault of another model"),
        ('"rack_outage"', '"a,b"', "invalid fault name 'a,b'"),
        ("yield CrashNode(node)", "yield node", "yields 'n1'; expected an action of the kube"),
    ],
)
def test_a_mistake_is_reported_with_its_file_and_line(load, old, new, message):
    with pytest.raises(BadInput, match=rf"racks.py:\d+: .*{message}"):
        load(RACKS.replace(old, new))


@pytest.mark.costly
@pytest.mark.parametrize("model", MODELS)
def test_custom_fault_is_listed_hunted_and_replayed(wavetank, tmp_path, model):
    (tmp_path / "racks.py").write_text(RACKS + TWO_SERVE)
    listed = wavetank("models", model, "--with", "racks.py", "--format", "json")
    assert json.loads(listed.stdout)[0]["fault_limits"]["rack_outage"] == 1
    hunted = wavetank(
        *("hunt", "--model", model, "--plain", "--with", "racks.py", "--start-converged"),
        *("--faults", "rack_outage", "--user-operations", "none", "--steps", "2000", "--seed", "1"),
    )
    assert hunted.returncode == 1, hunted.stdout + hunted.stderr
    assert "rack outage rack=a" in hunted.stdout
    (trace,) = tmp_path.glob("traces/**/*.json")
    replayed = wavetank("replay", str(trace), "--with", "racks.py")
    assert replayed.returncode == 1, replayed.stdout + replayed.stderr
    assert "two_pods_serve" in replayed.stdout


MACHINES = """
from hypothesis.stateful import invariant, rule
from wavetank.stateful import KubeMachine

class Drawn(KubeMachine):
    start_converged = True
    faults = {"rack_outage": 1}
    user_operations = []

    @invariant()
    def two_serve(self):
        assert len(self.state.serving_pods("web")) >= 2

class Injected(Drawn):
    faults = {}

    @rule()
    def outage(self):
        self.inject("rack_outage", "a")

TestDrawn, TestInjected = Drawn.TestCase, Injected.TestCase
"""


@pytest.mark.costly
def test_machines_inject_a_custom_fault_and_their_traces_replay(tmp_path):
    (tmp_path / "test_racks.py").write_text(RACKS + MACHINES)
    for arguments in (["test_racks.py", "--hypothesis-seed=1"], ["traces"]):
        done = run_pytest_in_fork(tmp_path, "-q", *arguments)
        done.assert_outcomes(failed=2)
        assert "two_serve" in done.stdout.str()
        assert "unknown" not in done.stdout.str()


TEST_FUNCTIONS = """
import pytest

pytestmark = pytest.mark.tank(faults={"rack_outage": 1})

def two_serve(state):
    return len(state.serving_pods("web")) >= 2

@pytest.mark.tank(config=KubeConfig())
def test_cluster(tank):
    tank.claim(two_serve)

@pytest.mark.tank(config=FullConfig(), control_plane=ControlPlaneConfig(hosts=3))
def test_control_plane(tank):
    tank.claim(two_serve)
"""


@pytest.mark.costly
def test_test_functions_meet_a_custom_fault_and_their_traces_replay(tmp_path):
    (tmp_path / "test_racks.py").write_text(RACKS + TEST_FUNCTIONS)
    for target in ("test_racks.py", "traces"):
        done = run_pytest_in_fork(tmp_path, "-q", target)
        done.assert_outcomes(failed=2)
        assert done.stdout.str().count("triggered by: rack outage") >= 2, done.stdout.str()


def test_the_list_of_built_in_faults_is_complete():
    rows = [row for entry in all_models() for row in model_named(entry.name).rules]
    assert {row.fault for row in rows if row.fault} == built_in_faults()


def test_config_accepts_user_facing_fault_names():
    labelled = KubeConfig(faults={"crash_node": 2, "lose_readiness": 1})
    assert labelled == KubeConfig(faults=FrozenMap({"crash node": 2, "unwell pod": 1}))
    assert RaftConfig(faults={"stop_leader": 1}).faults == {"stop leader": 1}
    defaults = KubeConfig().faults
    assert KubeConfig(faults=defaults.set("crash_node", 5)).faults == defaults.set("crash node", 5)
