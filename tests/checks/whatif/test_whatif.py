"""Drains, upgrades and losses as people have reported them, and what ``whatif`` says of each."""

import json
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    anti_affinity,
    budget,
    cluster,
    csi_node,
    node,
    object_json,
    pods,
    run_whatif,
    stateful_set_objects,
    with_disk,
    zonal_storage_class,
    zone_spread,
)
from wavetank.checks.whatif import node_loss
from wavetank.cli import main
from wavetank.core.errors import BadInput

TWO = node("n1"), node("n2")
ZONES = node("n1", zone="a"), node("n2", zone="b"), node("n3", zone="c")
ONE_MAY_GO = budget("web", maxUnavailable=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("items", "why"),
    [
        (
            [*pods("web", "n1"), budget("web", minAvailable=1)],
            "minAvailable=1 with 1 replica allows 0 disruptions",
        ),
        (
            [*pods("web", "n1 n2"), budget("web", minAvailable="60%")],
            "60% with 2 replicas allows 0 disruptions",
        ),
        (
            [*pods("web", "n1 n2"), ONE_MAY_GO, budget("web", "too", minAvailable=1)],
            "several PodDisruptionBudgets",
        ),
        ([*pods("web", "n1 n2", ready=False), ONE_MAY_GO], "not ready: default/web-0"),
        ([*pods("web", "n1 n2", owner="Job"), ONE_MAY_GO], "Job default/web has none"),
        ([*pods("web", "n1 n1 n2 n2", cpu=2), ONE_MAY_GO], "while a pod is unschedulable"),
        (pods("web", "n1", owner=""), "no controller would recreate default/web-0"),
        (pods("web", "n1 n2", **anti_affinity("web")), "anti-affinity"),
        (pods("web", "n1 n2", overhead={"cpu": "2"}), "1 Insufficient cpu"),
        ([*pods("web", "n1", 4, priority=5), *pods("agent", "n2", 1, "DaemonSet")], "preempted"),
        (with_disk("db", "n1", zone="b"), "PersistentVolume's node affinity"),
        ([*with_disk("db", "n1"), *with_disk("log", "n2"), csi_node("n2", 1)], "max volume count"),
    ],
)
def test_failed_drain_reports_its_reason(items: list[Any], why: str) -> None:
    (problem,) = run_whatif("drain n1", cluster(*TWO, *items)).problems
    assert why in " ".join((problem.why, *map(str, problem.schedule)))


@pytest.mark.parametrize(
    ("items", "warning"),
    [
        ([*pods("web", "n1 n1 n1"), ONE_MAY_GO], ""),
        (pods("web", "n1 n1 n1"), "temporarily without a ready pod: ReplicaSet default/web"),
        (
            [
                *pods("web", "n1 n2", ready=False),
                budget("web", minAvailable=2, unhealthyPodEvictionPolicy="AlwaysAllow"),
            ],
            "",
        ),
        (pods("agent", "n1 n2", cpu=3, owner="DaemonSet"), ""),
        (pods("web", "n1", owner=""), "no controller recreates these pods: default/web-0"),
    ],
)
def test_successful_drain_reports_its_warnings(items: list[Any], warning: str) -> None:
    answer = run_whatif("drain n1", cluster(*TWO, *items), force=True)
    assert (answer.verdict, "".join(answer.warnings)) == ("works", warning)


@pytest.mark.slow
def test_failure_schedule_is_minimal() -> None:
    others = pods("log", "n1 n1 n1", cpu=0)
    answer = run_whatif(
        "drain n1", cluster(*TWO, *others, *pods("web", "n1 n1 n2 n2", cpu=2), ONE_MAY_GO)
    )
    assert [each.verb for each in answer.problems[0].schedule] == [
        "cordon",
        "evict",
        "strand",
        "refuse",
    ]
    assert answer.placement_exists is False
    assert answer.remedies == ["1 more node like n1"]


def test_drain_of_an_unreachable_node_never_completes() -> None:
    base = cluster(node("n1", ready="Unknown"), node("n2"), *pods("web", "n1", ready=False))
    assert run_whatif("drain n1", base).problems[0].kind == "unreachable"
    assert run_whatif("lose n1", base).verdict == "works"


