"""Runs in which a cluster makes progress, with only a few faults and delays."""

from itertools import islice
from random import Random

import pytest

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.runs.run import Run
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import DEFAULT_FAULTS, web_deployment
from wavetank.model.cluster.process_actions import CatchUp, Receive
from wavetank.search.walks.checkpoints import Checkpoint
from wavetank.search.walks.delay_scheduler import ActionClassifier, DelayScheduler
from wavetank.search.walks.paced_walk import PacedWalk
from wavetank.search.walks.pool import RunPool

COLD = minimal_config(
    web_deployment(1), nodes=1, faults=DEFAULT_FAULTS, warm_up=0, controllers=DEPLOYMENT_CONTROLLERS
)


def start() -> Run:
    return Run(KUBE, COLD, Checker.of(KUBE, ()))


def delay_scheduler_for(run: Run) -> DelayScheduler:
    return DelayScheduler(Checkpoint(run), ActionClassifier(run), RunPool(Random(0)), Random(0))


def test_cluster_converges_without_advancing_the_clock() -> None:
    work = delay_scheduler_for(start())
    assert ActionClassifier(start()).clocks == {PassTime}
    assert work.go_on()
    (pod,) = work.run.state.objects("Pod")
    assert (pod.status.ready, work.run.state.clock) == (True, 0)


def test_other_work_continues_while_one_watch_is_delayed() -> None:
    work = delay_scheduler_for(start())
    work.hold(Receive("kubelet-n1/Pod@n1"))
    assert not work.go_on(patience=0.0)
    (pod,) = work.run.state.objects("Pod")
    assert (pod.spec.node_name, pod.status.phase) == ("n1", "Pending")
    assert work.go_on()
    assert work.run.state.objects("Pod")[0].status.ready


@pytest.mark.slow
def test_replaying_a_runs_actions_gives_its_state() -> None:
    for run in islice(PacedWalk(start(), RunPool(Random(0)), Random(0)), 20):
        again = start()
        for action in run.actions:
            again.step(action)
        assert again.state == run.state


def test_a_schedule_that_throws_is_a_finding() -> None:
    broken = Replacement(
        "wavetank.model.cluster.servers", "etcd_catch_up_actions", lambda *_: 1 / 0
    )
    bug = Defect(id="X", name="x", title="", source="", model="kube", breaks=(), replaces=(broken,))
    work = delay_scheduler_for(start())
    with put_back(bug):
        assert not work.go_on()
    assert work.run.findings
    assert work.run.actions == [CatchUp("deployment-controller")]


def test_a_halved_pool_keeps_every_coverage_target() -> None:
    pool = RunPool(Random(0))
    pool.runs = {"common": [start() for _ in range(8)], "rare": [start()]}
    for site in "abcd":
        pool.moments.keep(site, Checkpoint(start()))
    assert pool.size() == 13
    pool.halve()
    assert [len(pool.runs["common"]), len(pool.runs["rare"]), len(pool.moments)] == [4, 1, 2]
    assert pool.moments.draw().run.state is start().state
