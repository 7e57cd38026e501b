"""Clusters that have run for a while: dead nodes, stuck pods, full quotas, pods that wait."""

from pathlib import Path
from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    HOST,
    apart,
    ask,
    budget,
    cluster,
    disks,
    node,
    pods,
    spread,
    stateful,
    thing,
)
from tests.checks.whatif.test_real_dumps import GOES, but, dump, workload
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO, whatif
from wavetank.cli import main

DEAD = node("n3", ready="Unknown")


def tainted(its: Any, key: str) -> Any:
    return but(its, "spec", taints=[{"key": key, "effect": "NoSchedule"}])


def feasible(folder: Path, *items: Any) -> int:
    (path := folder / "dump.json").write_text(dump(list(items)))
    return main(["feasible", str(path), "--drain", "n1"])


@pytest.mark.parametrize(
    "old",
    [
        tainted(node("n1", ready="False"), "node.kubernetes.io/not-ready"),
        tainted(node("n1"), "ToBeDeletedByClusterAutoscaler"),
        node("n" * 63),
    ],
)
def test_a_new_node_takes_its_place(old: Any) -> None:
    base = cluster(old, *pods("web", old["metadata"]["name"]))
    assert ask("upgrade", base, surge="1").verdict == "works"


def test_a_pod_on_a_dead_node_never_ends_terminating() -> None:
    stuck, *others = pods("web", "n3 n1 n2", 4)
    base = cluster(*TWO, DEAD, but(stuck, "metadata", **GOES), *others)
    assert [each.kind for each in ask("drain n3", base).problems] == ["unreachable"]
    assert ask("lose n3", base).verdict == "works"


def test_such_a_member_uses_its_budget_up(tmp_path: Path) -> None:
    *others, stuck = pods("web", "n1 n2 n3", owner="StatefulSet")
    items = [DEAD, *others, but(stuck, "metadata", **GOES), ONE_MAY_GO]
    assert whatif(tmp_path, "drain n1", *TWO, *items) == feasible(tmp_path, *items) == 1


def test_a_member_moves_to_the_pool_of_its_template(tmp_path: Path) -> None:
    members = workload("StatefulSet")
    members["spec"]["template"]["spec"]["nodeSelector"] = {HOST: "n2"}
    items = [members, *pods("web", "n1", owner="StatefulSet", nodeSelector={HOST: "n1"})]
    assert (whatif(tmp_path, "drain n1", *TWO, *items), feasible(tmp_path, *items)) == (0, 3)


def test_members_keep_their_revision_and_have_a_trace(tmp_path: Path, capsys: Any) -> None:
    items, revision = stateful("db", "n1 n2"), {"controller-revision-hash": "db-6f"}
    for pod in items[1:3]:
        pod["metadata"]["labels"] |= revision
        pod["spec"] |= apart("db", matchLabelKeys=list(revision))
    assert whatif(tmp_path, "drain n1", *TWO, disks(), *items) == 1
    assert "replay it" in capsys.readouterr().out


def test_an_init_container_takes_no_more_of_a_quota_than_it_did() -> None:
    first = {"name": "i", "image": "i", "resources": {"limits": {"cpu": "2"}}}
    (web,) = pods("web", "n1", initContainers=[first])
    web["spec"]["containers"][0]["resources"]["limits"] = {"cpu": "2"}
    quota = thing("ResourceQuota", "q", spec={"hard": {"limits.cpu": "2"}})
    assert ask("drain n1", cluster(*TWO, web, quota)).verdict == "works"
    assert ask("drain n1", cluster(node("n1"), node("n2", 1), web)).verdict == "fails"


@pytest.mark.parametrize("retries", [0, 1])
def test_an_eviction_ends_a_job_without_retries(retries: int) -> None:
    job = workload("Job", backoffLimit=retries) | {"apiVersion": "batch/v1"}
    answer = ask("drain n1", cluster(*TWO, job, *pods("web", "n1", owner="Job")))
    assert any("backoffLimit" in each for each in answer.warnings) == (not retries)


def test_a_cordon_alone_lets_a_waiting_pod_in() -> None:
    web = pods("web", "n1 n2 n2 -", **spread("web", nodeTaintsPolicy="Honor"))
    answer = ask("drain n1", cluster(node("n1", 1), node("n2", zone="b"), *web, ONE_MAY_GO))
    assert answer.plan == answer.verdict == "works"


def test_who_waited_before_gets_the_room_first() -> None:
    answer = ask("upgrade n1", cluster(node("n1"), *pods("web", "n1", 4), *pods("log", "-")))
    assert answer.plan == answer.verdict == "fails"


@pytest.mark.parametrize(("owner", "verdict"), [("ReplicaSet", "works"), ("StatefulSet", "fails")])
def test_only_replicas_make_up_for_each_other(owner: str, verdict: str) -> None:
    answer = ask("upgrade", cluster(node("n1"), *pods("db", "n1 -", 4, owner)))
    assert answer.plan == answer.verdict == verdict


@pytest.mark.parametrize("runs", [False, True])
def test_the_daemon_of_a_new_node_counts_for_its_budget(runs: bool) -> None:
    both = (*pods("web", "n1 n2"), *pods("log", "n1 n2", owner="DaemonSet"))
    base = cluster(*TWO, *both, budget("all", selector={}, minAvailable=3))
    assert ask("upgrade", base, runs=runs, surge="1").verdict == "works"


@pytest.mark.parametrize("versions", ["aa", "ab"])
def test_it_is_said_that_a_rollout_stands_still(versions: str) -> None:
    both = pods("web", "n1 n2")
    for pod, version in zip(both, versions, strict=True):
        said = pod["metadata"]
        said["labels"] = {"pod-template-hash": version}
        said["ownerReferences"] = [{**said["ownerReferences"][0], "name": f"web-{version}"}]
    assumed = cluster(*TWO, *both).facts.assumptions
    assert any("rollout" in each for each in assumed) == (versions == "ab")
