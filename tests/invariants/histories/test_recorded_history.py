"""Recorded histories, checked as a whole: against all orders, and against known verdicts."""

from __future__ import annotations

import json
from itertools import permutations
from pathlib import Path

import pytest
from attrs import evolve
from hypothesis import given
from hypothesis import strategies as st

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.core.errors import BadInput
from wavetank.core.histories.jepsen import read_history
from wavetank.invariants.histories.offline import (
    Operation,
    check_linearizability,
    find_first_violation,
)
from wavetank.invariants.histories.specifications import REGISTER_SPEC, TEXT_SPEC

HISTORIES = SHARED / "conformance" / "histories"
needs_histories = skip_unless_exists(HISTORIES)
READ = ("read",)


def write(value):
    return ("write", value)


def is_valid_order(operations, order) -> bool:
    """Whether the operations can have taken effect in this order, one after the other."""
    state = None
    for place, operation in enumerate(order):
        later = order[place + 1 :]
        if any(o.returned is not None and o.returned < operation.called for o in later):
            return False
        state, result = REGISTER_SPEC.apply(state, operation.request)
        if operation.returned is not None and result != operation.result:
            return False
    done = set(map(id, order))
    return all(id(o) in done or o.returned is None for o in operations)


def brute_force_verdict(operations) -> bool:
    """The definition: some order of all answered operations and some of the others explains it."""
    return any(
        is_valid_order(operations, order)
        for count in range(len(operations) + 1)
        for order in permutations(operations, count)
    )


REQUESTS = st.one_of(
    st.just(READ),
    st.sampled_from("ab").map(write),
    st.tuples(st.just("cas"), st.sampled_from("ab"), st.sampled_from("ab")),
)
RESULTS = {"read": st.sampled_from([None, "a", "b"]), "write": st.just(True), "cas": st.booleans()}


@st.composite
def register_histories(draw):
    """Up to five operations of any overlap, some without an answer."""
    requests = draw(st.lists(REQUESTS, min_size=1, max_size=5))
    ends = draw(st.permutations(range(2 * len(requests))))
    operations = []
    for number, request in enumerate(requests):
        called, returned = sorted(ends[2 * number : 2 * number + 2])
        lost = draw(st.booleans()) and draw(st.booleans())
        result = None if lost else draw(RESULTS[request[0]])
        operations.append(
            Operation(str(number), called, None if lost else returned, request, result)
        )
    return operations


@pytest.mark.slow
@given(register_histories())
def test_verdict_matches_brute_force(operations) -> None:
    verdict = check_linearizability(operations, REGISTER_SPEC)
    assert verdict.linearizable is brute_force_verdict(operations)
    if verdict.linearizable:
        assert is_valid_order(operations, list(verdict.witness))


@pytest.mark.slow
@given(register_histories())
def test_first_non_linearizable_response_is_identified(operations) -> None:
    culprit = find_first_violation(operations, REGISTER_SPEC)
    assert (culprit is None) is bool(check_linearizability(operations, REGISTER_SPEC).linearizable)
    if culprit is not None:
        before = [
            evolve(o, returned=None)
            if o.returned is not None and o.returned >= culprit.returned
            else o
            for o in operations
            if o.called < culprit.returned
        ]
        assert check_linearizability(before, REGISTER_SPEC).linearizable


def test_many_lost_writes_do_not_slow_the_search() -> None:
    lost = [Operation(f"lost {i}", i, None, write(str(i % 5))) for i in range(200)]
    reads = [Operation("reader", 300 + i, 300.5 + i, READ, str(i % 5)) for i in range(150)]
    assert check_linearizability([*lost, *reads], REGISTER_SPEC).linearizable
    never = Operation("reader", 900, 901, READ, "x")
    verdict = check_linearizability([*lost, *reads[:8], never], REGISTER_SPEC, steps=200_000)
    assert verdict.linearizable is False


