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
    DISTURBANCE_X_PHASE,
    EDITED_FEATURE_X_PHASE,
    FEATURE_PAIR,
    FEATURE_VALUE,
    FEATURE_X_DISTURBANCE_X_PHASE,
    CombinationTracker,
    Disturbance,
    combinations_of,
)
from wavetank.search.scenarios.command_sequences import CommandSequenceGenerator
from wavetank.search.scenarios.player import ScenarioPlayer


def play_script(recipe, script):
    cluster = build_cluster(recipe)
    player = ScenarioPlayer(Run(KUBE, cluster.config, Checker.of(KUBE, ())), cluster)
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
    player = play_script({"subject": "deployment", **choices}, f"{script}; crash scheduler")
    assert Disturbance("crash", "scheduler", phase) in player.met


def test_a_command_that_does_not_apply_covers_nothing():
    assert not play_script({"subject": "deployment"}, "delete_pod; edit 1; uncordon").met


def test_a_new_cluster_takes_an_uncovered_value():
    covering = CombinationTracker()
    covering.covered.update(combinations_of({"subject": "s", "rule": "a+c"}, ()))
    picks = {covering.source("s", Random(n))("rule", ("", "a", "b", "c")) for n in range(30)}
    assert picks == {"", "b"}


def test_targeted_events_cover_more_than_random_ones():
    start = play_script({"subject": "replica_set"}, "settle; hold *")

    def covered(is_aimed):
        covering, random, met = CombinationTracker(), Random(0), set()
        for _ in range(20):
            player = start.fork()
            CommandSequenceGenerator(
                player, random, Counter(), covering if is_aimed else None
            ).play_event()
            covering.covered.update(combinations_of(start.cluster.recipe, player.met))
            met |= player.met
        return len(met)

    assert covered(True) > covered(False)


@pytest.mark.slow
def test_coverage_totals_do_not_depend_on_reached_targets():
    recipe = {"web.paused": True, "web.replicas": 77, "unknown": 1}
    covered = set(combinations_of(recipe, [Disturbance("edit", "web.paused=false", "suspended")]))
    nothing, some = (combination_report(each, ["deployment"]) for each in ((), covered))
    assert [row.total for row in nothing] == [row.total for row in some]
    reached = {row.kind: row.reached for row in some}
    assert reached == {
        FEATURE_VALUE: 1,
        FEATURE_PAIR: 1,
        DISTURBANCE_X_PHASE: 1,
        EDITED_FEATURE_X_PHASE: 1,
        FEATURE_X_DISTURBANCE_X_PHASE: 2,
    }
