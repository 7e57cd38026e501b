"""A pod's way through the queues, and through a binding cycle that fails at each of its points."""

from typing import Any

import pytest

from tests.checks.whatif.dumps import attaches, decoded, node, pods, with_disk
from tests.model.controllers.conftest import Driven
from wavetank.core.defects.kube.f11_cascade import HIGH
from wavetank.core.extensions import invariant_named
from wavetank.core.extensions.scheduler_plugins import validate_plugin
from wavetank.core.runs.run import Run
from wavetank.core.support.errors import BadInput
from wavetank.core.variants.scheduler import ONE_PER_NODE, TWO_SCHEDULERS, config_in_zones, web_pod
from wavetank.invariants.checker import Checker
from wavetank.model.api.json_mapping import Rest
from wavetank.model.assembled.kube import KUBE, kube_layer
from wavetank.model.client.lifecycle import due
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.evolve import evolve
from wavetank.model.program import ProgramError
from wavetank.model.scheduler import affinity, cache, filters, plugins, queue, volumes
from wavetank.model.scheduler.scheduler import scheduler
from wavetank.own import Plugin, Refusal, Wait

NO = Refusal(("no",))


def started(*items: Any, **points: Any) -> Driven:
    own = (validate_plugin(Plugin("Mine", **points), "mine.py:1"),) if points else ()
    driven = Driven(scheduler(plugins=own))
    driven.sees(*decoded(node("n1"), *items))
    return driven


def queues(driven: Driven) -> list[str]:
    view = driven.around.view
    return [queue.queue_of(driven.process, view, pod) for pod in view.on_node("Pod", "")]


def later(driven: Driven, seconds: int) -> None:
    driven.now += seconds
    driven.process = due(driven.process, driven.now)


def test_an_event_wakes_those_whom_it_may_help() -> None:
    driven = started(
        *pods("a", "-", cpu=5),
        *pods("b", "-", nodeSelector={"topology.kubernetes.io/zone": "b"}),
        *pods("c", "-", schedulingGates=[{"name": "quota"}]),
        *pods("d", "-", schedulerName="another"),
    )
    assert queues(driven) == ["active", "active", "gated", ""]
    assert driven.works() == []
    driven.sees(*decoded(node("n1", cpu=8)))
    assert queues(driven) == ["backoff", "unschedulable", "gated", ""]
    later(driven, 1)
    driven.sees(*decoded(node("n1", cpu=8, zone="b"), *pods("c", "-")))
    assert queues(driven) == ["active", "active", "active", ""]
    assert len(driven.works()) == 3


def test_a_pod_in_backoff_comes_after_the_active_ones() -> None:
    driven = started(*pods("db", "-", cpu=5, priority=9))
    driven.works()
    driven.sees(*decoded(node("n2", cpu=9), *pods("log", "-"), *pods("web", "-", priority=1)))
    assert [each.key for each in driven.works()] == [
        "default/web-0",
        "default/log-0",
        "default/db-0",
    ]


@pytest.mark.parametrize("point", ["reserve", "permit", "pre_bind", "bind"])
def test_a_failure_gives_the_room_back_and_the_backoff_doubles(point: str) -> None:
    undone, waits = [], []
    points = {point: lambda *seen: NO, "unreserve": lambda view, pod, name: undone.append(name)}
    driven = started(*pods("web", "-"), **points)
    for _ in range(6):
        assert driven.works() == [] and not driven.process.memory.assumed
        assert queues(driven) == ["backoff"]
        waits.append(driven.process.later[0][0] - driven.now)
        later(driven, waits[-1])
    assert (waits, undone) == ([1, 2, 4, 8, 10, 10], ["n1"] * 6)


def in_pairs(pod: Any, info: Any, snapshot: Any) -> Wait | None:
    return Wait(30) if len(info.pods) < 2 else None


def test_a_gang_waits_at_permit_until_it_is_whole() -> None:
    driven = started(*pods("a", "-"), permit=in_pairs)
    assert driven.works() == [] and queues(driven) == ["waiting"]
    driven.sees(*decoded(*pods("b", "-")))
    assert len(driven.works() + driven.works()) == 2


