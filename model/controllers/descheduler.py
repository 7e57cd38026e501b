"""Descheduler: evicts pods that violate a topology spread constraint, to be rescheduled.

Models ``RemovePodsViolatingTopologySpreadConstraint`` of kubernetes-sigs/descheduler, including
soft constraints and without ``nodeFit``. It considers one constraint at a time and evicts at most
one pod per sync. It runs only if the configuration lists it.
"""

from __future__ import annotations

from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_active
from wavetank.model.api.selectors import matches
from wavetank.model.apiserver.requests import Evict
from wavetank.model.client.controller import Controller, no_keys
from wavetank.model.client.effects import Reconciled, Reconciling
from wavetank.model.client.view import View
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName

INTERVAL_SECONDS = 10


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Evict one pod from the fullest domain of the first violated constraint."""
    pods = [pod for pod in view.list(Pod) if is_active(pod)]
    constraints = (
        (p.metadata.namespace, c) for p in pods for c in p.spec.topology_spread_constraints
    )
    for namespace, constraint in dict.fromkeys(constraints):
        matching = [
            p
            for p in pods
            if p.metadata.namespace == namespace
            and matches(constraint.label_selector, p.metadata.labels)
        ]
        domains: dict[str, list[Pod]] = {}
        for node in view.list(Node):
            if constraint.topology_key in node.metadata.labels:
                in_domain = domains.setdefault(node.metadata.labels[constraint.topology_key], [])
                in_domain += [pod for pod in matching if pod.spec.node_name == node.metadata.name]
        ranked = sorted(domains.values(), key=len)
        # The pods of the fullest domain, if there is one, that a controller would recreate.
        evictable = [pod for fullest in ranked[-1:] for pod in fullest if controller_of(pod)]
        if evictable and len(ranked[-1]) - len(ranked[0]) > constraint.max_skew:
            yield Evict(key_of(evictable[-1]))
            break
    return Reconciled(INTERVAL_SECONDS)


DESCHEDULER = Controller(
    name=ProcessName("descheduler"),
    watches=(Node.kind, Pod.kind),
    reconcile=reconcile,
    keys=no_keys,
    first_keys=("the cluster",),
)
