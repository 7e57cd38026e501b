"""The features of an object for which the model is kinder than Kubernetes.

``check``, ``hunt`` and the summary of a test name all of these. Each has an entry in
``stateful/differences/``.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.manifests.inventory.assumed_storage import (
    describe_shared_local_claims,
    describe_unpinned_classes,
)
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import Service
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.controllers.topology_hints import has_automatic_hints


def describe_differences(objects: Sequence[Any], config: KubeConfig) -> Iterator[str]:
    """Yield a note for each such feature of these objects."""
    for each in objects:
        if isinstance(each, Service):
            yield from _describe_automatic_hints(each)
    yield from describe_unpinned_classes(objects)
    yield from describe_shared_local_claims(objects, config.assumed_objects)


def _describe_automatic_hints(service: Service) -> Iterator[str]:
    """Yield a note if the Service's zone hints can differ after a change of its endpoints."""
    if has_automatic_hints(service):
        yield (
            f"the zone hints of Service {key_of(service)} are allocated again; with topology-mode "
            "Auto, Kubernetes may give a zone other endpoints, so prefer trafficDistribution"
        )
