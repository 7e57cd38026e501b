"""Every state of a storage operation can be reached by a request; the scorecard counts them."""

import json
from functools import cache
from pathlib import Path

import pytest

from wavetank.cli import main
from wavetank.core.traces.trace_file import save_trace
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.config import KubeConfig
from wavetank.programs.serve.session import Session
from wavetank.selftest.conformance.kubernetes.exchanges import read_exchanges
from wavetank.selftest.conformance.kubernetes.storage_states import (
    ALL_STORAGE_STATES,
    Exchange,
    StorageState,
    count_states,
    storage_states_of,
)

MAPS = "/api/v1/namespaces/default/configmaps"
REQUESTS = Path(__file__).parent / "requests"


@cache
def coverage_counts() -> dict[StorageState, int]:
    """By the requests of our tests, recorded or not."""
    return count_states(each for path in REQUESTS.glob("*.jsonl") for each in read_exchanges(path))


@pytest.mark.parametrize("state", ALL_STORAGE_STATES, ids=str)
def test_every_storage_state_is_reached_by_a_request(state: StorageState) -> None:
    assert coverage_counts()[state]


def test_storage_state_names_are_unique() -> None:
    assert len(set(map(str, ALL_STORAGE_STATES))) == len(ALL_STORAGE_STATES) > 80


def test_exchange_is_classified_by_request_and_response() -> None:
    query = {"resourceVersion": "7", "limit": "2"}
    answer = {"metadata": {"continue": "more"}, "items": [{}, {}]}
    found = storage_states_of(Exchange("list", query, answer=answer))
    assert {f"{state.aspect}: {state.name}" for state in found} == {
        "resourceVersion: known",
        "match: unset",
        "page: the first of several",
        "selector: none",
        "items: some",
    }


STEP = {"request": {"method": "GET", "path": MAPS}, "response": {"code": 200, "body": {}}}


def test_recording_fills_the_scorecard(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "requests.jsonl"
    path.write_text(json.dumps({"id": "one", "steps": [STEP, STEP]}), encoding="utf-8")
    assert main(["conform", "apiserver", str(path), "--scorecard", "--format=json"]) == 0
    card = json.loads(capsys.readouterr().out)
    assert (card["requests"], card["states"], card["covered"]) == (2, len(ALL_STORAGE_STATES), 5)
    assert {"verb": "list", "aspect": "items", "state": "none", "requests": 2} in card["by_state"]
    assert main(["conform", "apiserver", str(path), "--scorecard"]) == 0
    assert (
        f"5 of {len(ALL_STORAGE_STATES)} states covered by 2 storage requests"
        in capsys.readouterr().out
    )


def test_scorecard_without_a_file_lists_the_states(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["conform", "apiserver", "--scorecard"]) == 0
    assert (
        capsys.readouterr()
        .out.splitlines()[-1]
        .startswith(f"0 of {len(ALL_STORAGE_STATES)} states")
    )
    assert main(["conform", "apiserver"]) == 2
    assert "expected a recording" in capsys.readouterr().err


def test_session_fills_the_scorecard(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    session = Session(KubeConfig(objects=()))
    watch = session.call(Call("me", "GET", f"{MAPS}?watch=1&resourceVersion=0"))
    assert isinstance(watch, str)
    session.call(Call("me", "POST", MAPS, body=json.dumps({"metadata": {"name": "a"}})))
    session.settle()
    assert session.deliver(watch)
    path = save_trace(session.trace(), tmp_path)
    found = {
        str(state) for exchange in read_exchanges(path) for state in storage_states_of(exchange)
    }
    assert {"watch, events: ADDED", "create, outcome: created"} <= found

    other = next(Path("traces").glob("kube-*.json"))
    assert main(["conform", "apiserver", str(other), "--scorecard"]) == 2
    assert "has no client requests" in capsys.readouterr().err
