"""API server behaviour that only a complete cluster has (``KubeConfig.complete``).

Such a cluster serves real clients, so the writes of its own controllers go through more admission
plugins, and their status updates get an entry in ``managedFields``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.feature_gates import FEATURE_GATES, is_on_by_default
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.admission import config
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.atomic_runner import Running
from wavetank.model.apiserver.requests import Bind, Create, Evict, Get, List, Request, UpdateStatus
from wavetank.model.apiserver.server import complete_handler
from wavetank.model.apiserver.status_manager import tracks_status
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import once
from wavetank.model.program import begin
from wavetank.model.semantic_types import Moment

_ADDED = {
    config.SERVICE_ACCOUNT: config.ACCOUNT_TOKEN,
    config.POLICY: config.POLICY,
}
"""The plugins that a complete cluster adds, by the name that disables them."""

OPTIONAL_PLUGINS = (*config.PLUGINS, config.POLICY)
"""The names that ``--disable-admission-plugins`` accepts."""


def gates_turned_off(settings: Mapping[str, bool], release: str) -> frozenset[str]:
    """Return the feature gates that are off in a release, after applying ``settings``."""
    return frozenset(
        gate for gate in FEATURE_GATES if not settings.get(gate, is_on_by_default(gate, release))
    )


def complete_admission(base: Admission, cluster: Any) -> Admission:
    """Return the admission configuration for the ``KubeConfig`` of a complete cluster."""
    off = cluster.disabled_admission_plugins
    enabled = {name: name for name in base.plugins} | _ADDED
    plugins = (plugin for name, plugin in enabled.items() if name not in off)
    return evolve(
        base,
        plugins=(*plugins, config.EPHEMERAL_CLAIMS, config.RULE_COMPILATION),
        disabled_gates=gates_turned_off(cluster.feature_gates, cluster.release),
    )


_ONLY_FOR_CLIENTS = (config.TOLERATIONS, config.NODE_TAINT, config.STORAGE_IN_USE)
"""Plugins whose effect the controllers' objects have implicitly, or get from a controller."""


@once
def _for_controllers(admission: Admission) -> Admission:
    """Return the admission configuration for the writes of the model's own processes."""
    plugins = tuple(each for each in admission.plugins if each not in _ONLY_FOR_CLIENTS)
    return evolve(admission, plugins=plugins, others=config.GOVERNED.others)


def _needs_complete_handler(request: Request, cache: WatchCache) -> bool:
    """Return whether a complete cluster handles a typed request differently from any other."""
    if isinstance(request, Get | List | Bind | Evict):
        return False
    if isinstance(request, Create) and isinstance(request.obj, Pod | PersistentVolumeClaim):
        return True
    if isinstance(request, UpdateStatus) and tracks_status(request.obj):
        return True
    return bool(cache.objects.get(config.POLICY_BINDING_KIND))


def begun_in_complete_cluster(
    request: Request, now: Moment, cache: WatchCache, admission: Admission, process: str
) -> Running | None:
    """Start the handler for a process's request, or return None if the usual one will do."""
    if not _needs_complete_handler(request, cache):
        return None
    return begin(complete_handler, request, now, _for_controllers(admission), _manager_of(process))


def _manager_of(process: str) -> str:
    """Return the field manager name of a process of the model."""
    if process.startswith("kubelet-"):
        return "kubelet"
    return "kube-scheduler" if process.startswith("scheduler") else "kube-controller-manager"
