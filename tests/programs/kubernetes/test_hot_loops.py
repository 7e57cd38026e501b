"""A real controller's status may return to an earlier value only while a dependent progresses."""

import pytest

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.controllers.waste import NO_WRITES, unprompted_writes
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Update, UpdateStatus
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

REAL = "deployment-controller"


@pytest.mark.parametrize(
    ("sizes", "is_loop"), [((4, 5, 6, 7, 8, 9), False), ((4, 5) * 3, True), ((4,) * 6, True)]
)
def test_alternating_status_is_a_hot_loop_only_without_progress(sizes, is_loop):
    cluster = build_cluster({"variant": "default"})
    player = ScenarioPlayer(Run(KUBE, cluster.config, Checker.of(KUBE, ())), cluster)
    player.play("settle")
    plane = evolve(player.run.state, config=evolve(player.run.config, real_components=(REAL,)))
    (owner,), (dependent,) = plane.objects("Deployment"), plane.objects("ReplicaSet")
    writes, loops = NO_WRITES, []
    for step, size in enumerate(sizes):
        scaled = evolve(dependent, spec=evolve(dependent.spec, replicas=size))
        reported = evolve(owner, status=evolve(owner.status, replicas=step % 2))
        for old, new, verb in (dependent, scaled, Update), (owner, reported, UpdateStatus):
            seen = ApiEvent(
                "updated", new.kind, key_of(new), "", 9, REAL, new, old, verb(new, 0), 0
            )
            writes = unprompted_writes.fold(writes, plane, seen, plane)
            loops.append(writes.loop)
    assert any(loops) is is_loop
