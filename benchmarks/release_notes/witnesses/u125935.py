"""A pod is deleted while an init container between its two sidecars runs."""

from tests.core.defects.upstream.batch_support import Run, pod
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    sidecar = {"image": "web:1", "restartPolicy": "Always"}
    inits = [
        {"name": "first", **sidecar},
        {"name": "setup", "image": "setup:1"},
        {"name": "last", **sidecar},
    ]
    web = pod("web", initContainers=inits, terminationGracePeriodSeconds=300)
    run = Run(
        web,
        nodes=1,
        controllers=("scheduler",),
        behaviours=FrozenMap({"web:1": Behaviour(), "setup:1": Behaviour(ends_after=500)}),
    )
    run.rounds(2)
    run.do(DeletePod("default/web"))
    run.rounds(6)
    if run.get("Pod", "default/web") is not None:
        return "the sidecar still runs a minute after the deletion"
    return None
