"""A sample of what users do with Hypothesis. ``make test-lowest`` runs it on the lowest."""

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, RuleBasedStateMachine, consumes, initialize, invariant, rule

from wavetank import BadInput
from wavetank.search.hunts.request import HuntRequest
from wavetank.stateful import KubeMachine, ModelMachine, RaftMachine
from wavetank.stateful.hypothesis_api.overrides import OVERRIDDEN_METHODS

MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  strategy: {type: STRATEGY}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "shop:v1"}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
"""


def run(machine, runs):
    case = machine.TestCase
    case.settings = settings(case.settings, max_examples=runs, database=None, derandomize=True)
    case().runTest()


def shop_machine(folder, strategy):
    (folder / "web.yaml").write_text(MANIFEST.replace("STRATEGY", strategy))

    class Shop(KubeMachine):
        manifests = folder
        start_converged = True
        faults = {"crash_process": 1}
        user_operations = []
        releases = []

        @rule()
        def release(self):
            self.releases.append(self.kubectl.set_image("web", "shop:v2"))

        @invariant()
        def web_is_available(self):
            assert self.state.ready_pods("web"), "web is down"

    return Shop


@pytest.mark.slow
def test_test_case_is_created_once_and_keeps_user_settings():
    class Mine(RaftMachine):
        pass

    Mine.TestCase.settings = settings(max_examples=7)
    assert Mine.TestCase.settings.max_examples == 7


@pytest.mark.slow
def test_an_outage_is_found_and_its_trace_replays(tmp_path):
    machine = shop_machine(tmp_path, "Recreate")
    with pytest.raises(AssertionError, match="web is down") as caught:
        run(machine, 30)
    assert machine.replay_trace(caught.value.wavetank_trace).findings


@pytest.mark.costly
def test_the_fixed_manifest_passes(tmp_path):
    machine = shop_machine(tmp_path, "RollingUpdate")
    machine.max_disturbances = 1  # tests of the search play pairs; this one is about Hypothesis
    machine.vary = ()
    run(machine, 5)
    assert any(machine.releases)


@pytest.mark.slow
def test_bundles_and_drawn_arguments_work():
    class Sizes(KubeMachine):
        start_converged = True
        faults = {}
        user_operations = []
        sizes = Bundle("sizes")

        @initialize(target=sizes, size=st.integers(0, 2))
        def choose(self, size):
            return size

        @rule(size=consumes(sizes))
        def scale(self, size):
            self.kubectl.scale("web", size)

        @invariant()
        def has_three_replicas(self):
            assert self.state.get("Deployment", "web").spec.replicas == 3, "scaled down"

    with pytest.raises(AssertionError, match="scaled down"):
        run(Sizes, 30)


@pytest.mark.costly
def test_the_machine_drives_a_hunt():
    result = HuntRequest.of(model="raft", plain=True, driver="machine", budget="500").carry_out()
    assert result.steps >= 500
    assert not result.traces


def test_each_machine_has_its_own_default_number_of_runs():
    class Short(KubeMachine):
        default_examples, default_rules = 7, 8

    class Shorter(Short):
        default_examples = 3

    used = [each.TestCase.settings for each in (Short, Shorter)]
    assert [(each.max_examples, each.stateful_step_count) for each in used] == [(7, 8), (3, 8)]


def test_every_undocumented_override_is_guarded():
    inherited = {name for name in dir(RuleBasedStateMachine) if not name.startswith("__")}
    overridden = {name for name in inherited & {*vars(ModelMachine)} if name != "_test_case"}
    assert overridden == {*OVERRIDDEN_METHODS}


@pytest.mark.parametrize("name", OVERRIDDEN_METHODS)
def test_a_machine_is_rejected_if_an_overridden_method_is_gone(monkeypatch, name):
    monkeypatch.delattr(RuleBasedStateMachine, name)
    with pytest.raises(BadInput, match=f"does not call RuleBasedStateMachine.{name}"):
        type("Mine", (RaftMachine,), {})


@pytest.mark.costly
def test_a_test_stops_if_hypothesis_bypasses_the_check_of_invariants(monkeypatch):
    monkeypatch.delattr(ModelMachine, "check_invariants")
    with pytest.raises(BadInput, match=r"does not call RuleBasedStateMachine\.check_invariants"):
        run(type("Mine", (RaftMachine,), {}), 1)
