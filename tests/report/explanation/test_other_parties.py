"""A cause names the taint, the crowd or the API server that keeps a workload down."""

import pytest

from tests.stateful.apps import deployment, node
from tests.stateful.apps import simulate_documents as simulate_documents
from wavetank import Behaviour
from wavetank.report.explanation.history import History
from wavetank.report.explanation.workloads import explain_workload

pytestmark = pytest.mark.filterwarnings("ignore:.*nothing reads the cluster")


def causes(cluster):
    found = explain_workload(
        History.of_run(cluster.kubectl._execution.run), "Deployment default/web"
    )
    return "\n".join(map(str, found))


@pytest.mark.slow
@pytest.mark.parametrize(("key", "is_named"), [("pool", True), ("node.kubernetes.io/x", False)])
def test_the_taint_of_every_node(simulate_documents, key, is_named):
    cluster = simulate_documents(node("n1"), deployment(replicas=1))
    cluster.kubectl.patch("node/n1", {"spec": {"taints": [{"key": key, "effect": "NoSchedule"}]}})
    cluster.kubectl.scale("web", 2)
    cluster.run_for(1)
    assert (f"it does not tolerate {key}" in causes(cluster)) == is_named


@pytest.mark.slow
def test_many_small_pods_fill_the_node(simulate_documents):
    behaviours = {"web:v1": Behaviour(memory="1500Mi"), "preview:v1": Behaviour(memory="1Gi")}
    documents = node("n1"), deployment(replicas=1), deployment("preview", 1)
    cluster = simulate_documents(*documents, behaviours=behaviours)
    cluster.kubectl.scale("preview", 3)
    assert cluster.run_until(lambda state: not state.serving_pods("web"), within=30)
    assert "the pods of Deployment preview used 3Gi on n1 together" in causes(cluster)


def test_nothing_replaces_a_pod_without_the_api_server(simulate_documents):
    cluster = simulate_documents(node("n1"), deployment(replicas=1))
    cluster.inject("crash_api_server", "api-1")
    assert not causes(cluster)
    cluster.inject("crash_node", "n1")
    assert "the API server is down, so no pod is replaced" in causes(cluster)
