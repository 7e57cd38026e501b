"""The API sessions pass on the model, and each check reports a fault of its class."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.api.field_overrides import (
    build_valid_and_invalid_objects,
    field_overrides_by_sample,
)
from wavetank.search.generation.api.sessions import API_REQUESTS_SUBJECT, session_names
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario, shipped_seeds

REJECTS = "apiserver_rejects_exactly_invalid_requests"
STORES = "write_stores_requested_fields_and_defaults"
RESPONDS = "http_response_matches_stored_object"
FAULTS = [
    (RESPONDS, "options", "apiserver.creation._create_in_etcd", "if terms.dry_run:", "if True:"),
    (
        RESPONDS,
        "deletions",
        "apiserver.updates._prepare_write",
        "not has_namespace_finalizers(changed)",
        "False",
    ),
    (
        "service_allocations_match_services",
        "families",
        "apiserver.range_allocator.offset_to_ip",
        "+ number",
        "+ number + 1",
    ),
    (
        "warnings_name_questionable_fields",
        "relations",
        "apiserver.warnings._shadowed_env_warnings",
        "own not in value",
        "True",
    ),
    (
        REJECTS,
        "schemas",
        "apiserver.custom_resources.validate_custom_resource",
        '()}, "", old_data',
        '()}, "", ABSENT',
    ),
    (
        REJECTS,
        "quotas",
        "apiserver.admission.quota._add_usage_to_quotas",
        "> hard[name]",
        ">= hard[name]",
    ),
    (
        REJECTS,
        "limits",
        "apiserver.admission.limit_ranger._limit_range_items",
        "about.old is not None",
        "False",
    ),
    (
        REJECTS,
        "options",
        "apiserver.options.check_write_options",
        "applies and not manager",
        "False",
    ),
    (
        REJECTS,
        "subresources",
        "apiserver.pod_subresources.prepare_subresource_update",
        "MIRROR_ANNOTATION in",
        "None in",
    ),
    (STORES, "apply", "apiserver.apply.apply", "manager == KUBECTL_MANAGER", "False"),
    (
        "apiserver_rejects_exactly_invalid_requests",
        "patches",
        "apiserver.json_patch._parse_list_index",
        "-places <= index",
        "0 <= index",
    ),
    (
        "apiserver_rejects_exactly_invalid_requests",
        "pods",
        "apiserver.subresources.bind_pod",
        "if why is not None:",
        "if False:",
    ),
    (
        "write_stores_requested_fields_and_defaults",
        "services",
        "apiserver.ip_families.init_ip_families",
        '"RequireDualStack" if',
        '"PreferDualStack" if',
    ),
    (
        "dry_run_rejected_and_noop_requests_store_nothing",
        "pods",
        "apiserver.subresources.evict_pod",
        "options.dry_run or ",
        "",
    ),
    (
        "http_response_matches_stored_object",
        "deletions",
        "apiserver.transaction.txn_success_response",
        "prepared.by_update or",
        "True or",
    ),
    (
        "service_allocations_match_services",
        "services",
        "apiserver.http_update.handle_http_update",
        "isinstance(response, RemovedResponse)",
        "False",
    ),
    (
        "list_returns_selected_objects",
        "collections",
        "apiserver.listing._paginate",
        "index - 1",
        "index",
    ),
    (
        "watch_streams_selected_changes",
        "collections",
        "apiserver.watching._convert_to_watch_event",
        'else "ADDED"',
        'else "MODIFIED"',
    ),
    (
        "deletion_follows_its_options",
        "deletions",
        "apiserver.deletion.grace_period_for_delete",
        "wanted = 1",
        "wanted = 0",
    ),
    (
        "derived_objects_match_their_source",
        "mirroring",
        "controllers.endpoint_mirroring.reconcile",
        " and not service.spec.selector",
        "",
    ),
    (
        "pdb_condition_matches_disruptions_allowed",
        "budgets",
        "controllers.disruption._with_disruption_condition",
        "> 0",
        ">= 0",
    ),
]
STATUS_FAULTS = [
    (
        "status_conditions_follow_api_conventions",
        {"subject": "autoscaler"},
        "settle; wait 4; put_load @2; wait 4",
        "controllers.autoscaling.controller._update_status",
        "if unchanged else",
        "if False else",
    ),
    (
        "pod_status_update_keeps_qos_class",
        {"subject": "job"},
        "settle",
        "kubelet.status.generate_api_pod_status",
        "phase=phase,",
        "phase=phase, rest=UntypedFields(),",
    ),
    (
        "workload_dependent_has_owner_and_template",
        {"subject": "job"},
        "settle",
        "controllers.job.pods.new_pod",
        "generate_name=name,",
        "generate_name=name * 2,",
    ),
]


def violated_invariants(scenario, name=""):
    checked = [each for each in invariants_for(KUBE) if name in ("", each.name)]
    outcome = ScenarioSearch(Checker.of(KUBE, checked), Random(0)).play(scenario)
    assert outcome.run.actions
    return [each.invariant.name for each in outcome.run.findings]


def session(name):
    return Scenario({"subject": API_REQUESTS_SUBJECT, "session": name}, ("requests",))


def inject_edit(function, old, new):
    return apply_edits([SourceEdit(*f"wavetank.model.{function}".rsplit(".", 1), old, new)])


def test_every_session_is_a_seed():
    assert {each.recipe.get("session") for each in shipped_seeds()} >= set(session_names())


@pytest.mark.costly
@pytest.mark.parametrize("name", session_names())
def test_a_session_passes_on_the_model(name):
    assert not violated_invariants(session(name))


@pytest.mark.slow
@pytest.mark.parametrize(("invariant", "name", "function", "old", "new"), FAULTS)
def test_a_fault_in_a_session_is_reported(invariant, name, function, old, new):
    with inject_edit(function, old, new):
        assert violated_invariants(session(name), invariant) == [invariant]


@pytest.mark.parametrize(("invariant", "recipe", "script", "function", "old", "new"), STATUS_FAULTS)
def test_a_fault_in_a_component_is_reported(invariant, recipe, script, function, old, new):
    scenario = Scenario(recipe, tuple(script.split("; ")))
    with inject_edit(function, old, new):
        assert violated_invariants(scenario, invariant) == [invariant]
    assert not violated_invariants(scenario, invariant)


@pytest.mark.slow
def test_probes_lie_on_both_sides_of_a_range():
    broken, kept = (
        {
            value
            for each in field_overrides_by_sample()
            for probe in each[side]
            for path, value in probe.items()
            if path[-1] == "weight"
        }
        for side in (0, 1)
    )
    assert (broken, kept) == ({0, 101}, {100})  # the samples have the weight 1


def test_valid_probes_share_an_object_unless_they_conflict():
    probes = [{("a",): 1}, {("b",): 1}, {("a",): 2}, {("c",): 9}]
    valid, invalid = build_valid_and_invalid_objects({}, probes, lambda obj: sum(obj.values()) < 3)
    assert (valid, invalid) == ([{"a": 1, "b": 1}, {"a": 2}], [{"c": 9}])
