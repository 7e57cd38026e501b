"""A sidecar exits in a pod with the restart policy Never or OnFailure."""

from benchmarks.release_notes.development.witnesses.support import Cluster, sidecar
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    behaviours = FrozenMap(
        {"web:1": Behaviour(ends_after=500), "proxy:1": Behaviour(ends_after=25, exit_code=1)}
    )
    run = Cluster(
        pod("a", initContainers=[sidecar()], restartPolicy="Never"), behaviours=behaviours
    )
    run.rounds(5)
    if not run.pod("a").status.init_container_statuses[0].restart_count:
        return (
            "the API server rejects a restarted sidecar's status unless the pod's policy is Always"
        )
    return None
