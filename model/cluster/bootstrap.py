"""What can keep a cluster from starting although it would keep running (``bootstrap_until``)."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object, string_field
from wavetank.model.api.webhooks import MutatingWebhookConfiguration, ValidatingWebhookConfiguration
from wavetank.model.apiserver.admission.simulated_webhooks import (
    BEHAVIOUR_ANNOTATION_PREFIX,
    IN_CLUSTER,
)
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig


def _in_cluster_webhooks(config: KubeConfig) -> Iterator[UntypedFields]:
    for obj in config.objects:
        if isinstance(obj, MutatingWebhookConfiguration | ValidatingWebhookConfiguration):
            for _, hook in enumerate_list_field(obj.rest, "webhooks"):
                key = BEHAVIOUR_ANNOTATION_PREFIX + string_field(hook, "name")
                if obj.metadata.annotations.get(key) == IN_CLUSTER:
                    yield hook


def in_cluster_webhook_names(config: KubeConfig) -> tuple[str, ...]:
    """Return the names of the initial admission webhooks that pods of the cluster serve."""
    return tuple(string_field(hook, "name") for hook in _in_cluster_webhooks(config))


def may_need_bootstrap(config: KubeConfig) -> bool:
    """Return whether pods may wait for each other, through a webhook, a quorum or a cascade."""
    return bool(config.quorums or config.simulates_cascades or in_cluster_webhook_names(config))


def are_webhooks_served(plane: ControlPlane) -> bool:
    """Return whether each in-cluster webhook that fails closed has a ready endpoint."""
    served = {
        (each.metadata.namespace, each.metadata.labels.get(SERVICE_NAME_LABEL))
        for each in plane.stored_objects(EndpointSlice.kind)
        if any(endpoint.ready for endpoint in each.endpoints)
    }
    return all(
        (service.get("namespace"), service.get("name")) in served
        for hook in _in_cluster_webhooks(plane.config)
        if hook.get("failurePolicy") != "Ignore"
        for service in (nested_object(hook, "clientConfig", "service"),)
    )
