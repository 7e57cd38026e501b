"""The checker that goes along with a history, on a register."""

from random import Random

import pytest

from wavetank.invariants.histories.online import (
    LinearizationSet,
    record_invocation,
    record_no_effect,
    record_response,
)


def register_step(state, request):
    """A register: ``("write", v)``, ``("read", None)`` or ``("cas", (old, new))``."""
    kind, value = request
    if kind == "read":
        return state, state
    if kind == "write":
        return value, "ok"
    old, new = value
    return (new, True) if state == old else (state, False)


def is_linearizable_history(*history) -> bool:
    """Whether a history of ("ask", id, request) and ("answer", id, result) is linearizable."""
    known = LinearizationSet.of(0)
    for what, request_id, value in history:
        if what == "ask":
            known = record_invocation(known, request_id, value)
        else:
            known = record_response(known, request_id, value, register_step)
    return bool(known.configurations)


READ = ("read", None)


def test_read_sees_a_write_that_completed_before_it() -> None:
    write = [("ask", "w", ("write", 1)), ("answer", "w", "ok"), ("ask", "r", READ)]
    assert is_linearizable_history(*write, ("answer", "r", 1))
    assert not is_linearizable_history(*write, ("answer", "r", 0))


@pytest.mark.parametrize("found", [0, 1])
def test_read_concurrent_with_a_write_sees_either_value(found: int) -> None:
    assert is_linearizable_history(
        ("ask", "w", ("write", 1)),
        ("ask", "r", READ),
        ("answer", "r", found),
        ("answer", "w", "ok"),
    )


def test_once_seen_a_write_stays_seen() -> None:
    beside = [("ask", "w", ("write", 1)), ("ask", "r1", READ), ("answer", "r1", 1)]
    assert not is_linearizable_history(*beside, ("ask", "r2", READ), ("answer", "r2", 0))


def test_write_without_a_response_takes_effect_at_most_once() -> None:
    lost = [("ask", "w", ("write", 1)), ("ask", "r1", READ), ("answer", "r1", 0)]
    later = [("ask", "r2", READ), ("answer", "r2", 1)]
    assert is_linearizable_history(*lost, *later)
    assert not is_linearizable_history(*lost, *later, ("ask", "r3", READ), ("answer", "r3", 0))


def test_one_of_two_competing_compare_and_sets_wins() -> None:
    race = [("ask", "a", ("cas", (0, 1))), ("ask", "b", ("cas", (0, 2)))]
    assert is_linearizable_history(*race, ("answer", "a", True), ("answer", "b", False))
    assert not is_linearizable_history(*race, ("answer", "a", True), ("answer", "b", True))


def test_slow_read_may_return_an_overwritten_value() -> None:
    waiting = [("ask", "r", READ)]
    for value in (1, 2, 3):
        waiting += [("ask", f"w{value}", ("write", value)), ("answer", f"w{value}", "ok")]
    assert all(is_linearizable_history(*waiting, ("answer", "r", found)) for found in (0, 1, 2, 3))
    assert not is_linearizable_history(*waiting, ("answer", "r", 4))
    assert not is_linearizable_history(*waiting, ("ask", "late", READ), ("answer", "late", 2))


def test_pending_noop_requests_do_not_multiply_configurations() -> None:
    known = LinearizationSet.of(0)
    for reader in range(6):
        known = record_invocation(known, f"r{reader}", READ)
        known = record_invocation(known, f"c{reader}", ("cas", (-1, reader)))
    for value in range(1, 30):
        known = record_response(
            record_invocation(known, "w", ("write", value)), "w", "ok", register_step
        )
    assert len(known.configurations) == 1
    for reader in range(6):
        known = record_response(known, f"r{reader}", 5 * reader, register_step)
        known = record_response(known, f"c{reader}", False, register_step)
    assert known.configurations


def test_indistinguishable_orders_share_one_configuration() -> None:
    """As of leases that are granted at once: which of them there are counts, not their order."""
    known = LinearizationSet.of(frozenset())
    for lease in "abcdefg":
        known = record_invocation(known, lease, lease)
    known = record_response(known, "a", "ok", lambda leases, lease: (leases | {lease}, "ok"))
    assert len(known.configurations) == 2**6


def brute_force_verdicts(history) -> list[bool]:
    """Whether each beginning of a history is linearizable, by trying every order of effects."""
    ways, open_requests, verdicts = {(0, frozenset())}, {}, []
    for what, request_id, value in history:
        if what == "ask":
            open_requests[request_id] = value
        elif what == "forget":
            ways = {(s, done) for s, done in ways if request_id not in dict(done)}
            del open_requests[request_id]
        else:
            todo = list(ways)
            while todo:
                state, done = todo.pop()
                for other in open_requests.keys() - dict(done).keys():
                    after, own = register_step(state, open_requests[other])
                    way = (after, done | {(other, own)})
                    if way not in ways:
                        ways.add(way)
                        todo.append(way)
            answer = (request_id, value)
            ways = {(s, done - {answer}) for s, done in ways if answer in done}
            del open_requests[request_id]
        verdicts.append(bool(ways))
    return verdicts


def random_history(random: Random) -> list[tuple[str, str, object]]:
    """Up to four requests at a time, answered by chance."""
    history, there = [], {}
    for number in range(random.randint(4, 12)):
        if there and (len(there) == 4 or random.random() < 0.5):
            request_id = random.choice(sorted(there))
            what = random.choice(("answer", "answer", "answer", "forget"))
            kind, value = there[request_id]
            answers = {"read": (0, 1, 2), "write": ("ok",), "cas": (True, False)}
            history.append((what, request_id, random.choice(answers[kind])))
            del there[request_id]
        else:
            kind = random.choice(("read", "write", "cas"))
            value = {"read": None, "write": random.randint(0, 2)}.get(
                kind, (random.randint(0, 2), random.randint(0, 2))
            )
            there[str(number)] = (kind, value)
            history.append(("ask", str(number), (kind, value)))
    return history


@pytest.mark.slow
def test_verdict_matches_brute_force() -> None:
    random, broken = Random(7), 0
    for _ in range(2_000):
        history = random_history(random)
        known, verdicts = LinearizationSet.of(0), []
        for what, request_id, value in history:
            if what == "ask":
                known = record_invocation(known, request_id, value)
            elif what == "forget":
                known = record_no_effect(known, request_id)
            else:
                known = record_response(known, request_id, value, register_step)
            verdicts.append(bool(known.configurations))
        assert verdicts == brute_force_verdicts(history), history
        broken += not verdicts[-1]
    assert 200 < broken < 1_800
