"""Builds a configuration of the ``kube`` model from manifests, for check, hunt and serve."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence

from attrs import field

from wavetank.core.errors import BadInput
from wavetank.invariants.plurals import format_count
from wavetank.manifests import Manifests
from wavetank.manifests.gated_fields import controller_gates
from wavetank.manifests.inventory.attachments import mark_if_unattached
from wavetank.manifests.inventory.default_cluster import spread_honours_taints
from wavetank.manifests.inventory.devices import simulation_dra_objects
from wavetank.manifests.inventory.failing_containers import failing_images
from wavetank.manifests.inventory.initial_objects import (
    as_initial_object,
    is_initial_object,
    without_finished_and_hooks,
)
from wavetank.manifests.inventory.kinds import (
    SIMULATED_KINDS,
    describe_unchecked_input,
    list_skipped_workloads,
)
from wavetank.manifests.inventory.nodes import (
    build_scheduler_configs,
    describe_generated_nodes,
    get_or_generate_nodes,
)
from wavetank.manifests.inventory.placeholders import (
    find_external_dependencies,
    generate_pod_classes,
    generate_storage_classes,
    next_rollout_image,
)
from wavetank.manifests.inventory.workloads import (
    all_pod_sources,
    kind_and_key_of,
    top_level_workloads,
)
from wavetank.manifests.inventory.zone_nodes import with_second_nodes
from wavetank.manifests.located_yaml import LocatedValue
from wavetank.manifests.origins import record_origins
from wavetank.manifests.repository.one_cluster import read_rendered
from wavetank.manifests.spec_changes import generate_spec_variants
from wavetank.manifests.written import source_documents
from wavetank.model.api.custom_resources import CustomKind, CustomResource
from wavetank.model.api.devices import DRA_KINDS
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.load import cpu_load
from wavetank.model.controllers.cordon_taint import CORDON_TAINT_CONTROLLER
from wavetank.model.evolve import evolve
from wavetank.model.services.gateway import ROUTE_KINDS
from wavetank.model.values import frozen

MAX_SIMULATED_PODS = 3_000
"""The most pods that are simulated. The cost of a step grows with the size of the state."""

_UNKNOWN_FIELDS = "not simulated: fields that the model lacks, and that can change the result"

_BACKEND_REF_FIELDS = ("group", "kind", "namespace", "name", "port", "weight")


def build_kube_config(manifests: Manifests, *, for_solver: bool = True) -> tuple[KubeConfig, bool]:
    """Return the configuration for the manifests, and whether its nodes are generated.

    ``for_solver``: see ``get_or_generate_nodes``.
    """
    nodes = get_or_generate_nodes(manifests, for_solver=for_solver)
    if not manifests.of_kind("Node"):
        nodes = with_second_nodes(manifests, nodes)
    scaled = {
        kind_and_key_of(each.template_of): each.as_scaled for each in top_level_workloads(manifests)
    }
    objects = [
        as_initial_object(scaled.get(kind_and_key_of(o), o))
        for o in filter(is_initial_object, manifests.objects)
        if o.kind not in DRA_KINDS
    ]
    objects += map(as_initial_object, simulation_dra_objects(manifests, nodes))
    # Owners come first: ReplicaSets after the other kinds, and Pods last.
    objects.sort(key=lambda obj: (obj.kind == "Pod", obj.kind == "ReplicaSet"))
    objects = [*generate_pod_classes(manifests), *objects, *generate_storage_classes(manifests)]
    images = sorted(
        {
            container.image
            for kind in ("Deployment", "StatefulSet", "DaemonSet")
            for workload in manifests.of_kind(kind)
            for container in workload.spec.template.spec.containers
        }
    )
    new_images = tuple(map(next_rollout_image, images))
    bad = tuple(f"{image}-bad" for image in images)
    config = KubeConfig(
        schedulers=build_scheduler_configs(manifests),
        nodes=nodes,
        objects=tuple(mark_if_unattached(manifests, each) for each in objects),
        edits=tuple(generate_spec_variants(manifests.objects)),
        images=(*new_images, *bad, *images),
        bad_images=(*bad, *sorted(failing_images(manifests))),
        extra_controllers=(CORDON_TAINT_CONTROLLER.name,)
        if any(spread_honours_taints(each.spec) for each in all_pod_sources(manifests))
        else (),
        granted=find_external_dependencies(manifests.objects),
        has_generated_nodes=not manifests.of_kind("Node") and any(map(cpu_load, objects)),
        feature_gates=controller_gates(manifests.objects),
    )
    record_origins(config.objects, manifests)
    return config, not manifests.of_kind("Node")


@frozen
class ManifestModel:
    """A ``kube`` configuration built from manifests.

    ``made_up`` and ``left_out`` are messages about what was generated and what is not simulated.
    ``sources`` has the document of each object, by kind and key. ``manifests`` are what was read.
    """

    config: KubeConfig
    made_up: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()
    sources: Mapping[str, LocatedValue | None] = field(factory=dict, eq=False, repr=False)
    manifests: Manifests = field(default=Manifests(()), eq=False, repr=False, kw_only=True)


def load_manifest_model(
    paths: Sequence[str], read: Callable[[Sequence[str]], Manifests] | None = None
) -> ManifestModel:
    """Read manifests and build their configuration. ``read`` replaces the reader.

    Raises ``BadInput`` for invalid manifests, and for more pods than can be simulated.
    """
    manifests = without_finished_and_hooks(read_rendered(paths)) if read is None else read(paths)
    config, has_generated_nodes = build_kube_config(manifests, for_solver=False)
    why = describe_excess_pods(manifests)
    if why:
        raise BadInput(f"{', '.join(paths)}: {why}")
    skipped_workloads = list_skipped_workloads(manifests, SIMULATED_KINDS)
    unknown = sorted(f"{kind} ({number})" for kind, number in manifests.skipped.items())
    unchecked = describe_unchecked_input(manifests)
    has_doubts = any(each.newer_field and each.fix for each in manifests.unread)
    return ManifestModel(
        evolve(config, routes=tuple(_gateway_routes(manifests))),
        sources=source_documents(manifests),
        manifests=manifests,
        made_up=(describe_generated_nodes(config.nodes),) if has_generated_nodes else (),
        left_out=(
            *((describe_unsimulated_kinds(skipped_workloads),) if skipped_workloads else ()),
            *((_UNKNOWN_FIELDS,) if has_doubts else ()),
            *((_describe_unknown_kinds(unknown),) if unknown else ()),
            *(
                (f"the input has only kinds that are not simulated: {unchecked}",)
                if unchecked
                else ()
            ),
        ),
    )


def _gateway_routes(manifests: Manifests) -> Iterator[CustomResource]:
    """Yield the routes with only their backends. Their filters may hold secrets."""
    for route in manifests.resources:
        if route.qualified_kind in ROUTE_KINDS:
            backends = [
                {name: route.get(f"{path}.{name}") for name in _BACKEND_REF_FIELDS}
                for rule in route.items("spec.rules")
                for path in route.items(f"{rule}.backendRefs")
            ]
            kind = CustomKind(route.data["apiVersion"], route.kind)
            spec = {"rules": [{"backendRefs": backends}]}
            yield kind.new(route.name, spec, namespace=route.namespace)


def describe_unsimulated_kinds(unseen: Sequence[str]) -> str:
    """Return the message for workload kinds that the model has no controller for."""
    return f"not simulated (the model has no controller for these kinds): {', '.join(unseen)}"


def _describe_unknown_kinds(unknown: Sequence[str]) -> str:
    return f"not simulated (unknown kinds): {', '.join(unknown)}"


def describe_excess_pods(manifests: Manifests) -> str:
    """Return a message if the manifests want more pods than are simulated, else ""."""
    pods = sum(
        each.replicas for each in top_level_workloads(manifests) if each.kind in SIMULATED_KINDS
    )
    if pods > MAX_SIMULATED_PODS:
        return (
            f"not simulated: the manifests need {format_count(pods, 'pod')}, and the limit is "
            f"{MAX_SIMULATED_PODS:,}; lower the replica counts"
        )
    return ""
