"""Clusters around what all controllers share: informers, work queues and leader election."""

from __future__ import annotations

from wavetank.search.generation.bound_pods import run_only_controllers
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import LABELS, ClusterDraft
from wavetank.search.generation.nodes import add_nodes
from wavetank.search.generation.pods import replicated_spec
from wavetank.search.generation.policies import add_service


def _add_workload(choices: Choices, draft: ClusterDraft, *kinds: str) -> None:
    add_nodes(choices, draft, ("a",))
    spec = replicated_spec(choices.within("web"), draft, 1, 2)
    draft.add(choices.pick("plane.kind", *kinds), "web", spec=spec)


def leader_election(choices: Choices, draft: ClusterDraft) -> None:
    """Replicated controllers whose leaders crash, shut down or hang, and whose clocks differ."""
    if choices.flag("plane.workload", 3):
        _add_workload(choices, draft, "ReplicaSet")
        run_only_controllers(draft, "replicaset-controller", "scheduler")
    else:
        add_service(choices.within("service"), draft, LABELS)
        run_only_controllers(draft, "endpointslice-controller")
    draft.settings["controller_replicas"] = choices.pick("plane.replicas", 2, 2, 3)
    draft.faults |= {"stop leader": 3, "miss deadline": 1, "skew clock": 2}
    draft.emphasis |= {"crash": 4, "stop_leader": 2, "skew_clock": 2, "time": 4}


def api_server_failover(choices: Choices, draft: ClusterDraft) -> None:
    """Two API servers with short watch windows, which lag, crash and take over clients."""
    _add_workload(choices, draft, "ReplicaSet", "StatefulSet", "Deployment")
    choices.sometimes("service", 3, add_service, draft, LABELS)
    draft.settings |= {"api_servers": 2, "watch_window": choices.pick("plane.window", 48, 2, 4)}
    draft.emphasis |= {"reconnect": 4, "crash_server": 8, "crash": 2, "delete_pod": 2}


SUBJECTS = (leader_election, api_server_failover)
