"""The verdict of a drain is what the model's controllers make of it, whatever the plan says."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    anti_affinity,
    budget,
    cluster,
    decode_items,
    node,
    object_json,
    pods,
    random_cluster,
    run_whatif,
    stateful_set_objects,
    zonal_storage_class,
)
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO, run_whatif_command
from wavetank.checks.whatif.drains import evaluate_upgrade
from wavetank.checks.whatif.evaluation import WhatIfEvaluation
from wavetank.checks.whatif.result import WhatIfResult
from wavetank.cli import main
from wavetank.core.interrupts.deadlines import DeadlineExceeded
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.index import InformerCache
from wavetank.model.frozen_map import FrozenMap


def noop_program(*given: Any, **more: Any) -> Any:
    yield from ()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("broken", "items"),
    [
        ("controllers.replica_set.create_pods", pods("web", "n1")),
        (
            "controllers.stateful_set.controller._create_pod",
            [zonal_storage_class(), *stateful_set_objects("db", "n1")],
        ),
        ("controllers.disruption._sync_pdb", [*pods("web", "n1 n2"), ONE_MAY_GO]),
        ("scheduler.scheduler._scheduling_cycle", pods("web", "n1", owner="Job")),
        ("kubelet.kubelet.run_pod", [*pods("web", "n1 n1"), ONE_MAY_GO]),
    ],
)
def test_drain_simulation_depends_on_each_controller(
    broken: str, items: list[Any], monkeypatch: Any
) -> None:
    base = cluster(*TWO, *items)
    assert run_whatif("drain n1", base).verdict == "works"
    monkeypatch.setattr(f"wavetank.model.{broken}", noop_program)
    answer = run_whatif("drain n1", base)
    assert (answer.plan, answer.verdict) == ("works", "fails")


def test_only_the_simulation_detects_limits_required_by_a_quota() -> None:
    quota = object_json("ResourceQuota", "team", spec={"hard": {"limits.memory": "9Gi"}})
    (problem,) = run_whatif(
        "drain n1", cluster(*TWO, *pods("web", "n1", priority=7), quota)
    ).problems
    assert "must specify limits.memory" in problem.schedule[-1].why


def test_the_scheduler_sees_the_labels_of_namespaces() -> None:
    space = object_json("Namespace", "default", space="", metadata={"labels": {"team": "a"}})
    web = pods(
        "web", "n1 n2", **anti_affinity("web", namespaceSelector={"matchLabels": {"team": "a"}})
    )
    assert run_whatif("drain n1", cluster(*TWO, space, *web)).verdict == "fails"


@pytest.mark.slow
def test_untouched_nodes_and_pods_cost_no_step() -> None:
    few = [*TWO, *pods("web", "n1 n1"), ONE_MAY_GO]
    names = [f"other{n}" for n in range(120)]
    many = [*few, *map(node, names), *pods("log", " ".join(names))]
    small, large = (run_whatif("drain n1", cluster(*items)).run for items in (few, many))
    assert small is not None and small.evictions == 2 and large == small


def test_interrupted_simulation_reports_its_progress() -> None:
    answer = WhatIfResult("upgrade")

    def left() -> float:
        if answer.waves:
            raise DeadlineExceeded
        return 1

    with pytest.raises(DeadlineExceeded):
        evaluate_upgrade(
            WhatIfEvaluation(cluster(*TWO, *pods("web", "n1")), answer, left=left),
            ["n1", "n2"],
            1,
            0,
        )
    assert (answer.verdict, answer.plan, answer.waves) == ("undecided", "works", [["n1"]])
    assert str(answer.run).startswith("1 eviction in")


@pytest.mark.slow
def test_a_trace_has_claims_unready_pods_and_new_nodes(tmp_path: Path, capsys: Any) -> None:
    workload, first, *rest = stateful_set_objects("db", "n2 n1 n1")
    first["status"] = pods("db", "n2", ready=False)[0]["status"]
    items = [zonal_storage_class(), workload, first, *rest, budget("db", maxUnavailable=2)]
    items += pods("agent", "n1 n2", owner="DaemonSet")
    assert run_whatif_command(tmp_path, "upgrade n1 --surge 1 --format=json", *TWO, *items) == 1
    said = json.loads(capsys.readouterr().out)
    assert "OrderedReady" in said["problems"][0]["schedule"][-2]["why"]
    assert main(["replay", said["trace"]]) == 1
    assert "default/db allows 0 disruptions" in capsys.readouterr().out


@pytest.mark.slow
def test_a_large_upgrade_fails_early_with_a_small_trace(
    tmp_path: Path, capsys: Any, monkeypatch: Any
) -> None:
    monkeypatch.setattr("wavetank.checks.whatif.trace_recording.MAX_FULL_TRACE_OBJECTS", 0)
    monkeypatch.setattr("wavetank.checks.whatif.drains.MAX_PODS_FOR_FULL_RUN", 0)
    items = [*pods("ballast", "n1", 3, "DaemonSet"), *pods("web", "n2 n2", 2), ONE_MAY_GO]
    assert run_whatif_command(tmp_path, "upgrade --format=json", *TWO, *items) == 1
    said = json.loads(capsys.readouterr().out)
    assert not said["waves"] and "ballast" not in Path(said["trace"]).read_text()
    assert main(["replay", said["trace"]]) == 1
    assert "is waiting for 1 pod to be scheduled" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3, 9))
def test_plan_and_simulation_agree(seed: int) -> None:
    answer = run_whatif("remove n0", random_cluster(seed), force=True)
    assert answer.plan == answer.verdict


def test_the_index_of_labels_follows_the_pods() -> None:
    web, log = decode_items(*pods("web", "n1"), *pods("log", "n1"))
    wanted = LabelSelector(FrozenMap({"app": "web"}))
    cache = InformerCache()
    for pod, found in ((web, [web]), (log, []), (web, [web])):
        cache = cache.set("default/a", CachedObject(pod, 1))
        assert cache.selected("default", wanted) == found
    assert cache.discard("default/a").selected("default", wanted) == []
