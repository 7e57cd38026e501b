"""The ``served`` model: the ``kube`` control plane with clients from outside the model.

``wavetank serve`` runs this model, and its sessions are replayed in it. The only rules are those of
``kube`` and of the clients. There are two other differences from ``kube``. The clocks start at a
real date, because clients print object ages. More controllers run, because clients add custom
kinds, delete namespaces and create quotas.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.complete_cluster import complete_admission
from wavetank.model.apiserver.http import ON_BY_DEFAULT
from wavetank.model.assembled.kube import STOCK, kube_layer
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clients import OUTSIDE, client_rules
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.operators import operator_rules
from wavetank.model.controllers.core_endpoints import CORE_ENDPOINTS
from wavetank.model.controllers.deployment import DEPLOYMENT_IN_FULL
from wavetank.model.controllers.garbage_collector import COLLECTOR_OF_ALL, OTHER_COLLECTORS
from wavetank.model.controllers.persistent_volume import BINDER
from wavetank.model.controllers.pod_gc import POD_GARBAGE_COLLECTOR
from wavetank.model.controllers.replica_set import REPLICA_SET_IN_FULL, REPLICATION
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA
from wavetank.model.controllers.service_accounts import SERVICE_ACCOUNTS
from wavetank.model.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION
from wavetank.model.evolve import evolve
from wavetank.model.interface import Component, Model
from wavetank.model.scheduler.scheduler import SCHEDULER_IN_FULL

BEGINS = 1_767_225_600
"""The initial clock time of a served cluster: 2026-01-01T00:00:00Z."""


_IN_FULL = {each.name: each for each in (DEPLOYMENT_IN_FULL, COLLECTOR_OF_ALL)}

SERVED_STOCK: tuple[Controller, ...] = (
    *(_IN_FULL.get(each.name, each) for each in STOCK if each not in OTHER_COLLECTORS),
    RESOURCE_QUOTA,
    POD_GARBAGE_COLLECTOR,
    BINDER,
    CLAIM_PROTECTION,
    VOLUME_PROTECTION,
)
"""The controllers of a served cluster.

The Deployment controller reports every field that clients read, and the garbage collector supports
all kinds and all deletion propagation policies.
"""


_TELL_MORE = {each.name: each for each in (SCHEDULER_IN_FULL, REPLICA_SET_IN_FULL)}

FOR_CLIENTS = (
    *(_TELL_MORE.get(each.name, each) for each in SERVED_STOCK),
    CORE_ENDPOINTS,
    REPLICATION,
    SERVICE_ACCOUNTS,
)
"""The served controllers, plus features that only external clients use.

These are legacy kinds, ServiceAccounts, and the reasons why a pod is unschedulable.
"""


def with_admission(plane: ControlPlane, admission: Admission) -> ControlPlane:
    """Return an initial state with its own admission configuration, if its cluster is complete."""
    if not plane.config.complete:
        return plane
    return evolve(plane, admission=complete_admission(admission, plane.config))


def served_layer(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = FOR_CLIENTS,
    admission: Admission = ON_BY_DEFAULT,
) -> Model[ControlPlane]:
    """Build the ``served`` model with ``stock`` controllers and ``extra`` ones, such as a user's.

    ``admission``: the admission control for client writes. Raises ``ValueError`` if two controllers
    have the same name.
    """
    layer = kube_layer((*extra, OUTSIDE), stock, begins=BEGINS)
    return evolve(
        layer,
        name="served",
        start=lambda config: with_admission(layer.start(config), admission),
        rules=(*layer.rules, *client_rules(admission), *operator_rules()),
        components=(*layer.components, Component("served", lambda plane: plane)),
    )
