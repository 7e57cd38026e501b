"""Nothing that decides where a pod goes is lost on its way into the plan, or into the run."""

from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    HOST,
    budget,
    cluster,
    csi_node,
    node,
    pods,
    run_whatif,
    with_disk,
)
from tests.checks.whatif.test_degraded_clusters import with_taint
from tests.checks.whatif.test_real_dumps import with_fields
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO

FULL, PINNED = pods("log", "n2", 4, owner=""), pods("web", "n1", nodeSelector={HOST: "n1"})
LISTENS = [{"name": "a", "image": "a", "ports": [{"containerPort": 80, "hostPort": 80}]}]
DRAINS = {
    "a host port": (
        [*TWO, *(with_fields(p, "spec", containers=LISTENS) for p in pods("a", "n1 n2"))],
        False,
    ),
    "a toleration": (
        [TWO[0], with_taint(TWO[1], "gpu"), *pods("web", "n1", tolerations=[{"key": "gpu"}])],
        True,
    ),
    "a node selector": ([*TWO, *PINNED], False),
    "a priority": ([*TWO, *FULL, *pods("web", "n1", priority=1)], True),
    "no preemption": (
        [*TWO, *FULL, *pods("web", "n1", priority=1, preemptionPolicy="Never")],
        False,
    ),
    "a pod that has ended": (
        [
            *TWO,
            with_fields(pods("job", "n1", owner="")[0], "status", phase="Succeeded", conditions=[]),
        ],
        True,
    ),
    "two budgets": (
        [*TWO, *pods("web", "n1"), ONE_MAY_GO, budget("web", "b", minAvailable=0)],
        False,
    ),
}


@pytest.mark.parametrize("case", DRAINS)
def test_plan_and_simulation_both_respect_placement_constraints(case: str) -> None:
    items, works = DRAINS[case]
    answer = run_whatif("drain n1", cluster(*items))
    assert answer.plan == answer.verdict == ("works" if works else "fails")


def test_a_node_that_a_surge_replaces_does_not_come_back() -> None:
    base = cluster(node("n1"), *PINNED)
    assert [run_whatif("upgrade", base, surge=each).verdict for each in ("0", "10%")] == [
        "works",
        "fails",
    ]


def test_new_node_inherits_the_volume_attach_limit() -> None:
    items: list[Any] = [node("n1"), csi_node("n1", 1), *with_disk("a", "n1")]
    answer = run_whatif("add", cluster(*items, *with_disk("b", "-"), *with_disk("c", "-")))
    assert answer.figures.startswith("2 nodes like n1 added, 0 pods pending")
