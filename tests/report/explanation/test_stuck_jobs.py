"""A Job that waits for a Terminating pod on a lost node is explained by that pod."""

import pytest
from hypothesis.stateful import invariant

from tests.report.explanation.test_outage_chain import explain
from wavetank import is_condition_true
from wavetank.stateful import KubeMachine, within_seconds

JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: report}
spec:
  podReplacementPolicy: %s
  template: {spec: {restartPolicy: Never, containers: [{name: main, image: "report:v1"}]}}
"""


class Report(KubeMachine):
    start_converged = True
    durations = {"run": 120}

    @invariant()
    @within_seconds(900)
    def completes(self):
        assert is_condition_true(self.state.get("Job", "report").status.conditions, "Complete")


@pytest.mark.parametrize(
    ("policy", "effect"),
    [("TerminatingOrFailed", "the Job is not marked Complete"), ("Failed", "it is not replaced")],
)
def test_the_cause_and_the_outage_name_the_terminating_pod(
    tank_simulation, tmp_path, monkeypatch, policy, effect
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "job.yaml").write_text(JOB % policy)
    cluster = tank_simulation(str(tmp_path / "job.yaml"), machine=Report)
    (pod,) = cluster.state.pods_of("report")
    node = pod.spec.node_name
    assert cluster.inject("crash_node", node)

    cause, parts = explain(cluster, "completes", lambda: cluster.run_for(1000))

    stuck = f"{pod.metadata.name} stays Terminating"
    assert f"{stuck} while {node} is unreachable, so {effect}" in cause
    assert f"{stuck} on node {node}, which is lost" in parts[-1][1]
