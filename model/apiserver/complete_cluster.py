"""API server behaviour that only a complete cluster has (``KubeConfig.complete``).

Such a cluster serves real clients, so the writes of its own controllers go through more admission
plugins, and their status updates get an entry in ``managedFields``.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.feature_gates import disabled_gates
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.admission import config
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.atomic_runner import HandlerState
from wavetank.model.apiserver.requests import Bind, Create, Evict, Get, List, Request, UpdateStatus
from wavetank.model.apiserver.server import handle_with_field_manager
from wavetank.model.apiserver.status_manager import tracks_status
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.program import start_program
from wavetank.model.semantic_types import Moment

_EXTRA_PLUGINS = {
    config.SERVICE_ACCOUNT_PLUGIN: config.SERVICE_ACCOUNT_TOKEN_PLUGIN,
    config.VALIDATING_POLICY_PLUGIN: config.VALIDATING_POLICY_PLUGIN,
}
"""The plugins that a complete cluster adds, by the name that disables them."""

OPTIONAL_PLUGINS = (*config.ALL_ORDERED_PLUGINS, config.VALIDATING_POLICY_PLUGIN)
"""The names that ``--disable-admission-plugins`` accepts."""


def complete_cluster_admission(base: Admission, cluster: Any) -> Admission:
    """Return the admission configuration for the ``KubeConfig`` of a complete cluster."""
    disabled = cluster.disabled_admission_plugins
    enabled = {name: name for name in base.plugins} | _EXTRA_PLUGINS
    if cluster.copies_topology_labels:
        enabled[config.TOPOLOGY_LABELS_PLUGIN] = config.TOPOLOGY_LABELS_PLUGIN
    plugins = (plugin for name, plugin in enabled.items() if name not in disabled)
    return evolve(
        base,
        plugins=(*plugins, config.EPHEMERAL_CLAIMS_PLUGIN, config.CEL_COMPILATION_PLUGIN),
        disabled_gates=disabled_gates(cluster.feature_gates, cluster.release),
    )


@memoize_last_call
def _admission_for_controllers(admission: Admission) -> Admission:
    """Return the admission configuration for the writes of the model's own processes."""
    plugins = tuple(each for each in admission.plugins if each not in config.CLIENT_ONLY_PLUGINS)
    return evolve(admission, plugins=plugins, others=config.POLICY_ENFORCING_ADMISSION.others)


def _needs_complete_handler(request: Request, cache: WatchCache) -> bool:
    """Return whether a complete cluster handles a typed request differently from any other."""
    if isinstance(request, Get | List | Bind | Evict):
        return False
    if isinstance(request, Create) and isinstance(request.obj, Pod | PersistentVolumeClaim):
        return True
    if isinstance(request, UpdateStatus) and tracks_status(request.obj):
        return True
    return bool(cache.objects.get(config.POLICY_BINDING_KIND))


def start_complete_cluster_handler(
    request: Request, now: Moment, cache: WatchCache, admission: Admission, process: str
) -> HandlerState | None:
    """Start the handler for a process's request, or return None if the usual one will do."""
    if not _needs_complete_handler(request, cache):
        return None
    return start_program(
        handle_with_field_manager,
        request,
        now,
        _admission_for_controllers(admission),
        _field_manager_of(process),
    )


def _field_manager_of(process: str) -> str:
    """Return the field manager name of a process of the model."""
    if process.startswith("kubelet-"):
        return "kubelet"
    return "kube-scheduler" if process.startswith("scheduler") else "kube-controller-manager"
