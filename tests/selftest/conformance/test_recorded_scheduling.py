"""The model's scheduler decides what that of a real Kubernetes 1.20.2 has, plugin for plugin."""

from __future__ import annotations

import json
from itertools import islice
from pathlib import Path

import pytest

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.cli import main
from wavetank.selftest.conformance.controllers.decision_files import read_cases, run_decision
from wavetank.selftest.conformance.scheduler.decisions import SCHEDULER_DECISION

OWN = Path(__file__).parent / "scheduler/decisions.jsonl"
PUBLIC = SHARED / "conformance/kubernetes/scheduler/decisions.jsonl.gz"


def test_scheduler_decisions_match_the_recording() -> None:
    """Every plugin that says anything, and preemption with budgets."""
    for case in read_cases(OWN, (SCHEDULER_DECISION,)):
        outcome = run_decision(case)
        assert outcome.agrees, outcome.difference()


@pytest.mark.slow
@skip_unless_exists(PUBLIC)
def test_sampled_scheduler_decisions_match_the_recording() -> None:
    """Each thirtieth; ``wavetank conform scheduler`` takes all 3,000 in some seconds."""
    for case in islice(read_cases(PUBLIC, (SCHEDULER_DECISION,)), 0, None, 30):
        outcome = run_decision(case)
        assert outcome.agrees, outcome.difference()


def test_in_1_20_pods_on_ineligible_nodes_of_an_eligible_domain_count() -> None:
    def node(name, **labels):
        status = {"allocatable": {"pods": "9"}}
        return {"metadata": {"name": name, "labels": labels}, "status": status}

    def pod(name, **spec):
        metadata = {"name": name, "namespace": "default", "labels": {"app": "web"}}
        return {"metadata": metadata, "spec": {"containers": [{"name": "c", "image": "i"}], **spec}}

    spread = {"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    spread["labelSelector"] = {"matchLabels": {"app": "web"}}
    given = {
        "nodes": [
            node("a", zone="x", disk="ssd"),
            node("b", zone="x"),
            node("c", zone="y", disk="ssd"),
        ],
        "pods": [pod("old", nodeName="b")],
        "pod": pod("new", nodeSelector={"disk": "ssd"}, topologySpreadConstraints=[spread]),
    }
    nodes = SCHEDULER_DECISION.decided(given)["nodes"]
    assert list(nodes["a"]["failures"]) == ["PodTopologySpread"]
    assert nodes["c"]["fits"]


def test_a_difference_names_the_plugin(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    lines = OWN.read_text(encoding="utf-8").splitlines()
    case = next(data for data in map(json.loads, lines) if "scores" in data["expected"])
    points = next(iter(case["expected"]["scores"].values()))
    points["ImageLocality"] += 1
    path = tmp_path / "one.jsonl"
    path.write_text(json.dumps(case), encoding="utf-8")
    assert main(["conform", "scheduler", str(path), "--format=json"]) == 1
    data = json.loads(capsys.readouterr().out)
    differing = [each["plugin"] for each in data["by_plugin"] if each["differ"]]
    assert differing == ["Score ImageLocality"]
    assert main(["conform", "scheduler", str(path)]) == 1
    assert "0 of 1 decision agree, 1 differ" in capsys.readouterr().out.splitlines()[-1]


@pytest.mark.parametrize("expected", [None, {}, {"nodes": [3]}, {"nodes": {}, "scores": 7}])
def test_invalid_decision_is_rejected(
    expected: object, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """In a file that was saved on Windows."""
    case = json.loads(OWN.read_text(encoding="utf-8").splitlines()[0]) | {"expected": expected}
    path = tmp_path / "one.jsonl"
    path.write_text(json.dumps(case) + "\r\n", encoding="utf-8-sig", newline="")
    assert main(["conform", "scheduler", str(path)]) == 2
    assert "one.jsonl:1: expected: not a scheduling decision" in capsys.readouterr().err


def test_recording_of_another_suite_is_rejected(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "other.jsonl"
    path.write_text('{"input": {"pods": []}, "expected": {}}', encoding="utf-8")
    assert main(["conform", "scheduler", str(path)]) == 2
    assert "other.jsonl:1: unknown kind of decision" in capsys.readouterr().err
