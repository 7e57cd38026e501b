"""Nothing that decides where a pod goes is lost on its way into the plan, or into the run."""

from typing import Any

import pytest

from tests.checks.whatif.dumps import HOST, ask, attaches, budget, cluster, node, pods, with_disk
from tests.checks.whatif.test_degraded_clusters import tainted
from tests.checks.whatif.test_real_dumps import but
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO

FULL, PINNED = pods("log", "n2", 4, owner=""), pods("web", "n1", nodeSelector={HOST: "n1"})
LISTENS = [{"name": "a", "image": "a", "ports": [{"containerPort": 80, "hostPort": 80}]}]
DRAINS = {
    "a host port": (
        [*TWO, *(but(p, "spec", containers=LISTENS) for p in pods("a", "n1 n2"))],
        False,
    ),
    "a toleration": (
        [TWO[0], tainted(TWO[1], "gpu"), *pods("web", "n1", tolerations=[{"key": "gpu"}])],
        True,
    ),
    "a node selector": ([*TWO, *PINNED], False),
    "a priority": ([*TWO, *FULL, *pods("web", "n1", priority=1)], True),
    "no preemption": (
        [*TWO, *FULL, *pods("web", "n1", priority=1, preemptionPolicy="Never")],
        False,
    ),
    "a pod that has ended": (
        [*TWO, but(pods("job", "n1", owner="")[0], "status", phase="Succeeded", conditions=[])],
        True,
    ),
    "two budgets": (
        [*TWO, *pods("web", "n1"), ONE_MAY_GO, budget("web", "b", minAvailable=0)],
        False,
    ),
}


@pytest.mark.parametrize("case", DRAINS)
def test_plan_and_run_both_know(case: str) -> None:
    items, works = DRAINS[case]
    answer = ask("drain n1", cluster(*items))
    assert answer.plan == answer.verdict == ("works" if works else "fails")


def test_a_node_that_a_surge_replaces_does_not_come_back() -> None:
    base = cluster(node("n1"), *PINNED)
    assert [ask("upgrade", base, surge=each).verdict for each in ("0", "10%")] == ["works", "fails"]


def test_a_new_node_attaches_no_more_than_the_old() -> None:
    items: list[Any] = [node("n1"), attaches("n1", 1), *with_disk("a", "n1")]
    answer = ask("add", cluster(*items, *with_disk("b", "-"), *with_disk("c", "-")))
    assert answer.figures.startswith("2 nodes like n1 added, 0 pods pending")
