"""The ``kube`` model: the Kubernetes control plane on top of an atomic store.

Users make requests, controllers and the scheduler reconcile from stale caches, kubelets run pods,
nodes fail and recover, and processes can crash between any two writes. A write takes effect
atomically and globally (the atomic store is the specification of etcd), but each component
*observes* it with a delay.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.canonical import OutlinedForm
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.canonical_form import form_of, go_on_alike, outline_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.controller_registry import NOTHING_ELSE, Cast, OnNodes, brought_by
from wavetank.model.cluster.initial_state import start_plane
from wavetank.model.cluster.recovery import calm_round
from wavetank.model.cluster.rules import plane_rules
from wavetank.model.cluster.symmetry import SYMMETRIES
from wavetank.model.controllers.address_repair import ADDRESS_REPAIR
from wavetank.model.controllers.attach_detach import ATTACH_DETACH
from wavetank.model.controllers.autoscaling.controller import AUTOSCALER
from wavetank.model.controllers.cordon_taint import CORDON_TAINT
from wavetank.model.controllers.core_endpoints import CORE_ENDPOINTS
from wavetank.model.controllers.cron_job.controller import CRON_JOB
from wavetank.model.controllers.csi_sidecars import ATTACHER, PROVISIONER
from wavetank.model.controllers.daemon_set.controller import DAEMON_SET
from wavetank.model.controllers.database_operator import DATABASES
from wavetank.model.controllers.deployment import DEPLOYMENT
from wavetank.model.controllers.descheduler import DESCHEDULER
from wavetank.model.controllers.disruption import DISRUPTION
from wavetank.model.controllers.endpoint_mirroring import ENDPOINT_MIRRORING
from wavetank.model.controllers.endpoint_slices import ENDPOINTS
from wavetank.model.controllers.ephemeral_volumes import EPHEMERAL_VOLUMES
from wavetank.model.controllers.garbage_collector import (
    CONFIG_COLLECTOR,
    GARBAGE_COLLECTOR,
    OTHER_COLLECTORS,
    collector,
)
from wavetank.model.controllers.job.controller import JOB
from wavetank.model.controllers.job.ttl_after_finished import TIME_TO_LIVE
from wavetank.model.controllers.namespace import NAMESPACES
from wavetank.model.controllers.node_lifecycle import NODE_LIFECYCLE
from wavetank.model.controllers.persistent_volume import BINDER
from wavetank.model.controllers.pod_gc import POD_GARBAGE_COLLECTOR
from wavetank.model.controllers.read_only_client import READER
from wavetank.model.controllers.replica_set import REPLICA_SET
from wavetank.model.controllers.resource_claims import CLAIM_COLLECTOR, RESOURCE_CLAIMS
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA
from wavetank.model.controllers.role_aggregation import ROLE_AGGREGATION
from wavetank.model.controllers.root_ca import ROOT_CA_PUBLISHER
from wavetank.model.controllers.service_accounts import SERVICE_ACCOUNTS
from wavetank.model.controllers.simple_volume_binder import VOLUMES
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET
from wavetank.model.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION
from wavetank.model.interface import Component, Model
from wavetank.model.scheduler.memory import Memory
from wavetank.model.scheduler.scheduler import NAMES, SCHEDULER, scheduler
from wavetank.model.semantic_types import Moment

STOCK: tuple[Controller, ...] = (
    DEPLOYMENT,
    REPLICA_SET,
    SCHEDULER,
    ENDPOINTS,
    NODE_LIFECYCLE,
    DISRUPTION,
    GARBAGE_COLLECTOR,
    JOB,
    CRON_JOB,
    TIME_TO_LIVE,
    *OTHER_COLLECTORS,
    AUTOSCALER,
    STATEFUL_SET,
    DAEMON_SET,
    NAMESPACES,
)
"""The scheduler and the controllers of every cluster. Each runs if there is work for it."""

ON_REQUEST: tuple[Controller, ...] = (
    READER,
    POD_GARBAGE_COLLECTOR,
    DATABASES,
    VOLUMES,
    ADDRESS_REPAIR,
    BINDER,
    ATTACH_DETACH,
    DESCHEDULER,
    SERVICE_ACCOUNTS,
    RESOURCE_QUOTA,
    CORDON_TAINT,
    CLAIM_PROTECTION,
    VOLUME_PROTECTION,
    CORE_ENDPOINTS,
    CONFIG_COLLECTOR,
    PROVISIONER,
    ATTACHER,
)
"""Optional controllers, which run only if the configuration names them or needs them."""


ONLY_FOR_CLIENTS = (ENDPOINT_MIRRORING, EPHEMERAL_VOLUMES, ROLE_AGGREGATION, ROOT_CA_PUBLISHER)
"""The optional controllers for clusters with HTTP clients."""

PARTS = ("store", "servers.*", "processes.*", "informers.*.*", "machines.*")
"""The parts of the control plane's state. Most steps read only a few of them."""


