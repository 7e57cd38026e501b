"""An invariant detects a controller that syncs at the wrong time or the wrong keys."""

import pytest

from wavetank.defects.bank import defect_named
from wavetank.extensions import invariant_named
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.rare_wishes import SwitchOff
from wavetank.model.cluster.users import Apply, DeleteObject, Scale
from wavetank.model.cluster.work import CatchUp, Reconcile
from wavetank.model.evolve import evolve
from wavetank.model.worlds.kube import KUBE
from wavetank.runs.run import Run
from wavetank.variants.building_blocks import web_replica_set, with_owners
from wavetank.variants.kube import VARIANTS

COLLECTOR = "garbage-collector"
WORKS = 3 * [CatchUp("database-operator")]
STRAY = with_owners(web_replica_set(0, "b"), a=2)
WORLDS = {
    **VARIANTS,
    "spread": evolve(defect_named("G8").config, warm_up=0),
    "late owner": evolve(
        VARIANTS["garbage"], objects=(STRAY,), edits=(web_replica_set(0, "a"),), warm_up=0
    ),
    "stray": evolve(VARIANTS["garbage"], objects=(STRAY,), warm_up=0),
}


def gives(value):
    return lambda *_: value


MISTAKES = {
    "a_pod_wakes_those_that_select_it": (
        "ports",
        "endpoints.selected",
        gives(False),
        [Scale("default/web", 5)],
    ),
    "who_looks_regularly_keeps_the_period": (
        "addresses",
        "address_repair.EVERY",
        60,
        [PassTime(310)],
    ),
    "what_is_missed_three_times_is_given_back": (
        "addresses",
        "address_repair.numbers_of",
        gives((9,)),
        [Apply("Service default/web"), CatchUp("kubectl"), PassTime(310)],
    ),
    "pods_are_collected_with_care": (
        "ports",
        "pod_garbage.QUARANTINE_SECONDS",
        0,
        [SwitchOff("n1")],
    ),
    "the_descheduler_evicts_from_the_fullest_domain": (
        "spread",
        "descheduler.matches",
        gives(False),
        [],
    ),
    "an_owner_that_no_cache_shows_is_asked_for_again": (
        "late owner",
        "garbage_collector.UNSEEN_SECONDS",
        None,
        [Apply("ReplicaSet default/a"), Reconcile(COLLECTOR)],
    ),
    "the_collector_looks_at_what_may_be_garbage": (
        "garbage",
        "garbage_collector._has_work",
        gives(True),
        [Apply("ReplicaSet default/b")],
    ),
    "garbage_does_not_outrun_the_collector": (
        "stray",
        "garbage_collector.is_owner_gone",
        gives(True),
        [Reconcile(COLLECTOR), Apply("ReplicaSet default/b#3")],
    ),
    "a_namespace_is_looked_at_again_half_way": (
        "leavings",
        "namespace.seconds_for",
        gives(600),
        [DeleteObject("Namespace shop")],
    ),
    "an_operator_asks_for_what_is_needed": (
        "members",
        "databases.may_go",
        gives(True),
        [*WORKS, Apply("Database.example.com default/db#2")],
    ),
    "a_database_has_its_pods": (
        "operators",
        "databases.steps",
        gives(()),
        [*WORKS, Apply("Database.example.com default/db#2")],
    ),
    "an_operator_lets_its_resource_go_last": (
        "operators",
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
