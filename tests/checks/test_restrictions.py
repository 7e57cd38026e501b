"""``wavetank check`` with ``--faults``, ``--start-converged`` and ``--user-operations``."""

import json

import pytest

from tests.checks.shared_simulations import shared_simulations as shared_simulations
from wavetank.checks.entry_point import check
from wavetank.checks.hunt_options import HuntOptions
from wavetank.core.variants.restrictions import Restrictions

pytestmark = pytest.mark.costly

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: main
          image: "web:1"
          readinessProbe: {httpGet: {path: /, port: 80}}
          lifecycle: {preStop: {sleep: {seconds: 10}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""
AVAILABILITY = '''
from wavetank import always

@always("kube", source="the test's SLO")
def web_is_available(cluster):
    """The Service has a ready endpoint."""
    slices = cluster.objects("EndpointSlice")
    if not any(endpoint.conditions.ready for each in slices for endpoint in each.endpoints):
        yield "Service web has no ready endpoints"
'''


@pytest.fixture
def manifest(tmp_path) -> str:
    path = tmp_path / "web.yaml"
    path.write_text(WEB)
    return str(path)


@pytest.mark.parametrize("other", [{"start_converged": True}, {"user_operations": ["rollout"]}])
def test_faults_with_another_restriction_make_heartbeats_timely(manifest, other) -> None:
    options = HuntOptions(restrictions=Restrictions(faults={}, **other))
    assert check(
        [manifest], budget="1", conditions=options, questions=False
    ).config.timely_heartbeats


@pytest.mark.parametrize(
    ("operation", "violated"), [("rollout", []), ("delete_pod", ["web_is_available"])]
)
def test_availability_holds_in_a_rollout_but_not_if_the_pod_is_deleted(
    wavetank, manifest, tmp_path, operation, violated
) -> None:
    (tmp_path / "slo.py").write_text(AVAILABILITY)
    done = wavetank(
        *("check", manifest, "--with", "slo.py", "--steps", "600", "--format", "json", "--no-save"),
        *("--start-converged", "--faults", "none", "--user-operations", operation),
        *("--no-questions", "--no-timelines"),
    )
    report = json.loads(done.stdout)
    assert report["runs"] > 0
    assert [each["invariant"] for each in report["counterexamples"]] == violated
    assert done.returncode == (1 if violated else 0)
