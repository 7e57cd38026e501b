"""Duplicates, futile retries and hot loops are reported; their legitimate likenesses are not."""

import pytest

from tests.invariants.kube.apiserver.test_updates import PLANE, event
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
)
from wavetank.core.defects.source_edit import apply_edits
from wavetank.invariants.kube.controllers.rejected_writes import predictable_rejections
from wavetank.invariants.kube.oracle.names import is_built_in
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Response, Update
from wavetank.model.assembled.kube import ON_REQUEST, STOCK
from wavetank.model.assembled.served_cluster import ONLY_FOR_CLIENTS
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile
from wavetank.model.cluster.users import DeletePod, Scale
from wavetank.model.frozen_map import FrozenMap

TWICE = "controller_creates_no_duplicate_dependents"
FUTILE = "controller_does_not_repeat_doomed_request"
LOOP = "controllers_do_not_hot_loop"


def test_a_controller_that_overlooks_its_own_dependent():
    edits = [edit("endpoints", "reconcile", "sliced(owned,", "sliced((),")]
    assert_detected(TWICE, cluster(SERVICE), [ROUND], edits, "already has EndpointSlice")


def test_a_controller_that_does_not_wait_for_its_cache():
    name = "daemonset-controller"
    edits = [edit("expectations", "may_sync_pods", "return expected is None", "return True")]
    config = cluster(DAEMON_SET, stale_controller_consistency=False)
    script = [
        CatchUp(name),
        CatchUp("scheduler"),
        Receive(f"{name}/ControllerRevision"),
        Reconcile(name),
    ]
    assert_detected(TWICE, config, script, edits, "already has Pod")


def test_a_create_for_a_name_that_its_own_pod_holds():
    name = "statefulset-controller"
    edits = [
        edit(
            "stateful_set.controller",
            "_tend",
            "if pod is None:",
            "if pod is None or is_deleting(pod):",
        )
    ]
    script = [ROUND, ROUND, DeletePod("default/db-0")]
    assert play(FUTILE, cluster(STATEFUL_SET), [*script, ROUND]) == ""
    with apply_edits(edits):
        assert "409 AlreadyExists" in play(
            FUTILE, cluster(STATEFUL_SET), [*script, *[CatchUp(name)] * 4]
        )


def test_an_update_with_an_old_resource_version():
    edits = [edit("client.view", "View.update_status", "self.resource_version(obj)", "1")]
    assert_detected(FUTILE, cluster(WEB), [ROUND] * 3, edits, "409 Conflict")


@pytest.mark.parametrize(
    ("mistake", "expected"),
    [
        (("replica_set", "status_of", "available_replicas=", "available_replicas=9 + "), "422"),
        (
            ("kubelet.reporting", "report", "Status(told(new))", "Status(told(new), 1)"),
            "kubelet-n1",
        ),
    ],
)
def test_a_write_that_can_never_succeed(mistake, expected):
    assert_detected(FUTILE, cluster(WEB), [ROUND] * 4, [edit(*mistake)], expected)


def test_a_write_of_a_watched_kind_explains_another_conflict():
    name, (taken,) = "deployment-controller", PLANE.objects("ReplicaSet")
    rejected = Answered(name, Create(taken), Response(409, "AlreadyExists"))
    rejections = predictable_rejections(FrozenMap(), PLANE, rejected, PLANE)
    for obj, is_kept in ((SERVICE, True), (WEB, False)):
        write = event("updated", obj, obj, Update(obj))
        assert bool(predictable_rejections(rejections, PLANE, write, PLANE)) == is_kept


def test_every_built_in_process_is_checked():
    controllers = (*STOCK, *ON_REQUEST, *ONLY_FOR_CLIENTS)
    unchecked = {each.name for each in controllers if not is_built_in(each.name)}
    assert unchecked == {"reader", "database-operator"}


def test_a_name_that_a_foreign_pod_holds_may_be_retried():
    foreign = Pod(ObjectMeta("db-0"), WEB.spec.template.spec)
    assert play(FUTILE, cluster(foreign, STATEFUL_SET), [ROUND] * 3) == ""


@pytest.mark.parametrize(
    ("function", "old", "new", "expected"),
    [
        (
            "status_of",
            "available_replicas=sum(",
            "available_replicas=0 if rs.status.available_replicas else sum(",
            "changing back",
        ),
        (
            "_sync",
            "rs.spec.replicas - len(active)",
            "rs.spec.replicas - len(active) or -1",
            "deleted and replaced",
        ),
    ],
)
def test_a_hot_loop(function, old, new, expected):
    assert_detected(
        LOOP, cluster(WEB), [ROUND] * 5, [edit("replica_set", function, old, new)], expected
    )


def test_a_counter_that_grows_with_every_sync():
    old = "observed_generation=rs.metadata.generation,"
    edits = [
        edit(
            "replica_set",
            "status_of",
            old,
            f"{old} rest=rs.status.rest.set('n', rs.status.rest.get('n', 0) + 1),",
        )
    ]
    assert_detected(LOOP, cluster(WEB), [ROUND] * 7, edits, "times in a row")


def test_a_status_update_for_a_timestamp_only():
    edits = [
        edit(
            "deployment",
            "_told",
            "found.status == status",
            "found.last_transition_time == now and found.status == status",
        )
    ]
    script = [ROUND] * 3 + [Crash("deployment-controller"), ROUND]
    assert_detected(
        "controller_sends_no_noop_update", cluster(WEB), script, edits, "only a lastTransitionTime"
    )


def test_a_user_may_scale_back_and_forth():
    script = [step for count in (2, 1) * 5 for step in (Scale("default/web", count), ROUND)]
    assert play(LOOP, cluster(WEB, wishes=10), script) == ""
