"""A pod's way through the queues, and through a binding cycle that fails at each of its points."""

from typing import Any

import pytest

from tests.checks.whatif.dumps import csi_node, decode_items, node, pods, with_disk
from tests.model.controllers.conftest import ControllerDriver
from wavetank import Plugin, Refusal, Wait
from wavetank.core.defects.kube.f11_cascade import HIGH
from wavetank.core.errors import BadInput
from wavetank.core.extensions import lookup_invariant
from wavetank.core.extensions.scheduler_plugins import validate_plugin
from wavetank.core.runs.run import Run
from wavetank.core.variants.scheduler import ONE_PER_NODE, TWO_SCHEDULERS, config_in_zones, web_pod
from wavetank.invariants.checker import Checker
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.assembled.kube import KUBE, kube_model
from wavetank.model.client.lifecycle import enqueue_due_keys
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.evolve import evolve
from wavetank.model.program import ProgramError
from wavetank.model.scheduler import affinity, cache, filters, plugins, queue, volumes
from wavetank.model.scheduler.scheduler import build_scheduler

NO = Refusal(("no",))


def start_scheduler(*items: Any, **points: Any) -> ControllerDriver:
    own = (validate_plugin(Plugin("Mine", **points), "mine.py:1"),) if points else ()
    driven = ControllerDriver(build_scheduler(plugins=own))
    driven.sees(*decode_items(node("n1"), *items))
    return driven


def pod_queue_names(driven: ControllerDriver) -> list[str]:
    view = driven.around.view
    return [queue.pod_queue_state(driven.process, view, pod) for pod in view.on_node("Pod", "")]


def advance_clock(driven: ControllerDriver, seconds: int) -> None:
    driven.now += seconds
    driven.process = enqueue_due_keys(driven.process, driven.now)


def test_cluster_event_requeues_the_pods_it_may_make_schedulable() -> None:
    driven = start_scheduler(
        *pods("a", "-", cpu=5),
        *pods("b", "-", nodeSelector={"topology.kubernetes.io/zone": "b"}),
        *pods("c", "-", schedulingGates=[{"name": "quota"}]),
        *pods("d", "-", schedulerName="another"),
    )
    assert pod_queue_names(driven) == ["active", "active", "gated", ""]
    assert driven.works() == []
    driven.sees(*decode_items(node("n1", cpu=8)))
    assert pod_queue_names(driven) == ["backoff", "unschedulable", "gated", ""]
    advance_clock(driven, 1)
    driven.sees(*decode_items(node("n1", cpu=8, zone="b"), *pods("c", "-")))
    assert pod_queue_names(driven) == ["active", "active", "active", ""]
    assert len(driven.works()) == 3


def test_a_pod_in_backoff_comes_after_the_active_ones() -> None:
    driven = start_scheduler(*pods("db", "-", cpu=5, priority=9))
    driven.works()
    driven.sees(*decode_items(node("n2", cpu=9), *pods("log", "-"), *pods("web", "-", priority=1)))
    assert [each.key for each in driven.works()] == [
        "default/web-0",
        "default/log-0",
        "default/db-0",
    ]


@pytest.mark.parametrize("point", ["reserve", "permit", "pre_bind", "bind"])
def test_binding_failure_frees_capacity_and_doubles_the_backoff(point: str) -> None:
    undone, waits = [], []
    points = {point: lambda *seen: NO, "unreserve": lambda view, pod, name: undone.append(name)}
    driven = start_scheduler(*pods("web", "-"), **points)
    for _ in range(6):
        assert driven.works() == [] and not driven.process.memory.assumed
        assert pod_queue_names(driven) == ["backoff"]
        waits.append(driven.process.later[0][0] - driven.now)
        advance_clock(driven, waits[-1])
    assert (waits, undone) == ([1, 2, 4, 8, 10, 10], ["n1"] * 6)


def permit_in_pairs(pod: Any, info: Any, snapshot: Any) -> Wait | None:
    return Wait(30) if len(info.pods) < 2 else None


def test_gang_waits_at_permit_until_all_pods_arrive() -> None:
    driven = start_scheduler(*pods("a", "-"), permit=permit_in_pairs)
    assert driven.works() == [] and pod_queue_names(driven) == ["waiting"]
    driven.sees(*decode_items(*pods("b", "-")))
    assert len(driven.works() + driven.works()) == 2


