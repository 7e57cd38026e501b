"""Faults planted in the safe-detach protocol and in the claiming of dependents."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario

ONE_VOLUME = {"subject": "volume_failover", "p1.rule": "on n1+lingers", "p2.start": "later"}
ALL_VOLUMES = "*sandbox.volumes for sandbox in machine.pods.values()"

FAULTS = {
    "mounted_volume_is_attached_and_in_use": (
        ("kubelet.volume_manager", "mount_pod_volumes", "if unattached else", "if False else"),
        ONE_VOLUME,
        "hold attachdetach-controller; settle",
    ),
    "volumes_in_use_keeps_mounted_volume": (
        (
            "kubelet.kubelet",
            "heartbeat",
            ALL_VOLUMES,
            ALL_VOLUMES + ' if sandbox.state == "running"',
        ),
        ONE_VOLUME,
        "settle; hold stop_container; delete_pod p1 False; settle; wait 1",
    ),
    "volumes_in_use_drops_unmounted_volume": (
        ("kubelet.kubelet", "heartbeat", "if machine.attaches:", "if False:"),
        ONE_VOLUME,
        "settle; delete_pod p1 True",
    ),
    "workload_adopts_only_matching_orphans": (
        ("controllers.adoption", "claim_objects", "elif owner_is_live:", "else:"),
        {"subject": "stateful_set_adoption"},
        "settle; hold *garbage-collector; patch_object Pod removes labels.app; "
        "delete_with StatefulSet Orphan; settle",
    ),
    "controller_enqueues_event_that_needs_reconcile": (
        (
            "controllers.cron_job.controller",
            "_keys_for_event",
            "return owner_keys_for_event",
            'return () if event.type == "DELETED" else owner_keys_for_event',
        ),
        {"subject": "cron_job_history"},
        "settle; wait 2; delete_matching; settle",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_the_invariant_detects_the_fault_and_holds_without_it(name):
    (module, *edit), recipe, script = FAULTS[name]
    scenario = Scenario(recipe, tuple(script.split("; ")))
    search = ScenarioSearch(Checker.of(KUBE, [lookup_invariant(KUBE, name)]), Random(0))
    assert not search.play(scenario).run.findings
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert [each.invariant.name for each in search.play(scenario).run.findings][:1] == [name]
