"""Dropped events, swallowed errors and missing timers are reported as missed wake-ups."""

import pytest

from tests.invariants.kube.controllers.planted_faults import (
    DAEMON_SET,
    ROUND,
    SERVICE,
    STATEFUL_SET,
    WEB,
    assert_detected,
    cluster,
    edit,
    play,
    with_spec,
)
from wavetank.core.defects.source_edit import apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS, KUBE, kube_model
from wavetank.model.client.controller import controller
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import batch_job
from wavetank.model.cluster.containers import LoseReadiness
from wavetank.model.cluster.failures import BreakWatch, RefuseWrite
from wavetank.model.cluster.process_actions import CatchUp, Reconcile
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap

ON_EVENT = "controller_enqueues_event_that_needs_reconcile"
IN_TIME = "controller_requeues_time_based_work"

_QUOTA = ResourceQuota(ObjectMeta("limit"))
QUOTA = with_spec(_QUOTA, rest=FrozenMap({"hard": FrozenMap({"pods": "5"})}))


def event_dropping_edit(module, first_line, condition):
    return edit(
        module,
        "_keys_for_event",
        first_line,
        f"if {condition}:\n        return ()\n    {first_line}",
    )


POD_UPDATE = 'event.kind == "Pod" and event.type == "MODIFIED"'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objects", "module", "first_line", "condition"),
    [
        ([WEB], "replica_set", "if event.kind == cls.kind:", POD_UPDATE),
        ([WEB], "deployment", 'if event.kind == "Deployment":', 'event.kind == "ReplicaSet"'),
        ([WEB, SERVICE], "endpoint_slices", "if event.kind == Service.kind:", POD_UPDATE),
        ([STATEFUL_SET], "stateful_set.controller", "if event.kind != Pod.kind:", POD_UPDATE),
        ([DAEMON_SET], "daemon_set.controller", "match event.kind:", POD_UPDATE),
        ([batch_job(JobSpec())], "job.controller", "if event.kind == Job.kind:", POD_UPDATE),
        ([WEB], "kubelet.kubelet", "return (event.key,) if", 'event.type == "ADDED"'),
    ],
)
def test_dropped_event_is_detected(objects, module, first_line, condition):
    edits = [event_dropping_edit(module, first_line, condition)]
    assert_detected(ON_EVENT, cluster(*objects), [ROUND] * 3, edits, "would make this write now")


@pytest.mark.slow
def test_quota_waiting_for_its_resync_is_detected():
    edits = [
        event_dropping_edit("resource_quota", "if event.kind == ResourceQuota.kind", "event.old")
    ]
    script = [ROUND, ROUND, DeletePod("default/db-0"), ROUND, ROUND]
    assert_detected(ON_EVENT, cluster(QUOTA, STATEFUL_SET), script, edits, "is not due for another")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("workload", "module", "function"),
    [
        (WEB, "replica_set", "_sync_replica_set"),
        (STATEFUL_SET, "stateful_set.controller", "_sync_stateful_set"),
        (DAEMON_SET, "daemon_set.controller", "reconcile"),
    ],
)
@pytest.mark.parametrize("delay", ["None", "200"])
def test_missing_or_late_timer_is_detected(workload, module, function, delay):
    edits = [
        edit(
            module,
            function,
            "= seconds_until_available(",
            f"= {delay} if True else seconds_until_available(",
        )
    ]
    config = cluster(with_spec(workload, min_ready_seconds=25))
    assert_detected(IN_TIME, config, [ROUND] * 6, edits, "would make this write now")


def test_swallowed_error_is_detected():
    name = "kubelet-n1"
    edits = [
        edit("kubelet.kubelet", "sync_running_pod", "if due else None", "if due else Reconciled()")
    ]
    script = [
        ROUND,
        ROUND,
        LoseReadiness("default/db-0"),
        Reconcile(name),
        RefuseWrite(name),
        PassTime(10),
    ]
    assert_detected(IN_TIME, cluster(STATEFUL_SET), script, edits, "default/db-0 is not queued")


def test_an_unseen_pod_excuses_expectations_only_after_a_relist():
    name = "replicaset-controller"
    edits = [edit("expectations", "update_expectations", 'event.type == "ADDED"', "False")]

    def settle(*fault):
        invariant = lookup_invariant(KUBE, "controller_expectations_eventually_clear")
        run = Run(KUBE, cluster(WEB), Checker.of(KUBE, [invariant]))
        run.follow([CatchUp("deployment-controller"), CatchUp(name), *fault])
        (pod,) = run.state.pods
        run.follow([DeletePod(pod), CatchUp("kubectl")])
        assert not run.state.objects("Pod")
        return run.settle()

    assert not settle()
    assert not settle(BreakWatch(f"{name}/Pod"))
    with apply_edits(edits):
        assert "still expects 1 pod creation" in settle()[0].evidence[0]


def do_nothing(view, key):
    yield from ()


def test_a_replacement_of_the_same_name_is_not_compared_with_the_default():
    idle = controller("replicaset-controller", "ReplicaSet", do_nothing, watches=("Pod",))
    model = kube_model(
        stock=[idle if each.name == idle.name else each for each in DEFAULT_CONTROLLERS]
    )
    for name in (ON_EVENT, IN_TIME):
        assert play(name, cluster(WEB), [ROUND] * 4, model) == ""