def cast_of(
    stock: Iterable[Controller], extra: Iterable[Controller], on_nodes: OnNodes = NOTHING_ELSE
) -> Cast:
    """Return the processes: ``stock`` and ``extra`` always, optional ones if configured.

    ``on_nodes``: the processes that run on each node besides the kubelet. A scheduler in ``extra``
    does not become a process; instead, all schedulers are built with its plugins. Raises
    ``ValueError`` if two controllers have the same name.
    """
    extra = tuple(extra)
    plugins = tuple(p for c in extra if isinstance(c.start, Memory) for p in c.start.plugins)
    extra = tuple(each for each in extra if not isinstance(each.start, Memory))
    extra_schedulers = [scheduler(number, plugins) for number in range(1, len(NAMES))]
    stock = (
        scheduler(0, plugins, tells=each.start.tells)
        if plugins and isinstance(each.start, Memory)
        else each
        for each in stock
    )
    always = (*_collecting(tuple(stock), extra), *extra)
    names = {each.name for each in always}
    optional = (*ON_REQUEST, *extra_schedulers, RESOURCE_CLAIMS, CLAIM_COLLECTOR)
    optional += ONLY_FOR_CLIENTS
    on_request = [each for each in optional if each.name not in names]
    return Cast(always, on_request, brought_by(extra), on_nodes)


def _collecting(
    stock: tuple[Controller, ...], extra: tuple[Controller, ...]
) -> tuple[Controller, ...]:
    """Return the stock controllers, with the garbage collector also watching ``extra``'s kinds."""
    extra_kinds = {kind for each in extra for kind in each.kinds}
    if extra_kinds <= {*GARBAGE_COLLECTOR.watches} or GARBAGE_COLLECTOR not in stock:
        return stock
    name = GARBAGE_COLLECTOR.name
    extended = collector(name, (*GARBAGE_COLLECTOR.watches, *sorted(extra_kinds)))
    return tuple(extended if each is GARBAGE_COLLECTOR else each for each in stock)


def kube_layer(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = STOCK,
    *,
    begins: Moment = 0,
    on_nodes: OnNodes = NOTHING_ELSE,
) -> Model[ControlPlane]:
    """Build the ``kube`` model with the ``stock`` controllers and ``extra`` ones, such as a user's.

    ``begins``: the initial clock time. ``on_nodes``: the processes that run on each node besides
    the kubelet. Raises ``ValueError`` if two controllers have the same name.
    """
    cast = cast_of(stock, extra, on_nodes)

    def start(config: KubeConfig) -> ControlPlane:
        plane = start_plane(cast, config, begins)
        for _ in range(config.warm_up):
            plane = fair_round(layer, plane)
        return plane

    layer = Model(
        name="kube",
        config=KubeConfig,
        start=start,
        rules=plane_rules(cast),
        components=(Component("kube", lambda plane: plane),),
        recovery=calm_round,
        shape=OutlinedForm(form_of, outline_of),
        alike=go_on_alike,
        parts=PARTS,
        symmetries=SYMMETRIES,
    )
    return layer


KUBE: Model[ControlPlane] = kube_layer()
