"""Every suite recognises its own recordings, and mutation testing can use them."""

import json
import pickle
import subprocess
import sys
from pathlib import Path

import pytest

from wavetank.cli import main
from wavetank.cli.conform import SUITE_MODULES
from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.json_lines import read_json_lines
from wavetank.selftest.conformance.raft_trace.record import Plan, record
from wavetank.selftest.conformance.raft_trace.write import as_lines
from wavetank.selftest.conformance.suite import SUITE_REGISTRY, detect_suite, load_suite

HERE = Path(__file__).parent
RECORDINGS = [
    ("raft", "scripts/quorum_majority.txt"),
    ("apiserver", "requests/kubernetes_1.20.jsonl"),
    ("validation", "recorded/fresh/validation_9127.jsonl.gz"),
    ("controllers", "controllers/job.jsonl"),
    ("scheduler", "scheduler/decisions.jsonl"),
    ("cluster", "recorded/infrastructure_1.34.jsonl.gz"),
    ("scenes", "recorded/scenes_1.34.jsonl.gz"),
    ("kubelet", "recorded/kubelet_1.34.jsonl.gz"),
    ("trace", None),
    ("etcd", "etcd/etcd_3.5.1.jsonl.gz"),
]


def test_each_suite_has_a_subcommand() -> None:
    assert list(SUITE_REGISTRY) == list(SUITE_MODULES) == [name for name, _ in RECORDINGS]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "file"), RECORDINGS)
def test_a_recording_gives_trials_that_can_be_pickled(name, file, tmp_path: Path) -> None:
    if file is None:
        (path := tmp_path / "one.ndjson").write_text(as_lines(record(Plan(actions=60))))
    elif file.endswith(".txt"):
        path = HERE / file
    else:
        shortest = min((json.dumps(data) for _, data in read_json_lines(HERE / file, "")), key=len)
        (path := tmp_path / "one.jsonl").write_text(shortest)
    suite = detect_suite(path)
    assert type(suite) is type(load_suite(name))
    assert pickle.loads(pickle.dumps(suite.trials(path)[0]))() == ""


def test_a_file_of_no_suite_is_bad_input(tmp_path: Path) -> None:
    (path := tmp_path / "other.jsonl").write_text('{"name": "web"}\n')
    with pytest.raises(BadInput, match=r"other\.jsonl: not a recording; expected a file for"):
        detect_suite(path)


def test_a_scheduler_log_is_compared_pod_by_pod(tmp_path: Path, capsys) -> None:
    ((_, log),) = read_json_lines(HERE / "recorded/scheduler_1.34.jsonl.gz", "")
    log["decisions"] = log["decisions"][:12]
    scored = next(each for each in log["decisions"] if each["scores"])
    next(iter(scored["scores"].values()))["TaintToleration"] = 7
    (path := tmp_path / "log.jsonl").write_text(json.dumps(log))
    assert type(detect_suite(path)) is type(load_suite("scheduler"))
    assert main(["conform", "scheduler", str(path)]) == 1
    output = capsys.readouterr().out
    assert "TaintToleration score for" in output
    assert "11 of 12 decisions agree, 1 differ" in output
    path.write_text(json.dumps(log | {"decisions": [{}]}))
    assert main(["conform", "scheduler", str(path)]) == 2
    assert "log.jsonl:1: not a valid scheduler log" in capsys.readouterr().err


@pytest.mark.slow
def test_building_the_command_line_imports_no_suite() -> None:
    code = "import sys, wavetank.cli as c; c.build_parser('conform'); print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    modules = {
        f"wavetank.selftest.conformance.{each.partition(':')[0]}"
        for each in SUITE_REGISTRY.values()
    }
    assert "wavetank.selftest.conformance.suite" in loaded
    assert not modules & set(loaded)
