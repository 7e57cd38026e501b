"""An invariant detects a mutated controller function, and holds without the mutation."""

from importlib import import_module

import pytest

from wavetank.defects.bank import defect_named, put_back
from wavetank.defects.defect import Defect, Replacement
from wavetank.extensions import invariant_named, invariants_for
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.networking.service_allocation import a_service_keeps_its_address
from wavetank.invariants.kube.policy.resource_quotas import no_quota_is_overdrawn
from wavetank.model.api.meta import ObjectMeta, Unread
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.service import Service, ServiceSpec
from wavetank.model.api.wire import freeze
from wavetank.model.apiserver.requests import Create, Update
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import DEFAULT_FAULTS, web_deployment
from wavetank.model.cluster.containers import LoseReadiness
from wavetank.model.cluster.failures import Crash, RefuseWrite
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.rare_wishes import SwitchOff
from wavetank.model.cluster.users import Apply, DeleteObject, DeletePod, RollOut, Scale
from wavetank.model.cluster.work import CatchUp, Receive, Reconcile
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.references import Reference
from wavetank.model.worlds.kube import KUBE
from wavetank.runs.run import Run
from wavetank.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config, with_spec
from wavetank.variants.kube import VARIANTS


def gives(value):
    return lambda right: lambda *_, **__: value


def never_again(right):
    def sync(*given, **more):
        return evolve((yield from right(*given, **more)), requeue_after=None)

    return sync


def idles(value=None):
    """A program that asks nothing."""

    def wrong(*_):
        yield from ()
        return value

    return lambda right: wrong


def one_by_one(right):
    def wrong(uid, pods, now):
        for pod in pods:
            yield from right(uid, [evolve(pod, spec=evolve(pod.spec, containers=()))], now)

    return wrong


def stops_early(making):
    """One pod is made, and all are waited for."""
    answer = None
    while not isinstance(ask := making.send(answer), Create):
        answer = yield ask
    yield ask


def always_holds_none(right):
    return lambda found, owners: right(found, ())


CROWDED = minimal_config(
    web_deployment(5), controllers=DEPLOYMENT_CONTROLLERS, nodes=1, rare_wishes=True
)
WORLDS = {**VARIANTS, "crowded": CROWDED}

