"""An invariant detects a controller that syncs at the wrong time or the wrong keys."""

import pytest

from wavetank.core.defects.bank import defect_named
from wavetank.core.extensions import invariant_named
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
WORLDS = {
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


def gives(value):
    return lambda *_: value


MISTAKES = {
    "pod_event_enqueues_matching_services_and_pdbs": (
        "named_ports",
        "endpoints.selected",
        gives(False),
        [Scale("default/web", 5)],
    ),
    "periodic_controller_keeps_sync_period": (
        "service_ip_allocation",
        "address_repair.EVERY",
        60,
        [PassTime(310)],
    ),
    "service_repair_frees_leaks_after_three_passes": (
        "service_ip_allocation",
        "address_repair.numbers_of",
        gives((9,)),
        [Apply("Service default/web"), CatchUp("kubectl"), PassTime(310)],
    ),
    "podgc_quarantines_missing_node_before_lookup": (
        "named_ports",
        "pod_garbage.QUARANTINE_SECONDS",
        0,
        [SwitchOff("n1")],
    ),
    "descheduler_evicts_from_fullest_domain": (
        "spread",
        "descheduler.matches",
        gives(False),
        [],
    ),
    "gc_requeues_dependent_of_uncached_owner": (
        "late owner",
        "garbage_collector.UNSEEN_SECONDS",
        None,
        [Apply("ReplicaSet default/a"), Reconcile(COLLECTOR)],
    ),
    "gc_enqueues_dependents_of_deleted_owner": (
        "garbage_collection",
        "garbage_collector._has_work",
        gives(True),
        [Apply("ReplicaSet default/b")],
    ),
    "gc_rereads_object_after_delete_conflict": (
        "stray",
        "garbage_collector.is_owner_gone",
        gives(True),
        [Reconcile(COLLECTOR), Apply("ReplicaSet default/b#3")],
    ),
    "namespace_requeued_after_half_grace_period": (
        "namespace_deletion",
        "namespace.seconds_for",
        gives(600),
        [DeleteObject("Namespace shop")],
    ),
    "database_operator_makes_only_needed_changes": (
        "database_slow_termination",
        "databases.may_go",
        gives(True),
        [*WORKS, Apply("Database.example.com default/db#2")],
    ),
    "database_operator_pods_converge": (
        "database_operator",
        "databases.steps",
        gives(()),
        [*WORKS, Apply("Database.example.com default/db#2")],
    ),
    "database_operator_removes_finalizer_last": (
        "database_operator",
        "databases._is_of",
        gives(False),
        [*WORKS, DeleteObject("Database.example.com default/db")],
    ),
}
"""By invariant: the world, a name in a controller, what it stands for instead, and what is done."""


def broken(start: Run, actions) -> list[str]:
    run = Run.resume(start)
    run.follow(actions)
    for _ in range(4):
        if run.follow(KUBE.calm(run.world)):
            break
    return [each.invariant.name for each in run.findings or run.settle()]


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_is_told(name: str, monkeypatch) -> None:
    world, place, wrong, actions = MISTAKES[name]
    start = Run(KUBE, WORLDS[world], Checker.of(KUBE, (invariant_named(KUBE, name),)))
    assert broken(start, actions) == []
    monkeypatch.setattr(f"wavetank.model.controllers.{place}", wrong)
    assert broken(start, actions) == [name]