def test_preempted_pod_is_reported_as_unschedulable() -> None:
    base = cluster(*TWO, *pods("db", "n1", cpu=3, priority=9), *pods("log", "n2", cpu=3))
    assert [each.pods for each in run_whatif("drain n1", base).problems] == [("default/log-0",)]


def test_a_zone_counts_for_spreading_until_its_nodes_are_deleted() -> None:
    base = cluster(*ZONES, *pods("web", "n1 n2 n3", **zone_spread("web")))
    assert (run_whatif("drain n1", base).verdict, run_whatif("remove n1", base).verdict) == (
        "fails",
        "works",
    )
    assert "until the lost Node objects are deleted" in run_whatif("lose zone", base).warnings[0]
    base = cluster(*ZONES, *pods("web", "n1 n2 n3", **zone_spread("web", nodeTaintsPolicy="Honor")))
    assert run_whatif("drain n1", base).verdict == "works"
    assert not run_whatif("lose zone", base).warnings


@pytest.mark.slow
def test_a_full_cluster_is_upgraded_with_a_surge_only() -> None:
    base = cluster(*TWO, *pods("web", "n1 n1 n2 n2", cpu=2), ONE_MAY_GO)
    assert run_whatif("upgrade", base).remedies == ["--wave 1 --surge 1"]
    assert run_whatif("upgrade", base, surge="50%").waves == [["n1"], ["n2"]]


def test_an_upgrade_finds_the_order_that_works() -> None:
    nodes = node("n1", 6), node("n2", 4), node("n3", 2)
    base = cluster(*nodes, *pods("web", "n1 n1", cpu=3), *pods("log", "n2", cpu=2), ONE_MAY_GO)
    answer = run_whatif("upgrade n1 n2", base)
    assert (answer.verdict, answer.waves) == ("works", [["n2"], ["n1"]])


def test_a_stateful_set_is_tied_to_the_zones_where_it_first_ran() -> None:
    base = cluster(*ZONES, zonal_storage_class(), stateful_set_objects("db", "- - -")[0])
    assert "PersistentVolume" in run_whatif("lose zone", base).problems[0].schedule[-1].why
    assert run_whatif("upgrade", base, surge="1").verdict == "works"
    assert run_whatif("scale sts/db 5", base).figures == "5 of 5 replicas ready"


def test_scaling_is_limited_by_capacity_and_quota() -> None:
    web, quota = (
        pods("web", "n1 n2"),
        object_json("ResourceQuota", "team", spec={"hard": {"cpu": "5"}}),
    )
    assert run_whatif("scale web=8", cluster(*TWO, *web)).verdict == "works"
    assert run_whatif("scale web=1", cluster(*TWO, *web)).figures == "1 of 1 replicas ready"
    assert run_whatif("scale web 13", cluster(*TWO, *web)).remedies == ["2 more nodes like n1"]
    assert (
        "to 5 replicas" in run_whatif("scale web=8", cluster(*TWO, *web, quota)).problems[0].title
    )


def test_pod_with_the_lowest_deletion_cost_is_deleted_first() -> None:
    web = pods("web", "n1 n1 n2")
    web[2]["metadata"]["annotations"] = {"controller.kubernetes.io/pod-deletion-cost": "-1"}
    steps = run_whatif("scale web=2", cluster(*TWO, *web)).schedule
    assert [step.pod for step in steps if step.verb == "delete"] == ["default/web-2"]


def test_new_nodes_run_daemon_set_pods() -> None:
    base = cluster(
        node("n1"), *pods("agent", "n1", owner="DaemonSet"), *pods("web", "- - -", cpu=2)
    )
    assert run_whatif("add", base).figures.startswith("2 nodes like n1 added, 0 pods pending")
    assert run_whatif("add 1", base).remedies == ["2 nodes like n1"]


def test_new_nodes_copy_one_node_and_no_second_name_is_ignored() -> None:
    base = cluster(*TWO)
    with pytest.raises(BadInput, match="expected a single node to copy"):
        run_whatif("add 1 n1", base, like="n2")
    assert run_whatif("add 1", base, like="n*").figures.startswith("1 node like n1 added")


