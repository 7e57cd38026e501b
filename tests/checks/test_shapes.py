"""One workload of each shape is rolled out, and the others only if that fails."""

import pytest

from tests.checks.pairs import SERVICE, THREE, budget, shop
from wavetank.checks.routine_operations import simulate_operations
from wavetank.engine.operations.plans import OperationKind, plan_operations
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.read import read_manifests_text
from wavetank.model.assembled.operations import OPERATIONS_MODEL

APART = (
    "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
    "[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: shop}}}]}}"
)


def config_of(first, second):
    text = THREE + first + second.replace("shop", "cart")
    return build_kube_config(read_manifests_text([("app.yaml", text)]))[0]


def shop_with_requests(cpu, memory):
    return shop(container=f"resources: {{requests: {{cpu: {cpu}, memory: {memory}Gi}}}}")


@pytest.mark.parametrize(
    ("first", "second", "rolled_out"),
    [
        (shop(pod=APART) + SERVICE, shop(pod=APART) + SERVICE, ["cart"]),
        (shop_with_requests(2, 2), shop_with_requests(1, 2), ["shop"]),
        (shop_with_requests(2, 1), shop_with_requests(1, 2), ["cart", "shop"]),
        (shop(), shop("replicas: 3"), ["cart", "shop"]),
        (shop(), shop(pod=APART), ["cart", "shop"]),
        (shop() + SERVICE, shop(), ["cart", "shop"]),
        (shop() + budget("minAvailable: 1"), shop() + budget("minAvailable: 2"), ["cart", "shop"]),
    ],
    ids=["alike", "larger", "incomparable", "replicas", "affinity", "service", "budget"],
)
def test_which_workloads_are_rolled_out(first, second, rolled_out):
    plans = plan_operations(OPERATIONS_MODEL.start(config_of(first, second)))
    rollouts = [plan.actions[0].deployment for plan in plans if plan.kind is OperationKind.ROLLOUT]
    assert rollouts == [f"default/{name}" for name in rolled_out]


@pytest.mark.costly
def test_a_failed_rollout_is_tried_for_each_workload_of_its_shape():
    text = shop("strategy: {type: Recreate}") + SERVICE
    result = simulate_operations(config_of(text, text), None, lambda progress: None)
    failed = {each.about for each in result.outcomes if each.plan.kind is OperationKind.ROLLOUT}
    assert failed == {"Service default/cart", "Service default/shop"}
