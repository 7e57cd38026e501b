"""An operation is played as a routine and for the table, since each finds what the other misses."""

import pytest

from wavetank.checks.options import CheckOptions
from wavetank.checks.runner import check_manifests
from wavetank.engine.answers import Question
from wavetank.engine.operations.plans import OperationKind
from wavetank.manifests import read_manifests

pytestmark = pytest.mark.costly

NODE = """
apiVersion: v1
kind: Node
metadata: {name: w1, labels: {kubernetes.io/hostname: w1}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: high}
value: 1000
"""
SERVER = """---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %(name)s}
spec:
  selector: {matchLabels: {app: %(name)s}}
  template:
    metadata: {labels: {app: %(name)s}}
    spec:
      priorityClassName: "%(priority)s"
      containers:
        - name: main
          image: "%(name)s:1"
          resources: {requests: {cpu: %(cpu)s}}
          readinessProbe: {tcpSocket: {port: 80}}
---
apiVersion: v1
kind: Service
metadata: {name: %(name)s}
spec: {type: NodePort, selector: {app: %(name)s}, ports: [{port: 80}]}
"""
SHOP = SERVER % {"name": "shop", "priority": "high", "cpu": "1800m"}
BLOG = SERVER % {"name": "blog", "priority": "", "cpu": "1000m"}


def check_rollouts(tmp_path, text):
    path = tmp_path / "all.yaml"
    path.write_text(text)
    return check_manifests(
        read_manifests([str(path)]),
        CheckOptions((str(path),), timelines=False),
        is_known=lambda finding: True,
        inject_faults=False,
        operations=[OperationKind.ROLLOUT],
    )


def findings_of(result):
    return {(each.type.id, each.about) for each in result.causes}


def rollout_answers(result):
    answers = (cell.answer for row in result.table.rows for cell in row.cells)
    return [each for each in answers if each.question is Question.ROLLOUT]


def test_only_the_routine_sees_a_rollout_preempt_the_pod_of_another_service(tmp_path):
    result = check_rollouts(tmp_path, NODE + SHOP + BLOG)
    assert [(e.undecided, e.down_seconds) for e in rollout_answers(result)] == [("", None)] * 2
    assert [each.about for each in result.days.outcomes] == ["Service default/blog"]
    assert ("rollout-outage", "Service default/blog") in findings_of(result)
    (outage,) = [each for each in result.causes if each.type.id == "rollout-outage"]
    assert outage.suggestion.startswith("add capacity for the rollout of Deployment default/shop")


def test_only_the_table_sees_requests_reach_a_stopped_pod(tmp_path):
    result = check_rollouts(tmp_path, NODE + SHOP)
    assert [each.kind for each in result.days.tried] == [OperationKind.ROLLOUT]
    assert not result.days.outcomes
    assert [each.drops_requests for each in rollout_answers(result)] == [True]
    assert ("rollout-drops-requests", "Service default/shop") in findings_of(result)
