"""Requests that fail during a rollout are reported, once per group of similar failures."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.checks.pairs import SERVICE, shop
from tests.checks.small_inputs import as_text, container, service, workload
from tests.stateful.claims.test_load_balancers import balanced, on_aws
from tests.stateful.traffic_apps import app, ingress, write
from wavetank.checks.findings import FormerId
from wavetank.checks.rules.rollout_traffic import check_rollout_traffic
from wavetank.checks.severities import downgrade_if_routine
from wavetank.engine.acceptance.finding_ids import ROLLOUT_DROPS_REQUESTS, Severity
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.read import read_manifests_text

pytestmark = pytest.mark.slow

SERVED = """
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  replicas: 2
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      containers:
        - name: main
          image: shop/{name}:1
          readinessProbe: {{tcpSocket: {{port: 8080}}}}
---
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec:
  selector: {{app: {name}}}
  ports: [{{port: 80, targetPort: 8080}}]
---
"""


def untraced_findings(manifests):
    config, _ = build_kube_config(manifests)
    return list(check_rollout_traffic(manifests, config, needs_trace=lambda finding: False))


@pytest.mark.costly
@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ('["sleep 10"]', "add a preStop sleep"),
        ('[sh, -c, "sleep 10 &"]', "add a preStop sleep"),
        ('[sh, -c, "sleep $SHORT"]', "lengthen the preStop sleep"),
        ('[sh, -c, "sleep $LONG"]', None),
    ],
)
def test_a_hook_is_read_with_its_config_map(tmp_path, command, advice):
    hook = f"lifecycle: {{preStop: {{exec: {{command: {command}}}}}}}"
    fields = f"{hook}\n          envFrom: [{{configMapRef: {{name: c}}}}]\n          image:"
    data = '{apiVersion: v1, kind: ConfigMap, metadata: {name: c}, data: {SHORT: "1", LONG: "9"}}'
    (path := tmp_path / "shop.yaml").write_text(
        SERVED.format(name="web").replace("image:", fields) + data
    )
    manifests = read_manifests([str(path)])
    causes = untraced_findings(manifests)
    assert [advice in each.suggestion for each in causes] == [True] * bool(advice)


@pytest.mark.costly
def test_pods_that_stop_immediately_drop_requests(tmp_path: Path) -> None:
    path = tmp_path / "shop.yaml"
    path.write_text(SERVED.format(name="web") + SERVED.format(name="api"))
    manifests = read_manifests([str(path)])
    (cause,) = check_rollout_traffic(manifests, build_kube_config(manifests)[0])
    assert (cause.name, cause.weight, cause.about) == (
        ROLLOUT_DROPS_REQUESTS.name,
        Severity.WARNING,
        "Service default/web",
    )
    assert cause.story[-1] == "also affects Deployment api"
    assert "preStop" in cause.suggestion
    assert cause.shown is not None
    output = list(cause.happened)
    assert output[0].startswith("a user rolls out image shop/web:1-next to Deployment default/web")
    assert output[-1].endswith("refused: pod default/web-0-1 has stopped")


@pytest.mark.costly
@pytest.mark.parametrize(
    ("container", "pod", "suggestion"),
    [
        ("lifecycle: {preStop: {exec: {command: [drain]}}}", "", "start the hook with a sleep"),
        (
            "lifecycle: {preStop: {exec: {command: [a]}}}",
            "terminationGracePeriodSeconds: 0",
            "add a preStop sleep",
        ),
        ("startupProbe: {tcpSocket: {port: 80}}", "", "add a preStop sleep"),
    ],
)
def test_suggestion_names_the_missing_setting(tmp_path: Path, container, pod, suggestion) -> None:
    path = tmp_path / "shop.yaml"
    path.write_text(shop(container=container, pod=pod) + SERVICE)
    manifests = read_manifests([str(path)])
    causes = untraced_findings(manifests)
    assert causes[0].suggestion.startswith(suggestion)


@pytest.mark.costly
def test_pods_ready_before_they_listen_drop_requests(tmp_path: Path) -> None:
    path = tmp_path / "shop.yaml"
    careful = shop(container="lifecycle: {preStop: {sleep: {seconds: 5}}}")
    path.write_text(careful.replace("readinessProbe: {tcpSocket: {port: 80}}", "") + SERVICE)
    manifests = read_manifests([str(path)])
    (cause,) = check_rollout_traffic(manifests, build_kube_config(manifests)[0])
    assert cause.suggestion.startswith("add a readinessProbe")


def test_rollout_outage_is_not_also_a_traffic_finding(tmp_path: Path) -> None:
    path = tmp_path / "shop.yaml"
    path.write_text(shop("strategy: {type: Recreate}") + SERVICE)
    manifests = read_manifests([str(path)])
    assert not untraced_findings(manifests)


@pytest.mark.costly
@pytest.mark.parametrize(("seconds", "is_found"), [(1, True), (2, True), (3, False)])
def test_pre_stop_sleep_must_outlast_the_endpoint_lag(tmp_path: Path, seconds, is_found) -> None:
    path = tmp_path / "shop.yaml"
    hook = f"lifecycle: {{preStop: {{sleep: {{seconds: {seconds}}}}}}}"
    path.write_text(shop(container=hook) + SERVICE)
    manifests = read_manifests([str(path)])
    causes = untraced_findings(manifests)
    assert [each.suggestion[:26] for each in causes] == ["lengthen the preStop sleep"] * is_found


@pytest.mark.costly
@pytest.mark.parametrize(
    ("sleep", "grace", "is_found"), [(0, 30, True), (10, 30, True), (30, 30, True), (35, 60, False)]
)
def test_a_hook_must_outlast_a_local_load_balancer(tmp_path, sleep, grace, is_found):
    documents = app(sleep=sleep, type="LoadBalancer", externalTrafficPolicy="Local")
    documents[0]["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = grace
    manifests = read_manifests([str(write(tmp_path, documents))])
    findings = untraced_findings(manifests)
    advice = "a preStop sleep of 35 seconds, and set terminationGracePeriodSeconds: 60"
    assert [advice in each.suggestion for each in findings] == [True] * is_found


@pytest.mark.costly
def test_the_advice_outlasts_a_classic_aws_load_balancer(tmp_path):
    documents = on_aws(balanced(35), internal="true")
    manifests = read_manifests([str(write(tmp_path, documents))])
    (finding,) = untraced_findings(manifests)
    assert "sleep of 65 seconds, and set terminationGracePeriodSeconds: 90" in finding.suggestion


@pytest.mark.costly
def test_the_trace_has_only_the_config_maps_that_a_hook_may_read(tmp_path):
    hook = 'lifecycle: {preStop: {exec: {command: [sh, -c, "sleep $DELAY"]}}}'
    fields = f"{hook}\n          envFrom: [{{configMapRef: {{name: c}}}}]\n          image:"
    data = '{apiVersion: v1, kind: ConfigMap, metadata: {name: NAME}, data: {DELAY: "1"}}'
    maps = "\n---\n".join(data.replace("NAME", each) for each in ("c", "other"))
    (path := tmp_path / "shop.yaml").write_text(
        SERVED.format(name="web").replace("image:", fields) + maps
    )
    manifests = read_manifests([str(path)])
    (finding,) = check_rollout_traffic(manifests, build_kube_config(manifests)[0])
    objects = finding.shown.config.objects
    assert [each.metadata.name for each in objects if each.kind == "ConfigMap"] == ["c"]


@pytest.mark.costly
def test_the_assumed_start_up_does_not_fail_a_post_start_request(tmp_path):
    fields = "lifecycle: {postStart: {httpGet: {port: 8080}}}\n          image:"
    (path := tmp_path / "shop.yaml").write_text(SERVED.format(name="web").replace("image:", fields))
    manifests = read_manifests([str(path)])
    (finding,) = check_rollout_traffic(manifests, build_kube_config(manifests)[0])
    assert "add a preStop sleep" in finding.suggestion


def with_exporter(hook=None, replicas=2, **annotations):
    """Return a workload with a metrics container, and a Service for each of its two ports."""
    main = container(ports=[{"containerPort": 80}], readinessProbe={"tcpSocket": {"port": 80}})
    main |= {"lifecycle": {"preStop": hook}} if hook else {}
    exporter = container("exporter", ports=[{"containerPort": 9090}])
    return [
        workload(exporter, main, replicas=replicas, annotations=annotations),
        service("web-metrics", ports=[{"port": 9090}]),
        service(),
    ]


def graded(objects):
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    found = untraced_findings(manifests)
    return [downgrade_if_routine(each, manifests) for each in found]


@pytest.mark.costly
def test_an_exposed_service_gets_a_warning_that_names_its_container():
    (finding,) = graded([*with_exporter(), ingress()])
    assert (finding.weight, finding.about) == (Severity.WARNING, "Service default/web")
    assert "Service web (behind Ingress shop, served by container main)" in finding.story[0]
    assert finding.former_id == FormerId("Service default/web-metrics", "early exit")


@pytest.mark.costly
@pytest.mark.parametrize(
    "objects",
    [
        with_exporter(),
        [*with_exporter(replicas=1), ingress()],
        [*with_exporter({"sleep": {"seconds": 5}}), ingress()],
    ],
    ids=["internal", "one replica", "only the metrics port fails"],
)
def test_other_dropped_requests_are_a_note(objects):
    assert [each.weight for each in graded(objects)] == [Severity.NOTE]


@pytest.mark.costly
def test_a_hook_that_cannot_be_read_is_a_note_until_its_time_is_declared():
    hook = {"exec": {"command": ["server", "quit", "--wait=15"]}}
    (finding,) = graded([*with_exporter(hook)[::2], ingress()])
    assert finding.weight is Severity.NOTE
    assert "unless the preStop hook of container main waits" in finding.story[0]
    declared = {"behaviour.wavetank.dev/main": "hook_takes=15"}
    assert not graded(with_exporter(hook, **declared)[::2])
