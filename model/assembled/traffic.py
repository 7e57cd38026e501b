"""The ``traffic`` model: clients send requests continuously during one routine operation.

``wavetank check`` uses it to test whether a rollout drops requests. There are no faults and the
control plane is fast. However, endpoint changes take a moment to reach the nodes, and as in any
real cluster a terminating pod may exit during that delay.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.assembled.kube import kube_layer
from wavetank.model.assembled.served import SERVED_STOCK
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.recovery import happenings
from wavetank.model.cluster.service_calls import call_rule
from wavetank.model.cluster.traffic import Ask, asked_for, traffic_rules
from wavetank.model.controllers.endpoint_slices import ENDPOINTS
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import once
from wavetank.model.interface import Action, Component, Model
from wavetank.model.services.cluster_dns import CLUSTER_DNS
from wavetank.model.services.ingress import INGRESS_CONTROLLER
from wavetank.model.services.proxy import KUBE_PROXY, kube_proxy

LATE = (KUBE_PROXY, CLUSTER_DNS.name)
"""The name prefixes of the processes that are the last to see endpoint changes."""


PODS_ASKED = 4
"""Requests per target in each batch: enough to reach every pod in a cluster this small."""


def _asks(plane: ControlPlane) -> tuple[Action, ...]:
    """Return requests to every Service (not to single pods), sent from two nodes.

    Two nodes are used because each sees endpoint changes independently.
    """
    return tuple(
        Ask(node, to, nth)
        for node in plane.nodes[:2]
        for to in asked_for(plane)
        if to.count(".") == 1
        for nth in range(PODS_ASKED)
    )


def _calm(plane: ControlPlane) -> tuple[Action, ...]:
    """Return a ten-second round that runs the control plane to completion.

    Requests are sent both before and after the nodes see the resulting endpoint changes.
    """
    quick = tuple(CatchUp(name) for name in plane.names if not name.startswith(LATE))
    late = tuple(CatchUp(name) for name in plane.names if name.startswith(LATE))
    late = (CatchUp(ENDPOINTS.name), *late)  # also remove newly terminating endpoints
    requests, containers = _asks(plane), happenings(plane)
    work = (*quick, *containers, *quick, *containers)
    return (PassTime(10), *work, *requests, *late, *requests)


def traffic_layer(extra: Iterable[Controller] = ()) -> Model[ControlPlane]:
    """Build the ``traffic`` model with the controllers of a served cluster and ``extra`` ones.

    The initial state is the result of ``config.warm_up`` fair rounds, computed once for all trials.
    Raises ``ValueError`` if two controllers have the same name.
    """
    layer = kube_layer(
        extra, (*SERVED_STOCK, CLUSTER_DNS, INGRESS_CONTROLLER), on_nodes={KUBE_PROXY: kube_proxy}
    )
    return evolve(
        layer,
        name="traffic",
        start=once(layer.start),
        rules=(*layer.rules, *traffic_rules(), call_rule()),
        shape=lambda plane: plane.clock,
        components=(Component("traffic", lambda plane: plane),),
        recovery=_calm,
    )


TRAFFIC: Model[ControlPlane] = traffic_layer()
