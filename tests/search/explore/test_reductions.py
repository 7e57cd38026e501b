"""Reductions leave no world out, and notice by themselves when they do not apply."""

from collections.abc import Generator, Iterator
from itertools import permutations
from typing import Any

import pytest
from attrs import evolve

from tests.search.explore.questions import asking, asking_all, invariant
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.invariants.invariant import Kind
from wavetank.invariants.raft.quorums import Members, members_of, nodes_of
from wavetank.model.raft.election import grants_vote
from wavetank.model.raft.group.links import Deliver
from wavetank.model.raft.group.observed import Applied
from wavetank.model.raft.group.symmetry import anonymous
from wavetank.search.explore.explore import explore
from wavetank.search.explore.raft.encoding import GroupEncoding
from wavetank.search.explore.raft.invariant_checks import InvariantChecks
from wavetank.search.explore.raft.link_confluence import Backlogs
from wavetank.search.explore.raft.member_confluence import Bundles
from wavetank.search.explore.raft.raft_space import RaftSpace
from wavetank.search.explore.search import SearchLimits
from wavetank.search.explore.space import StateSpace
from wavetank.search.explore.symmetry import Renamings
from wavetank.search.explore.unoptimized_space import DirectSpace


def places_of(space: StateSpace, depth: int = 99) -> set[Any]:
    places = level = {space.first()}
    for _ in range(depth):
        level = {then for after in space.after(list(level)) for then in after} - places
        places = places | level
    return places


COUNTS = {
    "raft members=2": (505, 255, 151, 78),
    "raft members=2 proposals=0 crash=1": (442, 226, 310, 160),
}
"""Worlds, orbits; and both again with confluence."""


@pytest.mark.slow
@pytest.mark.parametrize("line", COUNTS)
def test_the_counts_are_pinned(line: str) -> None:
    ways: Any = [(how, on) for on in (False, True) for how in ("tables", "symmetry")]
    found = [explore(asking(line), how=how, confluence=on).searched.distinct for how, on in ways]
    assert tuple(found) == COUNTS[line]


ORBITS = {
    "raft": ("members", 5),
    "etcd clients=2 members=2 requests=0 watches=1": ("members clients", 2),
    "kube nodes=2 replicas=0": ("nodes", 9),
    "kube pods=2": ("pods", 2),
    "full nodes=2 replicas=0 raft.members=3": ("members nodes", 1),
}


@pytest.mark.slow
@pytest.mark.parametrize("line", ORBITS)
def test_as_many_orbits_as_when_every_whole_world_is_renamed(line: str) -> None:
    (names, depth), question = ORBITS[line], asking_all(line)
    layer, worlds = question.layer, places_of(DirectSpace(question), depth)
    naive = DirectSpace(
        question, Renamings(question, layer.start(question.config), layer.symmetries)
    )
    orbits = {frozenset(naive.twins(each)) for each in worlds}
    explored = explore(question, how="symmetry", limits=SearchLimits(depth))
    assert explored.method.symmetry == names.split()
    assert explored.searched.distinct == len(orbits) < len(worlds)


@pytest.mark.slow
def test_both_reductions_save_ninety_nine_steps_in_a_hundred() -> None:
    """With all invariants: one that makes steps look different to the tables would spoil it."""
    explored = explore(asking_all("raft"), how="symmetry", confluence=True)
    assert not explored.method.given_up
    assert (explored.searched.distinct, explored.searched.generated) == (13_384, 36_216)  # of 4.2 M


@pytest.mark.slow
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
def test_bundles_stand_for_just_the_worlds_that_there_are(words: str) -> None:
    question = asking_all(f"raft {words}")
    every, reduced = RaftSpace(question), RaftSpace(question, confluence=True)
    worlds, bundled = places_of(every), places_of(reduced)
    assert {every.number(each) for place in bundled for each in reduced.worlds(place)} == worlds
    assert len(bundled) < len(worlds)


def test_a_world_that_is_passed_over_is_asked_too() -> None:
    def the_leader_applies_first(members: Members) -> Iterator[str]:
        applied = {node.id == node.leader: node.applied for node in nodes_of(members)}
        if applied == {True: 0, False: 1}:
            yield "its follower is ahead"

    question = asking("raft members=2", invariant(the_leader_applies_first, reads=members_of))
    explored = explore(question, confluence=True)
    assert explored.method.confluence
    assert explored.trace is not None


def test_a_monitor_to_which_the_order_matters_ends_confluence() -> None:
    def who_applied_last(last: int, seen: Applied) -> Generator[str, None, int]:
        yield from ()
        return seen.member

    monitor = invariant(who_applied_last, Kind.HISTORY, sees=(Applied,))
    explored = explore(asking("raft members=2 proposals=0", monitor), confluence=True)
    assert "who_applied_last depends on when" in explored.method.given_up[0]
    assert explored.searched.is_complete


