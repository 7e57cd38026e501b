"""Coverage goals, and the components of the Kubernetes model that they belong to."""

from __future__ import annotations

from hashlib import blake2b
from typing import NamedTuple

type ProbeSite = tuple[int, str, str, tuple[str, ...]]
"""An instrumented expression: its line, function and text, and one outcome for each goal."""

ENTERED_OUTCOME = "entered"
BOOLEAN_OUTCOMES = ("true", "false")
BOUNDARY_OUTCOMES = ("below", "at", "above")
MIN_MAX_OUTCOMES = ("first wins", "second wins")
SIZE_OUTCOMES = ("none", "one", "several")

_MODULES_BY_COMPONENT = {
    "deployment": "deployment deployment_conditions deployment_scaling new_replica_set",
    "replicaset": "replica_set deletion_ranking",
    "statefulset": "stateful_set",
    "daemonset": "daemon_set",
    "cronjob": "cron_job",
    "hpa": "autoscaling",
    "garbage-collector": "garbage_collector pod_gc",
    "namespace": "namespace service_accounts",
    "endpoints": "core_endpoints endpoint_slice_packing endpoint_slices topology_hints",
    "disruption": "disruption pdb_status",
    "node-lifecycle": "node_lifecycle zones taint_eviction cordon_taint",
    "volumes": "attach_detach persistent_volume simple_volume_binder volume_protection",
    "quota": "resource_quota",
    "controller-utilities": "adoption expectations first_observed read_only_client revisions",
    "databases": "database_operator",
}
_COMPONENT_BY_MODULE = {
    name: title for title, names in _MODULES_BY_COMPONENT.items() for name in names.split()
}


class CoverageGoal(NamedTuple):
    """One outcome of one expression.

    - ``component``: such as ``deployment`` or ``kubelet``.
    - ``file``, ``line``, ``function``, ``text``: the expression's location and source.
    - ``outcome``: ``true`` or ``false`` for a condition; ``below``, ``at`` or ``above`` for the
      left side of a comparison; ``first wins`` or ``second wins`` for ``min`` and ``max``;
      ``none``, ``one`` or ``several`` for a collection; ``entered`` for a function with goals.
    - ``key``: an identifier that does not depend on line numbers or other functions.
    """

    component: str
    file: str
    line: int
    function: str
    text: str
    outcome: str
    key: str


def component_of(file: str) -> str:
    """Return the component of a file, given as in ``model/controllers/job/pods.py``."""
    match file.removesuffix(".py").split("/"):
        case ["model", "controllers", name, *_]:
            return _COMPONENT_BY_MODULE.get(name, name.replace("_", "-"))
        case ["model", "apiserver", "admission", "quota" | "quota_usage"]:
            return "quota"
        case ["model", name, *_]:
            return name
        case parts:
            return parts[0]


def goals_of(file: str, sites: list[ProbeSite]) -> list[CoverageGoal]:
    """Return the goals of one file, in the order of their numbers."""
    component = component_of(file)
    occurrences: dict[str, int] = {}
    goals = []
    for line, function, text, outcomes in sites:
        compact = text.replace(" ", "")
        for outcome in outcomes:
            name = f"{file}|{function}|{compact}|{outcome}"
            occurrence = occurrences[name] = occurrences.get(name, 0) + 1
            key = blake2b(f"{name}|{occurrence}".encode(), digest_size=6).hexdigest()
            goals.append(CoverageGoal(component, file, line, function, text, outcome, key))
    return goals
