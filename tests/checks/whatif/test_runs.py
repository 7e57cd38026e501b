"""The verdict of a drain is what the model's controllers make of it, whatever the plan says."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    apart,
    ask,
    budget,
    cluster,
    decoded,
    disks,
    drawn,
    node,
    pods,
    stateful,
    thing,
)
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO, whatif
from wavetank.checks.whatif.drains import evaluate_upgrade
from wavetank.checks.whatif.evaluation import Evaluation
from wavetank.checks.whatif.result import WhatIfResult
from wavetank.cli import main
from wavetank.core.support.deadlines import DeadlineExceeded
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.watch_cache import Cached
from wavetank.model.client.index import Cache
from wavetank.model.frozen_map import FrozenMap


def nothing(*given: Any, **more: Any) -> Any:
    yield from ()


@pytest.mark.parametrize(
    ("broken", "items"),
    [
        ("controllers.replica_set.create_pods", pods("web", "n1")),
        ("controllers.stateful_set.controller._make", [disks(), *stateful("db", "n1")]),
        ("controllers.disruption._sync", [*pods("web", "n1 n2"), ONE_MAY_GO]),
        ("scheduler.scheduler._cycle", pods("web", "n1", owner="Job")),
        ("kubelet.kubelet.run_pod", [*pods("web", "n1 n1"), ONE_MAY_GO]),
    ],
)
def test_it_takes_each_of_them(broken: str, items: list[Any], monkeypatch: Any) -> None:
    base = cluster(*TWO, *items)
    assert ask("drain n1", base).verdict == "works"
    monkeypatch.setattr(f"wavetank.model.{broken}", nothing)
    answer = ask("drain n1", base)
    assert (answer.plan, answer.verdict) == ("works", "fails")


def test_only_the_run_knows_what_a_quota_wants_to_be_told() -> None:
    quota = thing("ResourceQuota", "team", spec={"hard": {"limits.memory": "9Gi"}})
    (problem,) = ask("drain n1", cluster(*TWO, *pods("web", "n1", priority=7), quota)).problems
    assert "must specify limits.memory" in problem.schedule[-1].why


def test_the_scheduler_sees_the_labels_of_namespaces() -> None:
    space = thing("Namespace", "default", space="", metadata={"labels": {"team": "a"}})
    web = pods("web", "n1 n2", **apart("web", namespaceSelector={"matchLabels": {"team": "a"}}))
    assert ask("drain n1", cluster(*TWO, space, *web)).verdict == "fails"


def test_untouched_nodes_and_pods_cost_no_step() -> None:
    few = [*TWO, *pods("web", "n1 n1"), ONE_MAY_GO]
    names = [f"other{n}" for n in range(120)]
    many = [*few, *map(node, names), *pods("log", " ".join(names))]
    small, large = (ask("drain n1", cluster(*items)).run for items in (few, many))
    assert small is not None and small.evictions == 2 and large == small


def test_a_run_that_is_ended_says_how_far_it_is() -> None:
    answer = WhatIfResult("upgrade")

    def left() -> float:
        if answer.waves:
            raise DeadlineExceeded
        return 1

    with pytest.raises(DeadlineExceeded):
        evaluate_upgrade(
            Evaluation(cluster(*TWO, *pods("web", "n1")), answer, left=left), ["n1", "n2"], 1, 0
        )
    assert (answer.verdict, answer.plan, answer.waves) == ("undecided", "works", [["n1"]])
    assert str(answer.run).startswith("1 eviction in")


def test_a_trace_has_claims_unready_pods_and_new_nodes(tmp_path: Path, capsys: Any) -> None:
    workload, first, *rest = stateful("db", "n2 n1 n1")
    first["status"] = pods("db", "n2", ready=False)[0]["status"]
    items = [disks(), workload, first, *rest, budget("db", maxUnavailable=2)]
    items += pods("agent", "n1 n2", owner="DaemonSet")
    assert whatif(tmp_path, "upgrade n1 --surge 1 --json", *TWO, *items) == 1
    said = json.loads(capsys.readouterr().out)
    assert "OrderedReady" in said["problems"][0]["schedule"][-2]["why"]
    assert main(["replay", said["trace"]]) == 1
    assert "default/db allows 0 disruptions" in capsys.readouterr().out


def test_a_large_upgrade_fails_early_with_a_small_trace(
    tmp_path: Path, capsys: Any, monkeypatch: Any
) -> None:
    monkeypatch.setattr("wavetank.checks.whatif.trace_recording.MAX_FULL_TRACE_OBJECTS", 0)
    monkeypatch.setattr("wavetank.checks.whatif.drains.MAX_PODS_FOR_FULL_RUN", 0)
    items = [*pods("ballast", "n1", 3, "DaemonSet"), *pods("web", "n2 n2", 2), ONE_MAY_GO]
    assert whatif(tmp_path, "upgrade --json", *TWO, *items) == 1
    said = json.loads(capsys.readouterr().out)
    assert not said["waves"] and "ballast" not in Path(said["trace"]).read_text()
    assert main(["replay", said["trace"]]) == 1
    assert "is waiting for 1 pod to be scheduled" in capsys.readouterr().out


@pytest.mark.parametrize("seed", range(3, 9))
def test_plan_and_run_agree(seed: int) -> None:
    answer = ask("remove n0", drawn(seed), force=True)
    assert answer.plan == answer.verdict


def test_the_index_of_labels_follows_the_pods() -> None:
    web, log = decoded(*pods("web", "n1"), *pods("log", "n1"))
    wanted = LabelSelector(FrozenMap({"app": "web"}))
    cache = Cache().indexed_for([("default", wanted)])
    for pod, found in ((web, [web]), (log, []), (web, [web])):
        cache = cache.set("default/a", Cached(pod, 1))
        assert cache.selected("default", wanted) == found
    assert cache.discard("default/a").selected("default", wanted) == []
