"""The recorders stay on loopback, and ``conform fresh`` counts everything that it records."""

import json
import re
import shutil
from ipaddress import ip_address
from pathlib import Path

import pytest

from tests.selftest.conformance.known_differences import RECORDED
from tests.support.paths import ROOT
from tests.support.real_programs import require_control_plane, slow
from wavetank.cli import main
from wavetank.selftest.conformance.json_lines import read_json_lines


def test_no_recorder_binds_or_advertises_an_address_outside_loopback():
    sources = [
        *ROOT.glob("wavetank/selftest/conformance/**/*.py"),
        *ROOT.glob("wavetank/programs/etcd/*.py"),
    ]
    sources += ROOT.glob("wavetank/selftest/etcd_faults/*.py")
    flag = r"(?:--[\w-]*(?:address|-ip|urls|master)=|https?://)(\d+\.\d+\.\d+\.\d+)"
    addresses = [each for path in sources for each in re.findall(flag, path.read_text())]
    assert len(addresses) >= 8
    assert [each for each in addresses if not ip_address(each).is_loopback] == []


def test_recorded_webhooks_use_only_the_ports_of_the_recorder():
    inputs = [*ROOT.glob("wavetank/selftest/conformance/kubernetes/record/*.yaml")]
    inputs += Path(__file__).with_name("cases").glob("*.yaml")
    urls = {url for path in inputs for url in re.findall(r"\burl: (\w+)", path.read_text())}
    assert urls == {"HOOKS", "NO_SERVER"}
    assert not any("127.0.0.1:" in path.read_text() for path in inputs)


@pytest.fixture
def fresh(tmp_path):
    """The arguments of ``conform fresh`` with binaries that cannot be run."""
    for name in ("kube-apiserver", "kube-controller-manager", "kube-scheduler"):
        (tmp_path / name).touch()
    return ["conform", "fresh", "--bin", str(tmp_path), "--output", str(tmp_path), "--seed", "1"]


@pytest.mark.costly
def test_rounds_after_a_difference_count_as_disagreeing(fresh, tmp_path, capsys):
    _, scenario = next(read_json_lines(RECORDED / "fresh/cluster_2701.jsonl.gz", ""))
    scenario["rounds"] = scenario["rounds"][:3]
    scenario["rounds"][1]["seen"].append({"kind": "Pod", "metadata.name": "extra"})
    (tmp_path / "cluster_1.jsonl.gz").write_text(json.dumps(scenario))
    shutil.copy(RECORDED / "fresh/scheduler_2701.jsonl.gz", tmp_path / "scheduler_1.jsonl.gz")
    assert main([*fresh, "--suite", "cluster", "--suite", "scheduler"]) == 1
    output = capsys.readouterr().out
    assert "33.3 %" in output
    assert output.endswith("seed 1: 1 of 3 rounds, 200 of 200 decisions agree\n")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--rounds", "0"], "--rounds 0: expected a number of at least 1"),
        (["--seed", "-1"], "--seed -1: expected a number from 0"),
        (["--bin", "nowhere"], "--bin nowhere: expected a directory that contains"),
        (["--suite", "scheduler"], "kube-apiserver: not found or not executable"),
    ],
)
def test_bad_input_leaves_no_recording(fresh, tmp_path, capsys, arguments, message):
    assert main([*fresh, *arguments]) == 2
    assert message in capsys.readouterr().err
    assert list(tmp_path.glob("*.gz")) == []


@slow
def test_the_model_agrees_with_a_real_control_plane(tmp_path, capsys):
    sizes = ["--sequences", "2", "--scenarios", "2", "--rounds", "3", "--decisions", "40"]
    places = ["--bin", str(require_control_plane()), "--output", str(tmp_path)]
    main(["conform", "fresh", *places, *sizes, "--seed", "1", "--format", "json"])
    suites = json.loads(capsys.readouterr().out)["suites"]
    assert {name: each["differences"] for name, each in suites.items()} == {
        "apiserver": [],
        "cluster": [],
        "scheduler": [],
    }
    assert all(each["agree"] == each["total"] > 0 for each in suites.values())
    assert suites["scheduler"]["total"] == 40