def test_who_has_waited_too_long_leaves_the_room_to_others() -> None:
    driven = started(*pods("web", "- -", cpu=3), permit=in_pairs)
    driven.works()
    assert queues(driven) == ["waiting", "unschedulable"]
    later(driven, 30)
    driven.works()
    assert queues(driven) == ["backoff", "active"]


def test_a_plugin_that_breaks_the_contract_is_told_with_its_line() -> None:
    with pytest.raises(
        BadInput, match=r"mine.py:1: .* a function with the parameters \(pod, info, snapshot\)"
    ):
        started(filter=lambda pod: None)
    with pytest.raises(ProgramError, match="filter returns True; expected None, or Refusal"):
        started(*pods("web", "-"), filter=lambda *seen: True).works()


def test_each_scheduler_binds_its_own_with_the_plugins_of_the_user() -> None:
    last = Plugin("Last", score=lambda pod, nodes, _: [0, 100], weight=9)
    own = (web_pod(name, scheduler_name=name) for name in ("batch", "default-scheduler", "nobody"))
    config = config_in_zones("ab", *own, schedulers=TWO_SCHEDULERS, warm_up=1)
    plane = kube_layer([scheduler(plugins=(last,))]).start(config)
    assert [pod.spec.node_name for pod in plane.objects("Pod")] == ["n2", "n2", ""]


PAIR = (
    HIGH,
    web_pod("a", affinity=ONE_PER_NODE),
    web_pod("b", affinity=ONE_PER_NODE, rest=Rest({"priorityClassName": "high"})),
)
DISKS = decoded(
    *with_disk("db", "n1", "zone-a"), *with_disk("log", "-", "zone-a"), attaches("n1", 1)
)


@pytest.mark.parametrize(
    ("invariant", "objects", "module", "name", "wrong"),
    [
        (
            "scheduler_pops_highest_priority_pod",
            PAIR,
            queue,
            "pop",
            lambda memory, view, keys: keys[0],
        ),
        ("scheduler_cycle_assumes_or_requeues_pod", PAIR, queue, "FLUSH_SECONDS", None),
        (
            "scheduler_cycle_assumes_or_requeues_pod",
            PAIR,
            filters,
            "taint_toleration",
            lambda *_: NO,
        ),
        (
            "scheduler_assumes_or_nominates_only_by_decision",
            PAIR,
            cache,
            "is_settled",
            lambda *_: False,
        ),
        (
            "scheduler_enqueues_only_pending_pods",
            PAIR,
            queue,
            "own_key",
            lambda _, event: (event.key,),
        ),
        (
            "scheduler_eventually_binds_or_forgets_assumed_pod",
            PAIR,
            plugins,
            "default_binder",
            lambda *_: iter(()),
        ),
        ("single_scheduler_respects_anti_affinity", PAIR, affinity, "count", lambda *_: None),
        (
            "scheduler_respects_volume_topology_and_limits",
            DISKS,
            volumes,
            "to_attach",
            lambda *_: None,
        ),
    ],
)
def test_an_invariant_notices(
    invariant: str, objects: Any, module: Any, name: str, wrong: Any, monkeypatch: Any
) -> None:
    checker = Checker.of(KUBE, [invariant_named(KUBE, invariant)])
    config = config_in_zones(
        "a", *objects, controllers=("scheduler", "persistentvolume-binder-controller")
    )

    def breaks() -> bool:
        run = Run(KUBE, config, checker)
        return bool(run.follow(KUBE.calm(run.world)) or run.settle())

    assert not breaks()
    monkeypatch.setattr(module, name, wrong)
    assert breaks()


def test_an_invariant_notices_a_second_cycle_of_an_assumed_pod(monkeypatch: Any) -> None:
    checker = Checker.of(KUBE, [invariant_named(KUBE, "scheduler_skips_already_assumed_pod")])
    action = Reconcile("scheduler")
    plane = KUBE.step(KUBE.start(config_in_zones("a", web_pod("a"))), action).world
    again = evolve(plane.processes["scheduler"], queue=("default/a",))
    plane = evolve(plane, processes=plane.processes.set("scheduler", again))

    def breaks() -> bool:
        return bool(
            checker.read(checker.start(plane)[0], plane, action, KUBE.step(plane, action))[1]
        )

    assert not breaks()
    monkeypatch.setattr(cache, "is_settled", lambda *_: True)
    assert breaks()
