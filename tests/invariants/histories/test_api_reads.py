"""API servers that lag: lists and gets of now are linearizable, the others keep their promises.

A client that only reads (``reader``) runs in random states of ``kube`` and ``full`` with several
API servers. Its responses form a history, which the history checker accepts or rejects.
"""

from random import Random

import pytest
from attrs import evolve

from tests.support.shipped_traces import shipped_traces
from wavetank.cli import main
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.defects.kube.a4_bookmark_ahead_of_events import CONFIG_WITH_READER
from wavetank.core.extensions import invariants_for
from wavetank.core.histories.api_histories import history_of_run
from wavetank.core.histories.jepsen import History
from wavetank.core.models import model_named
from wavetank.invariants.checker import Checker
from wavetank.invariants.histories.offline import check_linearizability
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.cluster.process_actions import CatchUp, Reconcile, Send
from wavetank.model.semantic_types import ProcessName
from wavetank.search.walks.random_walk import generate_episodes

SEVERAL = evolve(CONFIG_WITH_READER, api_servers=3)
CONFIGS = {"kube": (SEVERAL, 60), "full": (FullConfig(SEVERAL), 12)}
"""Configuration and number of runs, by model."""

PROMISES = (
    "get_without_resource_version_is_fresh",
    "list_honours_requested_resource_version",
    "list_returns_consistent_snapshot",
    "watch_cache_matches_etcd_history",
)


def is_linearizable(history: History) -> bool | None:
    return check_linearizability(
        history.operations, history.specification, steps=100_000
    ).linearizable


@pytest.mark.costly
@pytest.mark.parametrize("name", CONFIGS)
def test_latest_reads_are_linearizable_and_stale_reads_are_valid(name: str) -> None:
    model, (config, runs) = model_named(name), CONFIGS[name]
    checker = Checker.of(model, [i for i in invariants_for(model) if i.name in PROMISES])
    assert len(checker.invariants) == len(PROMISES)
    reads = 0
    for _, run in zip(
        range(runs), generate_episodes(model, config, checker, Random(7)), strict=False
    ):
        assert not run.findings
        history = history_of_run(model, config, run.actions)
        reads += sum(each.client != "etcd" for each in history.operations)
        assert is_linearizable(history)
    assert reads > runs


def test_latest_list_from_a_stale_cache_is_not_linearizable() -> None:
    model = model_named("kube")
    written = map(CatchUp, map(ProcessName, ("deployment-controller", "replicaset-controller")))
    reader = ProcessName("reader")
    actions = [*written, Reconcile(reader), Send(reader)]
    assert is_linearizable(history_of_run(model, CONFIG_WITH_READER, actions))
    with put_back(defect_named("A4")):
        assert is_linearizable(history_of_run(model, CONFIG_WITH_READER, actions)) is False


@pytest.mark.slow
@pytest.mark.parametrize(
    ("trace", "options", "code", "words"),
    [
        ("full-E20-", [], 1, "contradict each other in every order"),
        ("full-E8-", [], 0, ": linearizable"),
        ("full-E8-", ["--watch-cache"], 1, "process api-"),
        ("raft-R11-", [], 2, "has no API server"),
    ],
)
def test_trace_is_accepted_as_a_history(
    trace: str, options: list[str], code: int, words: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["linearizable", str(shipped_traces(trace)[0]), *options]) == code
    assert words in "".join(capsys.readouterr())
