"""The ``network`` model: ``kube`` plus Service networking and clients that send requests.

Each node runs a kube-proxy with its own informers. The cluster also has DNS and, if there are
Ingresses, an Ingress controller. The only rules are those of ``kube`` and of the clients.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS, kube_model
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.connections import connection_rules
from wavetank.model.cluster.recovery import recovery_round
from wavetank.model.cluster.service_calls import has_policies_and_services, service_call_rule
from wavetank.model.cluster.traffic import traffic_round_actions, traffic_rules
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Component, Model
from wavetank.model.services.cluster_dns import CLUSTER_DNS
from wavetank.model.services.ingress import INGRESS_CONTROLLER
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX, kube_proxy
from wavetank.model.values import frozen


@frozen
class NetworkConfig(KubeConfig):
    """The ``kube`` configuration, except that pods are already running when a run starts.

    ``warm_up``: the number of fair rounds before the run.
    """

    warm_up: int = 4


NETWORK_CONTROLLERS: tuple[Controller, ...] = (
    *DEFAULT_CONTROLLERS,
    CLUSTER_DNS,
    INGRESS_CONTROLLER,
)
"""The stock controllers, plus cluster DNS and the Ingress controller."""


def _network_recovery_round(plane: ControlPlane) -> tuple[Action, ...]:
    """Return one fair round, after which every client sends a request to every target."""
    return (*recovery_round(plane), *traffic_round_actions(plane))


def network_model(
    extra: Iterable[Controller] = (), stock: Iterable[Controller] = NETWORK_CONTROLLERS
) -> Model[ControlPlane]:
    """Build the ``network`` model with ``stock`` controllers and ``extra`` ones, such as a user's.

    Raises ``ValueError`` if two controllers have the same name.
    """
    model = kube_model(extra, stock, on_nodes={KUBE_PROXY_PREFIX: kube_proxy})
    return evolve(
        model,
        name="network",
        config=NetworkConfig,
        rules=(
            *model.rules,
            *traffic_rules(),
            *connection_rules(),
            service_call_rule(has_policies_and_services),
        ),
        components=(*model.components, Component("network", lambda plane: plane)),
        recovery=_network_recovery_round,
    )


NETWORK: Model[ControlPlane] = network_model()
