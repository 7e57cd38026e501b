"""A container stops responding during a long grace period."""

from tests.core.defects.upstream.nodes_support import Run, pod
from wavetank.model.api.pod import Container, Probe
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    probe = Probe(rest=FrozenMap({"httpGet": FrozenMap({"port": 8080})}))
    web = pod(
        "web",
        containers=(Container("main", "app:1", readiness_probe=probe),),
        termination_grace_period_seconds=300,
    )
    run = Run(web, behaviours=FrozenMap({"app:1": Behaviour(hangs_after=40, stops_in=None)}))
    run.rounds(3)
    assert run.pod("web").status.ready
    run.do(DeletePod("default/web"))
    run.rounds(10)
    if run.pod("web").status.ready:
        return "the terminating pod is still Ready 80 seconds after it stopped responding"
    return None
