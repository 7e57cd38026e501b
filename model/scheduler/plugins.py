"""The default scheduler plugins, in execution order.

Models ``apis/config/v1/default_plugins.go``, with one entry per plugin, configured from the
profile's arguments. The lambdas look up their function at call time, so that a defect can replace
it. PrioritySort is ``queue.pop``. DefaultPreemption calls the other plugins, so the scheduler
itself supplies its PostFilter (``preempting.py``).
"""

from __future__ import annotations

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod, is_gated
from wavetank.model.apiserver.requests import Bind, Response
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.scheduler import affinity, devices, filters, spread, volumes
from wavetank.model.scheduler import queueing_hints as hints
from wavetank.model.scheduler import score_formulas as scores
from wavetank.model.scheduler import score_plugins as scoring
from wavetank.model.scheduler.config import ProfileConfig
from wavetank.model.scheduler.plugin import Binding, Plugin
from wavetank.model.scheduler.rejection import Refusal, never

PREEMPTION, VOLUME_BINDING = "DefaultPreemption", "VolumeBinding"

LOOK_AROUND = ("VolumeRestrictions", "PodTopologySpread", "InterPodAffinity")
"""Plugins whose PreFilter counts the pods on all nodes."""


def default_binder(view: View, pod: Pod, node: str) -> Binding:
    """Bind the pod to the node through the API server, with a UID precondition."""
    response: Response = yield Bind(key_of(pod), node, pod.metadata.uid)
    return None if response.ok else Refusal((f"{response.reason}: {response.message}",))


def default_plugins(args: ProfileConfig) -> tuple[Plugin, ...]:
    """Return the default plugins of the current release."""
    defaults = args.default_constraints
    rows = (
        Plugin(
            "SchedulingGates",
            pre_enqueue=lambda pod: never("waiting for its gates") if is_gated(pod) else None,
        ),
        Plugin(
            "NodeUnschedulable",
            filter=lambda *inputs: filters.node_unschedulable(*inputs),
            hint=lambda pod, event: hints.a_node_opens(
                pod, event, filters.node_unschedulable, None
            ),
        ),
        Plugin(
            "NodeName",
            pre_filter=lambda pod, _: pod.spec.node_name or None,
            filter=lambda *inputs: filters.node_name(*inputs),
        ),
        Plugin(
            "TaintToleration",
            filter=lambda *inputs: filters.taint_toleration(*inputs),
            score=lambda pod, nodes, _: scoring.taint_toleration_scores(pod, nodes),
            normalize=lambda raw: scores.normalized(raw, reverse=True),
            weight=3,
            hint=lambda pod, event: hints.a_node_opens(pod, event, filters.taint_toleration, None),
        ),
        Plugin(
            "NodeAffinity",
            pre_filter=lambda pod, _: filters.asks_for_nodes(pod, args.added_affinity),
            filter=lambda *inputs: filters.node_affinity(*inputs),
            score=lambda pod, nodes, _: scoring.node_affinity_scores(pod, nodes, args),
            normalize=lambda raw: scores.normalized(raw),
            weight=2,
            hint=lambda pod, event: hints.a_node_opens(
                pod, event, filters.node_affinity, args.added_affinity
            ),
        ),
        Plugin(
            "NodePorts",
            pre_filter=lambda pod, _: filters.ports_wanted(pod),
            filter=lambda *inputs: filters.node_ports(*inputs),
            hint=lambda *inputs: hints.a_port_is_free(*inputs),
        ),
        Plugin(
            "NodeResourcesFit",
            pre_filter=lambda pod, _: filters.room_wanted(pod, args.ignored_resources),
            filter=lambda *inputs: filters.node_resources_fit(*inputs),
            score=lambda pod, nodes, _: scoring.allocation_scores(pod, nodes, args),
            hint=lambda pod, event: hints.room_grows(
                pod, event, filters.room_wanted(pod, args.ignored_resources)
            ),
        ),
        Plugin(
            "VolumeRestrictions",
            pre_filter=lambda *inputs: volumes.exclusive(*inputs),
            filter=lambda *inputs: volumes.volume_restrictions(*inputs),
            hint=lambda *inputs: hints.a_volume_is_free(*inputs),
        ),
        Plugin(
            "NodeVolumeLimits",
            pre_filter=lambda *inputs: volumes.to_attach(*inputs),
            filter=lambda *inputs: volumes.node_volume_limits(*inputs),
            hint=lambda *inputs: hints.a_volume_is_free(*inputs),
        ),
        Plugin(
            VOLUME_BINDING,
            pre_filter=lambda *inputs: volumes.storage_for(*inputs),
            filter=lambda *inputs: volumes.volume_binding(*inputs),
            pre_bind=lambda *inputs: volumes.ask_for_volumes(*inputs),
            hint=lambda *inputs: hints.volumes_move(*inputs),
        ),
        Plugin(
            "VolumeZone",
            pre_filter=lambda *inputs: volumes.zones_of(*inputs),
            filter=lambda *inputs: volumes.volume_zone(*inputs),
            hint=lambda *inputs: hints.volumes_move(*inputs),
        ),
        Plugin(
            "PodTopologySpread",
            pre_filter=lambda pod, snapshot: spread.limits(pod, snapshot, defaults),
            filter=lambda *inputs: spread.pod_topology_spread(*inputs),
            score=lambda pod, nodes, snapshot: spread.pod_topology_spread_scores(
                pod, nodes, snapshot, defaults
            ),
            normalize=lambda raw: spread.fewer_is_better(raw),
            weight=2,
            hint=lambda *inputs: hints.spread_changes(*inputs),
        ),
        Plugin(
            "InterPodAffinity",
            pre_filter=lambda *inputs: affinity.count(*inputs),
            filter=lambda *inputs: affinity.inter_pod_affinity(*inputs),
            score=lambda pod, nodes, snapshot: affinity.preferred_weights(
                pod, nodes, snapshot, args.hard_pod_affinity_weight
            ),
            normalize=lambda raw: scores.stretched(raw, min(raw), max(raw)),
            weight=2,
            hint=lambda *inputs: hints.neighbours_change(*inputs),
        ),
        Plugin(
            "DynamicResources",
            pre_filter=lambda *inputs: devices.claims_wanted(*inputs),
            filter=lambda *inputs: devices.dynamic_resources(*inputs),
            hint=lambda *inputs: hints.a_device_is_free(*inputs),
        ),
        Plugin(PREEMPTION),
        Plugin(
            "NodeResourcesBalancedAllocation",
            score=lambda pod, nodes, _: scoring.balanced_allocation_scores(pod, nodes, args),
        ),
        Plugin(
            "ImageLocality",
            score=lambda pod, nodes, snapshot: scoring.image_locality_scores(
                (*pod.spec.init_containers, *pod.spec.containers), nodes, snapshot
            ),
        ),
        Plugin("DefaultBinder", bind=lambda *inputs: default_binder(*inputs)),
    )
    return tuple(evolve(each, is_local=each.name not in LOOK_AROUND) for each in rows)