def test_confluence_that_is_broken_on_purpose_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    def takes_syncs_for_silent(bundles: Bundles, move: Any, untold: Any, rest: int) -> Any:
        return (move.value, ()) if bundles.silent and move.label.action.kind() == "sync" else None

    monkeypatch.setattr(Bundles, "_after_silent", takes_syncs_for_silent)
    explored = explore(asking("raft members=2"), confluence=True)
    assert not explored.method.confluence
    assert explored.searched.distinct == COUNTS["raft members=2"][0]


def test_a_message_that_is_taken_for_ignored_on_purpose_is_noticed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def forgets_the_receiver(backlogs: Backlogs, move: Any, *about: Any) -> Any:
        return move.label.links[0][1] if len(move.label.links) == 1 else None

    monkeypatch.setattr(Backlogs, "_only_done", forgets_the_receiver)
    explored = explore(asking("raft members=2"), confluence=True)
    assert not explored.method.confluence
    assert explored.searched.distinct == COUNTS["raft members=2"][0]


@pytest.mark.slow
def test_queues_that_are_not_asked_on_purpose_are_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """Also where the invariant holds in all of them."""

    def no_message_is_from_the_future(group: Any) -> Iterator[str]:
        newest = max(member.disk.written.term for member in group.members.values())
        for queue in group.network.queues.values():
            yield from (str(message.type) for message in queue if message.term > newest)

    question = asking("raft proposals=0", invariant(no_message_is_from_the_future))
    assert explore(question, confluence=True).method.confluence
    every = GroupEncoding.with_single_queues
    monkeypatch.setattr(GroupEncoding, "with_single_queues", lambda *given: [*every(*given)][:1])
    explored = explore(question, confluence=True, limits=SearchLimits(places=3000))
    assert "were not checked on a skipped" in explored.method.given_up[0]


def test_values_that_are_not_asked_on_purpose_are_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    def the_first_alone(questions: Any, about: tuple[Any, int]) -> list[int]:
        bundle = questions.places.bundle
        return views_of(questions, (about[0], bundle(frozenset({min(bundle.values[about[1]])}))))

    views_of = InvariantChecks._views_of
    monkeypatch.setattr(InvariantChecks, "_views_of", the_first_alone)
    explored = explore(asking_all("raft members=2"), confluence=True)
    assert "were not checked on a skipped" in explored.method.given_up[0]


def test_a_world_after_an_ignored_message_is_asked_too() -> None:
    def a_needless_vote_never_arrives(group: Any) -> Iterator[str]:
        if not (group.network.waiting(2, 1) or group.network.waiting(3, 1)):
            disks = [group.members[voter].disk.synced for voter in (2, 3)]
            if all(disk.vote == 1 and not disk.log.last_index for disk in disks):
                yield "both have arrived"

    question = asking("raft proposals=0", invariant(a_needless_vote_never_arrives))
    explored = explore(question, confluence=True)
    assert explored.method.confluence
    assert explored.trace is not None
    assert explored.trace.actions[-2:] in permutations((Deliver(2, 1), Deliver(3, 1)))


def test_symmetry_that_forgets_too_much_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    forgetful = "wavetank.search.explore.raft.encoding.anonymous"
    monkeypatch.setattr(forgetful, lambda memory: evolve(anonymous(memory), writes=()))
    explored = explore(asking("raft members=2 proposals=0"), how="symmetry")
    assert "member data that the reduction discards" in explored.method.given_up[0]


def test_a_member_that_is_special_ends_symmetry() -> None:
    def never_for_two(node: Any, message: Any) -> bool:
        return message.source != 2 and grants_vote(node, message)

    replaced = (Replacement(grants_vote.__module__, "grants_vote", never_for_two),)
    defect = Defect(
        id="X1", name="", title="", source="", layer="raft", breaks=(), replaces=replaced
    )
    explored = explore(asking("raft members=2 proposals=0"), defect=defect, how="symmetry")
    assert (
        "symmetric states have different successors when member 2 receives the next message"
        in explored.method.given_up[0]
    )


@pytest.mark.parametrize("special", [1, 2])
def test_an_invariant_of_one_member_is_not_hidden_by_symmetry(special: int) -> None:
    def it_never_leads(members: Members) -> Iterator[str]:
        yield from ("it does" for node in nodes_of(members) if node.leader == special)

    question = asking("raft members=2", invariant(it_never_leads, reads=members_of))
    assert explore(question, how="symmetry").trace is not None


def test_a_rule_that_looks_at_everybody_is_searched_by_parts() -> None:
    def not_beside_another(group: Any, action: Any) -> str | None:
        return "another has stood" if any(n.term for n in nodes_of(group.members)) else None

    question = asking("raft")
    rules = tuple(
        evolve(rule, why_not=not_beside_another) if rule.name == "time_out" else rule
        for rule in question.layer.rules
    )
    question = evolve(question, layer=evolve(question.layer, rules=rules))
    explored, plain = (
        explore(question, limits=SearchLimits(4), how=how) for how in ("tables", "plain")
    )
    assert "time_out reads several members" in explored.method.given_up[0]
    assert explored.searched.distinct == plain.searched.distinct
