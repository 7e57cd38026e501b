"""Disturbances are recorded with their phases, and the search aims at what is not yet covered."""

from collections import Counter
from random import Random

import pytest

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.combination_report import combination_report
from wavetank.search.scenarios.combinations import (
    DISTURBANCE,
    EDIT,
    PAIR,
    TRIPLE,
    VALUE,
    Covering,
    Disturbance,
    combinations_of,
)
from wavetank.search.scenarios.command_sequences import PhraseWriter
from wavetank.search.scenarios.player import Player


def played(recipe, script):
    cluster = build_cluster(recipe)
    player = Player(Run(KUBE, cluster.config, Checker.of(KUBE, ())), cluster)
    for command in script.split("; "):
        player.play(command)
    return player


@pytest.mark.parametrize(
    ("choices", "script", "phase"),
    [
        ({}, "work 0", "no pods"),
        ({}, "settle", "ready"),
        ({"web.paused": True}, "settle", "suspended"),
        ({"web.maxUnavailable": 0}, "settle; roll_out web:bad; settle", "mid-rollout"),
        ({}, "cordon n1; settle", "unschedulable: NodeUnschedulable"),
        ({}, "settle; delete_pod False", "terminating: Running"),
        ({"web.finalizer": True}, "delete_object web", "being deleted: Deployment"),
    ],
)
def test_a_disturbance_is_recorded_with_the_phases_at_its_time(choices, script, phase):
    player = played({"subject": "deployment", **choices}, f"{script}; crash scheduler")
    assert Disturbance("crash", "scheduler", phase) in player.met


def test_a_command_that_does_not_apply_covers_nothing():
    assert not played({"subject": "deployment"}, "delete_pod; edit 1; uncordon").met


def test_a_new_cluster_takes_an_uncovered_value():
    covering = Covering()
    covering.covered.update(combinations_of({"subject": "s", "rule": "a+c"}, ()))
    picks = {covering.source("s", Random(n))("rule", ("", "a", "b", "c")) for n in range(30)}
    assert picks == {"", "b"}


def test_aimed_events_cover_more_than_random_ones():
    start = played({"subject": "replica_set"}, "settle; hold *")

    def covered(is_aimed):
        covering, random, met = Covering(), Random(0), set()
        for _ in range(20):
            player = start.fork()
            PhraseWriter(player, random, Counter(), covering if is_aimed else None).play_event()
            covering.covered.update(combinations_of(start.cluster.recipe, player.met))
            met |= player.met
        return len(met)

    assert covered(True) > covered(False)


def test_the_totals_do_not_depend_on_what_was_reached():
    recipe = {"web.paused": True, "web.replicas": 77, "unknown": 1}
    covered = set(combinations_of(recipe, [Disturbance("edit", "web.paused=false", "suspended")]))
    nothing, some = (combination_report(each, ["deployment"]) for each in ((), covered))
    assert [row.total for row in nothing] == [row.total for row in some]
    reached = {row.kind: row.reached for row in some}
    assert reached == {VALUE: 1, PAIR: 1, DISTURBANCE: 1, EDIT: 1, TRIPLE: 2}
