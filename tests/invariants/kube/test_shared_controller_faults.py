"""Faults in the garbage collector, admission and shared controllers, each found by a scenario."""

from random import Random

import pytest

from wavetank.defects.source_edit import SourceEdit, apply_edits
from wavetank.extensions import invariant_named
from wavetank.invariants.checker import Checker
from wavetank.model.worlds.kube import KUBE
from wavetank.scenarios.search import ScenarioSearch
from wavetank.scenarios.seed_corpus import Scenario

RACE = "hold kubectl; {}; suspend_handler kubectl; {}; settle; release"

FAULTS = {
    "the_collector_propagates_the_deletion_policy": (
        ("controllers.garbage_collector", "reconcile", "WAITS in states and dependents", "False"),
        {"subject": "owner_graph", "c.owners": "B"},
        "delete_with default/a Foreground",
    ),
    "dangling_owner_references_are_resolved": (
        ("controllers.garbage_collector", "reconcile", "live_owners == owners", "live_owners"),
        {"subject": "owner_graph", "b.owners": "Ax"},
        "settle",
    ),
    "an_unresolvable_owner_is_not_presumed_gone": (
        ("controllers.garbage_collector", "places_of", "elif namespace:", "else:"),
        {"subject": "owner_graph", "r.owners": "A"},
        "settle",
    ),
    "a_terminating_namespace_is_emptied": (
        ("controllers.namespace", "conditions_of", "if details:", "if False:"),
        {"subject": "namespace_deletion", "a.held": True},
        "delete_object Namespace",
    ),
    "a_slice_sync_omits_no_write": (
        ("controllers.slicing", "_of_ports", " and labelled == each", ""),
        {"subject": "service_endpoints", "edit1": "web.labels=a"},
        "settle; edit 1",
    ),
    "an_endpoints_sync_lists_the_cached_pods": (
        ("controllers.core_endpoints", "_subsets", "each.conditions.ready or not", "True or not"),
        {"subject": "service_endpoints", "plane.controllers": "endpoints"},
        "settle; delete_pod",
    ),
    "evictions_follow_the_budget": (
        ("apiserver.eviction", "evict", "len(budgets) > 1", "False"),
        {"subject": "pod_eviction", "second": "overlapping"},
        "settle; delete_matching eviction",
    ),
    "an_eviction_is_paid_for": (
        ("apiserver.eviction", "evict", "resource_version=found.mod_revision", ""),
        {"subject": "pod_eviction", "web.unhealthy": "AlwaysAllow", "a.readinessProbe": True},
        "hold become_ready; settle; "
        + RACE.format("delete_matching eviction default/a", "release become_ready"),
    ),
    "admission_charges_what_an_object_adds": (
        ("apiserver.admission.quota", "_asked", " and is_about(quota, about.old)", ""),
        {"subject": "pod_quota", "quota.scope": "Terminating"},
        "settle; patch_object activeDeadlineSeconds",
    ),
    "freed_quota_is_recalculated_at_once": (
        ("controllers.resource_quota", "_keys", " or _changes_scope(event)", ""),
        {"subject": "pod_quota", "quota.scope": "NotTerminating"},
        "settle; patch_object activeDeadlineSeconds",
    ),
    "a_held_lease_is_respected": (
        ("client.candidacy", "may_take", "silent_for >= (", "1 + silent_for * 9 >= ("),
        {"subject": "leader_election"},
        "settle; hold endpointslice-controller; timer 2",
    ),
}


def findings(name, recipe, script):
    search = ScenarioSearch(Checker.of(KUBE, [invariant_named(KUBE, name)]), Random(0))
    outcome = search.play(Scenario(recipe, tuple(script.split("; "))))
    return [each.invariant.name for each in outcome.run.findings]


@pytest.mark.parametrize("name", FAULTS)
def test_the_invariant_holds_until_the_fault_is_planted(name):
    (module, *edit), recipe, script = FAULTS[name]
    assert findings(name, recipe, script) == []
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert findings(name, recipe, script) == [name]


def test_a_blocking_dependent_in_another_namespace_does_not_stall_its_owner():
    recipe = {"subject": "owner_graph", "b.owners": "", "d.owners": "A", "d.elsewhere": True}
    script = "delete_with default/a Foreground"
    assert findings("deletions_come_to_their_end", recipe, script) == []
