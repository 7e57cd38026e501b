"""Who asks about a large upgrade hears early what to expect, and waits for nothing in vain."""

from itertools import count
from pathlib import Path
from typing import Any

import pytest

from tests.checks.whatif.dumps import cluster, node, pods, run_whatif
from tests.checks.whatif.test_whatif import ONE_MAY_GO, TWO, run_whatif_command
from wavetank.checks.whatif.time_estimate import TimeEstimate, TooSlow
from wavetank.cli.terminal import logged_status_line

WEB = pods("web", "n1 n2 n2")


@pytest.fixture(autouse=True)
def all_is_large(monkeypatch: Any) -> None:
    monkeypatch.setattr("wavetank.checks.whatif.drains.SLOW_RUN_POD_THRESHOLD", 0)
    monkeypatch.setattr("wavetank.checks.whatif.drains.PREVIEW_PODS", 1)


def test_provisional_results_come_before_the_verdict(tmp_path: Path, capsys: Any) -> None:
    assert run_whatif_command(tmp_path, "upgrade", *TWO, *WEB) == 0
    assert [line for line in capsys.readouterr().err.splitlines() if "provisional" in line] == [
        "provisional: based on the PodDisruptionBudgets and a sample of 1 of 2 waves, "
        "the operation works",
        "provisional: based on the plan for all waves, the operation works",
    ]


def test_provisional_sample_starts_with_the_rare_pods(tmp_path: Path, capsys: Any) -> None:
    items = [node("n3", 10), *pods("log", "n1 n2"), *pods("web", "n3 n3", 5), ONE_MAY_GO]
    assert run_whatif_command(tmp_path, "upgrade --plan-only", *TWO, *items) == 1
    assert (
        "1 of 3 waves, the operation fails: the drain of n3 is blocked" in capsys.readouterr().err
    )


def test_bare_pod_is_reported_without_a_simulation() -> None:
    base = cluster(*TWO, *pods("debug", "n2", owner=""))
    answer = run_whatif("upgrade", base)
    assert (answer.problems[0].title, answer.run) == ("kubectl refuses to drain n2", None)
    assert run_whatif("upgrade", base, force=True).verdict == "works"


def test_work_that_cannot_finish_in_time_is_abandoned() -> None:
    left = 600
    pace = TimeEstimate(lambda: left)
    left = 599
    pace.check(0.0001)  # too early to tell
    left = 580
    pace.check(0.05)
    assert pace.lacks(0.01) == 2_500 - 600
    with pytest.raises(TooSlow):
        pace.check(0.01)


@pytest.mark.parametrize(("end", "code"), [(TooSlow, 3), (KeyboardInterrupt, 130)])
def test_early_stop_preserves_the_provisional_result(
    end: type[BaseException], code: int, tmp_path: Path, capsys: Any, monkeypatch: Any
) -> None:
    checks = count()

    def check(pace: TimeEstimate, done: float) -> None:
        if next(checks):  # the first is the plan's
            raise end

    monkeypatch.setattr(TimeEstimate, "check", check)
    assert run_whatif_command(tmp_path, "upgrade", *TWO, *WEB) == code
    said = capsys.readouterr().out
    assert (
        "for all waves, the operation works" in said and "1 of 2 nodes in 1 wave simulated" in said
    )


def test_progress_is_also_written_to_a_log(capsys: Any) -> None:
    for every in (60, 0):
        with logged_status_line("reading", every) as tell:
            tell(f"every {every}")
    assert capsys.readouterr().err == "0 s: every 0\n"


def test_only_the_blocking_node_of_a_wave_is_simulated(monkeypatch: Any) -> None:
    monkeypatch.setattr("wavetank.checks.whatif.drains.MAX_PODS_FOR_FULL_RUN", 0)
    items = [node("n3", 10), *pods("log", "n2 n2"), *pods("web", "n3 n3", 5), ONE_MAY_GO]
    answer = run_whatif("upgrade n2 n3", cluster(*TWO, *items), wave="2")
    assert answer.verdict == "fails" and str(answer.run).startswith("1 eviction in")
