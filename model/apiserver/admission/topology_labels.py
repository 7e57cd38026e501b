"""PodTopologyLabels admission plugin: a pod gets the zone and the region of its node as labels.

Models ``plugin/pkg/admission/podtopologylabels``, which is on since Kubernetes 1.35. It applies to
a binding, and to a new pod that already names its node. The node's labels replace the pod's own.
"""

from __future__ import annotations

from wavetank.model.api.node import REGION_LABEL, ZONE_LABEL, Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.effects import GetWatchCache, Subroutine
from wavetank.model.apiserver.requests import Bind, Create, Request
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def admit_topology_labels(about: AdmissionAttributes) -> Subroutine:
    """Return a new pod with the topology labels of the node that it names, if any."""
    cache: WatchCache = yield GetWatchCache()
    return _labelled_pod(about.obj, cache)


def with_topology_labels(request: Request, cache: WatchCache) -> Request:
    """Return a typed request as the plugin changes it."""
    if isinstance(request, Bind):
        return evolve(request, labels=topology_labels_of(request.node_name, cache))
    if isinstance(request, Create) and isinstance(request.obj, Pod):
        return evolve(request, obj=_labelled_pod(request.obj, cache))
    return request


def topology_labels_of(node: str, cache: WatchCache) -> FrozenMap[str, str]:
    """Return the labels that the plugin copies. A node that the server does not know has none."""
    cached = cache.objects.get(Node.kind, FrozenMap()).get(node)
    labels = FrozenMap() if cached is None else cached.obj.metadata.labels
    return FrozenMap({key: labels[key] for key in (REGION_LABEL, ZONE_LABEL) if key in labels})


def with_labels(pod: Pod, labels: FrozenMap[str, str]) -> Pod:
    """Return the pod with these labels in addition to its own, or in their place."""
    if not labels:
        return pod
    return evolve(pod, metadata=evolve(pod.metadata, labels=pod.metadata.labels.update(labels)))


def _labelled_pod(pod: Pod, cache: WatchCache) -> Pod:
    return with_labels(pod, topology_labels_of(pod.spec.node_name, cache))
