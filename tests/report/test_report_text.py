"""Stories in a person's words: of full, of manifests, of a livelock; settings; lanes in order."""

import re
from itertools import pairwise
from typing import Any

import pytest

from tests.support.paths import ROOT
from tests.support.shipped_traces import shipped_traces
from wavetank.core.models import model_named
from wavetank.core.scene import Fact, Lane
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import read_trace
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.servers import ServerReceives
from wavetank.report.page_data import build_page_data, describe_driver
from wavetank.report.relevance import EvidenceMatcher, order_lanes
from wavetank.report.settings import describe_config
from wavetank.report.step_text import MAX_LINE_LENGTH, truncate_line
from wavetank.report.terminal import format_counterexample

REPR = re.compile(r"\w+\(\w+=|FrozenMap|ObjectMeta")
"""What a Python value looks like when nobody has put it into words."""


def trace_of_first_steps(name: str, config: Any, *kinds: str) -> Trace:
    """A trace of the first step of each of these kinds that is possible then."""
    model = model_named(name)
    state = model.start(config)
    actions = []
    for kind in kinds:
        rule = next(rule for rule in model.rules if rule.action.kind() == kind)
        action = next(iter(rule.enabled(state)))
        actions.append(action)
        state = model.step(state, action).state
    return Trace(name, config, tuple(actions), "uids_are_unique", ("made up",))


@pytest.fixture(scope="module")
def of_full() -> Trace:
    """Some everyday steps of ``full``: a leader, then everybody who has something to do."""
    config = model_named("full").config()
    return trace_of_first_steps("full", config, "elect_first", *["work_off"] * 4)


@pytest.mark.slow
def test_full_model_report_names_writes_and_has_no_python_reprs(of_full: Trace) -> None:
    lines = format_counterexample(of_full)
    assert not [line for line in lines if REPR.search(line)]
    assert max(map(len, lines)) <= MAX_LINE_LENGTH
    said = "\n".join(lines)
    assert re.search(r"api-1 writes ReplicaSet default/web-\w+ \(create\)", said)


@pytest.mark.costly
def test_full_model_page_has_no_python_reprs(of_full: Trace) -> None:
    data = build_page_data(of_full)
    texts = [text for fact in data["facts"] for text in (fact[0], fact[1], fact[4])]
    texts += [e.get(part, "") for e in data["events"] for part in ("text", "detail")]
    texts += [
        text
        for step in data["steps"]
        for text in (step["say"], *(words for words, _ in step["small"]))
    ]
    texts += [text for pair in data["settings"] for text in pair]
    assert not [text for text in texts if REPR.search(text)]


def test_trace_from_manifests_has_a_readable_configuration() -> None:
    config, _ = build_kube_config(read_manifests([str(ROOT / "examples" / "port")]))
    trace = trace_of_first_steps("kube", config, *["catch_up"] * 4)
    said = dict(describe_config(trace.config))
    assert said["nodes"].startswith("Node aurora (cpu 2, memory 4Gi")
    assert "Deployment harbour (3 replicas, harbour/office:v1)" in said["objects"]
    assert not [words for words in said.values() if REPR.search(words) or "{" in words]
    steps = format_counterexample(trace)[1 + len(trace.evidence) :]
    assert not [line for line in steps if REPR.search(line) or len(line) > MAX_LINE_LENGTH]


@pytest.mark.slow
def test_a_livelock_shows_the_rounds_that_repeat_step_by_step() -> None:
    trace = read_trace(shipped_traces("kube-B5")[0])
    data = build_page_data(trace)
    cycle = [step for step in data["steps"] if step["phase"] == "cycle"]
    own = [step for step in data["steps"][1:] if step["phase"] == "trace"]
    assert len(own) == len(trace.actions)
    assert len(cycle) > 1
    assert data["length"].startswith(f"{len(own)} steps, then ")
    assert data["length"].endswith("forever")
    assert [step["broken"] for step in data["steps"]].count(True) == 1
    assert data["steps"][-1]["broken"]


@pytest.mark.slow
def test_not_reached_verdict_shows_the_last_rounds_step_by_step() -> None:
    data = build_page_data(read_trace(shipped_traces("raft-R13")[0]))
    reported = [step for step in data["steps"] if step["phase"] == "calm"]
    (abridged,) = [at for at, step in enumerate(reported) if step["say"].startswith("rounds ")]
    assert {step["round"] for step in reported[abridged + 1 :]} == {79, 80, 81}
    assert " then recovery without faults: 81 rounds (501 steps)" in data["length"]


@pytest.mark.parametrize(
    ("driver", "words"),
    [
        ("random walk", "random walk"),
        ("rebase of random walk", "random walk, rebased"),
        ("rebase of rebase of rebase of random walk", "random walk, rebased 3 times"),
    ],
)
def test_report_describes_the_driver_that_found_the_trace(driver: str, words: str) -> None:
    assert describe_driver(driver) == words


def test_default_settings_are_listed_last_and_marked() -> None:
    said = list(describe_config(KubeConfig(images=("web:9",), precise_kubelet=False)))
    assert said[0] == ("images that users may roll out", "web:9")
    unmarked = {label: words for label, words in said[1:] if not words.endswith("(the default)")}
    assert unmarked == {"precise kubelet": "off, as in an earlier release"}


def test_lanes_named_in_the_evidence_come_first_in_a_large_cluster() -> None:
    lanes = [Lane(f"n{i}", f"node n{i}", (f"n{i}",)) for i in range(12)]
    named = EvidenceMatcher(["the pods bound to n7 request cpu 1000"])
    about = [lane.identity for lane in lanes if named.of_lane(lane)]
    assert about == ["n7"]
    assert order_lanes(lanes, about, ["n3", "n2"])[:4] == [7, 2, 3, 0]
    assert order_lanes(lanes[:3], ["n2"], []) == [0, 1, 2], "a small cluster keeps its order"


def test_name_inside_a_longer_name_is_not_a_match() -> None:
    relevance = EvidenceMatcher(["Pod default/web-0-10 is lost"])
    assert relevance.of_fact(Fact("Pod default/web-0-10", about="default/web-0-10"))
    assert not relevance.of_fact(Fact("Pod default/web-0-1", about="default/web-0-1"))


def test_overlong_line_is_truncated_with_a_marker() -> None:
    assert truncate_line("x" * 1000) == "x" * (MAX_LINE_LENGTH - 1) + "…"
    assert truncate_line("short") == "short"


@pytest.mark.slow
def test_consecutive_identical_small_steps_are_shown_once() -> None:
    path = shipped_traces("kube-B1")[0]
    seen = [
        [text for text, _ in step["small"]] for step in build_page_data(read_trace(path))["steps"]
    ]
    assert f"{ServerReceives('api-1').sentence()} (4 times)" in seen[-1]
    assert all(one != after for lines in seen for one, after in pairwise(lines))
