"""What controllers make, tell and delete: each invariant on what is right and on what is not.

A monitor is told of one request and of what its sender saw.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest
from attrs import evolve

from wavetank.invariants.invariant import declared
from wavetank.invariants.kube import (
    job_policies,
    memories,
    offspring,
    schedules,
    services,
    statuses,
    versions,
    volumes,
)
from wavetank.model.api.attachment import with_attached, with_in_use
from wavetank.model.api.batch import (
    CronJob,
    CronJobSpec,
    CronJobStatus,
    Job,
    JobSpec,
    JobStatus,
    JobTemplate,
    SuccessPolicy,
    SuccessPolicyRule,
)
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet, DaemonSetSpec, DaemonSetStatus
from wavetank.model.api.kinds import owner_of, store_key_of
from wavetank.model.api.meta import Condition, ObjectMeta, key_of
from wavetank.model.api.pod import PodStatus, ResourceRequirements, with_ready
from wavetank.model.api.service import ObjectReference
from wavetank.model.api.stateful_set import (
    ClaimRetention,
    StatefulSet,
    StatefulSetSpec,
    StatefulSetStatus,
)
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    PersistentVolumeSpec,
    StorageClass,
)
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.api.wire import Rest, freeze
from wavetank.model.api.workloads import DeploymentStatus, ReplicaSet
from wavetank.model.apiserver.ranges import ADDRESSES, RangeAllocation
from wavetank.model.apiserver.requests import Create, Delete, Update, UpdateStatus
from wavetank.model.apiserver.watch_cache import Cached
from wavetank.model.client.index import Cache
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.config import KubeConfig, batch_job, example_node, web_deployment
from wavetank.model.controllers.daemon_set.nodes import new_pod as new_daemon
from wavetank.model.controllers.expectations import Expectations
from wavetank.model.controllers.job.pods import new_pod as new_worker
from wavetank.model.controllers.stateful_set.members import new_pod as new_member
from wavetank.model.evolve import evolve as changed
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES
from wavetank.model.sorts import ProcessName
from wavetank.model.worlds.fair_round import fair_round
from wavetank.model.worlds.kube import KUBE

DECLARED = {invariant.name: invariant for invariant in declared()}
KINDS = (
    "ControllerRevision",
    "CronJob",
    "DaemonSet",
    "Deployment",
    "Job",
    "Node",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "Pod",
    "ReplicaSet",
    "StatefulSet",
    "StorageClass",
)
NOW = parse_time("2026-03-29T01:05:00Z") or 0


def said_of(monitor: Any, request: Any, *shown: Any) -> list[str]:
    """What the monitor says of a request for the first of these objects; its sender sees all."""
    invariant = DECLARED[monitor.__name__]
    process = invariant.by[0]
    caches = tuple(
        Cache.of(FrozenMap({key_of(obj): Cached(obj, 1) for obj in shown if obj.kind == kind}))
        for kind in KINDS
    )
    for name in invariant.by:
        if offspring.MAKERS.get(name, (None,))[0] is type(shown[0]):
            process = name
    view = View(tuple(KINDS), caches, NOW)  # type: ignore[arg-type]
    seen = Asked(process, key_of(shown[0]), request, True, view, None)  # type: ignore[arg-type]
    return list(monitor(invariant.start, seen))


def named(obj: Any, **metadata: Any) -> Any:
    return evolve(obj, metadata=evolve(obj.metadata, **metadata))


def running(pod: Any, owner: Any, name: str, node: str = "n1", **status: Any) -> Any:
    """The pod as it runs, ready for long."""
    metadata = evolve(pod.metadata, name=name, uid=name, owner_references=(owner_of(owner),))
    told = with_ready(PodStatus(**{"phase": "Running", **status}), True, 0)
    return evolve(pod, metadata=metadata, status=told, spec=evolve(pod.spec, node_name=node))


WEB = named(web_deployment(2), uid="web")
_SPEC = WEB.spec
_CLAIMED = freeze({"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}})
SET = StatefulSet(
    ObjectMeta("db", uid="db"),
    StatefulSetSpec(2, _SPEC.selector, _SPEC.template, "db", volume_claim_templates=(_CLAIMED,)),
)
LOG = DaemonSet(ObjectMeta("log", uid="log"), DaemonSetSpec(_SPEC.selector, _SPEC.template))
JOB = named(
    batch_job(JobSpec(2, 3, completion_mode="Indexed", backoff_limit_per_index=1)), uid="job"
)
JOB = evolve(JOB, spec=evolve(JOB.spec, selector=_SPEC.selector))
MEMBER = new_member(SET, SET.spec.template, "db-v2", 0)
DAEMON = new_daemon(LOG, "v2", "n1")
WORKER = named(new_worker(JOB, 1, None), labels=_SPEC.template.labels)


@pytest.mark.parametrize(
    ("monitor", "owner", "right", "wrong", "complaint"),
    [
        (
            offspring.what_is_made_is_as_its_owner_says,
            SET,
            MEMBER,
            named(MEMBER, owner_references=()),
            "not managed by StatefulSet default/db",
        ),
        (
            offspring.what_is_made_is_as_its_owner_says,
            LOG,
            DAEMON,
            named(DAEMON, labels=FrozenMap()),
            "lacks labels",
        ),
        (
            offspring.a_stateful_pod_has_its_identity,
            SET,
            MEMBER,
            new_member(SET, SET.spec.template, "db-v2", 2),
            "none of db-0, db-1",
        ),
        (
            offspring.a_stateful_pod_has_its_identity,
            SET,
            MEMBER,
            evolve(MEMBER, spec=_SPEC.template.spec),
            "its host is not called db-0",
        ),
        (
            offspring.a_daemon_is_made_for_a_node,
            LOG,
            DAEMON,
            evolve(DAEMON, spec=_SPEC.template.spec),
            "not for one node",
        ),
        (
            offspring.a_job_pod_has_work_of_its_own,
            JOB,
            WORKER,
            new_worker(JOB, 3, None),
            "3 is no number of its",
        ),
    ],
)
def test_what_is_made_is_as_its_owner_says(
    monitor: Any, owner: Any, right: Any, wrong: Any, complaint: str
) -> None:
    assert said_of(monitor, Create(right), owner) == []
    assert complaint in said_of(monitor, Create(wrong), owner)[0]


def test_two_pods_never_work_on_one_number() -> None:
    monitor = offspring.a_job_pod_has_work_of_its_own
    busy = running(WORKER, JOB, "work-1-a")
    assert "work-1-a has number 1" in said_of(monitor, Create(WORKER), JOB, busy)[0]


def test_a_claim_goes_with_whom_its_policy_names() -> None:
    monitor = offspring.a_claim_goes_with_whom_its_policy_names
    policy = ClaimRetention(when_scaled="Delete")
    it = evolve(SET, spec=evolve(SET.spec, persistent_volume_claim_retention_policy=policy))
    kept, pods = PersistentVolumeClaim(ObjectMeta("data-db-0")), (owner_of(MEMBER),)
    assert said_of(monitor, Update(kept), it) == []
    assert said_of(monitor, Update(named(kept, name="data-db-2", owner_references=pods)), it) == []
    (sentence,) = said_of(monitor, Update(named(kept, owner_references=pods)), it)
    assert "it is given to ['Pod'], its policy says []" in sentence


def test_what_has_happened_is_not_waited_for() -> None:
    plane = KUBE.start(KubeConfig())
    assert list(memories.nobody_waits_for_what_has_happened(plane, frozenset())) == []
    name = ProcessName("replicaset-controller")
    waits = changed(plane.processes[name], memory=FrozenMap({"uid": Expectations(1, ("pod",))}))
    plane = changed(plane, processes=plane.processes.set(name, waits))
    (sentence,) = memories.nobody_waits_for_what_has_happened(plane, frozenset())
    assert "waits for 1 pods of uid to appear and 1 to go" in sentence


def test_an_address_that_no_service_has_is_lost() -> None:
    config = KubeConfig(nodes=(), objects=(), controllers=("address-repair",), gives_addresses=True)
    plane = KUBE.start(config)
    assert list(services.no_address_is_lost(plane)) == []
    given = RangeAllocation(ObjectMeta(ADDRESSES["IPv4"], ""), (5,))
    plane = changed(plane, store=plane.store.put(store_key_of(given), given))
    assert list(services.no_address_is_lost(plane)) == [
        "1 addresses are given away, and Services have 0"
    ]


def telling(owner: Any, status: Any) -> UpdateStatus:
    return UpdateStatus(evolve(owner, status=status))


def test_a_status_tells_what_there_is() -> None:
    pods = [running(MEMBER, SET, "db-0"), running(MEMBER, SET, "db-1")]
    right = StatefulSetStatus(2, 2, 2, 2, 2, "db-v2", "db-v2")
    monitor: Any = statuses.a_stateful_set_tells_what_there_is
    assert said_of(monitor, telling(SET, right), SET, *pods) == []
    wrong = evolve(right, ready_replicas=1)
    assert "ready_replicas is 1, it sees 2" in said_of(monitor, telling(SET, wrong), SET, *pods)[0]

    nodes, daemon = [example_node(f"n{n}", "a") for n in (1, 2)], running(DAEMON, LOG, "log-1")
    some = DaemonSetStatus(1, 0, 2, 1, 1, 1)
    monitor = statuses.a_daemon_set_tells_what_there_is
    assert said_of(monitor, telling(LOG, some), LOG, daemon, *nodes) == []
    found = said_of(monitor, telling(LOG, evolve(some, number_unavailable=0)), LOG, daemon, *nodes)
    assert "number_unavailable is 0, it sees 1" in found[0]

    available = Condition("Available", "False")
    monitor = statuses.a_deployment_tells_what_there_is
    assert said_of(monitor, telling(WEB, DeploymentStatus(conditions=(available,))), WEB) == []
    enough = DeploymentStatus(conditions=(Condition("Available", "True"),))
    assert "0 pods are available" in said_of(monitor, telling(WEB, enough), WEB)[0]


def cron(schedule: str, zone: str | None = None, **more: Any) -> CronJob:
    template = JobTemplate(spec=batch_job(JobSpec()).spec)
    spec = CronJobSpec(schedule, template, time_zone=zone, **more)
    return CronJob(ObjectMeta("tick", uid="tick"), spec)


def due(at: str) -> Create:
    notes = FrozenMap({schedules.SCHEDULED: f"2026-03-29T{at}:00Z"})
    return Create(Job(ObjectMeta("tick-1", annotations=notes)))


@pytest.mark.parametrize(
    ("it", "at", "complaint"),
    [
        (cron("*/5 * * * *"), "01:05", ""),
        (cron("*/5 * * * *"), "01:00", "names 2026-03-29T01:05:00Z"),
        (cron("1-59/2 * * * *"), "01:04", "names 2026-03-29T01:05:00Z"),
        (cron("0 3 * mar sun", "Europe/Berlin"), "01:00", ""),
        (cron("0 2 * * *", "Europe/Berlin"), "01:00", "names no such time"),
        (cron("0 1 28 * sun"), "01:00", ""),
        (cron("0 1 28 * *"), "01:00", "names no such time"),
        (cron("* 0 * * *", starting_deadline_seconds=60), "00:59", "60 s are the most"),
        (cron("* * * * *", suspend=True), "01:05", "suspended"),
    ],
)
def test_jobs_start_when_their_schedule_says(it: CronJob, at: str, complaint: str) -> None:
    found = said_of(schedules.a_job_starts_when_its_schedule_says, due(at), it)
    assert found == [] if not complaint else complaint in found[0]


def ended(name: str, type: str, at: int) -> Job:
    metadata = ObjectMeta(name, uid=name, owner_references=(owner_of(cron("* * * * *")),))
    return Job(metadata, JobSpec(), JobStatus((Condition(type),), at, at))


def test_a_cron_job_knows_and_keeps_its_jobs() -> None:
    old, new = ended("tick-1", "Complete", 60), ended("tick-2", "Complete", 120)
    tick = cron("* * * * *", successful_jobs_history_limit=1)
    monitor: Any = schedules.jobs_that_run_are_kept
    assert said_of(monitor, Delete("Job", key_of(old)), tick, old, new) == []
    assert "1 are kept" in said_of(monitor, Delete("Job", key_of(new)), tick, old, new)[0]
    monitor = schedules.a_cron_job_tells_of_its_jobs
    right = CronJobStatus(last_successful_time=120)
    assert said_of(monitor, telling(tick, right), tick, old, new) == []
    runs = evolve(right, active=(ObjectReference("Job", "default", "tick-2", "tick-2"),))
    assert "tick-2 runs, which has ended" in said_of(monitor, telling(tick, runs), tick, new)[0]
    other = evolve(tick, spec=evolve(tick.spec, concurrency_policy="Replace"), status=runs)
    begun = evolve(new, status=JobStatus())
    monitor = schedules.who_is_replaced_goes_first
    assert "tick-2 still runs" in said_of(monitor, Create(new), other, begun)[0]


def test_a_job_is_over_when_its_policies_say_so() -> None:
    monitor: Any = job_policies.a_job_is_over_by_its_policies
    since = JobStatus(start_time=NOW - 100)
    late = evolve(JOB, spec=evolve(JOB.spec, active_deadline_seconds=90), status=since)
    told = evolve(since, conditions=(Condition("FailureTarget", reason="DeadlineExceeded"),))
    assert said_of(monitor, telling(late, told), late) == []
    assert "it runs for 100 s, 90 are the most" in said_of(monitor, telling(late, since), late)[0]
    early = evolve(late, status=JobStatus(start_time=NOW))
    assert "DeadlineExceeded, which is not so" in said_of(monitor, telling(early, told), early)[0]
    policy = SuccessPolicy((SuccessPolicyRule("0-1", 1),))
    some = evolve(JOB, spec=evolve(JOB.spec, success_policy=policy))
    well = evolve(running(WORKER, JOB, "a"), status=PodStatus("Succeeded"))
    assert "[1] have succeeded" in said_of(monitor, telling(some, JobStatus()), some, well)[0]


def test_a_number_that_has_failed_for_good_is_left_alone() -> None:
    monitor = job_policies.a_failed_pod_is_made_again_later
    assert said_of(monitor, Create(WORKER), JOB) == []
    lost = evolve(JOB, status=JobStatus(failed_indexes="0-1"))
    assert "number 1 has failed for good" in said_of(monitor, Create(WORKER), lost)[0]


MODES = Rest({"accessModes": ("ReadWriteOnce",)})
FAST = StorageClass(ObjectMeta("fast", ""), "disks.example.com")
CLAIM = PersistentVolumeClaim(
    ObjectMeta("data", uid="claim"),
    PersistentVolumeClaimSpec(
        ResourceRequirements(FrozenMap({"storage": 5})), "", Rest({"volumeName": "b"})
    ),
)


def disk(name: str, size: int, claim: str = "", policy: str = "Retain") -> PersistentVolume:
    said = {"claimRef": FrozenMap({"uid": claim})} if claim else {}
    rest = Rest({**said, "persistentVolumeReclaimPolicy": policy})
    spec = PersistentVolumeSpec(FrozenMap({"storage": size}), "", rest)
    return PersistentVolume(ObjectMeta(name, "", uid=name), spec)


def test_volumes_fit_their_claims_and_stay_while_those_do() -> None:
    new = evolve(CLAIM, spec=evolve(CLAIM.spec, rest=Rest()))
    free = [disk("a", 4), disk("b", 6), disk("c", 8)]
    monitor: Any = volumes.a_claim_gets_a_volume_that_fits
    assert said_of(monitor, Update(disk("b", 6, "claim")), new, *free) == []
    assert "does not fit" in said_of(monitor, Update(disk("a", 4, "claim")), new, *free)[0]
    assert "though b would do" in said_of(monitor, Update(disk("c", 8, "claim")), new, *free)[0]
    monitor = volumes.a_volume_in_use_is_kept
    used, gone = disk("b", 6, "claim", "Delete"), disk("c", 6, "other", "Delete")
    assert said_of(monitor, Delete(gone.kind, "c"), gone, CLAIM) == []
    assert "its claim is there" in said_of(monitor, Delete(used.kind, "b"), used, CLAIM)[0]


def test_a_volume_is_where_its_pods_are() -> None:
    monitor = volumes.a_volume_is_where_its_pods_are
    bound = evolve(CLAIM, status=evolve(CLAIM.status, phase="Bound"))
    said = freeze([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    pod = running(evolve(MEMBER, spec=evolve(MEMBER.spec, rest=Rest({"volumes": said}))), SET, "p")
    n1, n2 = example_node("n1", "a"), example_node("n2", "a")
    there: Iterable[Any] = (pod, bound, disk("b", 6, "claim"))
    assert said_of(monitor, UpdateStatus(with_attached(n1, ["b"])), n1, n2, *there) == []
    assert "no pod there" in said_of(monitor, UpdateStatus(with_attached(n2, ["b"])), n2, *there)[0]
    other = with_attached(n2, ["b"])
    found = said_of(monitor, UpdateStatus(with_attached(n1, ["b"])), n1, other, *there)
    assert "b is on n2 still" in found[0]
    uses = with_in_use(other, ["b"])
    assert "the node uses it" in said_of(monitor, UpdateStatus(with_attached(uses, [])), uses)[0]


def test_versions_in_use_are_kept() -> None:
    monitor = versions.versions_in_use_are_kept
    old = ReplicaSet(ObjectMeta("web-1", uid="web-1", owner_references=(owner_of(WEB),)))
    keeps_none = evolve(WEB, spec=evolve(WEB.spec, revision_history_limit=0, paused=True))
    gone = Delete(old.kind, key_of(old))
    assert said_of(monitor, gone, keeps_none, evolve(old, spec=evolve(old.spec, replicas=0))) == []
    assert (
        "only 1 are as young"
        in said_of(monitor, gone, WEB, evolve(old, spec=evolve(old.spec, replicas=0)))[0]
    )
    rolling = evolve(keeps_none, spec=evolve(keeps_none.spec, paused=False))
    empty = evolve(old, spec=evolve(old.spec, replicas=0))
    assert "under way" in said_of(monitor, gone, rolling, empty)[0]
    busy = evolve(old, spec=evolve(old.spec, replicas=1))
    assert "has pods" in said_of(monitor, gone, keeps_none, busy)[0]
    revision = ControllerRevision(ObjectMeta("db-v2", owner_references=(owner_of(SET),)))
    pod = running(MEMBER, SET, "db-0")
    gone = Delete(revision.kind, key_of(revision))
    assert said_of(monitor, gone, SET, revision) == []
    assert "pod default/db-0 is of that version" in said_of(monitor, gone, SET, revision, pod)[0]


def test_times_are_told_as_the_api_writes_them() -> None:
    assert schedules.latest("0 3 * * *", "Europe/Berlin", 0, NOW) == NOW - 300
    assert format_time(NOW - 300) == "2026-03-29T01:00:00Z"


def test_what_is_due_is_missed_until_it_is_done() -> None:
    """In a world that has just begun nothing is done yet, and all is after some rounds."""
    asked = JobSpec(backoff_limit=0)
    fails = batch_job(asked, "fails")
    template = evolve(
        fails.spec.template, metadata=ObjectMeta(annotations=FrozenMap({EXIT_CODES: "1"}))
    )
    world = KubeConfig(
        nodes=(example_node("n1", "a"),),
        objects=(
            FAST,
            evolve(CLAIM, spec=evolve(CLAIM.spec, storage_class_name="fast", rest=MODES)),
            cron("* * * * *"),
            evolve(fails, spec=evolve(fails.spec, template=template)),
            LOG,
        ),
        begins="2026-03-29T01:05:00Z",
    )
    plane = KUBE.start(world)
    asks = (
        volumes.volumes_find_their_places,
        schedules.no_time_of_a_schedule_is_missed,
        job_policies.a_job_that_cannot_end_well_fails,
    )
    later = evolve(plane, clock=plane.clock + 100)
    assert [len(list(ask(later))) for ask in asks] == [1, 1, 1]
    for _ in range(8):
        plane = fair_round(KUBE, plane)
    assert [list(ask(plane)) for ask in asks] == [[], [], []]
    ask = versions.the_newest_version_has_the_highest_number
    assert list(ask(plane)) == []
    log = plane.object("DaemonSet", "default/log")
    rolled = evolve(log, spec=evolve(log.spec, template=fails.spec.template))
    rolled_out = changed(plane, store=plane.store.put(store_key_of(rolled), rolled))
    assert "is the newest version of default/log, and is not its template" in next(ask(rolled_out))
