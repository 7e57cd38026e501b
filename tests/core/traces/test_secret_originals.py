"""A trace replays with its own test, whichever of its strings a Secret repeats."""

import json
import re
from pathlib import Path

import pytest
import yaml
from attrs import evolve
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.report.explanation.scenarios import resource, service, workload
from tests.stateful.apps import run_test
from wavetank import ControlPlaneConfig
from wavetank.core.secrets.secret_texts import HIDDEN_IN_MESSAGES, HIDDEN_IN_TRACES, hide_in_message
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.read import read_manifests_text
from wavetank.stateful import KubeMachine, procedure
from wavetank.stateful.traces.machine_replay import script_from_trace
from wavetank.stateful.traces.machine_traces import attach_trace

NO_SHRINKING = (Phase.explicit, Phase.generate)


class Web(KubeMachine):
    __test__ = False
    manifests = "app.yaml"
    start_converged = True
    faults = {}
    user_operations = []
    vary = ()
    fix_seconds = 0


class LostZone(Web):
    faults = {"lose_zone": 1}

    @invariant()
    def second_zone_has_power(self):
        assert self.state.has_power("n2")


class LostHost(Web):
    control_plane = ControlPlaneConfig(
        hosts={"first-host": "a", "other-host": "b"}, etcd="external"
    )
    faults = {"crash_host": 1}

    @invariant()
    def scheduler_has_a_leader(self):
        assert self.state.controller_leader("scheduler")


class LostZoneInsideRule(Web):
    faults = {"lose_zone": 1}

    @procedure
    def wait(self):
        had_power = self.state.has_power("n2")
        self.run_for(1)
        assert self.state.has_power("n2") == had_power


class Rollout(Web):
    user_operations = ["roll_out"]

    @invariant()
    def keeps_its_image(self):
        assert self.state.get("Deployment", "web").metadata.generation == 1


class DrawnPod(Web):
    @rule(data=st.data())
    def inspect(self, data):
        assert data.draw(st.sampled_from(self.state.objects("Pod"))) not in self.state.objects(
            "Pod"
        )


def read_with_secret(objects, values):
    """Read the objects beside a Secret, and a ConfigMap that repeats its values."""
    HIDDEN_IN_TRACES.clear()
    HIDDEN_IN_MESSAGES.clear()
    data = {f"key{index}": each for index, each in enumerate(values)}
    secret = resource("v1", "Secret", "s", stringData=data)
    copy = resource("v1", "ConfigMap", "c", data=data)
    read_manifests_text([("app.yaml", yaml.safe_dump_all([*objects, secret, copy]))])


def strings_in(data):
    texts = {each for _, each in walk_values(data) if isinstance(each, str)}
    return sorted({word for each in texts for word in re.findall(r"[\w./:-]{6,}", each)})


@pytest.mark.slow
@pytest.mark.parametrize("machine", [LostZone, LostHost, LostZoneInsideRule, Rollout, DrawnPod])
@pytest.mark.usefixtures("no_margins", "shared_starts")
def test_a_trace_replays_whichever_strings_a_secret_repeats(machine, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("WAVETANK_SAVE_SECRETS", "1")  # the steps need many of these strings
    objects = [workload("web", 2, {"args": ["--queue=orders-queue"]}), service("web")]
    Path("app.yaml").write_text(yaml.safe_dump_all(objects))
    with pytest.raises(AssertionError) as failure:
        run_test(machine, examples=20, stateful_step_count=3)
    trace = failure.value.wavetank_trace
    data = json.loads(dump_trace(evolve(trace, digests=(), made_by={})))
    in_steps = strings_in([each.sentence() for each in trace.actions[trace.machine.start :]])
    whole = st.sampled_from([*in_steps, "zone-a"]) | st.sampled_from(strings_in(data))

    @settings(max_examples=5, deadline=None, database=None, derandomize=True, phases=NO_SHRINKING)
    @given(st.lists(whole | whole.map(lambda text: text[:-1]), min_size=1, max_size=3))
    @example(["zone-a", "zone-b", "zone-c", "orders-queue"])
    @example([*in_steps, "Running", "containerStatuses", "ClusterFirst", "1970-01"])
    def replays(values):
        read_with_secret(objects, values)
        again = machine.replay_script(script_from_trace(trace, trace.machine, machine))[0]
        attach_trace(again, None)
        text = dump_trace(again.error.wavetank_trace)
        assert "orders-queue" not in values or "orders-queue" not in text
        result = machine.replay_trace(load_trace(text, "trace"))
        assert result.outcome == "same", result.why

    replays()


def test_a_region_in_a_node_affinity_is_a_label():
    zones = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["eu-west-1b"]}
    terms = {"nodeSelectorTerms": [{"matchExpressions": [zones]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
    read_with_secret([workload("web", 2, pod={"affinity": affinity})], ["eu-west-1"])
    assert hide_in_message("zone eu-west-1b") == "zone eu-west-1b"


def test_only_ids_and_verdicts_are_exempt_in_messages():
    read_with_secret([], ["dragon", "keycloak", "violated", "violated-1"])
    text = "violated: dragon keycloak violated-1"
    assert hide_in_message(text) == "violated: redacted redacted redacted"
