"""Reductions leave no state out, and notice by themselves when they do not apply."""

from collections.abc import Generator, Iterator
from itertools import permutations
from typing import Any

import pytest
from attrs import evolve

from tests.search.explore.questions import invariant, problem_with_all_invariants, search_problem
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.invariants.invariant import Kind
from wavetank.invariants.raft.quorums import Members, members_of, nodes_of
from wavetank.model.evolve import evolve as model_evolve
from wavetank.model.raft.election import grants_vote
from wavetank.model.raft.group.links import Deliver
from wavetank.model.raft.group.observed import Applied
from wavetank.model.raft.group.symmetry import normalize_id_dependent_state
from wavetank.model.raft.node import NodeConfig
from wavetank.search.explore.explore import explore
from wavetank.search.explore.projections import MissingFieldRead, Projections
from wavetank.search.explore.raft.encoding import GroupEncoding
from wavetank.search.explore.raft.invariant_checks import MemoizedInvariantChecker
from wavetank.search.explore.raft.link_confluence import LinkQueueSetTable
from wavetank.search.explore.raft.member_confluence import MemberStateSetTable
from wavetank.search.explore.raft.raft_space import RaftSpace
from wavetank.search.explore.search import SearchLimits
from wavetank.search.explore.space import StateSpace
from wavetank.search.explore.symmetry import SymmetryPermutations
from wavetank.search.explore.unoptimized_space import UnoptimizedStateSpace


def states_within_depth(space: StateSpace, depth: int = 99) -> set[Any]:
    places = level = {space.first()}
    for _ in range(depth):
        level = {then for after in space.after(list(level)) for then in after} - places
        places = places | level
    return places


COUNTS = {
    "raft members=2": (505, 255, 151, 78),
    "raft members=2 proposals=0 crash=1": (442, 226, 310, 160),
}
"""States, orbits; and both again with confluence."""


@pytest.mark.costly
@pytest.mark.parametrize("line", COUNTS)
def test_the_counts_are_pinned(line: str) -> None:
    ways: Any = [(how, on) for on in (False, True) for how in ("tables", "symmetry")]
    found = [
        explore(search_problem(line), how=how, confluence=on).searched.distinct for how, on in ways
    ]
    assert tuple(found) == COUNTS[line]


ORBITS = {
    "raft": ("members", 5),
    "etcd clients=2 members=2 requests=0 watches=1": ("members clients", 2),
    "kube nodes=2 replicas=0": ("nodes", 9),
    "kube pods=2": ("pods", 2),
    "full nodes=2 replicas=0 raft.members=3": ("members nodes", 1),
}


@pytest.mark.costly
@pytest.mark.parametrize("line", ORBITS)
def test_orbit_count_matches_brute_force_permutation(line: str) -> None:
    (names, depth), question = ORBITS[line], problem_with_all_invariants(line)
    model, states = question.model, states_within_depth(UnoptimizedStateSpace(question), depth)
    naive = UnoptimizedStateSpace(
        question, SymmetryPermutations(question, model.start(question.config), model.symmetries)
    )
    orbits = {frozenset(naive.twins(each)) for each in states}
    explored = explore(question, how="symmetry", limits=SearchLimits(depth))
    assert explored.method.symmetry == names.split()
    assert explored.searched.distinct == len(orbits) < len(states)


@pytest.mark.costly
def test_both_reductions_save_99_percent_of_steps() -> None:
    """With all invariants: one that makes steps look different to the tables would spoil it."""
    explored = explore(problem_with_all_invariants("raft"), how="symmetry", confluence=True)
    assert not explored.method.given_up
    assert (explored.searched.distinct, explored.searched.generated) == (13_384, 36_216)  # of 4.2 M


@pytest.mark.costly
@pytest.mark.parametrize(
    "words",
    [
        "members=2",
        "members=1 crash=1 terms=2",
        "members=1 async_storage_writes=true",
        "members=2 proposals=0 terms=2",
        "members=2 proposals=0 duplicate=1 drop=1",
        "members=2 proposals=0 duplicate=1 reorder=1 link_capacity=3",
        "members=2 proposals=0 duplicate=1 cut=1",
        "members=1 learners=1 proposals=0 snapshots=1 duplicate=1",
    ],
)
def test_bundles_represent_exactly_the_reachable_states(words: str) -> None:
    question = problem_with_all_invariants(f"raft {words}")
    every, reduced = RaftSpace(question), RaftSpace(question, confluence=True)
    states, bundled = states_within_depth(every), states_within_depth(reduced)
    assert {every.number(each) for place in bundled for each in reduced.states_at(place)} == states
    assert len(bundled) < len(states)


@pytest.mark.slow
def test_skipped_state_is_still_checked() -> None:
    def the_leader_applies_first(members: Members) -> Iterator[str]:
        applied = {node.id == node.leader: node.applied for node in nodes_of(members)}
        if applied == {True: 0, False: 1}:
            yield "its follower is ahead"

    question = search_problem(
        "raft members=2", invariant(the_leader_applies_first, reads=members_of)
    )
    explored = explore(question, confluence=True)
    assert explored.method.confluence
    assert explored.trace is not None


@pytest.mark.slow
def test_order_sensitive_monitor_disables_confluence() -> None:
    def who_applied_last(last: int, seen: Applied) -> Generator[str, None, int]:
        yield from ()
        return seen.member

    monitor = invariant(who_applied_last, Kind.HISTORY, sees=(Applied,))
    explored = explore(search_problem("raft members=2 proposals=0", monitor), confluence=True)
    assert "who_applied_last depends on when" in explored.method.given_up[0]
    assert explored.searched.is_complete


