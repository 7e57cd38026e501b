"""Which pods a ReplicaSet deletes first: by example, and against the real code's ranking."""

import gzip
import json
from datetime import datetime
from typing import Any

import pytest

from tests.support.external_data import skip_reason
from tests.support.paths import SHARED
from wavetank.model.controllers.deletion_ranking import (
    DeletionCandidate,
    deletion_sort_key,
    rank_for_deletion,
    with_related_pod_counts,
)

RECORDED = SHARED / "conformance/kubernetes/controllers"


def pod(name: str, node_name: str, **said: Any) -> DeletionCandidate:
    usual = {"phase": "Running", "ready_since": None, "cost": 0, "restarts": 0, "created": 0}
    return DeletionCandidate(name, node_name, **{**usual, "uid": "", **said})


def ranked_names(*candidates: DeletionCandidate, now: int | None = None) -> list[str]:
    return [candidate.name for candidate in rank_for_deletion(candidates, now)]


def test_unassigned_pending_and_unready_pods_are_deleted_first() -> None:
    ready = pod("ready", "n1", ready_since=10)
    starting = pod("starting", "n1")
    pending = pod("pending", "n1", phase="Pending")
    unassigned = pod("unassigned", "", phase="Pending")
    assert ranked_names(ready, starting, pending, unassigned) == [
        "unassigned",
        "pending",
        "starting",
        "ready",
    ]


def test_pods_on_crowded_nodes_go_first_and_ranks_are_computed_once() -> None:
    pods = [pod(f"p{i}", "n1" if i < 3 else "n2", ready_since=5) for i in range(5)]
    ranked = rank_for_deletion(with_related_pod_counts(pods, [each.node_name for each in pods]))
    assert [each.node_name for each in ranked[:3]] == ["n1", "n1", "n1"]


def test_current_releases_compare_ages_by_powers_of_two_then_uid() -> None:
    older = pod("older", "n1", ready_since=1000, created=1000, uid="a")
    younger = pod("younger", "n1", ready_since=1010, created=1010, uid="b")
    assert ranked_names(older, younger) == ["younger", "older"]
    assert ranked_names(older, younger, now=3000) == ["older", "younger"]


def test_a_deletion_cost_outweighs_age() -> None:
    dear = pod("dear", "n1", ready_since=100, cost=5)
    cheap = pod("cheap", "n1", ready_since=1)
    assert ranked_names(dear, cheap, now=200) == ["cheap", "dear"]


def epoch_seconds(stamp: str | None) -> int:
    return 0 if stamp is None else int(datetime.fromisoformat(stamp).timestamp())


def candidate(pod: dict[str, Any]) -> DeletionCandidate:
    status = pod["status"]
    ready = next(
        (
            epoch_seconds(condition["lastTransitionTime"])
            for condition in status.get("conditions", ())
            if condition["type"] == "Ready" and condition["status"] == "True"
        ),
        None,
    )
    return DeletionCandidate(
        pod["metadata"]["name"],
        pod["spec"].get("nodeName", ""),
        status.get("phase", ""),
        ready,
        cost=0,
        uid="",
        restarts=max((c["restartCount"] for c in status.get("containerStatuses", ())), default=0),
        created=epoch_seconds(pod["metadata"].get("creationTimestamp")),
    )


@pytest.mark.slow
def test_every_recorded_ranking_is_the_same() -> None:
    path = RECORDED / "replicaset_scale_down.jsonl.gz"
    if not path.exists():
        pytest.skip(skip_reason(path))
    different = []
    with gzip.open(path, "rt") as lines:
        cases = [json.loads(line) for line in lines]
    for case in cases:
        given = case["input"]
        active_on = [
            pod["spec"].get("nodeName", "")
            for pod in (*(given["pods"] or ()), *(given["related"] or ()))
            if pod["status"].get("phase") not in ("Succeeded", "Failed")
            and "deletionTimestamp" not in pod["metadata"]
        ]
        pods = with_related_pod_counts(map(candidate, given["pods"] or ()), active_on)
        before = {
            pod.name: sorted(
                other.name for other in pods if deletion_sort_key(pod) < deletion_sort_key(other)
            )
            for pod in pods
        }
        if {name: later for name, later in before.items() if later} != case["expected"][
            "deletedBefore"
        ]:
            different.append((case["id"], before, case["expected"]))
    assert not different, (len(different), different[0])
