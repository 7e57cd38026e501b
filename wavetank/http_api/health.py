"""The API server's health endpoints: ``/healthz``, ``/livez``, ``/readyz`` and their single checks.

Models ``apiserver/pkg/server/healthz/healthz.go``. The checks are those of kube-apiserver 1.34.3
with RBAC. A simulated server starts and stops at once, so only the checks of etcd can fail.
"""

from __future__ import annotations

import json
from collections.abc import Collection
from urllib.parse import parse_qs, unquote

from wavetank.model.cluster.balancer import is_ready
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, ControlPlane

HEALTH_PATHS = ("/healthz", "/livez", "/readyz")

_CHECKS = (
    "ping",
    "log",
    "etcd",
    "etcd-readiness",
    "informer-sync",
    "poststarthook/start-apiserver-admission-initializer",
    "poststarthook/generic-apiserver-start-informers",
    "poststarthook/priority-and-fairness-config-consumer",
    "poststarthook/priority-and-fairness-filter",
    "poststarthook/storage-object-count-tracker-hook",
    "poststarthook/start-apiextensions-informers",
    "poststarthook/start-apiextensions-controllers",
    "poststarthook/crd-informer-synced",
    "poststarthook/start-system-namespaces-controller",
    "poststarthook/start-cluster-authentication-info-controller",
    "poststarthook/start-kube-apiserver-identity-lease-controller",
    "poststarthook/start-kube-apiserver-identity-lease-garbage-collector",
    "poststarthook/start-legacy-token-tracking-controller",
    "poststarthook/start-service-ip-repair-controllers",
    "poststarthook/rbac/bootstrap-roles",
    "poststarthook/scheduling/bootstrap-system-priority-classes",
    "poststarthook/priority-and-fairness-config-producer",
    "poststarthook/bootstrap-controller",
    "poststarthook/start-kubernetes-service-cidr-controller",
    "poststarthook/start-kube-aggregator-informers",
    "poststarthook/apiservice-status-local-available-controller",
    "poststarthook/apiservice-status-remote-available-controller",
    "poststarthook/apiservice-registration-controller",
    "poststarthook/apiservice-discovery-controller",
    "poststarthook/kube-apiserver-autoregistration",
    "autoregister-completion",
    "poststarthook/apiservice-openapi-controller",
    "poststarthook/apiservice-openapiv3-controller",
    "shutdown",
)
_READINESS_CHECKS = ("etcd-readiness", "informer-sync", "shutdown")
"""The checks that only ``/readyz`` has."""

_ETCD_CHECKS = ("etcd", "etcd-readiness")
_ETCD_ERROR = "error getting data from etcd: context deadline exceeded"


def is_health_path(path: str) -> bool:
    """Return whether a path is a health endpoint, or lies below one."""
    return any(path == each or path.startswith(f"{each}/") for each in HEALTH_PATHS)


def check_health(plane: ControlPlane, path: str, query: str) -> tuple[int, str]:
    """Return the status code and the text with which the clients' API server answers."""
    endpoint, slash, check = unquote(path).removeprefix("/").partition("/")
    checks = [each for each in _CHECKS if endpoint == "readyz" or each not in _READINESS_CHECKS]
    failing = () if _reaches_etcd(plane) else _ETCD_CHECKS
    if not slash:
        return _run_checks(endpoint, checks, failing, query)
    if check not in checks:
        return 404, "404 page not found\n"
    if check in failing:
        return 500, f"internal server error: {_ETCD_ERROR}\n"
    return 200, "ok"


def _reaches_etcd(plane: ControlPlane) -> bool:
    server = plane.connections.get(CLIENTS_PROCESS)
    return server is None or is_ready(plane, server)


def _run_checks(
    endpoint: str, checks: list[str], failing: Collection[str], query: str
) -> tuple[int, str]:
    """Answer for all checks of an endpoint. A failure lists them even without ``verbose``."""
    parameters = parse_qs(query, keep_blank_values=True)
    excluded = set(parameters.get("exclude", ()))
    failed = {each for each in checks if each in failing and each not in excluded}
    if not failed and "verbose" not in parameters:
        return 200, "ok"
    lines = []
    for name in checks:
        if name in failed:
            lines.append(f"[-]{name} failed: reason withheld")
        else:
            lines.append(f"[+]{name} excluded: ok" if name in excluded else f"[+]{name} ok")
    if unknown := sorted(excluded.difference(checks)):
        names = ",".join(json.dumps(each, ensure_ascii=False) for each in unknown)
        lines.append(f"warn: some health checks cannot be excluded: no matches for {names}")
    lines.append(f"{endpoint} check {'failed' if failed else 'passed'}")
    return 500 if failed else 200, "".join(f"{line}\n" for line in lines)
