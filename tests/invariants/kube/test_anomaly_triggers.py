"""An anomaly's trigger excuses the anomaly, but not a fault with the same symptom."""

import pytest
from attrs import evolve

from tests.invariants.kube.controllers.planted_faults import with_spec
from tests.support.shipped_traces import shipped_traces
from wavetank.core.defects.bank import defect_named
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.assembled.network import NETWORK
from wavetank.search.generation.clusters import GeneratedCluster
from wavetank.search.scenarios.player import ScenarioPlayer

OWN_HUNT_ONLY = ["B17", "B22", "D21", "L20", "L21"]
"""B17 needs a clock with milliseconds. Elsewhere, only real controllers are checked for D21. The
others occur whenever their invariant applies, so a trigger would leave nothing to check.
"""


def start(anomaly, config, hunt):
    (name,) = defect_named(anomaly).breaks
    return Run(KUBE, config, Checker.of(KUBE, [lookup_invariant(KUBE, name, hunt)]))


def budget_config(replicas):
    config = defect_named("F2").config
    workload, budget = config.objects
    return evolve(
        config, objects=(with_spec(workload, replicas=replicas), budget), max_user_operations=4
    )


DRAIN_BOTH = "settle; hold replicaset-controller; drain n1; drain n2; wait 2"


def spread_config():
    """Two replicas with a hard constraint, and a small node in the second zone."""
    config = defect_named("G6").config
    *large, small = config.nodes
    room = small.status.allocatable.set("cpu", 100)
    small = evolve(small, status=evolve(small.status, allocatable=room))
    return evolve(config, warm_up=0, nodes=(*large, small))


def cron_config():
    config = defect_named("T8").config
    return evolve(config, objects=(with_spec(*config.objects, starting_deadline_seconds=15),))


FAULTS = {
    "G10": (
        spread_config(),
        "settle",
        ("scheduler.spread", "pre_filter_topology_spread", " - matches_itself", ""),
    ),
    "T8": (
        cron_config(),
        "hold finish_container; wait 11; release; finish_container; settle",
        ("controllers.cron_job.controller", "_earliest_schedule_time", "deadline is None", "True"),
    ),
    "B13": (
        evolve(defect_named("B13").config, scales=(4,)),
        "settle; scale web 4; settle",
        ("controllers.replica_set", "pods_to_delete", "now)[:count]", "now)[-count:]"),
    ),
    "H6": (
        evolve(defect_named("H6").config, nodes=defect_named("H6").config.nodes[:1]),
        "settle; cut_node n1; wait 9",
        ("controllers.zones", "is_full_disruption", "bool(found)", "len(found) > 1"),
    ),
    "F2": (
        budget_config(4),
        DRAIN_BOTH,
        ("apiserver.eviction", "prepare_budget_decrement", ".set(pod.metadata.name, now)", ""),
    ),
    "F4": (
        budget_config(2),
        DRAIN_BOTH,
        ("apiserver.eviction", "handle_eviction", "if not budgets:", "if budgets:"),
    ),
    "F5": (
        budget_config(2),
        "settle; drain n1; settle",
        ("cluster.kubectl", "drain", "Reconciled(DRAIN_RETRY_SECONDS,", "Reconciled(None,"),
    ),
    "H8": (
        evolve(defect_named("H8").config, nodes=defect_named("H8").config.edits),
        "settle; cut_node n1; jump 60; wait 1; jump 310",
        ("controllers.taint_eviction", "schedule_evictions", '== "NoExecute"', '== "NoSchedule"'),
    ),
    "H11": (
        defect_named("H11").config,
        "settle; hold node-lifecycle-controller; jump 60; release; settle",
        (
            "controllers.node_lifecycle",
            "observe_heartbeats",
            "renewed > before",
            "renewed < before",
        ),
    ),
    "T4": (
        evolve(defect_named("T4").config, warm_up=0),
        "settle",
        (
            "controllers.job.pods",
            "desired_active_pods",
            "return max(",
            "return bool(of.active) + max(",
        ),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("anomaly", FAULTS)
def test_a_fault_without_the_trigger_is_reported(anomaly):
    config, script, (module, *edit) = FAULTS[anomaly]

    def findings():
        run = start(anomaly, evolve(config, faults=config.faults.set("cut node", 1)), "")
        player = ScenarioPlayer(run, GeneratedCluster(config, {}))
        for command in script.split("; "):
            player.play(command)
        if not run.findings:
            run.settle()
        return run.findings

    assert not findings()
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert findings()


@pytest.mark.parametrize("model", [KUBE, NETWORK])
def test_every_anomaly_has_a_trigger(model):
    declared = invariants_for(model, None)
    assert sorted(e.anomaly for e in declared if e.anomaly and e.unless is None) == OWN_HUNT_ONLY


def anomaly_traces():
    names = {each.name for each in invariants_for(NETWORK, None) if each.anomaly}
    paths = (*shipped_traces("kube-"), *shipped_traces("network-"))
    return sorted(
        path
        for path in paths
        for _, defect, invariant, _ in [path.name.split("-")]
        if invariant in names and lookup_invariant(NETWORK, invariant).anomaly == defect
    )


@pytest.mark.costly
@pytest.mark.parametrize("path", anomaly_traces(), ids=lambda path: path.name.split("-")[1])
def test_an_anomaly_is_reported_only_in_its_own_hunt(path):
    model, anomaly, name, _ = path.name.split("-")
    built_model, trace = {"kube": KUBE, "network": NETWORK}[model], read_trace(path)
    if anomaly in OWN_HUNT_ONLY:
        assert name not in [each.name for each in invariants_for(built_model, "")]
    for hunt in (anomaly,) if anomaly in OWN_HUNT_ONLY else (anomaly, ""):
        run = Run(
            built_model,
            trace.config,
            Checker.of(built_model, [lookup_invariant(built_model, name, hunt)]),
        )
        run.follow(trace.actions)
        if not run.findings:
            run.settle()
        assert bool(run.findings) == (hunt == anomaly)
