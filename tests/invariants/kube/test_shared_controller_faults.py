"""Faults in the garbage collector, admission and shared controllers, each found by a scenario."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario

RACE = "hold kubectl; {}; suspend_handler kubectl; {}; settle; release"

FAULTS = {
    "gc_propagates_foreground_deletion": (
        ("controllers.garbage_collector", "reconcile", "WAITS in states and dependents", "False"),
        {"subject": "owner_graph", "c.owners": "B"},
        "delete_with default/a Foreground",
    ),
    "gc_removes_dangling_owner_references": (
        ("controllers.garbage_collector", "reconcile", "live_owners == owners", "live_owners"),
        {"subject": "owner_graph", "b.owners": "Ax"},
        "settle",
    ),
    "gc_keeps_object_with_unresolvable_owner": (
        ("controllers.garbage_collector", "possible_owner_keys", "elif namespace:", "else:"),
        {"subject": "owner_graph", "r.owners": "A"},
        "settle",
    ),
    "namespace_is_emptied_despite_blocking_finalizer": (
        ("controllers.namespace", "namespace_deletion_conditions", "if details:", "if False:"),
        {"subject": "namespace_deletion", "a.held": True},
        "delete_object Namespace",
    ),
    "endpointslice_sync_skips_no_needed_write": (
        (
            "controllers.endpoint_slice_packing",
            "_reconcile_by_port_mapping",
            " and labelled == each",
            "",
        ),
        {"subject": "service_endpoints", "edit1": "web.labels=a"},
        "settle; edit 1",
    ),
    "endpoints_object_matches_cached_pods": (
        (
            "controllers.core_endpoints",
            "_repack_subsets",
            "each.conditions.ready or not",
            "True or not",
        ),
        {"subject": "service_endpoints", "plane.controllers": "endpoints"},
        "settle; delete_pod",
    ),
    "eviction_decision_follows_pdb": (
        ("apiserver.eviction", "handle_eviction", "len(budgets) > 1", "False"),
        {"subject": "pod_eviction", "second": "overlapping"},
        "settle; delete_matching eviction",
    ),
    "eviction_decrements_disruptions_allowed": (
        ("apiserver.eviction", "handle_eviction", "resource_version=found.mod_revision", ""),
        {"subject": "pod_eviction", "web.unhealthy": "AlwaysAllow", "a.readinessProbe": True},
        "hold become_ready; settle; "
        + RACE.format("delete_matching eviction default/a", "release become_ready"),
    ),
    "quota_admission_charges_exact_usage_delta": (
        (
            "apiserver.admission.quota",
            "_usage_delta",
            " and matches_quota_scopes(quota, about.old)",
            "",
        ),
        {"subject": "pod_quota", "quota.scope": "Terminating"},
        "settle; patch_object activeDeadlineSeconds",
    ),
    "quota_enqueued_on_spec_change_or_freed_usage": (
        ("controllers.resource_quota", "_keys_for_event", " or _changes_quota_scope(event)", ""),
        {"subject": "pod_quota", "quota.scope": "NotTerminating"},
        "settle; patch_object activeDeadlineSeconds",
    ),
    "lease_taken_over_only_after_expiry": (
        (
            "client.election_state",
            "can_acquire_lease",
            "silent_for >= (",
            "1 + silent_for * 9 >= (",
        ),
        {"subject": "leader_election"},
        "settle; hold endpointslice-controller; timer 2",
    ),
}


def findings(name, recipe, script):
    search = ScenarioSearch(Checker.of(KUBE, [lookup_invariant(KUBE, name)]), Random(0))
    outcome = search.play(Scenario(recipe, tuple(script.split("; "))))
    return [each.invariant.name for each in outcome.run.findings]


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_the_invariant_holds_until_the_fault_is_planted(name):
    (module, *edit), recipe, script = FAULTS[name]
    assert findings(name, recipe, script) == []
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert findings(name, recipe, script) == [name]


def test_a_blocking_dependent_in_another_namespace_does_not_stall_its_owner():
    recipe = {"subject": "owner_graph", "b.owners": "", "d.owners": "A", "d.elsewhere": True}
    script = "delete_with default/a Foreground"
    assert findings("gc_eventually_removes_its_finalizers", recipe, script) == []
