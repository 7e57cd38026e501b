"""The kubelet: what it starts, stops and reports."""

from __future__ import annotations

from attrs import evolve, frozen

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    Probe,
    ResourceRequirements,
)
from wavetank.model.apiserver.requests import Delete, Request, Response, UpdateStatus
from wavetank.model.client.index import CachedObject, InformerCache
from wavetank.model.client.process import (
    Process,
    ProcessEnvironment,
    reconcile_queued_key,
    resume_with_response,
)
from wavetank.model.client.view import View
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation
from wavetank.model.kubelet.kubelet import HEARTBEAT_QUEUE_KEY, kubelet_controller
from wavetank.model.machines.machine import Machine
from wavetank.model.machines.observed import PodRejected, PodStarted, PodStopped

KEY = "default/web-1"
MACHINE = Machine(example_node("n1", "zone-a"), bad_images=("web:bad",))


def pod(
    cpu: int = 500, image: str = "web:1", probe: Probe | None = None, **metadata: object
) -> Pod:
    container = Container(
        "web", image, ResourceRequirements(FrozenMap({"cpu": cpu})), readiness_probe=probe
    )
    return Pod(ObjectMeta("web-1", uid="uid-0001", **metadata), PodSpec((container,), "n1"))


@frozen
class SyncResult:
    """What one reconcile has led to, with every request granted."""

    machine: Machine
    observed: tuple[Observation, ...]
    writes: tuple[Request, ...]
    process: Process


def sync_pod(obj: Pod | None, machine: Machine, now: int, key: str = KEY) -> SyncResult:
    cache = InformerCache.of(FrozenMap({} if obj is None else {KEY: CachedObject(obj, 7)}))
    around = ProcessEnvironment(View(("Pod", "Node"), (cache, InformerCache()), now), machine)
    controller = kubelet_controller("n1")
    stepped = reconcile_queued_key(
        controller, Process("kubelet-n1", controller.start, queue=(key,)), around
    )
    seen, writes = list(stepped.observed), []
    while stepped.process.running:
        writes.append(stepped.process.running[0].request)
        around = evolve(around, machine=stepped.machine)
        stepped = resume_with_response(stepped.process, around, 0, Response())
        seen.extend(stepped.observed)
    noted = tuple(each for each in seen if isinstance(each, PodStarted | PodStopped | PodRejected))
    return SyncResult(stepped.machine, noted, tuple(writes), stepped.process)


def machine_running(obj: Pod) -> Machine:
    return sync_pod(obj, MACHINE, 0).machine


def test_a_pod_is_started_and_reported_running():
    done = sync_pod(pod(), MACHINE, 5)
    assert done.observed == (PodStarted("n1", KEY, "uid-0001"),)
    status = done.writes[0].obj.status
    assert (status.phase, status.ready, status.start_time) == ("Running", True, 5)
    assert status.pod_ip


def test_pod_with_a_readiness_probe_starts_not_ready():
    done = sync_pod(pod(probe=Probe()), MACHINE, 5)
    assert not done.writes[0].obj.status.ready


def test_a_container_of_a_bad_image_is_not_ready():
    done = sync_pod(pod(image="web:bad"), MACHINE, 5)
    assert not done.writes[0].obj.status.ready


def test_unchanged_status_is_not_reported_again():
    done = sync_pod(pod(), MACHINE, 5)
    reported = evolve(pod(), status=done.writes[0].obj.status)
    assert sync_pod(reported, done.machine, 6).writes == ()


def test_pod_that_does_not_fit_is_rejected_permanently():
    done = sync_pod(pod(cpu=9000), MACHINE, 5)
    assert done.observed == (PodRejected("n1", KEY, "uid-0001", "OutOfcpu"),)
    status = done.writes[0].obj.status
    assert (status.phase, status.reason) == ("Failed", "OutOfcpu")
    failed = evolve(pod(cpu=9000), status=status)
    assert sync_pod(failed, done.machine, 6).writes == ()


def test_pods_that_are_still_stopping_count_against_the_node():
    machine = machine_running(evolve(pod(cpu=1500), metadata=ObjectMeta("web-1", uid="uid-0001")))
    sandbox = machine.pods["uid-0001"]
    machine = machine.with_pod(evolve(sandbox, state="stopping", key="default/other"))
    late = evolve(pod(cpu=1500), metadata=ObjectMeta("web-1", uid="uid-0002"))
    assert isinstance(sync_pod(late, machine, 5).observed[0], PodRejected)


def test_termination_waits_for_the_containers_then_confirms_by_uid():
    machine = machine_running(pod())
    going = pod(deletion_timestamp=30)
    reported = sync_pod(going, machine, 5)
    assert reported.machine.pods["uid-0001"].state == "stopping"
    assert not any(isinstance(write, Delete) for write in reported.writes)
    sandbox = evolve(reported.machine.pods["uid-0001"], state="stopped")
    done = sync_pod(going, reported.machine.with_pod(sandbox), 9)
    last_report, removal = done.writes
    assert last_report.obj.status.phase == "Failed"
    assert not last_report.obj.status.ready
    assert removal == Delete("Pod", KEY, uid="uid-0001", grace_period_seconds=0)
    assert done.machine.pods == FrozenMap()


def test_at_the_end_of_the_grace_period_containers_are_killed():
    done = sync_pod(pod(deletion_timestamp=30), machine_running(pod()), 30)
    assert isinstance(done.observed[0], PodStopped)
    last_report, removal = done.writes
    assert last_report.obj.status.container_statuses[0].state.terminated.exit_code == 137
    assert isinstance(removal, Delete)


def test_a_pod_whose_object_is_gone_is_stopped():
    done = sync_pod(None, machine_running(pod()), 5)
    assert done.machine.pods == FrozenMap()
    assert isinstance(done.observed[0], PodStopped)


def test_pod_with_the_same_name_and_a_new_uid_is_a_new_pod():
    second = evolve(pod(), metadata=ObjectMeta("web-1", uid="uid-0002"))
    done = sync_pod(second, machine_running(pod()), 5)
    assert list(done.machine.pods) == ["uid-0002"]


def test_a_pod_that_ran_before_the_node_lost_power_is_started_again():
    known = sync_pod(pod(), MACHINE, 1).writes[0].obj
    done = sync_pod(known, MACHINE, 50)
    assert isinstance(done.writes[0], UpdateStatus)
    assert done.writes[0].obj.status.restart_count == 1


def test_heartbeat_renews_the_lease_and_registers_a_missing_node():
    done = sync_pod(None, MACHINE, 20, HEARTBEAT_QUEUE_KEY)
    lease, node = done.writes
    assert lease.obj.spec.renew_time == 20
    assert node.obj == MACHINE.node
    assert done.process.later == ((30, HEARTBEAT_QUEUE_KEY),)


def test_restart_count_comes_from_the_node_not_the_stale_cache() -> None:
    """The cache may be behind: the machine knows best."""
    held = pod(finalizers=("example.com/count",), deletion_timestamp=30)
    box = machine_running(pod()).pods["uid-0001"]
    runs = tuple(evolve(run, restarts=2) for run in box.containers)
    machine = MACHINE.with_pod(evolve(box, containers=runs, state="stopped"))
    reported, gone = sync_pod(held, machine, 10).writes
    (container,) = reported.obj.status.container_statuses
    assert (reported.obj.status.phase, container.restart_count) == ("Failed", 2)
    assert container.state.terminated.exit_code == 143
    assert gone.uid == "uid-0001"
