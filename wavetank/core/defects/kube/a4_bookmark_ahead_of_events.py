"""A4: a lagging watch cache is considered fresh, and serves lists that must come from etcd."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.apiserver.options import EXACT, ListOptions
from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.controllers.read_only_client import READ_ONLY_CLIENT

CONFIG_WITH_READER = KubeConfig(
    controllers=tuple(each.name for each in (*DEFAULT_CONTROLLERS, READ_ONLY_CLIENT)),
    api_servers=2,
    faults=KubeConfig().faults.set("stall api server", 1),
)


def can_list_from_cache(options: ListOptions) -> bool:
    """Bug: serve consistent lists too, as if a progress notification had confirmed freshness."""
    return options.match != EXACT


DEFECT = Defect(
    id="A4",
    name="bookmark-ahead-of-events",
    title="An early progress notification makes an API server treat its stale watch cache as "
    "fresh, so a consistent LIST returns stale data.",
    source="etcd issue 15220, Kubernetes KEP-2340",
    model="kube",
    breaks=("list_honours_requested_resource_version",),
    faults="a stalled API server",
    config=CONFIG_WITH_READER,
    replaces=(
        Replacement("wavetank.model.apiserver.listing", "can_list_from_cache", can_list_from_cache),
    ),
)