@pytest.mark.slow
def test_broken_confluence_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    def takes_syncs_for_silent(
        bundles: MemberStateSetTable, move: Any, untold: Any, rest: int
    ) -> Any:
        return (move.value, ()) if bundles.silent and move.label.action.kind() == "sync" else None

    monkeypatch.setattr(MemberStateSetTable, "_after_silent", takes_syncs_for_silent)
    explored = explore(search_problem("raft members=2"), confluence=True)
    assert not explored.method.confluence
    assert explored.searched.distinct == COUNTS["raft members=2"][0]


@pytest.mark.slow
def test_message_wrongly_treated_as_ignored_is_detected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def forgets_the_receiver(backlogs: LinkQueueSetTable, move: Any, *about: Any) -> Any:
        return move.label.links[0][1] if len(move.label.links) == 1 else None

    monkeypatch.setattr(LinkQueueSetTable, "_sole_effect", forgets_the_receiver)
    explored = explore(search_problem("raft members=2"), confluence=True)
    assert not explored.method.confluence
    assert explored.searched.distinct == COUNTS["raft members=2"][0]


@pytest.mark.costly
def test_unchecked_queues_are_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """Also where the invariant holds in all of them."""

    def no_message_is_from_the_future(group: Any) -> Iterator[str]:
        newest = max(member.disk.written.term for member in group.members.values())
        for queue in group.network.queues.values():
            yield from (str(message.type) for message in queue if message.term > newest)

    question = search_problem("raft proposals=0", invariant(no_message_is_from_the_future))
    assert explore(question, confluence=True).method.confluence
    every = GroupEncoding.with_single_queues
    monkeypatch.setattr(GroupEncoding, "with_single_queues", lambda *given: [*every(*given)][:1])
    explored = explore(question, confluence=True, limits=SearchLimits(places=3000))
    assert "were not checked on a skipped" in explored.method.given_up[0]


@pytest.mark.slow
def test_unchecked_values_are_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    def the_first_alone(questions: Any, about: tuple[Any, int]) -> list[int]:
        bundle = questions.places.bundle
        return views_of(questions, (about[0], bundle(frozenset({min(bundle.values[about[1]])}))))

    views_of = MemoizedInvariantChecker._views_of
    monkeypatch.setattr(MemoizedInvariantChecker, "_views_of", the_first_alone)
    explored = explore(problem_with_all_invariants("raft members=2"), confluence=True)
    assert "were not checked on a skipped" in explored.method.given_up[0]


@pytest.mark.slow
def test_state_after_an_ignored_message_is_checked() -> None:
    def a_needless_vote_never_arrives(group: Any) -> Iterator[str]:
        if not (group.network.waiting(2, 1) or group.network.waiting(3, 1)):
            disks = [group.members[voter].disk.synced for voter in (2, 3)]
            if all(disk.vote == 1 and not disk.log.last_index for disk in disks):
                yield "both have arrived"

    question = search_problem("raft proposals=0", invariant(a_needless_vote_never_arrives))
    explored = explore(question, confluence=True)
    assert explored.method.confluence
    assert explored.trace is not None
    assert explored.trace.actions[-2:] in permutations((Deliver(2, 1), Deliver(3, 1)))


def test_a_copy_of_a_projection_reads_the_whole_value() -> None:
    projections = Projections(frozenset({NodeConfig}))
    config = NodeConfig()
    with pytest.raises(MissingFieldRead):
        model_evolve(projections.values[projections(config)], pre_vote=True)
    assert projections.values[projections(config)] is config


def test_symmetry_that_discards_needed_data_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    forgetful = "wavetank.search.explore.raft.encoding.normalize_id_dependent_state"
    monkeypatch.setattr(
        forgetful, lambda memory: evolve(normalize_id_dependent_state(memory), writes=())
    )
    explored = explore(search_problem("raft members=2 proposals=0"), how="symmetry")
    assert "member data that the reduction discards" in explored.method.given_up[0]


@pytest.mark.slow
def test_asymmetric_member_disables_symmetry() -> None:
    def never_for_two(node: Any, message: Any) -> bool:
        return message.source != 2 and grants_vote(node, message)

    replaced = (Replacement(grants_vote.__module__, "grants_vote", never_for_two),)
    defect = Defect(
        id="X1", name="", title="", source="", model="raft", breaks=(), replaces=replaced
    )
    explored = explore(search_problem("raft members=2 proposals=0"), defect=defect, how="symmetry")
    assert "symmetric states have different successors when member " in explored.method.given_up[0]


@pytest.mark.slow
@pytest.mark.parametrize("special", [1, 2])
def test_an_invariant_of_one_member_is_not_hidden_by_symmetry(special: int) -> None:
    def it_never_leads(members: Members) -> Iterator[str]:
        yield from ("it does" for node in nodes_of(members) if node.leader == special)

    question = search_problem("raft members=2", invariant(it_never_leads, reads=members_of))
    assert explore(question, how="symmetry").trace is not None


def test_rule_reading_all_members_is_searched_by_parts() -> None:
    def not_beside_another(group: Any, action: Any) -> str | None:
        return "another has stood" if any(n.term for n in nodes_of(group.members)) else None

    question = search_problem("raft")
    rules = tuple(
        evolve(rule, why_not=not_beside_another) if rule.name == "time_out" else rule
        for rule in question.model.rules
    )
    question = evolve(question, model=evolve(question.model, rules=rules))
    explored, plain = (
        explore(question, limits=SearchLimits(4), how=how) for how in ("tables", "plain")
    )
    assert "time_out reads several members" in explored.method.given_up[0]
    assert explored.searched.distinct == plain.searched.distinct