def test_permit_timeout_frees_capacity_for_other_pods() -> None:
    driven = start_scheduler(*pods("web", "- -", cpu=3), permit=permit_in_pairs)
    driven.works()
    assert pod_queue_names(driven) == ["waiting", "unschedulable"]
    advance_clock(driven, 30)
    driven.works()
    assert pod_queue_names(driven) == ["backoff", "active"]


def test_plugin_contract_violation_is_reported_with_its_line() -> None:
    with pytest.raises(
        BadInput, match=r"mine.py:1: .* the scheduler calls it with \(pod, info, snapshot\)"
    ):
        start_scheduler(filter=lambda pod: None)
    with pytest.raises(ProgramError, match="filter returns True; expected None, or Refusal"):
        start_scheduler(*pods("web", "-"), filter=lambda *seen: True).works()


def test_each_scheduler_binds_its_own_pods_with_user_plugins() -> None:
    last = Plugin("Last", score=lambda pod, nodes, _: [0, 100], weight=9)
    own = (web_pod(name, scheduler_name=name) for name in ("batch", "default-scheduler", "nobody"))
    config = config_in_zones("ab", *own, schedulers=TWO_SCHEDULERS, warm_up=1)
    plane = kube_model([build_scheduler(plugins=(last,))]).start(config)
    assert [pod.spec.node_name for pod in plane.objects("Pod")] == ["n2", "n2", ""]


PAIR = (
    HIGH,
    web_pod("a", affinity=ONE_PER_NODE),
    web_pod("b", affinity=ONE_PER_NODE, rest=UntypedFields({"priorityClassName": "high"})),
)
DISKS = decode_items(
    *with_disk("db", "n1", "zone-a"), *with_disk("log", "-", "zone-a"), csi_node("n1", 1)
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("invariant", "objects", "module", "name", "wrong"),
    [
        (
            "scheduler_pops_highest_priority_pod",
            PAIR,
            queue,
            "pop_next_pod",
            lambda memory, view, keys: keys[0],
        ),
        ("scheduler_cycle_assumes_or_requeues_pod", PAIR, queue, "MAX_UNSCHEDULABLE_SECONDS", None),
        (
            "scheduler_cycle_assumes_or_requeues_pod",
            PAIR,
            filters,
            "filter_taint_toleration",
            lambda *_: NO,
        ),
        (
            "scheduler_assumes_or_nominates_only_by_decision",
            PAIR,
            cache,
            "is_bound_or_deleted",
            lambda *_: False,
        ),
        (
            "scheduler_enqueues_only_pending_pods",
            PAIR,
            queue,
            "keys_for_pod_event",
            lambda _, event: (event.key,),
        ),
        (
            "scheduler_eventually_binds_or_forgets_assumed_pod",
            PAIR,
            plugins,
            "default_binder",
            lambda *_: iter(()),
        ),
        (
            "single_scheduler_respects_anti_affinity",
            PAIR,
            affinity,
            "pre_filter_pod_affinity",
            lambda *_: None,
        ),
        (
            "scheduler_respects_volume_topology_and_limits",
            DISKS,
            volumes,
            "pre_filter_volume_limits",
            lambda *_: None,
        ),
    ],
)
def test_invariant_detects_a_scheduler_defect(
    invariant: str, objects: Any, module: Any, name: str, wrong: Any, monkeypatch: Any
) -> None:
    checker = Checker.of(KUBE, [lookup_invariant(KUBE, invariant)])
    config = config_in_zones(
        "a", *objects, controllers=("scheduler", "persistentvolume-binder-controller")
    )

    def breaks() -> bool:
        run = Run(KUBE, config, checker)
        return bool(run.follow(KUBE.recovery(run.state)) or run.settle())

    assert not breaks()
    monkeypatch.setattr(module, name, wrong)
    assert breaks()


def test_invariant_detects_a_second_cycle_of_an_assumed_pod(monkeypatch: Any) -> None:
    checker = Checker.of(KUBE, [lookup_invariant(KUBE, "scheduler_skips_already_assumed_pod")])
    action = Reconcile("scheduler")
    plane = KUBE.step(KUBE.start(config_in_zones("a", web_pod("a"))), action).state
    again = evolve(plane.processes["scheduler"], queue=("default/a",))
    plane = evolve(plane, processes=plane.processes.set("scheduler", again))

    def breaks() -> bool:
        return bool(
            checker.read(checker.start(plane)[0], plane, action, KUBE.step(plane, action))[1]
        )

    assert not breaks()
    monkeypatch.setattr(cache, "is_bound_or_deleted", lambda *_: True)
    assert breaks()
