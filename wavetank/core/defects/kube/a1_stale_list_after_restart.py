"""A1: a restarted kubelet lists from a lagging API server, and runs a stale pod."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap

DB = Pod(ObjectMeta("db"), PodSpec((Container("db", "db:1"),), node_name="n1"))

DEFECT = Anomaly(
    id="A1",
    name="stale-list-after-restart",
    title="A restarted kubelet lists pods from a lagging API server, and starts a pod that now "
    "runs on another node.",
    source="kubernetes/kubernetes issue 59848",
    model="kube",
    breaks=("pod_name_runs_on_at_most_one_node",),
    holds=("list_returns_consistent_snapshot", "watch_cache_matches_etcd_history"),
    faults="a stalled API server, and a kubelet that restarts and connects to it",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(DB,),
        edits=(evolve(DB, spec=evolve(DB.spec, node_name="n2")),),
        faults=FrozenMap({"crash process": 4, "reconnect": 6, "stall api server": 1}),
        controllers=("disruption-controller",),
        api_servers=3,
        warm_up=2,
    ),
)
