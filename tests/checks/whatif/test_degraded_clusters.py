"""Clusters that have run for a while: dead nodes, stuck pods, full quotas, pods that wait."""

from pathlib import Path
from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    HOST,
    anti_affinity,
    budget,
    cluster,
    node,
    object_json,
    pods,
    run_whatif,
    stateful_set_objects,
    zonal_storage_class,
    zone_spread,
)
from tests.checks.whatif.test_real_dumps import GOES, dump_json, with_fields, workload
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO, run_whatif_command
from wavetank.cli import main

DEAD = node("n3", ready="Unknown")


def with_taint(its: Any, key: str) -> Any:
    return with_fields(its, "spec", taints=[{"key": key, "effect": "NoSchedule"}])


def run_feasible_command(folder: Path, *items: Any) -> int:
    (path := folder / "dump.json").write_text(dump_json(list(items)))
    return main(["feasible", str(path), "--drain", "n1"])


@pytest.mark.parametrize(
    "old",
    [
        with_taint(node("n1", ready="False"), "node.kubernetes.io/not-ready"),
        with_taint(node("n1"), "ToBeDeletedByClusterAutoscaler"),
        node("n" * 63),
    ],
)
def test_surge_node_replaces_a_tainted_or_long_named_node(old: Any) -> None:
    base = cluster(old, *pods("web", old["metadata"]["name"]))
    assert run_whatif("upgrade", base, surge="1").verdict == "works"


def test_pod_on_a_dead_node_stays_terminating() -> None:
    stuck, *others = pods("web", "n3 n1 n2", 4)
    base = cluster(*TWO, DEAD, with_fields(stuck, "metadata", **GOES), *others)
    assert [each.kind for each in run_whatif("drain n3", base).problems] == ["unreachable"]
    assert run_whatif("lose n3", base).verdict == "works"


def test_stuck_stateful_set_pod_uses_up_its_pdb(tmp_path: Path) -> None:
    *others, stuck = pods("web", "n1 n2 n3", owner="StatefulSet")
    items = [DEAD, *others, with_fields(stuck, "metadata", **GOES), ONE_MAY_GO]
    assert (
        run_whatif_command(tmp_path, "drain n1", *TWO, *items)
        == run_feasible_command(tmp_path, *items)
        == 1
    )


def test_stateful_set_pod_moves_to_the_node_pool_of_its_template(tmp_path: Path) -> None:
    members = workload("StatefulSet")
    members["spec"]["template"]["spec"]["nodeSelector"] = {HOST: "n2"}
    items = [members, *pods("web", "n1", owner="StatefulSet", nodeSelector={HOST: "n1"})]
    assert (
        run_whatif_command(tmp_path, "drain n1", *TWO, *items),
        run_feasible_command(tmp_path, *items),
    ) == (0, 3)


def test_stateful_set_pods_keep_their_revision_and_have_a_trace(
    tmp_path: Path, capsys: Any
) -> None:
    items, revision = stateful_set_objects("db", "n1 n2"), {"controller-revision-hash": "db-6f"}
    for pod in items[1:3]:
        pod["metadata"]["labels"] |= revision
        pod["spec"] |= anti_affinity("db", matchLabelKeys=list(revision))
    assert run_whatif_command(tmp_path, "drain n1", *TWO, zonal_storage_class(), *items) == 1
    assert "replay it" in capsys.readouterr().out


def test_an_init_container_takes_no_more_of_a_quota_than_it_did() -> None:
    first = {"name": "i", "image": "i", "resources": {"limits": {"cpu": "2"}}}
    (web,) = pods("web", "n1", initContainers=[first])
    web["spec"]["containers"][0]["resources"]["limits"] = {"cpu": "2"}
    quota = object_json("ResourceQuota", "q", spec={"hard": {"limits.cpu": "2"}})
    assert run_whatif("drain n1", cluster(*TWO, web, quota)).verdict == "works"
    assert run_whatif("drain n1", cluster(node("n1"), node("n2", 1), web)).verdict == "fails"


@pytest.mark.parametrize("retries", [0, 1])
def test_an_eviction_ends_a_job_without_retries(retries: int) -> None:
    job = workload("Job", backoffLimit=retries) | {"apiVersion": "batch/v1"}
    answer = run_whatif("drain n1", cluster(*TWO, job, *pods("web", "n1", owner="Job")))
    assert any("backoffLimit" in each for each in answer.warnings) == (not retries)


def test_cordon_alone_makes_a_pending_pod_schedulable() -> None:
    web = pods("web", "n1 n2 n2 -", **zone_spread("web", nodeTaintsPolicy="Honor"))
    answer = run_whatif("drain n1", cluster(node("n1", 1), node("n2", zone="b"), *web, ONE_MAY_GO))
    assert answer.plan == answer.verdict == "works"


def test_already_pending_pod_gets_freed_capacity_first() -> None:
    answer = run_whatif("upgrade n1", cluster(node("n1"), *pods("web", "n1", 4), *pods("log", "-")))
    assert answer.plan == answer.verdict == "fails"


@pytest.mark.parametrize(("owner", "verdict"), [("ReplicaSet", "works"), ("StatefulSet", "fails")])
def test_only_replica_set_pods_are_interchangeable(owner: str, verdict: str) -> None:
    answer = run_whatif("upgrade", cluster(node("n1"), *pods("db", "n1 -", 4, owner)))
    assert answer.plan == answer.verdict == verdict


@pytest.mark.parametrize("runs", [False, True])
def test_daemon_pod_of_a_new_node_counts_toward_its_pdb(runs: bool) -> None:
    both = (*pods("web", "n1 n2"), *pods("log", "n1 n2", owner="DaemonSet"))
    base = cluster(*TWO, *both, budget("all", selector={}, minAvailable=3))
    assert run_whatif("upgrade", base, runs=runs, surge="1").verdict == "works"


@pytest.mark.parametrize("versions", ["aa", "ab"])
def test_frozen_rollout_is_reported_as_an_assumption(versions: str) -> None:
    both = pods("web", "n1 n2")
    for pod, version in zip(both, versions, strict=True):
        said = pod["metadata"]
        said["labels"] = {"pod-template-hash": version}
        said["ownerReferences"] = [{**said["ownerReferences"][0], "name": f"web-{version}"}]
    assumed = cluster(*TWO, *both).facts.assumptions
    assert any("rollout" in each for each in assumed) == (versions == "ab")
