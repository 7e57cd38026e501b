"""The model shows defects of real controllers, which only their own hunts report."""

import json

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.revisions import revision_matches_template
from wavetank.model.api.codec import encode
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.cluster.present_rules import with_present_rules
from wavetank.report.viewer.session import empty_trace
from wavetank.search.generation.clusters import GeneratedCluster
from wavetank.search.scenarios.player import ScenarioPlayer
from wavetank.stateful.options.trace_defaults import defaults_of_trace

BREAK = "hold job-controller/Job; break_watch job-controller/Job"
RECREATE = "delete_object Job; settle; apply Job; settle; release; settle"
ADOPT = "delete_matching; at *:Delete:*; {}patch_object ownerReferences; settle"
REUSE = "{}hold */ReplicaSet; patch_object; settle; apply b #2; settle; release"
LATE = "hold */Pod; at *:Create:Pod; lose_answer; send; {}settle; release; settle"
SURGE = "hold become_ready; roll_out; settle; become_ready; wait {}; release; settle"
UNCORDON = "hold node-*; cordon; settle; uncordon; at cordon*:Update:Node; {}; settle"
SCRIPTS = {
    "D20": SURGE.format(2),
    "F20": "patch_object; settle",
    "F21": "apply all; settle; delete_pod @1; settle",
    "H20": UNCORDON.format("refuse_write"),
    "I20": ADOPT.format("patch_object edited; send; at *:Delete:*; "),
    "I21": REUSE.format("break_watch ReplicaSet; "),
    "J20": "patch_object; settle",
    "J21": "delete_matching; settle; apply; settle",
    "J23": "patch_object; wait 1",
    "T21": LATE.format("pass_time 10; "),
    "T22": "at *:Create:Job; lose_answer; wait 7",
    "B20": "roll_out web:2; at deployment-controller:Update:ReplicaSet; scale web 1; settle",
    "T20": f"{BREAK}; {RECREATE}",
}
CONTROLS = {
    "D20": SURGE.format(10),
    "F20": "settle",
    "F21": "delete_pod; settle; apply all; settle",
    "H20": UNCORDON.format("send"),
    "I20": ADOPT.format(""),
    "I21": REUSE.format(""),
    "J20": "settle",
    "J21": "delete_matching; settle",
    "J23": "wait 1",
    "T21": LATE.format(""),
    "T22": "at *:Create:Job; send; wait 7",
    "B20": "roll_out web:2; settle; scale web 1; settle",
    "T20": f"hold job-controller/Job; {RECREATE}",
}


def play_anomaly_script(anomaly, script, hunt, only="", **changes):
    config = evolve(defect_named(anomaly).config, **changes)
    invariants = [each for each in invariants_for(KUBE, hunt) if only in ("", each.name)]
    run = Run(KUBE, config, Checker.of(KUBE, invariants))
    player = ScenarioPlayer(run, GeneratedCluster(config, {}))
    for command in script.split("; "):
        player.play(command)
    if not run.findings:
        run.settle()
    return run


@pytest.mark.costly
@pytest.mark.parametrize("anomaly", SCRIPTS)
def test_anomaly_needs_its_cause_and_is_excused_in_other_hunts(anomaly):
    (finding,) = play_anomaly_script(anomaly, SCRIPTS[anomaly], anomaly).findings
    assert finding.invariant.name in defect_named(anomaly).breaks
    assert not play_anomaly_script(
        anomaly, SCRIPTS[anomaly], "", rare_user_operations=True
    ).findings
    assert not play_anomaly_script(anomaly, CONTROLS[anomaly], anomaly).findings


REJECT = "apply" + "; catch_up daemonset-controller; catch_up kubelet-n1" * 9


@pytest.mark.slow
def test_rejected_daemon_pods_pile_up_only_with_surge():
    (name,), without_surge = defect_named("D21").breaks, defect_named("D2").config.objects
    (finding,) = play_anomaly_script("D21", REJECT, "D21").findings
    assert finding.invariant.name == name
    assert not play_anomaly_script("D21", REJECT, "D21", name, edits=without_surge).findings


SURPLUS = "hold kubelet-n1; apply surplus; settle; release; hold daemonset-controller/Pod; settle"
STALE_ROLLOUT = "roll_out; settle; receive daemonset-controller/Pod; settle"


