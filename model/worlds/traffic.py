"""The ``traffic`` layer: clients ask all the time while one ordinary thing is done to a cluster.

What ``wavetank check`` tries out: whether a rollout costs requests. Rules of this file: nothing
fails, and the control plane is quick; but it takes news of endpoints a moment to come to the nodes,
and in that moment whoever is told to stop may have stopped, as in every real cluster.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.client.controller import Controller
from wavetank.model.cluster.calm import happenings
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.traffic import Ask, asked_for, traffic_rules
from wavetank.model.cluster.work import CatchUp
from wavetank.model.controllers.endpoints import ENDPOINTS
from wavetank.model.evolve import evolve
from wavetank.model.same import once
from wavetank.model.services.cluster_dns import CLUSTER_DNS
from wavetank.model.services.ingress import INGRESS_CONTROLLER
from wavetank.model.services.proxy import KUBE_PROXY, kube_proxy
from wavetank.model.world import Action, Component, Layer
from wavetank.model.worlds.kube import kube_layer
from wavetank.model.worlds.served import SERVED_STOCK

LATE = (KUBE_PROXY, CLUSTER_DNS.name)
"""What the names of those begin with who hear of endpoints last."""


PODS_ASKED = 4
"""Requests for each name at a time: as many as there are pods behind it in such a small world."""


def _asks(plane: ControlPlane) -> tuple[Action, ...]:
    """From two nodes, since each hears by itself; for Services, not for single pods by name."""
    return tuple(
        Ask(node, to, nth)
        for node in plane.nodes[:2]
        for to in asked_for(plane)
        if to.count(".") == 1
        for nth in range(PODS_ASKED)
    )


def _calm(plane: ControlPlane) -> tuple[Action, ...]:
    """Ten seconds: all that the control plane does at once, and requests before and after the nodes
    hear of it."""
    quick = tuple(CatchUp(name) for name in plane.names if not name.startswith(LATE))
    late = tuple(CatchUp(name) for name in plane.names if name.startswith(LATE))
    late = (CatchUp(ENDPOINTS.name), *late)  # who was told to stop just now is no endpoint either
    asks, containers = _asks(plane), happenings(plane)
    work = (*quick, *containers, *quick, *containers)
    return (PassTime(10), *work, *asks, *late, *asks)


def traffic_layer(extra: Iterable[Controller] = ()) -> Layer[ControlPlane]:
    """The layer with the controllers of a served cluster and ``extra`` ones, a user's own say.

    It starts from where ``config.warm_up`` fair rounds lead, which is computed once for all that is
    tried there. Raises ``ValueError`` when two controllers have one name.
    """
    layer = kube_layer(
        extra, (*SERVED_STOCK, CLUSTER_DNS, INGRESS_CONTROLLER), on_nodes={KUBE_PROXY: kube_proxy}
    )
    return evolve(
        layer,
        name="traffic",
        start=once(layer.start),
        rules=(*layer.rules, *traffic_rules()),
        shape=lambda plane: plane.clock,
        components=(Component("traffic", lambda plane: plane),),
        calm=_calm,
    )


TRAFFIC: Layer[ControlPlane] = traffic_layer()