def test_read_of_an_unwritten_value_fails_without_a_search() -> None:
    """All orders of forty writes at once would have to be tried."""
    writes = [Operation(f"w{i}", i, 50 + i, write(str(i)), True) for i in range(40)]
    read = Operation("reader", 100, 101, READ, "x")
    assert check_linearizability([*writes, read], REGISTER_SPEC, steps=1).linearizable is False


def test_a_search_that_is_cut_short_is_undecided() -> None:
    reads = [Operation("r", i, i + 0.5, READ, None) for i in range(10)]
    assert check_linearizability(reads, REGISTER_SPEC, steps=3).linearizable is None


def test_parts_with_different_keys_are_independent() -> None:
    put = Operation("a", 1, 2, ("put", "x"), True, key="k")
    other = Operation("b", 3, 4, ("get",), "", key="l")
    same = Operation("b", 3, 4, ("get",), "", key="k")
    assert check_linearizability([put, other], TEXT_SPEC).linearizable
    verdict = check_linearizability([put, other, same], TEXT_SPEC)
    assert (verdict.linearizable, verdict.key) == (False, "k")


@pytest.mark.slow
@needs_histories
def test_jepsens_histories_of_etcd_have_the_recorded_verdicts() -> None:
    verdicts = json.loads((HISTORIES / "verdicts.json").read_text())
    found = {}
    for name in verdicts:
        history = read_history(HISTORIES / name)
        found[name] = check_linearizability(history.operations, history.specification).linearizable
    assert found == verdicts


@needs_histories
@pytest.mark.parametrize("path", sorted(HISTORIES.glob("c*.txt")), ids=lambda path: path.name)
def test_key_value_histories_have_the_verdict_in_their_name(path: Path) -> None:
    history = read_history(path)
    verdict = check_linearizability(history.operations, history.specification, steps=1_000_000)
    assert verdict.linearizable is path.name.endswith("-ok.txt")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "no operations"),
        ("hello\n", "line 1: expected a Jepsen log line"),
        (
            "INFO  jepsen.util - 0\t:ok\t:read\tnil\n",
            "line 1: process 0 completes an operation that it did not invoke",
        ),
        ("INFO  jepsen.util - 0\t:invoke\t:jump\tnil\n", "line 1: unknown register operation"),
        ("INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2 3]\n", "line 1: cas .* expected two values"),
        (
            "{:process 0, :type :okay, :f :read}\n",
            "line 1: unknown type :okay; choose from: invoke",
        ),
        ("0 :invoke :read [1 nil]\n0 :ok :read 3\n", "line 2: read 3: expected .key value."),
        (
            '{"process": 0, "type": "invoke", "f": "put", "value": 3}\n',
            "put 3: expected a quoted string",
        ),
        (
            "{:process 0, :type :invoke, :f :write, :value 3}\n{:process 0, :type :ok, :f :read}\n",
            "line 2: process 0 invoked :write on line 1, but completes :read",
        ),
    ],
)
def test_invalid_history_is_reported_with_its_location(
    tmp_path: Path, text: str, message: str
) -> None:
    path = tmp_path / "history.log"
    path.write_text(text)
    with pytest.raises(BadInput, match=message):
        read_history(path)


def test_jepsen_edn_maps_are_read(tmp_path: Path) -> None:
    """In any order, with a time, among what its nemesis does; saved on Windows."""
    path = tmp_path / "history.edn"
    lines = [
        "{:type :invoke, :f :write, :value nil, :process 0, :time 12, :index 0}",
        "{:type :info, :f :start-partition, :value {:n1 #{:n2}}, :process :nemesis, :time 13}",
        "{:type :ok, :f :write, :value nil, :process 0, :time 14, :index 2}",
        "{:type :invoke, :f :read, :value nil, :process 1, :time 15, :index 3}",
        "{:type :ok, :f :read, :value nil, :process 1, :time 16, :index 4}",
    ]
    path.write_text("\r\n".join(lines), encoding="utf-8-sig", newline="")
    history = read_history(path)
    assert [each.request for each in history.operations] == [write(None), READ]
    assert check_linearizability(history.operations, history.specification).linearizable
