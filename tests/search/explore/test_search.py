"""Orders, processes, disks and interrupts change nothing of what a search finds."""

import multiprocessing
import os
import signal
from collections.abc import Iterator
from enum import IntFlag
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve, frozen

from tests.search.explore.questions import invariant
from wavetank.core.errors import BadInput
from wavetank.model.interface import Action, Component, Model, Rule, Transition
from wavetank.search.explore.explore import explore
from wavetank.search.explore.fingerprints import Fingerprinter
from wavetank.search.explore.search import SearchLimits, SearchOptions, SearchResult, coordinator
from wavetank.search.explore.space import SearchProblem

Dials = tuple[int, ...]


@frozen
class Config:
    """Three dials of nine figures."""


@frozen
class Turn(Action):
    dial: int
    by: int


def turn_dial(dials: Dials, action: Turn) -> Transition[Dials]:
    at = action.dial
    return Transition((*dials[:at], (dials[at] + action.by) % 9, *dials[at + 1 :]))


TURN = Rule(Turn, turn_dial, lambda dials: (range(3), (-1, 1)))
PARTS = (Component("lock", lambda dials: dials),)
LOCK = Model("lock", Config, lambda _: (0, 0, 0), (TURN,), PARTS, lambda _: (), parts=("*",))
QUESTION = SearchProblem(LOCK, Config(), ())
ALL = (9**3, 6 * 9**3)


def search_counts(**way: Any) -> tuple[int, int]:
    searched = explore(QUESTION, **way).searched
    return searched.distinct, searched.generated


def lock_stays_shut(dials: Dials) -> Iterator[str]:
    if dials == (4, 6, 3):
        yield "it opens"


OPENS = evolve(QUESTION, invariants=(invariant(lock_stays_shut, of="lock"),))


@pytest.mark.slow
@pytest.mark.parametrize("depth_first", [False, True])
@pytest.mark.parametrize("workers", [1, 3])
def test_each_state_is_expanded_once(depth_first: bool, workers: int, tmp_path: Path) -> None:
    assert search_counts(means=SearchOptions(depth_first, workers, spill=tmp_path)) == ALL
    assert not list(tmp_path.iterdir())


def test_exact_and_fingerprint_state_counts_agree() -> None:
    assert search_counts(exact=True) == ALL


@pytest.mark.slow
def test_depth_first_misses_nothing_within_its_depth() -> None:
    assert (
        search_counts(limits=SearchLimits(6), means=SearchOptions(depth_first=True))[0]
        == search_counts(limits=SearchLimits(6))[0]
    )


@pytest.mark.costly
def test_depth_first_is_complete_if_its_depth_covers_all_states() -> None:
    deepest = explore(QUESTION).searched.depth
    for depth in (deepest, deepest + 1):
        searched = explore(
            QUESTION, limits=SearchLimits(depth), means=SearchOptions(depth_first=True)
        ).searched
        assert searched.is_complete == (depth > deepest)


@pytest.mark.slow
def test_spill_file_may_be_in_the_checkpoint_directory(tmp_path: Path) -> None:
    assert (
        search_counts(
            means=SearchOptions(spill=tmp_path / "run/table", checkpoint=tmp_path / "run")
        )
        == ALL
    )


def test_unnamed_flags_have_distinct_fingerprints() -> None:
    bits = IntFlag("bits", ("first",))
    assert Fingerprinter()(bits(0)) != Fingerprinter()(bits(4))


@pytest.mark.slow
def test_shortest_path_survives_a_checkpoint_and_other_workers(tmp_path: Path) -> None:
    assert not explore(
        OPENS, limits=SearchLimits(places=300), means=SearchOptions(checkpoint=tmp_path)
    ).trace
    explored = explore(OPENS, means=SearchOptions(workers=2, checkpoint=tmp_path))
    assert explored.searched.resumed >= 300
    assert explored.trace is not None
    assert len(explored.trace.actions) == 4 + 3 + 3


@pytest.mark.slow
@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGKILL])
def test_stopped_search_resumes(ending: int, tmp_path: Path) -> None:
    def end(now: SearchResult) -> None:
        coordinator.CHECKPOINT_INTERVAL_SECONDS = 0 if 100 < now.distinct < 300 else 99
        if now.distinct > 400:
            os.kill(os.getpid(), ending)

    def begin() -> None:
        signal.signal(signal.SIGINT, signal.default_int_handler)
        search_counts(means=SearchOptions(checkpoint=tmp_path), on_progress=end)

    process = multiprocessing.get_context("fork").Process(target=begin)
    process.start()
    process.join()
    searched = explore(QUESTION, means=SearchOptions(checkpoint=tmp_path)).searched
    assert (400 if ending == signal.SIGINT else 100) < searched.resumed < searched.distinct
    assert (searched.distinct, searched.generated) == ALL


@pytest.mark.slow
def test_a_search_that_loses_a_worker_is_not_complete() -> None:
    others = set(multiprocessing.active_children())

    def kill(now: SearchResult) -> None:
        for worker in set(multiprocessing.active_children()) - others:
            worker.kill()

    assert (
        explore(QUESTION, means=SearchOptions(workers=2), on_progress=kill).searched.stopped
        == "worker"
    )


@pytest.mark.slow
def test_mismatched_or_corrupt_checkpoint_is_rejected(tmp_path: Path) -> None:
    means = SearchOptions(checkpoint=tmp_path)
    search_counts(limits=SearchLimits(2), means=means)
    with pytest.raises(BadInput, match="belongs to a search with different invariants"):
        explore(OPENS, means=means)
    (tmp_path / "trail-0").write_bytes(b"")
    with pytest.raises(BadInput, match="trail-0 is corrupt"):
        search_counts(means=means)


@pytest.mark.slow
def test_undeclared_access_by_a_rule_is_detected() -> None:
    model = evolve(LOCK, rules=(evolve(TURN, touches=lambda action: ("0", "1")),))
    searched = explore(evolve(QUESTION, model=model)).searched
    assert (searched.distinct, searched.generated) == ALL
    assert searched.remarks == [
        "turn also accesses 2, which it does not declare; the search included it"
    ]


def test_a_conflict_of_options_names_the_present_flag() -> None:
    with pytest.raises(BadInput, match="--jobs"):
        explore(QUESTION, means=SearchOptions(workers=2), exact=True)
