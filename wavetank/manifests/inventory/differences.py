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
from wavetank.model.api.selectors import matches
from wavetank.model.api.service import Service
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.controllers.topology_hints import has_automatic_hints

TOLERATED_SECONDS = 5
"""Times on a real cluster vary by this much anyway."""


def describe_differences(objects: Sequence[Any], config: KubeConfig) -> Iterator[str]:
    """Yield a note for each such feature of these objects."""
    for each in objects:
        if isinstance(each, Deployment | StatefulSet):
            yield from _describe_missed_requeue(each)
        if isinstance(each, StatefulSet):
            yield from _describe_early_availability(each)
        elif isinstance(each, Service):
            yield from _describe_automatic_hints(each)
    yield from describe_unpinned_classes(objects)
    yield from describe_shared_local_claims(objects, config.assumed_objects)


def _describe_missed_requeue(owner: Deployment | StatefulSet) -> Iterator[str]:
    template = owner.spec.template
    affinity = template.spec.affinity
    terms = affinity.pod_anti if affinity else ()
    if not all(matches(each.label_selector, template.labels) for each in terms):
        yield (
            f"{owner.kind} {key_of(owner)} has anti-affinity to other workloads; Kubernetes 1.34 "
            "may retry a pod that this has blocked only after 330 s"
        )


def _describe_early_availability(owner: StatefulSet) -> Iterator[str]:
    """Yield a note if a real controller may count a pod as available much later."""
    if (seconds := owner.spec.min_ready_seconds) > TOLERATED_SECONDS:
        yield (
            f"StatefulSet {key_of(owner)} may recover early; Kubernetes 1.34 can wait twice its "
            f"minReadySeconds, so allow another {seconds} s for each pod in deadlines"
        )


def _describe_automatic_hints(service: Service) -> Iterator[str]:
    """Yield a note if the Service's zone hints can differ after a change of its endpoints."""
    if has_automatic_hints(service):
        yield (
            f"the zone hints of Service {key_of(service)} are allocated again; with topology-mode "
            "Auto, Kubernetes may give a zone other endpoints, so prefer trafficDistribution"
        )
