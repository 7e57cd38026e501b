"""Who has to go so that a more important pod fits."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, PodStatus, ResourceRequirements
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.preemption import PreemptionEvaluator, best_preemption_nodes
from wavetank.model.scheduler.snapshot import take_snapshot
from wavetank.model.semantic_types import Uid

NODES = [
    evolve(node, status=evolve(node.status, allocatable=FrozenMap({"cpu": 1000, "pods": 10})))
    for node in (example_node("n1", "a"), example_node("n2", "a"))
]


def pod(name: str, node: str, priority: int, cpu: int, since: int = 0, app: str = "web") -> Pod:
    requests = ResourceRequirements(requests=FrozenMap({"cpu": cpu}))
    spec = PodSpec(
        (Container("main", "web:1", resources=requests),), node_name=node, priority=priority
    )
    metadata = ObjectMeta(name, uid=Uid(name), labels=FrozenMap({"app": app}))
    return Pod(metadata, spec, PodStatus("Running", start_time=since))


def preemption_for(*there: Pod, **more: object) -> PreemptionEvaluator:
    late = pod("late", "", priority=10, cpu=600)
    return evolve(PreemptionEvaluator(late, take_snapshot(NODES, there)), **more)


def victims(preemption: PreemptionEvaluator) -> dict[str, list[str]]:
    found = preemption.candidates()
    return {each.node_name: [pod.metadata.name for pod in each.victims] for each in found}


def test_preemption_picks_the_fewest_victims_youngest_first() -> None:
    full = preemption_for(
        pod("a", "n1", 0, 500, since=1), pod("b", "n1", 0, 500, since=2), pod("c", "n2", 20, 900)
    )
    assert victims(full) == {"n1": ["a", "b"]}
    small = (pod("a", "n1", 0, 300, since=1), pod("b", "n1", 0, 300, since=2))
    assert victims(preemption_for(*small, pod("c", "n2", 20, 900))) == {"n1": ["b"]}


def test_node_without_a_pdb_violation_is_preferred() -> None:
    there = (pod("a", "n1", 0, 900, app="db"), pod("b", "n2", 5, 900))
    budget = PodDisruptionBudget(
        ObjectMeta("db"),
        PodDisruptionBudgetSpec(LabelSelector(FrozenMap({"app": "db"})), min_available=1),
        PodDisruptionBudgetStatus(disruptions_allowed=0),
    )
    assert best_preemption_nodes(preemption_for(*there).candidates()) == ("n1",), (
        "the less important victim"
    )
    assert best_preemption_nodes(preemption_for(*there, budgets=(budget,)).candidates()) == ("n2",)
    counted = evolve(budget, status=evolve(budget.status, disrupted_pods=FrozenMap({"a": 0})))
    assert best_preemption_nodes(preemption_for(*there, budgets=(counted,)).candidates()) == (
        "n1",
    ), "evicted already"


def test_capacity_nominated_for_another_pod_is_not_used() -> None:
    other = pod("other", "", priority=10, cpu=600)
    waits = evolve(other, status=PodStatus(nominated_node_name="n1"))
    free = preemption_for(pod("c", "n2", 20, 900))
    assert free.refuses(free.snapshot.nodes[0]) is None
    taken = evolve(free, nominated=(waits,))
    refusal = taken.refuses(taken.snapshot.nodes[0])
    assert refusal is not None
    assert refusal.reasons == ("Insufficient cpu",)


def test_victims_are_ordered_by_importance_regardless_of_pdbs() -> None:
    there = pod("a", "n1", 0, 500, app="db"), pod("b", "n1", 5, 500), pod("c", "n2", 20, 900)
    spec = PodDisruptionBudgetSpec(LabelSelector(FrozenMap({"app": "db"})), min_available=1)
    budget = PodDisruptionBudget(ObjectMeta("db"), spec)
    assert victims(preemption_for(*there, budgets=(budget,))) == {"n1": ["b", "a"]}
