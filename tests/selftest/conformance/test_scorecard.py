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
    STATES,
    Exchange,
    StorageState,
    count_states,
    states_of,
)

MAPS = "/api/v1/namespaces/default/configmaps"
REQUESTS = Path(__file__).parent / "requests"


@cache
def covered() -> dict[StorageState, int]:
    """By the requests of our tests, recorded or not."""
    return count_states(each for path in REQUESTS.glob("*.jsonl") for each in read_exchanges(path))


@pytest.mark.parametrize("state", STATES, ids=str)
def test_a_request_reaches_it(state: StorageState) -> None:
    assert covered()[state]


def test_the_states_have_names_of_their_own() -> None:
    assert len(set(map(str, STATES))) == len(STATES) > 80


def test_an_exchange_is_sorted_by_what_was_asked_and_answered() -> None:
    query = {"resourceVersion": "7", "limit": "2"}
    answer = {"metadata": {"continue": "more"}, "items": [{}, {}]}
    found = states_of(Exchange("list", query, answer=answer))
    assert {f"{state.aspect}: {state.name}" for state in found} == {
        "resourceVersion: known",
        "match: unset",
        "page: the first of several",
        "selector: none",
        "items: some",
    }


STEP = {"request": {"method": "GET", "path": MAPS}, "response": {"code": 200, "body": {}}}


def test_a_recording_fills_the_card(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "requests.jsonl"
    path.write_text(json.dumps({"id": "one", "steps": [STEP, STEP]}), encoding="utf-8")
    assert main(["conform", "apiserver", str(path), "--scorecard", "--json"]) == 0
    card = json.loads(capsys.readouterr().out)
    assert (card["requests"], card["states"], card["covered"]) == (2, len(STATES), 5)
    assert {"verb": "list", "aspect": "items", "state": "none", "requests": 2} in card["by_state"]
    assert main(["conform", "apiserver", str(path), "--scorecard"]) == 0
    assert f"5 of {len(STATES)} states covered by 2 storage requests" in capsys.readouterr().out


def test_without_a_file_the_card_says_what_there_is(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["conform", "apiserver", "--scorecard"]) == 0
    assert capsys.readouterr().out.splitlines()[-1].startswith(f"0 of {len(STATES)} states")
    assert main(["conform", "apiserver"]) == 2
    assert "expected a recording" in capsys.readouterr().err


def test_a_session_fills_the_card(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    session = Session(KubeConfig(objects=()))
    watch = session.call(Call("me", "GET", f"{MAPS}?watch=1&resourceVersion=0"))
    assert isinstance(watch, str)
    session.call(Call("me", "POST", MAPS, body=json.dumps({"metadata": {"name": "a"}})))
    session.settle()
    assert session.deliver(watch)
    path = save_trace(session.trace(), tmp_path)
    found = {str(state) for exchange in read_exchanges(path) for state in states_of(exchange)}
    assert {"watch, events: ADDED", "create, outcome: created"} <= found

    other = next(Path("traces").glob("kube-*.json"))
    assert main(["conform", "apiserver", str(other), "--scorecard"]) == 2
    assert "has no client requests" in capsys.readouterr().err
