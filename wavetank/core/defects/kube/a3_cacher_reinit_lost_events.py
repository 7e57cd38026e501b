"""A3: a watch outlives a reinitialized watch cache, and misses the events in between."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.apiserver.watch_cache import EventWindow, WatchCacheEvent
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.controller_registry import ControllerRegistry


def close_watches(cast: ControllerRegistry, plane: ControlPlane, process: str) -> ControlPlane:
    """Bug: close no watch, as if all had registered after the existing ones were terminated."""
    return plane


def append_to_window(
    window: EventWindow | None, since: int, change: WatchCacheEvent, capacity: int
) -> EventWindow:
    """Bug: append a change to the window without checking the position from which a watch
    resumes.
    """
    changes = () if window is None else window.changes
    return EventWindow((*changes, change)[-capacity:])


CONFIG = KubeConfig()

DEFECT = Defect(
    id="A3",
    name="cacher-reinit-lost-events",
    title="An API server reinitializes its watch cache, and an open watch misses the events in "
    "between.",
    source="kubernetes/kubernetes issue 116122, pull request 116172",
    model="kube",
    breaks=(
        "watch_delivers_each_change_once_in_order",
        "informer_caches_converge",
        "replicaset_converges_to_desired_replicas",
    ),
    faults="an API server that relists from etcd",
    config=evolve(CONFIG, faults=CONFIG.faults.set("reconnect", 0)),
    replaces=(
        Replacement("wavetank.model.cluster.servers", "_close_watches", close_watches),
        Replacement("wavetank.model.apiserver.watch_cache", "_append_to_window", append_to_window),
    ),
)
