"""What the calm says at the end of stories that once were called a livelock and are none.

In each, for one or two fair rounds, nothing changes but what a shape written by hand had left out:
the endpoints of a slice, the data of a ConfigMap, a cache, an event that is under way.
"""

from collections.abc import Iterable
from typing import Any

import pytest
from attrs import evolve

from tests.model.assembled.contract.models import random_worlds
from tests.paths import ROOT
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.recovery import CalmResult, run_calm_phase
from wavetank.invariants.checker import Checker
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import Scale
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action


def calm_after(config: KubeConfig, actions: Iterable[Action]) -> CalmResult[Any]:
    world = KUBE.start(config)
    for action in actions:
        world = KUBE.step(world, action).world
    return calm_of(world)


def calm_of(world: Any) -> CalmResult[Any]:
    checker = Checker.of(KUBE, invariants_for(KUBE))
    return run_calm_phase(checker, checker.start(world)[0], world)


def catching_up(*processes: str) -> list[Action]:
    return [CatchUp(process) for process in processes]


def test_the_endpoints_follow_a_round_later_than_the_pods() -> None:
    """The default world, without any fault."""
    verdict = calm_after(
        KubeConfig(),
        [
            *catching_up("deployment-controller", "replicaset-controller", "scheduler"),
            Scale("default/web", 0),
            *catching_up("deployment-controller", "kubelet-n1", "endpointslice-controller"),
            *catching_up("replicaset-controller"),
            PassTime(60),
            *catching_up("replicaset-controller", "deployment-controller"),
            *catching_up("node-lifecycle-controller", "kubelet-n3", "kubelet-n2", "kubelet-n1"),
        ],
    )
    assert (verdict.verdict, verdict.findings) == ("reached", ())


@pytest.mark.parametrize("broken", ["replicaset-controller/Pod", "kubelet-n1/Pod@n1"])
def test_a_watch_that_broke_is_made_up_for_a_round_later(broken: str) -> None:
    small = KubeConfig(nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(1),))
    story = [
        BreakWatch(broken),
        Scale("default/web", 0),
        *catching_up("deployment-controller", "kubelet-n1", "node-lifecycle-controller"),
    ]
    verdict = calm_after(small, story)
    assert (verdict.verdict, verdict.findings) == ("reached", ())


def test_nodes_that_renew_more_leases_at_once_than_a_window_holds() -> None:
    """Whoever watches them all falls out of the window each time, and lists again."""
    nodes = tuple(example_node(f"n{number}", "zone-a") for number in range(4))
    verdict = calm_after(KubeConfig(nodes=nodes, watch_window=2), [])
    assert (verdict.verdict, verdict.findings) == ("reached", ())


SET_BY_HAND = Pod(ObjectMeta("by-hand"), PodSpec((Container("main", "web:1"),), node_name="n1"))
SETTINGS = ConfigMap(ObjectMeta("settings"), data=FrozenMap({"colour": "red"}))
CONFIGS = {
    "the default": KubeConfig(),
    "no faults": KubeConfig(faults=FrozenMap()),
    "one node, one replica": KubeConfig(
        nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(1),)
    ),
    "a pod with a node set by hand": KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(web_deployment(2), SET_BY_HAND),
    ),
    "writes are refused": KubeConfig(faults=FrozenMap({"refuse write": 4})),
    "watches break": KubeConfig(faults=FrozenMap({"break watch": 6})),
    "data that is edited": KubeConfig(
        objects=(web_deployment(1), SETTINGS),
        edits=(evolve(SETTINGS, data=FrozenMap({"colour": "blue"})),),
    ),
    "the tutorial's port": build_kube_config(read_manifests([str(ROOT / "examples" / "port")]))[0],
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CONFIGS)
def test_no_world_of_the_clean_model_is_called_a_livelock(name: str) -> None:
    for world in random_worlds(KUBE, config=CONFIGS[name], seed=7, walks=3, length=40, every=20):
        verdict = calm_of(world)
        assert (verdict.verdict, verdict.findings) == ("reached", ())
