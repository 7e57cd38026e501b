"""A pod that ignores SIGTERM uses all of its node's memory."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.cluster.config import GIB
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    behaviours = FrozenMap({"web:1": Behaviour(memory=4 * GIB, stops_in=None)})
    run = Run(
        pod("web", terminationGracePeriodSeconds=300),
        nodes=1,
        controllers=("scheduler",),
        behaviours=behaviours,
    )
    run.rounds(8)
    if run.get("Pod", "default/web").status.phase != "Failed":
        return "the pod still runs a minute after its eviction"
    return None
