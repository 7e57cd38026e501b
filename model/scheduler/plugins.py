"""The default plugins, as a table in their order.

Models ``apis/config/v1/default_plugins.go``. Rules of this file: one row a plugin, with the
arguments of a profile. The lambdas look a function up when they are called, so that a defect can
replace it. PrioritySort is ``queue.pop``; DefaultPreemption asks the other rows, so the scheduler
brings its PostFilter (``preempting.py``).
"""

from __future__ import annotations

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod, is_gated
from wavetank.model.apiserver.requests import Bind, Response
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.scheduler import affinity, filters, hints, scores, scoring, spread, volumes
from wavetank.model.scheduler.config import ProfileConfig
from wavetank.model.scheduler.plugin import Binding, Plugin
from wavetank.model.scheduler.refusal import Refusal, never

PREEMPTION, VOLUME_BINDING = "DefaultPreemption", "VolumeBinding"

LOOK_AROUND = ("VolumeRestrictions", "PodTopologySpread", "InterPodAffinity")
"""Those whose PreFilter counts the pods of all nodes."""


def default_binder(view: View, pod: Pod, node: str) -> Binding:
    """Ask the API server for the binding of this very pod."""
    answer: Response = yield Bind(key_of(pod), node, pod.metadata.uid)
    return None if answer.ok else Refusal((f"{answer.reason}: {answer.message}",))


def default_plugins(args: ProfileConfig) -> tuple[Plugin, ...]:
    """Those of the current release."""
    defaults = args.default_constraints
    rows = (
        Plugin(
            "SchedulingGates",
            pre_enqueue=lambda pod: never("waiting for its gates") if is_gated(pod) else None,
        ),
        Plugin(
            "NodeUnschedulable",
            filter=lambda *seen: filters.node_unschedulable(*seen),
            hint=lambda pod, event: hints.a_node_opens(
                pod, event, filters.node_unschedulable, None
            ),
        ),
        Plugin(
            "NodeName",
            pre_filter=lambda pod, _: pod.spec.node_name or None,
            filter=lambda *seen: filters.node_name(*seen),
        ),
        Plugin(
            "TaintToleration",
            filter=lambda *seen: filters.taint_toleration(*seen),
            score=lambda pod, nodes, _: scoring.taint_toleration_scores(pod, nodes),
            normalize=lambda raw: scores.normalized(raw, reverse=True),
            weight=3,
            hint=lambda pod, event: hints.a_node_opens(pod, event, filters.taint_toleration, None),
        ),
        Plugin(
            "NodeAffinity",
            pre_filter=lambda pod, _: filters.asks_for_nodes(pod, args.added_affinity),
            filter=lambda *seen: filters.node_affinity(*seen),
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
            filter=lambda *seen: filters.node_ports(*seen),
            hint=lambda *seen: hints.a_port_is_free(*seen),
        ),
        Plugin(
            "NodeResourcesFit",
            pre_filter=lambda pod, _: filters.room_wanted(pod, args.ignored_resources),
            filter=lambda *seen: filters.node_resources_fit(*seen),
            score=lambda pod, nodes, _: scoring.allocation_scores(pod, nodes, args),
            hint=lambda pod, event: hints.room_grows(
                pod, event, filters.room_wanted(pod, args.ignored_resources)
            ),
        ),
        Plugin(
            "VolumeRestrictions",
            pre_filter=lambda *seen: volumes.exclusive(*seen),
            filter=lambda *seen: volumes.volume_restrictions(*seen),
            hint=lambda *seen: hints.a_volume_is_free(*seen),
        ),
        Plugin(
            "NodeVolumeLimits",
            pre_filter=lambda *seen: volumes.to_attach(*seen),
            filter=lambda *seen: volumes.node_volume_limits(*seen),
            hint=lambda *seen: hints.a_volume_is_free(*seen),
        ),
        Plugin(
            VOLUME_BINDING,
            pre_filter=lambda *seen: volumes.storage_for(*seen),
            filter=lambda *seen: volumes.volume_binding(*seen),
            pre_bind=lambda *seen: volumes.ask_for_volumes(*seen),
            hint=lambda *seen: hints.volumes_move(*seen),
        ),
        Plugin(
            "VolumeZone",
            pre_filter=lambda *seen: volumes.zones_of(*seen),
            filter=lambda *seen: volumes.volume_zone(*seen),
            hint=lambda *seen: hints.volumes_move(*seen),
        ),
        Plugin(
            "PodTopologySpread",
            pre_filter=lambda pod, snapshot: spread.limits(pod, snapshot, defaults),
            filter=lambda *seen: spread.pod_topology_spread(*seen),
            score=lambda pod, nodes, snapshot: spread.pod_topology_spread_scores(
                pod, nodes, snapshot, defaults
            ),
            normalize=lambda raw: spread.fewer_is_better(raw),
            weight=2,
            hint=lambda *seen: hints.spread_changes(*seen),
        ),
        Plugin(
            "InterPodAffinity",
            pre_filter=lambda *seen: affinity.count(*seen),
            filter=lambda *seen: affinity.inter_pod_affinity(*seen),
            score=lambda pod, nodes, snapshot: affinity.preferred_weights(
                pod, nodes, snapshot, args.hard_pod_affinity_weight
            ),
            normalize=lambda raw: scores.stretched(raw, min(raw), max(raw)),
            weight=2,
            hint=lambda *seen: hints.neighbours_change(*seen),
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
        Plugin("DefaultBinder", bind=lambda *seen: default_binder(*seen)),
    )
    return tuple(evolve(each, is_local=each.name not in LOOK_AROUND) for each in rows)
