"""The rules about whole syncs hold in each scenario, and detect a fault planted there."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario

UNSCHEDULED = {"nodes.zones": "", "plane.omitted": "both", "plane.fullStatus": True}

ROLLOUT = {"subject": "deployment", "web.replicas": 2}, "roll_out web:2; settle; scale web 3"
STUCK = {"subject": "deployment", "web.deadline": 20}, "wait 3"
HISTORY = (
    {"subject": "deployment_history", "old1.image": "web:0", "old2.image": "web:2"}
    | {"web.paused": True, "web.revisionHistoryLimit": 0},
    "settle",
)
ORPHANS = {"subject": "pod_adoption", "stray": "orphan", "extra": "orphan"}, "settle"
SCALED = {"subject": "replica_set", "web.pod.annotated": True}, "wait 1; patch_object replicas=3"
REFUSED = {"subject": "replica_set"}, "patch_object replicas=2; at *:Create:Pod; refuse_write"
LOADED = {"subject": "autoscaler", "hpa.metric": "externalAverage", "load.queue": 100}, "wait 2"

FAULTS = [
    ("deployment_scales_replicasets_per_strategy", ROLLOUT,
     "deployment_scaling._scale_proportionally",
     "strategy.most if", "strategy.replicas if"),
    ("deployment_scales_replicasets_per_strategy", ROLLOUT, "deployment._scale_replica_sets",
     "annotations = with_replicas_annotations(annotations, resolve_strategy(deployment))", "pass"),
    ("deployment_new_replicaset_has_latest_revision", ROLLOUT, "new_replica_set.next_revision",
     "1 + max", "max"),
    ("deployment_prunes_to_revision_history_limit", HISTORY, "deployment._sync_deployment",
     "deployment.spec.paused or is_rollout_complete", "is_rollout_complete"),
    ("deployment_sync_updates_status", ROLLOUT, "deployment.sync_deployment_status",
     "status != deployment.status", "status.replicas > deployment.status.replicas"),
    ("deployment_sync_updates_progressing_reason", STUCK,
     "deployment_conditions.seconds_to_progress_deadline", "+ 1 -",
     "+ 9 -"),
    ("workload_sync_adopts_and_releases_first", ORPHANS, "adoption.claim_objects",
     "in orphans:", "in orphans[:1]:"),
    ("replicaset_sync_creates_or_deletes_exact_diff", SCALED, "replica_set._sync_replica_set",
     "min(missing, BURST_REPLICAS)", "1"),
    ("replicaset_pod_matches_template", SCALED, "replica_set.new_pod",
     "rs.spec.template.annotations", "FrozenMap()"),
    ("replicaset_sync_updates_status", REFUSED, "replica_set._replica_failure_conditions",
     "if failed is None:", "if failed is not None:\n        return ()\n    else:"),
    ("replicaset_sets_expectations_before_pod_writes", SCALED, "expectations._set_expectations",
     ", since=now", ""),
    ("hpa_status_reports_scaling_outcome", LOADED, "autoscaling.controller._sync_autoscaler",
     ", last_scale_time=now", ""),
    ("hpa_replicas_match_metrics", LOADED, "autoscaling.replicas.replicas_for_object_average",
     "ceil(usage / there)", "usage"),
]  # fmt: skip


def violations(name, recipe, script):
    search = ScenarioSearch(Checker.of(KUBE, [lookup_invariant(KUBE, name)]), Random(0))
    scenario = Scenario(recipe | UNSCHEDULED, ("settle", *script.split("; ")))
    return [each.invariant.name for each in search.play(scenario).run.findings]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "scenario", "function", "old", "new"), FAULTS)
def test_a_planted_fault_is_detected(name, scenario, function, old, new):
    module, _, function = f"wavetank.model.controllers.{function}".rpartition(".")
    assert violations(name, *scenario) == []
    with apply_edits([SourceEdit(module, function, old, new)]):
        assert violations(name, *scenario) == [name]