def test_feasibility_finds_a_failing_loss_beyond_the_fullest_nodes(monkeypatch: Any) -> None:
    monkeypatch.setattr(node_loss, "MAX_MOVES_WITHOUT_SOLVER", 0)
    monkeypatch.setattr(node_loss, "CASES_BEFORE_SOLVER", 1)
    web = pods("web", "n1 n2", cpu=2)
    assert "a placement exists" in run_whatif("lose 1", cluster(*ZONES, *web)).remarks[0]
    assert (
        "without n3"
        in run_whatif("lose 1", cluster(*ZONES, *web, *with_disk("db", "n3", "c"))).figures
    )


@pytest.mark.parametrize("seed", range(12))
def test_a_loss_agrees_with_brute_force(seed: int) -> None:
    draw = Random(seed)
    sizes, room = [draw.randint(1, 5) for _ in range(4)], [draw.randint(2, 7) for _ in range(3)]
    items = [node(f"n{n}", cpu) for n, cpu in enumerate((*room, 20))]
    items += [pods(f"app{n}", "n3", cpu)[0] for n, cpu in enumerate(sizes)]
    exists = any(
        all(
            sum(s for s, at in zip(sizes, way, strict=True) if at == n) <= room[n] for n in range(3)
        )
        for way in product(range(3), repeat=4)
    )
    answer = run_whatif("lose n3", cluster(*items))
    assert (answer.verdict == "works" or answer.placement_exists) is exists


def run_whatif_command(folder: Path, words: str, *items: Any) -> int:
    dump = folder / "dump.json"
    dump.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    return main(["whatif", *words.split(), str(dump), "--save", str(folder)])


@pytest.mark.slow
def test_a_drain_that_never_ends_has_a_trace(tmp_path: Path, capsys: Any) -> None:
    assert (
        run_whatif_command(
            tmp_path,
            "drain n1 --format=json",
            *TWO,
            *pods("web", "n1"),
            budget("web", minAvailable=1),
        )
        == 1
    )
    said = json.loads(capsys.readouterr().out)
    assert said["problems"][0]["about"] == "PodDisruptionBudget default/web"
    assert main(["replay", said["trace"]]) == 1


def test_assumptions_about_a_dump_are_reported_once(tmp_path: Path, capsys: Any) -> None:
    bare, alien = object_json("Node", "n3", space=""), object_json("Rollout", "x", "argoproj.io")
    mute = [{**each, "status": {}} for each in pods("log", "n1 n2")]
    assert (
        run_whatif_command(tmp_path, "lose 1", *TWO, bare, alien, *mute, *pods("web", "gone gone"))
        == 0
    )
    said = capsys.readouterr().out
    for words in (
        "without status.allocatable",
        "Rollout",
        "without status.conditions",
        "bound to a missing node",
    ):
        assert said.count(words) == 1


def test_unmodelled_devices_leave_the_verdict_undecided() -> None:
    gpu = pods("web", "n1", resourceClaims=[{"name": "gpu", "resourceClaimName": "gpu"}])
    assert run_whatif("lose 1", cluster(*TWO, *gpu)).verdict == "undecided"


@pytest.mark.parametrize(
    ("words", "items", "said"),
    [
        ("drian n1", TWO, "did you mean 'drain'"),
        ("drain", TWO, "drain: missing argument"),
        ("drain n11", TWO, "unknown node 'n11'"),
        ("drain n1 --surge 1", TWO, "--surge applies to upgrade"),
        ("upgrade --wave 0", TWO, "at least 1"),
        ("upgrade -l pool=x", TWO, "no node matches these labels"),
        ("lose 3", TWO, "the cluster has 2 nodes"),
        ("lose region", TWO, "no node has the label"),
        ("scale web=2", TWO, "no workload matches 'web'"),
        ("lose 1", pods("web", "n1"), "but no Node objects"),
        ("lose 1", [object_json("Node", "n1", space="")], "status.allocatable is missing"),
        ("lose 1", [node("n1", 10**30)], "allocatable"),
    ],
)
def test_bad_input(words: str, items: Any, said: str, tmp_path: Path, capsys: Any) -> None:
    assert run_whatif_command(tmp_path, words, *items) == 2
    assert said in capsys.readouterr().err
