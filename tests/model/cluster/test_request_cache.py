"""A cached result of ``failing_requests`` is the one that a new search gives."""

import pytest

from tests.stateful.apps import app, deployment  # noqa: F401
from wavetank.model.cluster.failures import Crash, CrashNode
from wavetank.model.cluster.users import Drain
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.stateful import requests_succeed
from wavetank.stateful.execution.script_replay import new_machine_of_class

SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "disturbances", [[Drain("n1")], [CrashNode("n1")], [Crash("kube-proxy-n3"), Drain("n1")]]
)
def test_every_state_of_a_timeline_has_its_own_result(app, disturbances):  # noqa: F811
    class Web(app(deployment(), SERVICE)):
        faults = {"crash_node": 1, "crash_process": 1}
        user_operations = ["drain"]
        answers = requests_succeed("web", within=10_000)

    execution = new_machine_of_class(Web, Assumptions(("startup", "endpoints")))._wavetank
    results = set()
    for steps in (disturbances, execution.time.schedule.play_out()):
        for action in steps:
            execution.advance(action, as_is=True)
            state = execution.state
            results.add(cached := state.failing_requests("web"))
            assert cached == state.failing_requests(state.get("Service", "web"))  # not cached
    assert len(results) > 1
