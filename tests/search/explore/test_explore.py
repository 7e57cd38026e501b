"""Exhaustive search: the tables say what the rules say, and nothing within the bounds is missed."""

import json
from collections.abc import Callable, Iterator
from random import Random
from typing import Any

import pytest

from tests.model.assembled.contract.reachable import PINNED, SMALL
from tests.search.explore.questions import invariant, problem_with_all_invariants, search_problem
from tests.support.paths import ROOT
from wavetank.core.defects.bank import defect_named
from wavetank.invariants.invariant import Kind
from wavetank.model.raft.group.group import RaftGroup
from wavetank.search.explore.bounds import UNBOUNDED_ACTIONS
from wavetank.search.explore.explore import explore
from wavetank.search.explore.fingerprints import Fingerprinter
from wavetank.search.explore.memoized_space import MemoizedSpace
from wavetank.search.explore.raft.raft_space import RaftSpace
from wavetank.search.explore.search import SearchLimits, SearchOptions
from wavetank.search.explore.space import SearchProblem


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [*(name for name in SMALL if name.startswith("raft")), "kube: a user"],
)
def test_state_count_matches_a_naive_search(name: str) -> None:
    small, pinned = SMALL[name], json.loads(PINNED.read_text())[name]
    explored = explore(
        SearchProblem(small.model, small.config, (), UNBOUNDED_ACTIONS),
        limits=SearchLimits(small.depth),
    )
    found = explored.searched
    assert explored.how.startswith("by tables")
    assert (found.distinct, found.generated, found.depth, found.is_complete) == (*pinned.values(),)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "raft terms=3 reads=2 transfers=1 snapshots=1 crash=1 drop=1 duplicate=1 reorder=2 cut=1",
        "raft spares=1 terms=3 changes=2 proposals=2 crashes=1 forgets=1",
        "raft terms=3 async_storage_writes=true pre_vote=true check_quorum=true tear=1 break=1",
        "kube crash_process=1 seconds=20",
    ],
)
def test_transition_tables_match_the_rules(line: str) -> None:
    tables, random = (
        (RaftSpace if "raft" in line else MemoizedSpace)(problem_with_all_invariants(line)),
        Random(0),
    )
    after = [tables.first()]
    compared = set()
    for _ in range(50 if "raft" in line else 20):
        place = random.choice(after)
        tables.look_again(place)  # raises ReductionFailed if the tables and the rules differ
        compared.add(place)
        tables.ask([place])
        after = tables.after([place])[0] or after
    assert len(compared) >= 10


@pytest.mark.slow
@pytest.mark.parametrize(
    "way", [{}, {"how": "plain"}, {"how": "symmetry"}, {"means": SearchOptions(workers=2)}], ids=str
)
def test_counterexample_is_a_shortest_path(way: dict[str, Any]) -> None:
    trace = explore(
        problem_with_all_invariants("raft members=2"), defect=defect_named("R3"), **way
    ).trace
    assert trace is not None
    assert len(trace.actions) == 5


def at_most_two_links_are_busy(group: RaftGroup) -> Iterator[str]:
    if len(group.network.queues) > 2:
        yield "three links are busy"


def not_all_members_are_writing(group: RaftGroup) -> Iterator[str]:
    if all(member.memory and member.memory.writes for member in group.members.values()):
        yield "all write"


def no_timeout_after_a_synced_term(
    before: RaftGroup, action: Any, after: RaftGroup
) -> Iterator[str]:
    if action.kind() == "time_out" and any(m.disk.synced.term for m in before.members.values()):
        yield "a term is on a disk already"


@pytest.mark.parametrize(
    ("asked", "steps"),
    [
        (invariant(at_most_two_links_are_busy), 4),
        (invariant(not_all_members_are_writing), 3),
        (invariant(no_timeout_after_a_synced_term, Kind.TRANSITION), 3),
    ],
)
def test_invariant_need_not_declare_its_reads(asked: Any, steps: int) -> None:
    explored = explore(search_problem("raft", asked))
    assert explored.trace is not None
    assert (len(explored.trace.actions), explored.how) == (steps, RaftSpace.name)


def test_values_with_equal_hashes_have_distinct_fingerprints() -> None:
    values = [(-1,), (-2,), ("-1",), ((), (1,)), ((1,), ()), frozenset({-1})]
    assert len(set(map(Fingerprinter(), values))) == len(values)


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "code"), [("tear=1", 1), ("crash=1", 0)])
def test_lagging_two_conf_changes_needs_a_torn_write(
    wavetank: Callable[..., Any], fault: str, code: int
) -> None:
    (trace,) = (ROOT / "traces").glob("raft-W5-election_safety-*.json")
    steps = [action["do"] for action in json.loads(trace.read_text())["actions"]].index("tear")
    line = (
        f"tear=0 {fault} --invariant raft_at_most_one_uncommitted_conf_change --defect W5 --no-save"
    )
    few = (
        "--without=time_out",
        "--without=deliver",
        "--only=crash member=3 kept=nothing,everything",
    )
    done = wavetank("explore", *line.split(), f"--after={trace}:{steps}", *few)
    assert done.returncode == code, done.stdout + done.stderr


EXPECTED_OUTPUT = {
    "raft members=1 crashes=1 -v": (0, "the chance of a collision is below"),
    "kube objects=0": (0, "Search complete: "),
    "kube --depth 2 --symmetry": (
        3,
        "symmetry reduction disabled: no two pods or nodes are identical in the initial state",
    ),
    "raft tems=2": (2, "no setting 'tems'; did you mean 'terms'"),
    "raft terms=x": (2, "setting terms: expected a whole number, found 'x'"),
    "raft terms": (2, "'terms': expected NAME=VALUE"),
    "full raft.terms=-1": (2, "setting raft.terms: expected a number from 0"),
    "raft --without tock": (2, "no such action; did you mean 'tick'"),
    "raft --only crash": (2, "choose FIELD from: member, kept"),
    "raft --liveness --symmetry": (2, "remove --symmetry"),
}


@pytest.mark.slow
@pytest.mark.parametrize("line", EXPECTED_OUTPUT)
def test_explore_output_and_exit_codes(wavetank: Callable[..., Any], line: str) -> None:
    code, said = EXPECTED_OUTPUT[line]
    done = wavetank("explore", "--model", *line.split())
    assert done.returncode == code, done.stdout + done.stderr
    assert said in done.stdout + done.stderr
