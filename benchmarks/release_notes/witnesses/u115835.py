"""A container with a long preStop hook ignores SIGTERM."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    main = {"name": "main", "image": "web:1", "lifecycle": {"preStop": {"sleep": {"seconds": 50}}}}
    web = pod("web", containers=[main], terminationGracePeriodSeconds=60)
    run = Run(
        web,
        nodes=1,
        controllers=("scheduler",),
        behaviours=FrozenMap({"web:1": Behaviour(stops_in=None)}),
    )
    run.rounds(2)
    run.do(DeletePod("default/web"))
    run.rounds(9)
    if run.get("Pod", "default/web") is not None:
        return "the pod runs 30 seconds after its grace period"
    return None
