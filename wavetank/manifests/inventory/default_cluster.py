"""Makes a configuration behave as a default cluster does, whatever other objects it has.

Each controller and informer adds steps to every run, so a cluster runs only the parts that its
objects can use. A part is chosen by the objects that would notice its absence, and never by those
that configure it: claims need storage, whether or not there is a StorageClass.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import evolve

from wavetank.manifests.behaviours import behaviours_in_annotations
from wavetank.manifests.inventory.assumed_storage import assume_storage
from wavetank.manifests.inventory.cascades import declares_cascades
from wavetank.manifests.inventory.workloads import representative_pod, representative_pods
from wavetank.model.api.pod import PodSpec
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.sizes import real_sizes
from wavetank.model.controllers.cordon_taint import CORDON_TAINT_CONTROLLER
from wavetank.model.scheduler.config import SchedulerConfig


def as_default_cluster(config: KubeConfig, *, with_cascades: bool = False) -> KubeConfig:
    """Return the configuration of a default cluster with the same objects.

    Loads and the needs of probes apply only ``with_cascades``. They are for a whole cluster that
    starts converged: one that is cut down or starts cold would be overloaded.
    """
    fields = default_cluster_fields(config) | real_sizes(config)
    if not with_cascades:
        fields.pop("simulates_cascades", None)
    return evolve(config, **fields)


def default_cluster_fields(
    config: KubeConfig, coming: Sequence[Any] | None = None
) -> dict[str, Any]:
    """Return the fields that have to change for a default cluster, with their new values.

    ``coming`` are objects that are about to be applied, or None before the start. A configuration
    that is complete, is imported as it is, or lists its controllers stays as it is.
    """
    if config.complete or config.is_imported or config.controllers:
        return {}
    objects = (*config.objects, *config.edits, *(config.running or ()), *(coming or ()))
    fields: dict[str, Any] = {"assumed_objects": assume_storage(config, coming)}
    if any(spread_honours_taints(pod.spec) for pod in representative_pods(objects)) or any(
        patch.mentions("nodeTaintsPolicy") for patch in config.patches
    ):
        controllers = (*config.extra_controllers, CORDON_TAINT_CONTROLLER.name)
        fields["extra_controllers"] = tuple(dict.fromkeys(controllers))
    if not config.schedulers and _is_grouped_by_service(objects):
        fields["schedulers"] = (SchedulerConfig(),)
    if declares_cascades(config, objects):
        fields["simulates_cascades"] = True
    if coming is not None and config.reads_annotations:
        annotated = behaviours_in_annotations(objects)
        if annotated.keys() - config.behaviours.keys():
            fields["behaviours"] = config.behaviours.update(annotated)
    return {name: value for name, value in fields.items() if value != getattr(config, name)}


def spread_honours_taints(spec: PodSpec) -> bool:
    """Return whether a topology spread honours taints. No other rule needs the cordon taint."""
    return any(each.node_taints_policy == "Honor" for each in spec.topology_spread_constraints)


def _is_grouped_by_service(objects: Sequence[Any]) -> bool:
    """Return whether the default spread constraints group some pods only by a Service.

    The scheduler then has to watch Services. Otherwise it infers each group from the pod.
    """
    services = [each for each in objects if each.kind == "Service" and each.spec.selector]
    return any(
        pod.metadata.namespace == service.metadata.namespace
        and matches(LabelSelector(service.spec.selector), pod.metadata.labels)
        for obj in objects
        if obj.kind in ("Pod", "Job", "CronJob") and not obj.metadata.owner_references
        for pod in filter(None, [representative_pod(obj)])
        for service in services
    )
