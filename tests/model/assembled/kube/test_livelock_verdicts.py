"""The result of recovery in scenarios that resemble a livelock but are not one.

In each, for one or two fair rounds, nothing changes but what a shape written by hand had left out:
the endpoints of a slice, the data of a ConfigMap, a cache, an event that is under way.
"""

from collections.abc import Iterable
from typing import Any

import pytest
from attrs import evolve

from tests.model.assembled.contract.models import random_states
from tests.support.paths import ROOT
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.recovery import RecoveryResult, run_recovery_phase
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


def recovery_after_actions(config: KubeConfig, actions: Iterable[Action]) -> RecoveryResult[Any]:
    state = KUBE.start(config)
    for action in actions:
        state = KUBE.step(state, action).state
    return run_recovery(state)


def run_recovery(state: Any) -> RecoveryResult[Any]:
    invariants = invariants_for(KUBE)
    if len(state.objects("Node")) < len(state.machines):
        # A checker that starts here has not seen that the Node was registered and then deleted.
        invariants = [e for e in invariants if e.name != "node_with_running_kubelet_becomes_ready"]
    checker = Checker.of(KUBE, invariants)
    return run_recovery_phase(checker, checker.start(state)[0], state)


def catch_up_actions(*processes: str) -> list[Action]:
    return [CatchUp(process) for process in processes]


def test_the_endpoints_follow_a_round_later_than_the_pods() -> None:
    """The default cluster, without any fault."""
    verdict = recovery_after_actions(
        KubeConfig(),
        [
            *catch_up_actions("deployment-controller", "replicaset-controller", "scheduler"),
            Scale("default/web", 0),
            *catch_up_actions("deployment-controller", "kubelet-n1", "endpointslice-controller"),
            *catch_up_actions("replicaset-controller"),
            PassTime(60),
            *catch_up_actions("replicaset-controller", "deployment-controller"),
            *catch_up_actions(
                "node-lifecycle-controller", "kubelet-n3", "kubelet-n2", "kubelet-n1"
            ),
        ],
    )
    assert (verdict.verdict, verdict.findings) == ("reached", ())


@pytest.mark.parametrize("broken", ["replicaset-controller/Pod", "kubelet-n1/Pod@n1"])
def test_broken_watch_recovers_a_round_later(broken: str) -> None:
    small = KubeConfig(nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(1),))
    story = [
        BreakWatch(broken),
        Scale("default/web", 0),
        *catch_up_actions("deployment-controller", "kubelet-n1", "node-lifecycle-controller"),
    ]
    verdict = recovery_after_actions(small, story)
    assert (verdict.verdict, verdict.findings) == ("reached", ())


def test_lease_renewals_overflowing_the_watch_window_are_no_livelock() -> None:
    """Whoever watches them all falls out of the window each time, and lists again."""
    nodes = tuple(example_node(f"n{number}", "zone-a") for number in range(4))
    verdict = recovery_after_actions(KubeConfig(nodes=nodes, watch_window=2), [])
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


@pytest.mark.costly
@pytest.mark.parametrize("name", CONFIGS)
def test_no_state_of_the_clean_model_is_reported_as_a_livelock(name: str) -> None:
    for state in random_states(KUBE, config=CONFIGS[name], seed=7, walks=3, length=40, every=20):
        verdict = run_recovery(state)
        assert (verdict.verdict, verdict.findings) == ("reached", ())
