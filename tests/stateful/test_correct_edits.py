"""On the correct model, unusual but legal edits violate no built-in invariant."""

import pytest

from tests.stateful.apps import node, run_test
from wavetank.stateful import NetworkMachine, procedure

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""


@pytest.fixture
def start(simulate_documents):
    return lambda *documents, **options: simulate_documents(
        node("n1"), node("n2"), *documents, check_model=True, **options
    )


def set_status(cluster, obj, **status):
    assert cluster.kubectl.patch(obj, {"status": status}, type="merge", subresource="status")


def test_a_node_that_is_shut_down_needs_no_forwarding_rules(app, only_singles):
    class Network(app(node("n1"), node("n2"), SERVICE, machine=NetworkMachine)):
        built_in_rules = False
        vary = ()

        @procedure
        def shut_down(self):
            assert self.workers.shut_down("n2")

    assert "shut_down" in run_test(Network)
