"""The kubelet restarts, and then all containers beside a sidecar with a startup probe exit."""

from benchmarks.release_notes.development.witnesses.support import Cluster, sidecar
from tests.core.defects.upstream.batch_support import pod
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour


def harm() -> str | None:
    proxy = sidecar(startupProbe={"tcpSocket": {"port": 80}})
    behaviours = FrozenMap({"web:1": Behaviour(ends_after=50, exit_code=1)})
    run = Cluster(pod("a", initContainers=[proxy]), behaviours=behaviours)
    run.rounds(4)
    run.do(Crash("kubelet-n1"), Restart("kubelet-n1"))
    run.rounds(7)
    if not run.pod("a").status.container_statuses[0].restart_count:
        return "a restarted kubelet does not restart the crashed containers beside a probed sidecar"
    return None