@pytest.mark.costly
def test_daemonset_exceeds_max_unavailable_only_with_a_surplus_pod():
    (name,), script = defect_named("D22").breaks, f"{SURPLUS}; {STALE_ROLLOUT}"
    assert name in [
        each.invariant.name for each in play_anomaly_script("D22", script, "D22").findings
    ]
    assert not play_anomaly_script("D22", script, "").findings
    assert not play_anomaly_script("D22", script.replace("apply surplus; ", ""), "D22").findings


SIMILAR_FAULTS = {
    "D20": (
        "daemon_set.controller",
        "_pods_with_availability_timer",
        "since <= started + 1",
        "False",
    ),
    "F21": (
        "disruption",
        "_keys_for_event",
        "if keys else",
        "if keys and not is_deleting(obj) else",
    ),
    "I20": ("garbage_collector", "_delete_object", "uid, version, propagation", "uid, propagation"),
    "I21": ("garbage_collector", "_items_to_enqueue", "owner) == WAITS", "owner) == GONE"),
}


@pytest.mark.slow
@pytest.mark.parametrize("anomaly", SIMILAR_FAULTS)
def test_the_same_symptom_without_the_cause_violates_the_ordinary_guarantee(anomaly):
    (name,), (module, *edit) = defect_named(anomaly).holds, SIMILAR_FAULTS[anomaly]
    with apply_edits([SourceEdit(f"wavetank.model.controllers.{module}", *edit)]):
        (finding,) = play_anomaly_script(anomaly, CONTROLS[anomaly], "", name).findings
    assert finding.invariant.name == name


@pytest.mark.parametrize(("then", "slices"), [("wait 3", 1), ("crash endpointslice-controller", 2)])
def test_only_a_restart_replaces_a_relabelled_slice(then, slices):
    (name,), faults = defect_named("J20").holds, {"crash process": 1}
    run = play_anomaly_script("J20", f"{SCRIPTS['J20']}; {then}; settle", "", name, faults=faults)
    assert len(run.state.objects("EndpointSlice")) == slices


def test_revision_holds_a_template_however_zero_values_are_encoded():
    owner = web_deployment()
    template = encode(owner.spec.template) | {"$patch": "replace"}

    def holds(**metadata):
        data = {"spec": {"template": template | {"metadata": {**template["metadata"], **metadata}}}}
        return revision_matches_template(
            ControllerRevision(ObjectMeta("web-1"), data=freeze(data)), owner
        )

    assert holds(creationTimestamp=None, annotations={})
    assert not holds(annotations={"restartedAt": "now"})


@pytest.mark.slow
def test_the_next_status_report_repairs_a_taint_whose_update_was_dropped():
    config = defect_named("H20").config
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE)))
    player = ScenarioPlayer(run, GeneratedCluster(config, {}))

    def is_tainted_after(script):
        for command in script.split("; "):
            player.play(command)
        return any(
            "unschedulable" in each.key for each in run.state.object("Node", "n1").spec.taints
        )

    assert is_tainted_after(f"{SCRIPTS['H20']}; wait 29")
    assert not is_tainted_after("wait 2")
    assert not run.findings


@pytest.mark.slow
@pytest.mark.parametrize(
    ("anomaly", "script", "flag"),
    [
        ("D22", f"{SURPLUS}; {STALE_ROLLOUT}", "daemonset-counts-deletions"),
        ("H20", SCRIPTS["H20"], "cordon-taint-skips-retry"),
    ],
)
def test_a_trace_before_format_16_keeps_a_flag_off(anomaly, script, flag):
    run = play_anomaly_script(anomaly, script, anomaly, flags_off=(flag,))
    assert not run.findings
    trace = evolve(empty_trace("kube", run.config), actions=tuple(run.actions))
    data = json.loads(dump_trace(trace))
    del data["config"]["flags_off"]
    data["invariant"] = defect_named(anomaly).breaks[0]
    old = load_trace(json.dumps(data | {"version": 15}), "a trace")
    assert old.config == run.config
    assert load_trace(dump_trace(old), "a trace").config == run.config
    assert defaults_of_trace(old).with_gates_and_flags(KubeConfig()).flags_off == (flag,)
    assert not with_present_rules(old.config).flags_off
    assert not load_trace(json.dumps(data), "a trace").config.flags_off
    data["config"]["flags"][flag] = 1
    assert not load_trace(json.dumps(data | {"version": 15}), "a trace").config.flags_off
