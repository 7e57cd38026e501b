"""A5: a slow etcd watch continues after a compaction as if it had missed nothing."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.etcd.mvcc import Store


def is_watch_compacted(cache: WatchCache, store: Store) -> bool:
    """Bug: never cancel the watch, so it continues with the remaining history."""
    return False


DEFECT = Defect(
    id="A5",
    name="watch-event-loss",
    title="An etcd watch continues after its next event was compacted, so the API server's watch "
    "cache keeps a stale object.",
    source="etcd issue 17529",
    model="kube",
    breaks=("watch_cache_matches_etcd_history", "informer_caches_converge"),
    faults="a compaction while an API server lags",
    config=KubeConfig(api_servers=3, warm_up=16),
    replaces=(
        Replacement(
            "wavetank.model.apiserver.api_server", "is_watch_compacted", is_watch_compacted
        ),
    ),
)