MISTAKES = {
    "no_pod_has_to_wait_for_the_flush": (
        "crowded",
        "scheduler.hints.a_pod_leaves",
        gives(False),
        DeletePod("default/web-1-1"),
    ),
    "kubelets_ask_for_a_reason": (
        "needs",
        "kubelet.static_pods.is_outdated",
        gives(True),
        PassTime(),
    ),
    "an_autoscaler_follows_its_metrics": (
        "metrics",
        "controllers.autoscaling.replicas._is_tolerated",
        gives(False),
        Crash("horizontal-pod-autoscaler"),
    ),
    "who_has_what_it_needs_starts": (
        "needs",
        "kubelet.references.in_environment",
        gives([Reference("Secret", "default/unasked")]),
        PassTime(),
    ),
    "a_restart_finds_nothing_undone": (
        "daemons",
        "client.controller.owner_key",
        gives(()),
        DeletePod("default/log-1"),
    ),
    "a_write_tells_something_new": (
        "ports",
        "api.meta.with_condition",
        lambda right: lambda told, type, status, now: right(told, type, status, 0),
        Scale("default/web", 5),
    ),
    "pods_are_made_slowly_at_first": (
        "ports",
        "controllers.expectations.create_pods",
        one_by_one,
        Scale("default/web", 5),
    ),
    "who_deletes_a_pod_waits_for_it_to_go": (
        "ports",
        "controllers.expectations._expect",
        idles(),
        Scale("default/web", 1),
    ),
    "expected_pods_are_counted_one_by_one": (
        "ports",
        "controllers.expectations._lowered",
        lambda right: lambda memory, uid, count=0, **more: right(memory, uid, 2 * count, **more),
        Scale("default/web", 5),
    ),
    "a_replica_set_is_looked_at_for_a_reason": (
        "ports",
        "controllers.replica_set._sync",
        never_again,
        Scale("default/web", 5),
    ),
    "only_pods_that_were_made_are_waited_for": (
        "ports",
        "controllers.expectations.create_pods",
        lambda right: lambda uid, pods, now: stops_early(right(uid, pods, now)),
        Scale("default/web", 5),
    ),
    "a_deletion_is_waited_for_until_it_shows": (
        "ports",
        "controllers.expectations._lowered",
        lambda right: lambda memory, uid, count=0, **_: right(memory, uid, count),
        Scale("default/web", 1),
    ),
    "a_pod_wakes_its_replica_set": (
        "rivals",
        "controllers.adoption.keys_for_orphan",
        gives(()),
        Apply("Pod default/stray"),
    ),
    "the_least_useful_pods_go_first": (
        "ports",
        "controllers.deletion_ranking.ranked",
        lambda right: lambda *given: right(*given)[::-1],
        Scale("default/web", 1),
    ),
    "who_makes_a_pod_waits_for_its_version": (
        "ports",
        "client.consistency.with_answer",
        lambda right: lambda written, *_: written,
        Scale("default/web", 5),
    ),
    "only_orphans_are_taken_in": (
        "owners",
        "controllers.adoption.orphans_of",
        lambda right: lambda view, *_: view.list("Pod", "shop"),
        DeletePod("default/b-1"),
    ),
    "a_job_tells_what_runs": (
        "cleanups",
        "controllers.job.pods.create_pods",
        idles(),
        Apply("Job default/queue"),
    ),
    "a_job_is_kept_for_its_time": (
        "cleanups",
        "controllers.job.time_to_live.seconds_to_live",
        gives(0),
        Apply("Job default/queue"),
    ),
    "a_job_leaves_nothing_behind": (
        "cleanups",
        "controllers.job.controller._uncounted_for_ever",
        gives(()),
        DeleteObject("Job default/work"),
    ),
    "only_pods_left_over_are_collected": (
        "ports",
        "controllers.pod_garbage.surplus",
        lambda right: lambda pods, most: pods,
        PassTime(),
    ),
    "no_pod_is_left_over": (
        "ports",
        "controllers.pod_garbage.remove",
        idles(False),
        SwitchOff("n1"),
    ),
    "every_namespace_has_its_account": (
        "owners",
        "api.meta.is_deleting",
        lambda right: lambda obj: obj.kind == "Namespace" or right(obj),
        DeleteObject("ServiceAccount shop/default"),
    ),
    "a_static_pod_runs_and_is_seen": (
        "needs",
        "kubelet.static_pods.told",
        lambda right: lambda pod: pod,
        PassTime(),
    ),
    "a_deployment_notes_what_it_scales_for": (
        "ports",
        "controllers.new_replica_set.sized",
        lambda right: lambda notes, _: notes,
        Scale("default/web", 5),
    ),
    "daemons_surge_within_bounds": (
        "daemons",
        "controllers.daemon_set.placing.surge",
        gives(1),
        RollOut("DaemonSet default/log", "web:2"),
    ),
    "a_budget_expects_what_workloads_ask_for": (
        "histories",
        "controllers.disruption._scale_of",
        idles(("somebody", 1)),
        Scale("default/web", 3),
    ),
    "a_dependent_keeps_the_owners_that_hold_it": (
        "owners",
        "controllers.garbage_collector._with_owners",
        always_holds_none,
        DeleteObject("ReplicaSet default/b"),
    ),
}
"""By invariant: the world, the function, what is made of it, and what somebody does."""


