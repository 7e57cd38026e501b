"""The ``served`` layer: the control plane of ``kube`` with clients from outside of the model.

What ``wavetank serve`` runs, and what its sessions are replayed in. Rules of this file: the rules
of ``kube`` and those of the clients, nothing else; only the clocks begin at a date, for clients
print ages, and more controllers run, for clients bring kinds of their own, delete namespaces and
make quotas.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.http import ON_BY_DEFAULT
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clients import OUTSIDE, client_rules
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.operators import operator_rules
from wavetank.model.controllers.binding import BINDER
from wavetank.model.controllers.core_endpoints import CORE_ENDPOINTS
from wavetank.model.controllers.deployment import DEPLOYMENT_IN_FULL
from wavetank.model.controllers.garbage_collector import COLLECTOR_OF_ALL, OTHER_COLLECTORS
from wavetank.model.controllers.pod_garbage import POD_GARBAGE_COLLECTOR
from wavetank.model.controllers.replica_set import REPLICA_SET_IN_FULL, REPLICATION
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA
from wavetank.model.controllers.service_accounts import SERVICE_ACCOUNTS
from wavetank.model.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION
from wavetank.model.evolve import evolve
from wavetank.model.scheduler.scheduler import SCHEDULER_IN_FULL
from wavetank.model.world import Component, Layer
from wavetank.model.worlds.kube import STOCK, kube_layer

BEGINS = 1_767_225_600
"""What the clocks say when such a world begins: 2026-01-01T00:00:00Z."""


_IN_FULL = {each.name: each for each in (DEPLOYMENT_IN_FULL, COLLECTOR_OF_ALL)}

SERVED_STOCK: tuple[Controller, ...] = (
    *(_IN_FULL.get(each.name, each) for each in STOCK if each not in OTHER_COLLECTORS),
    RESOURCE_QUOTA,
    POD_GARBAGE_COLLECTOR,
    BINDER,
    CLAIM_PROTECTION,
    VOLUME_PROTECTION,
)
"""The controllers of a served cluster: Deployments tell all that clients read, and the garbage
collector knows all kinds and all ways to delete."""


_TELL_MORE = {each.name: each for each in (SCHEDULER_IN_FULL, REPLICA_SET_IN_FULL)}

FOR_CLIENTS = (
    *(_TELL_MORE.get(each.name, each) for each in SERVED_STOCK),
    CORE_ENDPOINTS,
    REPLICATION,
    SERVICE_ACCOUNTS,
)
"""With what only clients from outside look at: old kinds, accounts, why a pod has no node."""


def served_layer(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = FOR_CLIENTS,
    admission: Admission = ON_BY_DEFAULT,
) -> Layer[ControlPlane]:
    """The layer with the stock controllers and ``extra`` ones, a user's own say.

    ``admission``: who has a say in what clients write. Raises ``ValueError`` when two controllers
    have one name.
    """
    layer = kube_layer((*extra, OUTSIDE), stock, begins=BEGINS)
    return evolve(
        layer,
        name="served",
        rules=(*layer.rules, *client_rules(admission), *operator_rules()),
        components=(*layer.components, Component("served", lambda plane: plane)),
    )
