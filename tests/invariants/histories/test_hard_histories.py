"""Many operations at once, several registers in one log, transactions over a whole store."""

from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from wavetank.cli import main
from wavetank.core.histories.jepsen import parse_history
from wavetank.invariants.histories import offline
from wavetank.invariants.histories.conflict import find_minimal_conflict
from wavetank.invariants.histories.offline import Operation, Specification, check_linearizability
from wavetank.invariants.histories.specifications import REGISTER_SPEC, TEXT_SPEC


def concurrent_history(count: int, *then_read: int) -> list[Operation]:
    """So many values are written and read, all at once; afterwards these are read in turn."""
    return [
        *(Operation(f"w{n}", n + 1, 200 + n, ("write", n), True) for n in range(count)),
        *(Operation(f"r{n}", 100 + n, 300 + n, ("read",), n) for n in range(count)),
        *(
            Operation("last", 400 + 2 * at, 401 + 2 * at, ("read",), n)
            for at, n in enumerate(then_read)
        ),
    ]


def test_the_write_that_ends_first_of_forty_may_be_the_last() -> None:
    assert check_linearizability(
        concurrent_history(40, 0), REGISTER_SPEC, steps=50_000
    ).linearizable


@pytest.mark.costly
def test_contradiction_among_forty_concurrent_operations_is_small() -> None:
    found = find_minimal_conflict(concurrent_history(20, 3, 7), REGISTER_SPEC, steps=100_000)
    assert len(found) <= 4
    assert [each.result for each in found[-2:]] == [3, 7]


def test_twenty_concurrent_appends_are_ordered_by_reads() -> None:
    appends = [Operation(str(n), n + 1, 50 + n, ("append", f"{n},"), True) for n in range(20)]
    text = "".join(f"{n}," for n in reversed(range(20)))
    for read, is_right in ((text, True), (text[3:], False)):
        history = [*appends, Operation("r", 99, 100, ("get",), read)]
        assert check_linearizability(history, TEXT_SPEC, steps=50_000).linearizable is is_right


def _random_operations(random: Random) -> Iterator[Operation]:
    times = random.sample(range(1, 99), 14)
    for n in range(7):
        called, returned = sorted(times[2 * n : 2 * n + 2])
        one, two = random.choices("abc", k=2)
        request, result = random.choice(
            [
                (("write", one), True),
                (("write", two), True),
                (("read",), one),
                (("cas", one, two), random.random() < 0.5),
            ]
        )
        is_lost = random.random() < 0.2
        yield Operation(
            str(n), called, None if is_lost else returned, request, None if is_lost else result
        )


@pytest.mark.slow
def test_hints_change_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(offline, "HARD_STEPS_PER_OPERATION", 0)
    plain = Specification(None, REGISTER_SPEC.apply)
    for seed in range(200):
        history = list(_random_operations(Random(seed)))
        verdict = check_linearizability(history, plain).linearizable
        assert check_linearizability(history, REGISTER_SPEC).linearizable is verdict
        if verdict:
            assert all(
                check_linearizability(each, plain).linearizable
                for each in REGISTER_SPEC.hints.coarser(history, 0)
            )


def is_linearizable(form: str, *operations: tuple[str, str, str]) -> bool | None:
    lines = (
        form % (kind, f, value)
        for f, asked, reported in operations
        for kind, value in (("invoke", asked), ("ok", reported))
    )
    history = parse_history("\n".join(lines), "history")
    return check_linearizability(history.operations, history.specification).linearizable


EDN = "{:process 0, :type :%s, :f :%s, :value %s, :node {:name #{1}}}"


@pytest.mark.parametrize(
    "form",
    [
        EDN,
        "INFO  jepsen.util - 0\t:%s\t:%s\t%s",
        "INFO [2020-01-30 10:00:00,001] jepsen worker 0 - jepsen.util 0\t:%s\t:%s\t%s",
        "2020-01-30 10:00:00,001{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:%s\t:%s\t%s",
        "0\t:%s\t:%s\t%s",
    ],
)
def test_key_value_tuples_use_one_register_per_key(form: str) -> None:
    before = (
        ("write", "[1 3]", "[1 3]"),
        ("write", "[2 4]", "[2 4]"),
        ("cas", "[2 [4 5]]", "[2 [4 5]]"),
    )
    assert is_linearizable(form, *before, ("read", "[1 nil]", "[1 3]"))
    assert not is_linearizable(form, *before, ("read", "[2 nil]", "[2 4]"))


def test_transaction_is_atomic() -> None:
    both, read = "[[:w :x 1] [:append :y 2]]", "[[:r :x nil] [:r :y nil]]"
    assert is_linearizable(EDN, ("txn", both, both), ("txn", read, "[[:r :x 1] [:r :y [2]]]"))
    assert not is_linearizable(EDN, ("txn", both, both), ("txn", read, "[[:r :x 1] [:r :y []]]"))


def test_html_report_draws_the_contradiction_window(tmp_path: Path) -> None:
    log, page = tmp_path / "run.log", tmp_path / "run.html"
    log.write_text(
        '0 :invoke :write "<i>"\n0 :ok :write "<i>"\n1 :invoke :read nil\n1 :ok :read nil'
    )
    assert main(["linearizable", str(log), "-o", str(page)]) == 1
    assert page.read_text().count('class="against"') == 2
    assert "<i>" not in page.read_text()
    assert main(["linearizable", str(log), "-o", str(log)]) == 2
