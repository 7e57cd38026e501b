"""A DaemonSet whose new pods come first, and have to be ready for a while."""

from typing import Any

from wavetank.core.extensions import invariants_for
from wavetank.core.models import layer_named, variants_of
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.users import RollOut, Scale
from wavetank.model.interface import Action

ROLLOUT = RollOut("DaemonSet default/log", "web:2")


def daemons_after(*wishes: Action) -> list[Any]:
    """The daemons' pods after two minutes; no invariant may break, then or ever."""
    layer = layer_named("kube")
    run = Run(
        layer, variants_of("kube")["update_strategies"], Checker.of(layer, invariants_for(layer))
    )
    for wish in wishes:
        run.step(wish)
    for _ in range(12):
        assert not run.follow(layer.calm(run.world))
    assert not run.settle()
    return [pod for pod in run.world.objects("Pod") if pod.metadata.name.startswith("log")]


def test_the_old_pod_goes_when_the_new_one_has_been_ready_long_enough() -> None:
    assert [pod.spec.containers[0].image for pod in daemons_after(ROLLOUT)] == ["web:2", "web:2"]


def test_a_new_pod_without_room_holds_the_update_up_and_is_no_alarm() -> None:
    pods = daemons_after(Scale("StatefulSet default/web", 5), ROLLOUT)
    assert [pod.spec.node_name for pod in pods] == ["n1", "n2", ""]
