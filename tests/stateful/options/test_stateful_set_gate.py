"""The feature gate MaxUnavailableStatefulSet, which Kubernetes 1.36 has off."""

import json

import pytest
import yaml

from tests.stateful.options.test_running_start import workload
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.manifests import read_manifests
from wavetank.manifests.gated_fields import override_feature_gates
from wavetank.model.api.object_codec import decode_object
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.report.viewer.session import empty_trace
from wavetank.stateful.options.trace_defaults import defaults_of_trace

pytestmark = pytest.mark.filterwarnings("ignore:.*drops this field")

GATE = "MaxUnavailableStatefulSet"
STRATEGY = {"updateStrategy": {"rollingUpdate": {"maxUnavailable": 3}}}
DB = workload("db", 3, "StatefulSet", podManagementPolicy="Parallel", **STRATEGY)
DUMPED = DB | {"metadata": {"name": "db", "uid": "db", "resourceVersion": "5"}}


def stating(is_on):
    return {"config": KubeConfig(feature_gates=FrozenMap({GATE: is_on}))}


@pytest.fixture
def save(tmp_path):
    def write(manifest):
        (path := tmp_path / "db.yaml").write_text(yaml.safe_dump(manifest))
        return str(path)

    return write


def stored_limit(cluster):
    strategy = cluster.state.get("StatefulSet", "db").spec.update_strategy
    return strategy.rolling_update.max_unavailable


@pytest.mark.parametrize(
    ("manifest", "options", "is_on"),
    [
        (DB, {}, False),
        (DB, stating(False), False),
        (DB, stating(True), True),
        (DB, {"kube_version": "1.37"}, True),
        (DB, {"kube_version": "1.37", **stating(False)}, False),
        (DUMPED, {}, True),
        (DUMPED, stating(False), False),
    ],
)
def test_the_gate_decides_the_pace_of_a_rollout(tank_simulation, save, manifest, options, is_on):
    cluster = tank_simulation(save(manifest), durations={"startup": 60}, **options)
    assert stored_limit(cluster) == (3 if is_on else None)
    cluster.kubectl.set_image("db", "db:2")
    assert bool(cluster.run_until(lambda s: len(s.ready_pods("db")) < 2, within=200)) == is_on


@pytest.mark.parametrize("is_on", [False, True])
@pytest.mark.parametrize("verb", ["apply", "patch"])
def test_a_write_keeps_the_field_only_with_the_gate(tank_simulation, save, verb, is_on):
    plain = workload("db", 3, "StatefulSet", podManagementPolicy="Parallel")
    cluster = tank_simulation(save(plain), **stating(is_on))
    if verb == "apply":
        cluster.kubectl.apply(DB)
    else:
        cluster.kubectl.patch("sts/db", {"spec": STRATEGY})
    assert stored_limit(cluster) == (3 if is_on else None)


@pytest.mark.parametrize(("gates", "count"), [("", 1), (f"{GATE}=false", 1), (f"{GATE}=true", 0)])
def test_the_reader_warns_once_that_the_field_is_dropped(save, gates, count):
    with override_feature_gates(gates):
        warnings = read_manifests([save(DB)]).warnings
    assert ["1.36 drops this field" in each.message for each in warnings] == [True] * count


@pytest.mark.parametrize(
    ("version", "flags", "is_on"),
    [(15, {}, True), (15, {"statefulset-ignores-max-unavailable": 1}, False), (16, {}, False)],
)
def test_a_trace_keeps_the_gate_under_which_it_was_saved(version, flags, is_on):
    config = KubeConfig(objects=(decode_object(DB),))
    data = json.loads(dump_trace(empty_trace("kube", config, None, [])))
    data |= {"version": version, "invariant": "statefulset_converges"}
    data["config"]["flags"] |= flags
    trace = load_trace(json.dumps(data), "a trace")
    assert (GATE in trace.config.feature_gates) == is_on
    assert (
        GATE in defaults_of_trace(trace).with_gates_and_flags(KubeConfig()).feature_gates
    ) == is_on
