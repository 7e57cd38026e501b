"""The ``network`` model: ``kube`` plus Service networking and clients that send requests.

Each node runs a kube-proxy with its own informers. The cluster also has DNS and, if there are
Ingresses, an Ingress controller. The only rules are those of ``kube`` and of the clients.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.assembled.kube import STOCK, kube_layer
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.connections import connection_rules
from wavetank.model.cluster.recovery import calm_round
from wavetank.model.cluster.service_calls import call_rule, has_policies
from wavetank.model.cluster.traffic import everybody_asks, traffic_rules
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Component, Model
from wavetank.model.services.cluster_dns import CLUSTER_DNS
from wavetank.model.services.ingress import INGRESS_CONTROLLER
from wavetank.model.services.proxy import KUBE_PROXY, kube_proxy
from wavetank.model.values import frozen


@frozen
class NetworkConfig(KubeConfig):
    """The ``kube`` configuration, except that pods are already running when a run starts.

    ``warm_up``: the number of fair rounds before the run.
    """

    warm_up: int = 4


NETWORK_STOCK: tuple[Controller, ...] = (*STOCK, CLUSTER_DNS, INGRESS_CONTROLLER)
"""The stock controllers, plus cluster DNS and the Ingress controller."""


def _calm(plane: ControlPlane) -> tuple[Action, ...]:
    """Return one fair round, after which every client sends a request to every target."""
    return (*calm_round(plane), *everybody_asks(plane))


def network_layer(
    extra: Iterable[Controller] = (), stock: Iterable[Controller] = NETWORK_STOCK
) -> Model[ControlPlane]:
    """Build the ``network`` model with ``stock`` controllers and ``extra`` ones, such as a user's.

    Raises ``ValueError`` if two controllers have the same name.
    """
    layer = kube_layer(extra, stock, on_nodes={KUBE_PROXY: kube_proxy})
    return evolve(
        layer,
        name="network",
        config=NetworkConfig,
        rules=(*layer.rules, *traffic_rules(), *connection_rules(), call_rule(has_policies)),
        components=(*layer.components, Component("network", lambda plane: plane)),
        recovery=_calm,
    )


NETWORK: Model[ControlPlane] = network_layer()
