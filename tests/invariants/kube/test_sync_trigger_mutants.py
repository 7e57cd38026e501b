"""An invariant detects a controller that syncs at the wrong time or the wrong keys."""

import pytest

from wavetank.core.defects.bank import defect_named
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.variants.building_blocks import web_replica_set, with_owners
from wavetank.core.variants.kube import VARIANTS
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp, Reconcile
from wavetank.model.cluster.rare_user_operations import SwitchOff
from wavetank.model.cluster.users import Apply, DeleteObject, Scale
from wavetank.model.evolve import evolve

COLLECTOR = "garbage-collector"
WORKS = 3 * [CatchUp("database-operator")]
STRAY = with_owners(web_replica_set(0, "b"), a=2)
CONFIGS = {
    **VARIANTS,
    "spread": evolve(defect_named("G8").config, warm_up=0),
    "late owner": evolve(
        VARIANTS["garbage_collection"],
        objects=(STRAY,),
        edits=(web_replica_set(0, "a"),),
        warm_up=0,
    ),
    "stray": evolve(VARIANTS["garbage_collection"], objects=(STRAY,), warm_up=0),
}


def constant_mutant(value):
    return lambda *_: value


MISTAKES = {
    "pod_event_enqueues_matching_services_and_pdbs": (
        "named_ports",
        "endpoint_slices.service_selects_pod",
        constant_mutant(False),
        [Scale("default/web", 5)],
    ),
    "periodic_controller_keeps_sync_period": (
        "service_ip_allocation",
        "address_repair.REPAIR_INTERVAL_SECONDS",
        60,
        [PassTime(310)],
    ),
    "service_repair_frees_leaks_after_three_passes": (
        "service_ip_allocation",
        "address_repair.service_allocations",
        constant_mutant((9,)),
        [Apply("Service default/web"), CatchUp("kubectl"), PassTime(310)],
    ),
    "podgc_quarantines_missing_node_before_lookup": (
        "named_ports",
        "pod_gc.QUARANTINE_SECONDS",
        0,
        [SwitchOff("n1")],
    ),
    "descheduler_evicts_from_fullest_domain": (
        "spread",
        "descheduler.matches",
        constant_mutant(False),
        [],
    ),
    "gc_requeues_dependent_of_uncached_owner": (
        "late owner",
        "garbage_collector.UNCACHED_OWNER_RETRY_SECONDS",
        None,
        [Apply("ReplicaSet default/a"), Reconcile(COLLECTOR)],
    ),
    "gc_enqueues_dependents_of_deleted_owner": (
        "garbage_collection",
        "garbage_collector._needs_gc_processing",
        constant_mutant(True),
        [Apply("ReplicaSet default/b")],
    ),
    "gc_rereads_object_after_delete_conflict": (
        "stray",
        "garbage_collector.is_owner_gone",
        constant_mutant(True),
        [Reconcile(COLLECTOR), Apply("ReplicaSet default/b#3")],
    ),
    "namespace_requeued_after_half_grace_period": (
        "namespace_deletion",
        "namespace.estimate_deletion_seconds",
        constant_mutant(600),
        [DeleteObject("Namespace shop")],
    ),
    "database_operator_makes_only_needed_changes": (
        "database_slow_termination",
        "database_operator.can_delete_claim",
        constant_mutant(True),
        [*WORKS, Apply("Database.example.com default/db#2")],
    ),
    "database_operator_pods_converge": (
        "database_operator",
        "database_operator.planned_writes",
        constant_mutant(()),
        [*WORKS, Apply("Database.example.com default/db#2")],
    ),
    "database_operator_removes_finalizer_last": (
        "database_operator",
        "database_operator._is_owned_by",
        constant_mutant(False),
        [*WORKS, DeleteObject("Database.example.com default/db")],
    ),
}
"""By invariant: the variant, a name in a controller, its replacement, and the actions."""


def violated_invariants(start: Run, actions) -> list[str]:
    run = Run.resume(start)
    run.follow(actions)
    for _ in range(4):
        if run.follow(KUBE.recovery(run.state)):
            break
    return [each.invariant.name for each in run.findings or run.settle()]


@pytest.mark.slow
@pytest.mark.parametrize("name", MISTAKES)
def test_sync_trigger_mutant_is_detected(name: str, monkeypatch) -> None:
    variant, place, wrong, actions = MISTAKES[name]
    start = Run(KUBE, CONFIGS[variant], Checker.of(KUBE, (lookup_invariant(KUBE, name),)))
    assert violated_invariants(start, actions) == []
    monkeypatch.setattr(f"wavetank.model.controllers.{place}", wrong)
    assert violated_invariants(start, actions) == [name]
