"""Disruption budgets."""

from tests.conformance_list.objects import manifest, pod, workload

BUDGET = "PodDisruptionBudget/web"


def budget(min_available):
    spec = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": min_available}
    return manifest("PodDisruptionBudget", "web", "policy/v1", spec=spec)


def assert_eviction_is_refused(cluster, name):
    with cluster.kubectl.expect_rejection("disruption budget"):
        cluster.kubectl.evict(name)
    assert cluster.kubectl.last_error.code == 429


def test_121_poddisruptionbudget_block_an_eviction_until_the_pdb_is_updated_to_allow_it(start):
    """A budget refuses an eviction until it is relaxed or deleted."""
    cluster = start(workload("ReplicaSet", replicas=3), budget(3))
    first, second, _ = cluster.names("Pod")
    assert_eviction_is_refused(cluster, first)
    cluster.apply(budget(2))
    cluster.wait_for(BUDGET, "status.disruptionsAllowed", 1)
    assert cluster.kubectl.evict(first)
    cluster.patch(BUDGET, {"spec": {"minAvailable": None, "maxUnavailable": 0}})
    cluster.run_for(10)
    assert_eviction_is_refused(cluster, second)
    cluster.delete(BUDGET)
    assert cluster.kubectl.evict(second)


def test_122_poddisruptionbudget_create_update_patch_and_delete_object(cluster):
    """The controller observes each generation of a budget."""
    cluster.apply(budget("1%"))
    cluster.wait_for(BUDGET, "status.observedGeneration", 1)
    cluster.apply(budget("2%"))
    cluster.wait_for(BUDGET, "status.observedGeneration", 2)
    cluster.patch(BUDGET, {"spec": {"minAvailable": "3%"}})
    cluster.wait_for(BUDGET, "status.observedGeneration", 3)
    assert cluster.get(BUDGET)["spec.minAvailable"] == "3%"
    cluster.delete(BUDGET)
    assert not cluster.get(BUDGET)


def test_123_poddisruptionbudget_status_updates(cluster):
    """A budget's status says how many of its pods can be disrupted."""
    cluster.apply(budget(1), pod("a"), pod("b"), pod("c"))
    cluster.wait_for(BUDGET, "status.disruptionsAllowed", 2)
