"""Node taints that controllers maintain, and the state in which a healthy node ends up.

Sources: Kubernetes documentation (Nodes; Node Status; Taints and Tolerations).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.invariants.ghosts import ghost, with_qualified_name
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX, NODE_LIFECYCLE_CONTROLLER
from wavetank.invariants.kube.oracle.node_taints import (
    CONDITION_TAINT_KEYS,
    CONDITION_TAINTS,
    condition_taints,
)
from wavetank.invariants.kube.oracle.public_facts import (
    has_process,
    last_delivered,
    started_processes,
    stays_off,
)
from wavetank.invariants.kube.oracle.state import ApiEvents, updated_objects
from wavetank.invariants.step_diff import depends_on
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.node import Node
from wavetank.model.apiserver.requests import Get, Update
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action

CORDON_TAINT_CONTROLLER = "cordon-taint-controller"
UNSCHEDULABLE_TAINT = "node.kubernetes.io/unschedulable"

CORDON_TAINT_ROUNDS = 24
"""Four minutes. The taint must not have to wait for the kubelet's status report, after five."""

OWNED_TAINTS = {
    NODE_LIFECYCLE_CONTROLLER: CONDITION_TAINT_KEYS,
    CORDON_TAINT_CONTROLLER: frozenset({UNSCHEDULABLE_TAINT}),
}
"""The keys of the taints that each controller adds and removes. Upstream, both are one."""


@depends_on("names", "config")
def _has_cordon_taint_controller(plane: ControlPlane) -> bool:
    is_real = NODE_LIFECYCLE_CONTROLLER in plane.config.real_components
    return is_real or has_process(plane, CORDON_TAINT_CONTROLLER)


COPIED_LABELS = ("beta.kubernetes.io/os", "beta.kubernetes.io/arch")
"""The labels that the node lifecycle controller copies from their stable forms."""


@transition(
    "kube",
    source="Kubernetes documentation: Taints and Tolerations",
    sees=(ApiEvent,),
    of=("Node",),
)
def node_controllers_change_only_own_taints(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """A controller that taints a node keeps the taints of others, its labels and its cordon.

    It adds no taint twice, and does not reset ``timeAdded`` of a taint that stays. The real one
    does reset it, when it adds a taint again from a stale cache (``AddOrUpdateTaintOnNode``).
    """
    for event, old, new in updated_objects(observed):
        owned_keys = next(
            (keys for writer, keys in OWNED_TAINTS.items() if event.by.startswith(writer)), None
        )
        if owned_keys is None or not isinstance(new, Node):
            continue
        is_real = NODE_LIFECYCLE_CONTROLLER in before.config.real_components
        owned_keys |= OWNED_TAINTS[CORDON_TAINT_CONTROLLER] if is_real else set()
        changed = set(old.spec.taints) ^ set(new.spec.taints)
        for key in sorted({each.key for each in changed} - owned_keys):
            yield f"{event.sentence()}: this changes the taint {key}, which is not the controller's"
        taints = [(each.key, each.effect) for each in new.spec.taints]
        # A taint that was rewritten appears twice in `changed`: in its old and its new form.
        is_replaced = len({(each.key, each.effect) for each in changed}) < len(changed)
        if len(set(taints)) < len(taints) or (is_replaced and not is_real):
            yield f"{event.sentence()}: this adds a taint that the node already has"
        changed_labels = set(old.metadata.labels.items()) ^ set(new.metadata.labels.items())
        is_relabelled = any(key not in COPIED_LABELS for key, _ in changed_labels)
        if is_relabelled or old.spec.unschedulable != new.spec.unschedulable:
            yield f"{event.sentence()}: this changes the node's labels or spec.unschedulable"


@trigger("kube", sees=(Answered,), by=(CORDON_TAINT_CONTROLLER,))
def taint_update_was_dropped(
    before: ControlPlane, answered: Answered, after: ControlPlane
) -> TriggerResult:
    """A request for the update of a node's unschedulable taint fails, other than by a conflict."""
    request = answered.request
    if answered.response.ok or answered.response.code == 409:
        return False
    if isinstance(request, Update) and request.obj.kind == Node.kind:
        return (request.obj.metadata.name,)
    return isinstance(request, Get) and request.kind == Node.kind and (request.key,)


@eventually(
    "kube",
    source="Kubernetes documentation: Taints and Tolerations, Taint Nodes by Condition",
    within=CORDON_TAINT_ROUNDS,
    needs=_has_cordon_taint_controller,
    # Anomaly H20: after one failed request, the taint stays wrong until the Node next changes.
    anomaly="H20",
    unless=taint_update_was_dropped,
)
def cordon_taint_converges(plane: ControlPlane) -> Iterator[str]:
    """Eventually a node has the unschedulable taint exactly if it is cordoned."""
    for node in plane.objects(Node.kind):
        is_tainted = any(each.key == UNSCHEDULABLE_TAINT for each in node.spec.taints)
        if is_tainted != node.spec.unschedulable:
            yield with_subject(
                node.metadata.name,
                f"node {node.metadata.name} has unschedulable={node.spec.unschedulable}, but "
                f"{'has' if is_tainted else 'lacks'} the taint {UNSCHEDULABLE_TAINT}",
            )


def _absent_nodes(plane: ControlPlane, names: Iterable[str]) -> frozenset[str]:
    """Return the named nodes that are neither stored nor known to their kubelet."""
    return frozenset(
        name
        for name in names
        if plane.object(Node.kind, name) is None
        and last_delivered(plane, KUBELET_PREFIX + name, f"Node@{name}", name) is None
    )


@with_qualified_name
@ghost("kube", start=lambda plane: _absent_nodes(plane, plane.machines))
def nodes_to_register(
    names: frozenset[str], before: ControlPlane, event: None, after: ControlPlane
) -> frozenset[str]:
    """The nodes whose Node has been absent ever since their kubelet started."""
    started = [
        each.removeprefix(KUBELET_PREFIX)
        for each in started_processes(before, after)
        if each.startswith(KUBELET_PREFIX)
    ]
    return _absent_nodes(after, names.union(started)) if names or started else names


@eventually(
    "kube",
    source="Kubernetes documentation: Nodes; kubelet_node_status.go: registerWithAPIServer",
    within=rounds_to_converge,
    ghosts=(nodes_to_register,),
)
def node_with_running_kubelet_becomes_ready(
    plane: ControlPlane, unregistered: frozenset[str] = frozenset()
) -> Iterator[str]:
    """A node whose kubelet runs is eventually registered, Ready, and not tainted as unready.

    A Node that is deleted after its kubelet has started is not registered again.
    """
    for name in plane.machines:
        if stays_off(plane, name):
            continue
        node = plane.object(Node.kind, name)
        if node is None:
            if name in unregistered:
                yield f"the kubelet of node {name} is running, but has not registered the Node"
        elif node.status.ready != "True":
            yield f"the kubelet of node {name} is running, but Ready={node.status.ready}"
        elif has_process(plane, NODE_LIFECYCLE_CONTROLLER):
            for key, effect in sorted(condition_taints(node)):
                if key in CONDITION_TAINTS.values():
                    yield f"node {name} is Ready, but still has the taint {key}:{effect}"