def broken(start: Run, action) -> list[str]:
    run = Run.resume(start)
    run.step(action)
    for _ in range(5):
        if run.follow(KUBE.calm(run.world)):
            break
    return [each.invariant.name for each in run.findings or run.settle()]


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_is_told(name: str) -> None:
    world, place, wrong, action = MISTAKES[name]
    module, _, function = f"wavetank.model.{place}".rpartition(".")
    replacement = Replacement(module, function, wrong(getattr(import_module(module), function)))
    defect = Defect(
        id="X1", name="", title="", source="", layer="kube", breaks=(), replaces=(replacement,)
    )
    start = Run(KUBE, WORLDS[world], Checker.of(KUBE, (invariant_named(KUBE, name),)))
    assert broken(start, action) == []
    with put_back(defect):
        assert broken(start, action) == [name]


def test_a_deletion_that_was_refused_and_is_waited_for_is_told(monkeypatch) -> None:
    name, process = "a_deletion_is_waited_for_until_it_shows", "replicaset-controller"
    start = Run(KUBE, WORLDS["rivals"], Checker.of(KUBE, (invariant_named(KUBE, name),)))
    start.follow((Apply("ReplicaSet default/a#2"), CatchUp("scheduler")))
    start.follow((Receive(f"{process}/ReplicaSet"), Reconcile(process)))
    assert not Run.resume(start).step(RefuseWrite(process))
    monkeypatch.setattr("wavetank.model.controllers.expectations._lowered", lambda m, *_, **__: m)
    assert (
        "still expects the deletion" in Run.resume(start).step(RefuseWrite(process))[0].evidence[0]
    )


def test_an_address_that_changes_is_told() -> None:
    was, now = (Service(ObjectMeta("web"), ServiceSpec(cluster_ip=f"10.0.0.{n}")) for n in (1, 2))
    seen = ApiEvent("updated", "Service", "default/web", "", 2, "kubectl", now, was, Update(now), 0)
    assert list(a_service_keeps_its_address(None, None, None, (seen,)))
    assert not list(a_service_keeps_its_address(None, None, None, (evolve(seen, obj=was),)))


@pytest.mark.parametrize(("had", "has", "is_told"), [(1, 2, False), (2, 3, True), (0, 2, True)])
def test_a_quota_of_two_pods_that_is_overdrawn_is_told(had: int, has: int, is_told: bool) -> None:
    was, now = (
        ResourceQuota(
            ObjectMeta("q"),
            status=Unread(freeze({"hard": {"pods": "2"}, "used": {"pods": str(n)}})),
        )
        for n in (had, has)
    )
    seen = ApiEvent(
        "updated", now.kind, "default/q", "", 2, "", now, was, Create(Pod(ObjectMeta("p"))), 0
    )
    assert bool(list(no_quota_is_overdrawn(None, None, None, (seen,)))) is is_told


@pytest.mark.parametrize(
    ("world", "actions"),
    [
        ("F4", (Crash("kubelet-n2"), LoseReadiness("default/web-2"))),
        ("H15", (Apply("Node n1"), Crash("kubelet-n1"))),
    ],
)
def test_what_is_unusual_and_right_is_no_alarm(world: str, actions) -> None:
    config = evolve(defect_named(world).config, faults=DEFAULT_FAULTS, rare_wishes=True)
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE)))
    assert not any(map(run.step, actions))
    assert not run.settle()


def test_what_holds_only_before_a_rollout_is_over_is_asked_again(monkeypatch) -> None:
    monkeypatch.setattr("wavetank.model.controllers.deployment._old_history", lambda *_: [])
    web = with_spec(web_deployment(1), revision_history_limit=0)
    names = ("rollout_completes", "replicas_converge", "the_newest_version_has_the_highest_number")
    checker = Checker.of(KUBE, [invariant_named(KUBE, name) for name in names])
    run = Run(KUBE, minimal_config(web, controllers=DEPLOYMENT_CONTROLLERS), checker)
    run.step(RollOut("default/web", "web:2"))
    assert [each.invariant.name for each in run.settle()] == [names[-1]]
