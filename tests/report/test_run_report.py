"""``hunt --html`` and ``check --html`` write one file with every finding and its trace."""

import json
import re
import zlib
from base64 import b64decode

import pytest

from wavetank.cli import main

BLOCKED_DRAIN = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {maxUnavailable: 0, selector: {matchLabels: {app: web}}}
"""


def embedded_report(path):
    return json.loads(re.search(r'type="application/json">(.*?)</script>', path.read_text())[1])


@pytest.mark.costly
def test_hunt_writes_its_counterexample(tmp_path, capsys):
    page = tmp_path / "report.html"
    command = ["hunt", "--defect", "B1", "--steps", "20000", "--no-save", "--format", "json"]
    assert main([*command, "--html", str(page)]) == 1
    json.loads(capsys.readouterr().out)
    (finding,) = embedded_report(page)["findings"]
    assert finding["trace"]["steps"][-1]["broken"]
    assert finding["trace"]["defect"]["id"] == "B1"


@pytest.mark.costly
def test_check_writes_its_findings_with_their_traces(tmp_path):
    (tmp_path / "app.yaml").write_text(BLOCKED_DRAIN)
    page = tmp_path / "report.html"
    command = ["check", str(tmp_path / "app.yaml"), "--steps", "100", "--no-save"]
    assert main([*command, "--no-questions", "--no-patch", "--html", str(page)]) == 1
    shown = [each for each in embedded_report(page)["findings"] if each["trace"]]
    assert any("PodDisruptionBudget" in " ".join(each["lines"]) for each in shown)


@pytest.mark.costly
def test_the_trace_of_each_cell_ends_in_its_violation(tmp_path):
    service = "{selector: {app: web}, ports: [{port: 80}]}"
    service = f"apiVersion: v1\nkind: Service\nmetadata: {{name: web}}\nspec: {service}"
    (tmp_path / "app.yaml").write_text(BLOCKED_DRAIN.partition("---")[0] + "---\n" + service)
    page = tmp_path / "report.html"
    command = ["check", str(tmp_path / "app.yaml"), "--steps", "1", "--no-save", "--no-patch"]
    main([*command, "--html", str(page)])
    packed = embedded_report(page)["traces"]
    traces = [json.loads(zlib.decompress(b64decode(each))) for each in packed]
    assert "requests_succeed" in {each["invariant"] for each in traces}
    assert all(each["steps"][-1]["broken"] for each in traces)


def test_a_bad_path_is_reported_before_the_run(tmp_path, capsys):
    assert main(["hunt", "--html", str(tmp_path / "missing" / "report.html")]) == 2
    assert "does not exist" in capsys.readouterr().err
