"""A Secret that nothing uses changes no finding, whichever strings of the input it holds."""

import json
import re
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.support.registries import restored_registries
from wavetank.cli import main
from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.read import read_manifests_text

WEB = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop:v1
        ports: [{containerPort: 8080}]
"""
ROUTE = """---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge}
spec:
  gatewayClassName: edge
  listeners: [{name: http, port: 80, protocol: HTTP, hostname: "*.shop.example"}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec:
  parentRefs: [{name: edge}]
  hostnames: [www.shop.example]
  rules: [{backendRefs: [{name: web, port: 80}]}]
"""
HOOK = """---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {MODE: migrate}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-install}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: job, image: "job:1", envFrom: [{configMapRef: {name: settings}}]}]
"""
SETTINGS = """\
        env:
        - {name: JAVA_OPTS, value: -Xmx2048m}
        - {name: PAUSE, value: "100000"}
        envFrom: [{configMapRef: {name: addresses}}]
        resources: {limits: {memory: 256Mi}}
        readinessProbe: {httpGet: {path: /healthz, port: 8080}}
        livenessProbe: {exec: {command: [sh, -c, "curl -f http://localhost:9090/healthz"]}}
        lifecycle: {preStop: {exec: {command: [sh, -c, "sleep $PAUSE"]}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: addresses}
data: {API_URL: "http://web:8181/v1/orders", DB_HOST: absent.default.svc}
"""
AUTOSCALER = """---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: web}
spec:
  scaleTargetRef: {name: web}
  triggers: [{type: cpu, metricType: Utilization, metadata: {value: "60"}}]
"""
INPUTS = {
    "route": WEB + ROUTE,
    "hook": WEB + HOOK,
    "settings": WEB + SETTINGS,
    "custom kind": WEB + AUTOSCALER,
}


def strings_of(text):
    """Return every scalar of the objects, and the words and other parts of each."""
    values = (value for each in yaml.safe_load_all(text) for _, value in walk_values(each))
    whole = {str(each) for each in values if not isinstance(each, dict | list)}
    return sorted(whole.union(*(re.split(r"[\s/]", e) + re.split(r"\W", e) for e in whole)) - {""})


def secret(values):
    data = {f"password{number}": each for number, each in enumerate(values)}
    obj = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "unused"}, "stringData": data}
    return f"---\n{yaml.safe_dump(obj)}"


@pytest.mark.slow
@settings(max_examples=20, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.data())
def test_an_unused_secret_changes_no_object(data):
    text = WEB + SETTINGS + ROUTE + HOOK + AUTOSCALER
    values = data.draw(st.lists(st.sampled_from(strings_of(text)), min_size=1))
    with restored_registries():
        plain, extended = (read_manifests_text([("a", text + e)]) for e in ("", secret(values)))
    assert extended.objects[:-1] == plain.objects
    assert [e.data for e in extended.resources] == [e.data for e in plain.resources]


def as_file(text):
    Path("app.yaml").write_text(text)
    return "app.yaml"


def as_chart(text):
    Path("chart/templates").mkdir(parents=True, exist_ok=True)
    Path("chart/Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    Path("chart/templates/app.yaml").write_text(text)
    return "chart"


def as_dump(text):
    items = list(yaml.safe_load_all(text))
    for number, each in enumerate(items):
        each["metadata"] |= {"namespace": "default", "uid": f"u{number}", "resourceVersion": "1"}
    dump = {"apiVersion": "v1", "kind": "List", "items": items}
    Path("dump.json").write_text(json.dumps(dump, indent=4))
    return "dump.json"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "write"),
    [*((name, as_file) for name in INPUTS), ("hook", as_chart), ("settings", as_dump)],
)
def test_an_unused_secret_changes_no_finding(name, write, tmp_path, monkeypatch, capsys, request):
    if write is as_chart:
        request.getfixturevalue("helm")
    monkeypatch.chdir(tmp_path)
    flags = ["--steps=1", "--no-timelines", "--no-questions", "--no-save", "--jobs=1"]

    def verdict(text):
        code = main(["check", write(text), *flags, "--format=json"])
        causes = json.loads(capsys.readouterr().out)["causes"]
        return code, [(e["id"], e["about"], e["severity"], bool(e["verified_fix"])) for e in causes]

    text = INPUTS[name]
    code, findings = verdict(text)
    assert findings
    assert verdict(text + secret(strings_of(text))) == (code, findings)
