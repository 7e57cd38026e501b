"""Computes the variables of a child process, so that none leads to a cluster of the user's."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from wavetank.core.interception.host_names import normal_address
from wavetank.stateful.guard.child_home import KUBE_FOLDER, without_kube_folder
from wavetank.stateful.guard.default_cluster import (
    POD_VARIABLES,
    SERVER_VARIABLES,
    wavetanks_kubeconfig,
)
from wavetank.stateful.guard.guard import Guard
from wavetank.stateful.guard.simulated_address import is_server_address
from wavetank.stateful.guard.user_clusters import (
    ClusterEntry,
    clusters_in,
    files_in_home,
    files_of,
    home_of,
    in_cluster_server,
    parse_clusters,
    read_if_kubeconfig,
)


def child_environment(given: Mapping[Any, Any], guard: Guard) -> dict[str, str]:
    """Return the variables with the test's default cluster in place of the user's.

    ``given`` may be the present ones, a copy from before the test, or built from nothing. A value
    that the test has chosen stays, and the caller must check it.
    """
    environment = {os.fsdecode(name): os.fsdecode(value) for name, value in given.items()}
    default = wavetanks_kubeconfig()
    is_pod_served = normal_address(in_cluster_server(os.environ)) in guard.clusters.served
    for name, value in tuple(environment.items()):
        if not guard.is_inherited(name, value) or (is_pod_served and name in POD_VARIABLES):
            continue
        if name in ("KUBECONFIG", *SERVER_VARIABLES):
            del environment[name]
        elif not all(map(is_wavetanks, parse_clusters(read_if_kubeconfig(value)))):
            environment[name] = default  # such as K8S_AUTH_KUBECONFIG
    environment["KUBECONFIG"] = environment.get("KUBECONFIG") or default
    for cluster in clusters_in(files_of(default)):
        # Where their kubeconfig is missing, kubectl and Helm try this instead of localhost:8080.
        environment.setdefault("KUBERNETES_MASTER", cluster.url)
    own_home = home_of(guard.environments[0])
    home = Path(environment.get("HOME") or own_home)
    if _must_hide_kube_folder(home, own_home):
        environment["HOME"] = str(without_kube_folder(home.absolute()))
    return environment


def is_wavetanks(cluster: ClusterEntry) -> bool:
    """Return whether wavetank serves or simulates a cluster."""
    return cluster.is_served or is_server_address(cluster.server)


def _must_hide_kube_folder(home: Path, own_home: Path) -> bool:
    # A test may have made a home of its own, with the kubeconfig of its cluster.
    if not os.path.lexists(home / KUBE_FOLDER):
        return False
    return home == own_home or not all(map(is_wavetanks, clusters_in(files_in_home(home))))
