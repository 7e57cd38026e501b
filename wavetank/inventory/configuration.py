"""Builds a configuration of the ``kube`` model from manifests, for check, hunt and serve."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import frozen

from wavetank.invariants.plurals import format_count
from wavetank.inventory.failing_containers import failing_images
from wavetank.inventory.installation import as_created, as_installed, is_created
from wavetank.inventory.kinds import RUN, unlooked, unseen_workloads
from wavetank.inventory.nodes import nodes_of, nodes_remark, schedulers_for
from wavetank.inventory.placeholders import granted, made_up_classes, made_up_pod_classes, next_of
from wavetank.inventory.workloads import about, workloads
from wavetank.manifests import Manifests, read_manifests
from wavetank.manifests.spec_changes import generate_versions
from wavetank.model.cluster.config import KubeConfig
from wavetank.support.errors import BadInput

PODS_MAX = 3_000
"""The most pods that are simulated. The cost of a step grows with the size of the state."""


def config_of(manifests: Manifests) -> tuple[KubeConfig, bool]:
    """Return the configuration for the manifests, and whether its nodes are generated."""
    nodes = nodes_of(manifests)
    scaled = {about(each.template_of): each.as_scaled for each in workloads(manifests)}
    objects = [as_created(scaled.get(about(o), o)) for o in filter(is_created, manifests.objects)]
    objects.sort(key=lambda obj: (obj.kind == "Pod", obj.kind == "ReplicaSet"))
    images = sorted(
        {
            container.image
            for kind in ("Deployment", "StatefulSet", "DaemonSet")
            for workload in manifests.of_kind(kind)
            for container in workload.spec.template.spec.containers
        }
    )
    new = tuple(map(next_of, images))
    bad = tuple(f"{image}-bad" for image in images)
    config = KubeConfig(
        schedulers=schedulers_for(manifests),
        nodes=nodes,
        objects=(*made_up_pod_classes(manifests), *objects, *made_up_classes(manifests)),
        edits=tuple(generate_versions(manifests.objects)),
        images=(*new, *bad, *images),
        bad_images=(*bad, *sorted(failing_images(manifests))),
        granted=granted(manifests.objects),
    )
    return config, not manifests.of_kind("Node")


@frozen
class ManifestWorld:
    """A ``kube`` configuration built from manifests.

    ``made_up`` and ``left_out`` are messages about what was generated and what is not simulated.
    """

    config: KubeConfig
    made_up: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()


def world_of(paths: Sequence[str]) -> ManifestWorld:
    """Read manifests and build their configuration.

    Raises ``BadInput`` for invalid manifests, and for more pods than can be simulated.
    """
    manifests = as_installed(read_manifests(paths))
    config, made_up = config_of(manifests)
    why = too_many_pods(manifests)
    if why:
        raise BadInput(f"{', '.join(paths)}: {why}")
    unseen = unseen_workloads(manifests, RUN)
    unknown = sorted(f"{kind} ({number})" for kind, number in manifests.skipped.items())
    only = unlooked(manifests)
    return ManifestWorld(
        config,
        made_up=(nodes_remark(config.nodes),) if made_up else (),
        left_out=(
            *((not_run_remark(unseen),) if unseen else ()),
            *((_unknown_remark(unknown),) if unknown else ()),
            *((f"nothing in it is run: {only}",) if only else ()),
        ),
    )


def not_run_remark(unseen: Sequence[str]) -> str:
    """Return the message for workload kinds that the model has no controller for."""
    return f"not run, the model has no controller for these kinds: {', '.join(unseen)}"


def _unknown_remark(unknown: Sequence[str]) -> str:
    return f"not run, the model does not know these kinds: {', '.join(unknown)}"


def too_many_pods(manifests: Manifests) -> str:
    """Return a message if the manifests want more pods than are simulated, else ""."""
    pods = sum(each.replicas for each in workloads(manifests) if each.kind in RUN)
    if pods > PODS_MAX:
        return (
            f"{format_count(pods, 'pod')} are asked for, "
            f"and at most {PODS_MAX:,} are run: nothing was "
            "hunted; lower the replicas to see how the controllers get on"
        )
    return ""
