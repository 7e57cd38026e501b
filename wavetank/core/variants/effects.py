"""Whether a fault, a user operation or a limit can have an effect in a model, and why not.

Machines and hunts share these answers. They come from the model's rules, so a new rule needs no
change here. Only the advice in ``REQUIREMENTS`` goes by name.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any

import attrs

from wavetank.core.models import model_named
from wavetank.core.runs.run import why_not_enabled
from wavetank.core.variants.restrictions import cluster_config, fault_named, with_cluster_config
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.memory_exhaustion import LIMIT_FITS, ExhaustMemory, why_not_exhaust
from wavetank.model.cluster.programs import OfProgram
from wavetank.model.interface import Model, Row

REQUIREMENTS = {
    "exhaust_memory": "a running pod",
    "kill_pod": "a running pod",
    "reclaim_spot_nodes": "Nodes with a spot label, such as karpenter.sh/capacity-type: spot",
    "out_of_capacity": "node_pools",
    "lose_zone": "nodes with the label topology.kubernetes.io/zone",
    "lose_readiness": "a ready pod without durations",
    "reconnect": "KubeConfig(api_servers=2)",
    "stop_leader": "KubeConfig(controller_replicas=2)",
    "miss_deadline": "KubeConfig(controller_replicas=2)",
    "change_load": "an autoscaler with a CPU utilization target, and CPU requests",
    "set_behaviour": "an image in behaviours",
    "uncordon": "an earlier cordon or drain",
    "untaint_node": "an earlier taint_node",
    "rollback": "an earlier rollout of a Deployment",
    "label_node": "a workload with a nodeSelector",
    "scale": "a Deployment or StatefulSet",
    "add_node": "KubeConfig.spare_nodes",
    "patch": "KubeConfig.patches",
    "delete_matching": "KubeConfig.deletions",
}
"""What to add to a cluster in which a fault or a user operation cannot happen."""


def rules_of_fault(model: Model[Any], name: str) -> list[Row[Any]]:
    """Return the rules that share the limit of a fault. Raises ``BadInput`` if it is unknown."""
    limit = fault_named(model, name)
    return [row for row in model.rules if row.fault == limit]


def is_possible(row: Row[Any], *states: Any) -> bool:
    """Return whether a rule's action can happen in one of the states of a run.

    Faults of requests and messages are enabled only for moments, so their limit decides.
    """
    is_cluster = isinstance(control_plane_of(states[0]), ControlPlane)
    is_brief = not is_cluster or "." in row.name or issubclass(row.action, OfProgram)
    return any(row.allowed(each) and (is_brief or any(row.enabled(each))) for each in states)


def do_limits_fit(state: Any, pods: Sequence[str] = ()) -> bool:
    """Return whether memory limits keep these pods, or else all, from exhausting their nodes."""
    plane = control_plane_of(state)
    reasons = {why_not_exhaust(plane, ExhaustMemory(each)) for each in pods or plane.pods}
    return LIMIT_FITS in reasons and None not in reasons


def why_impossible(
    model: Model[Any], name: str, row: Row[Any], state: Any, target: Sequence[Any] = ()
) -> str:
    """Return why the fault or user operation ``name``, which has this rule, cannot happen.

    ``target`` has the values of the action's leading fields. The others take their first value.
    """
    if name in REQUIREMENTS and not target:
        return f"it needs {REQUIREMENTS[name]}"
    if not row.allowed(state):
        return f"the {model.name} model does not allow it in this configuration"
    fields = [each.name for each in attrs.fields(row.action)]  # type: ignore[arg-type]
    action: Any = row.pick(state, [0] * len(fields))
    if action is not None:
        action = attrs.evolve(action, **dict(zip(fields, target, strict=False)))
        if reason := why_not_enabled(model, state, action):
            return reason
    return "it needs a target that this cluster lacks"


def describe_unused_limits(model: Model[Any], config: Any, names: Collection[str]) -> Iterator[str]:
    """Yield a warning for each of these fields of ``config.raft`` that allows no action.

    Such a field allows an action of the ``raft`` model, which this model leaves out.
    """
    group = getattr(config, "raft", None)
    if group is None or not names:
        return
    if cluster_config(config) is not None:
        config = with_cluster_config(config, warm_up=0)
    raft = model_named("raft")
    for name in sorted(names):
        value = getattr(group, name, None)
        # The checks of an operator's membership changes read this limit.
        is_read = name == "changes" and "members" in config.operator.subjects
        if not value or not isinstance(value, int) or is_read:
            continue
        try:
            without = attrs.evolve(group, **{name: type(value)()})
        except ValueError:  # a size, which cannot be 0
            continue
        actions = _allowed_actions(raft, group) - _allowed_actions(raft, without)
        if not actions:
            continue
        reduced = attrs.evolve(config, raft=without)
        if _allowed_actions(model, config) == _allowed_actions(model, reduced):
            yield (
                f"raft.{name}={value} has no effect, because the {model.name} model has no "
                f"action that it allows ({', '.join(sorted(actions))})"
            )


def _allowed_actions(model: Model[Any], config: Any) -> set[str]:
    start = model.start(config)
    return {row.name for row in model.rules if row.allowed(start)}
