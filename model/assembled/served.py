"""The ``served`` model: the ``kube`` control plane with clients from outside the model.

``wavetank serve`` runs this model, and its sessions are replayed in it. The only rules are those of
``kube`` and of the clients. There are two other differences from ``kube``. The clocks start at a
real date, because clients print object ages. More controllers run, because clients add custom
kinds, delete namespaces and create quotas.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.complete_cluster import complete_cluster_admission
from wavetank.model.apiserver.http import DEFAULT_ADMISSION
from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS, kube_model
from wavetank.model.assembled.warm_start import start_finished_by
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clients import EXTERNAL_CLIENTS_CONTROLLER, client_rules
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.operators import operator_rules
from wavetank.model.controllers.core_endpoints import CORE_ENDPOINTS_CONTROLLER
from wavetank.model.controllers.deployment import FULL_DEPLOYMENT_CONTROLLER
from wavetank.model.controllers.garbage_collector import (
    ALL_KINDS_GARBAGE_COLLECTOR,
    OPTIONAL_GARBAGE_COLLECTORS,
)
from wavetank.model.controllers.persistent_volume import PV_CONTROLLER
from wavetank.model.controllers.pod_gc import POD_GARBAGE_COLLECTOR
from wavetank.model.controllers.replica_set import FULL_REPLICA_SET_CONTROLLER, REPLICATION_MANAGER
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA_CONTROLLER
from wavetank.model.controllers.service_accounts import SERVICE_ACCOUNT_CONTROLLER
from wavetank.model.controllers.volume_protection import (
    PV_PROTECTION_CONTROLLER,
    PVC_PROTECTION_CONTROLLER,
)
from wavetank.model.evolve import evolve
from wavetank.model.interface import Component, Model
from wavetank.model.scheduler.scheduler import FULL_STATUS_SCHEDULER

INITIAL_CLOCK_TIME = 1_767_225_600
"""The initial clock time of a served cluster: 2026-01-01T00:00:00Z."""


_SERVED_REPLACEMENTS = {
    each.name: each for each in (FULL_DEPLOYMENT_CONTROLLER, ALL_KINDS_GARBAGE_COLLECTOR)
}
"""The controllers that replace the default ones of the same name in a served cluster."""


SERVED_CONTROLLERS: tuple[Controller, ...] = (
    *(
        _SERVED_REPLACEMENTS.get(each.name, each)
        for each in DEFAULT_CONTROLLERS
        if each not in OPTIONAL_GARBAGE_COLLECTORS
    ),
    RESOURCE_QUOTA_CONTROLLER,
    POD_GARBAGE_COLLECTOR,
    PV_CONTROLLER,
    PVC_PROTECTION_CONTROLLER,
    PV_PROTECTION_CONTROLLER,
)
"""The controllers of a served cluster.

The Deployment controller reports every field that clients read, and the garbage collector supports
all kinds and all deletion propagation policies.
"""


_CLIENT_FACING_VARIANTS = {
    each.name: each for each in (FULL_STATUS_SCHEDULER, FULL_REPLICA_SET_CONTROLLER)
}

CLIENT_FACING_CONTROLLERS = (
    *(_CLIENT_FACING_VARIANTS.get(each.name, each) for each in SERVED_CONTROLLERS),
    CORE_ENDPOINTS_CONTROLLER,
    REPLICATION_MANAGER,
    SERVICE_ACCOUNT_CONTROLLER,
)
"""The served controllers, plus features that only external clients use.

These are legacy kinds, ServiceAccounts, and the reasons why a pod is unschedulable.
"""


def with_admission(plane: ControlPlane, admission: Admission) -> ControlPlane:
    """Return an initial state with its own admission configuration, if its cluster is complete."""
    if not plane.config.complete:
        return plane
    return evolve(plane, admission=complete_cluster_admission(admission, plane.config))


def served_model(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = CLIENT_FACING_CONTROLLERS,
    admission: Admission = DEFAULT_ADMISSION,
) -> Model[ControlPlane]:
    """Build the ``served`` model with ``stock`` controllers and ``extra`` ones, such as a user's.

    ``admission``: the admission control for client writes. Raises ``ValueError`` if two controllers
    have the same name.
    """
    model = kube_model((*extra, EXTERNAL_CLIENTS_CONTROLLER), stock, begins=INITIAL_CLOCK_TIME)
    return evolve(
        model,
        name="served",
        start=start_finished_by(model, lambda plane: with_admission(plane, admission)),
        rules=(*model.rules, *client_rules(admission), *operator_rules()),
        components=(*model.components, Component("served", lambda plane: plane)),
    )
