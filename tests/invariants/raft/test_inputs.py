"""What a node does with one input: each law holds of the real answer, and fires on a wrong one."""

from typing import Any

from tests.invariants.raft.by_hand import group_of, holds, leader, log_of, member, node_of, said
from wavetank.defects.bank import defect_named, put_back
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.chores import ApplyEntry
from wavetank.model.raft.group.member import Local, Member, step_member
from wavetank.model.raft.group.observed import Handled
from wavetank.model.raft.group.rules import Propose, Sync, TimeOut
from wavetank.model.raft.log import Snapshot, entry_size, unplaced
from wavetank.model.raft.message import Message
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import NodeConfig, ReadState, Role, Unstable
from wavetank.model.raft.progress import Progress, ProgressState
from wavetank.model.worlds.raft import RAFT

GUARDED = NodeConfig(pre_vote=True, check_quorum=True)
FOLLOWER = member(2, term=2, log=log_of(1, 2), limits=GUARDED, leader=1)
ALONE = member(2, term=2, log=log_of(1, 2), limits=GUARDED)
LEADER = leader(1, term=2, log=log_of(1, 2), commit=2, limits=GUARDED)


def given(who: Member, what: Message | Local, **wrong: Any) -> tuple[Any, ...]:
    """A step in which the member handles this; its node is then ``wrong`` in these fields."""
    seen = step_member(who, what).observed[0]
    assert isinstance(seen, Handled)
    return group_of(who), group_of(who), evolve(seen, after=evolve(seen.after, **wrong))


def test_a_pre_vote_is_not_granted_to_an_older_log() -> None:
    asked, granted = Message(Type.PRE_VOTE, 3, 2, 3, 1, 5), Message(Type.PRE_VOTE_RESP, 2, 3, 3)
    assert holds("no_vote_for_an_older_log", *given(ALONE, asked))
    assert said("no_vote_for_an_older_log", *given(ALONE, asked, after_append=(granted,))) == [
        "member 2 grants 3->2 MsgPreVote term=3 index=5 logTerm=1, although its own log is more "
        "up to date: it ends at index 2 (term 2)"
    ]


def test_a_rival_is_ignored_within_a_lease_and_answered_outside() -> None:
    asked = Message(Type.VOTE, 3, 2, 3, 2, 2)
    assert holds("nobody_helps_to_unseat_a_leader", *given(FOLLOWER, asked))
    assert said("nobody_helps_to_unseat_a_leader", *given(FOLLOWER, asked, term=3))
    assert holds("a_candidate_is_answered", *given(FOLLOWER, asked))
    assert said("a_candidate_is_answered", *given(ALONE, asked, after_append=()))


def test_who_hears_its_leader_does_not_stand() -> None:
    beat, asks = Message(Type.HEARTBEAT, 1, 2, 2), (Message(Type.PRE_VOTE, 2, 3, 3),)
    assert holds("nobody_stands_against_a_leader_it_hears", *given(FOLLOWER, beat))
    for step in (
        given(FOLLOWER, beat, election_elapsed=2),
        given(FOLLOWER, Local.TICK, outbox=asks),
    ):
        assert said("nobody_stands_against_a_leader_it_hears", *step)


def test_whose_timer_fires_asks_all_voters() -> None:
    assert holds("who_may_stand_does", *given(ALONE, Local.TIME_OUT))
    assert said("who_may_stand_does", *given(ALONE, Local.TIME_OUT, outbox=(), after_append=()))
    assert holds("elections_are_fair", *given(ALONE, Local.TIME_OUT))
    assert len(said("elections_are_fair", *given(ALONE, Local.TIME_OUT, outbox=()))) == 2


def test_a_leader_beats_and_looks_at_its_quorum() -> None:
    assert holds("a_leader_sends_heartbeats", *given(LEADER, Local.TICK))
    assert said("a_leader_sends_heartbeats", *given(LEADER, Local.TICK, outbox=()))
    unheard = leader(1, limits=GUARDED, election_elapsed=2)
    assert holds("a_leader_without_a_quorum_steps_down", *given(unheard, Local.TICK))
    assert said(
        "a_leader_without_a_quorum_steps_down", *given(unheard, Local.TICK, role=Role.LEADER)
    ) == ["member 1 remains leader, although the recently active members [1] are not a quorum"]


def test_a_leader_of_before_learns_the_term() -> None:
    beat = Message(Type.HEARTBEAT, 3, 2, 1)
    assert holds("a_deposed_leader_is_told", *given(FOLLOWER, beat))
    assert said("a_deposed_leader_is_told", *given(FOLLOWER, beat, after_append=()))


def test_a_leader_does_what_it_is_asked_for() -> None:
    value = Message(Type.PROP, 1, 1, entries=(unplaced("x"),))
    assert holds("proposals_are_taken", *given(LEADER, value))
    assert said("proposals_are_taken", *given(LEADER, value, log=node_of(LEADER).log))
    transfer = Message(Type.TRANSFER_LEADER, 2, 1)
    assert holds("transfers_go_ahead", *given(LEADER, transfer))
    assert said("transfers_go_ahead", *given(LEADER, transfer, transferee=0))


def test_a_read_waits() -> None:
    read = Message(Type.READ_INDEX, 1, 1, context="r1")
    assert holds("no_read_is_lost", *given(LEADER, read))
    assert said("no_read_is_lost", *given(LEADER, read, pending_reads=()))
    assert holds("reads_wait_for_a_quorum", *given(LEADER, read))
    assert said("reads_wait_for_a_quorum", *given(LEADER, read, ready_reads=(ReadState("r1", 2),)))


def test_what_follows_an_append_is_not_acknowledged() -> None:
    append, too_much = Message(Type.APP, 3, 2, 3, 1, 1), Message(Type.APP_RESP, 2, 3, 3, index=2)
    assert holds("acknowledgements_are_of_the_leaders_entries", *given(FOLLOWER, append))
    wrong = given(FOLLOWER, append, after_append=(too_much,))
    assert said("acknowledgements_are_of_the_leaders_entries", *wrong)


def test_the_disks_answer_of_an_older_term_does_not_count() -> None:
    writing = member(2, term=3, log=log_of(1, 2), unstable=Unstable(2, 3))
    late = Message(Type.STORAGE_APPEND_RESP, 2, 2, 2, 2, 2)
    assert holds("a_write_of_an_older_term_makes_nothing_stable", *given(writing, late))
    assert said(
        "a_write_of_an_older_term_makes_nothing_stable",
        *given(writing, late, unstable=Unstable(3, 3)),
    )


def test_an_append_has_what_fits_into_its_bytes() -> None:
    log = log_of(1, 1, 1)
    limits = NodeConfig(max_size_per_msg=2 * entry_size(log.entries[0]))
    who, heard = leader(1, term=1, log=log, limits=limits), Message(Type.HEARTBEAT_RESP, 2, 1, 1)
    appends = [Message(Type.APP, 1, 2, 1, entries=log.entries[:count]) for count in (1, 2, 3)]
    short, full, long = (given(who, heard, outbox=(append,)) for append in appends)
    assert holds("appends_are_as_large_as_allowed", *full)
    assert said("appends_are_as_large_as_allowed", *short)
    assert said("appends_are_as_large_as_allowed", *long)


def test_votes_are_asked_for_once_the_term_is_on_the_disk() -> None:
    group = RAFT.start(RAFT.config())
    right = RAFT.step(group, TimeOut(1))
    with put_back(defect_named("W1")):
        early = RAFT.step(group, TimeOut(1))
    assert holds("a_candidate_asks_once_its_term_is_durable", group, right.world, right.observed[0])
    assert said("a_candidate_asks_once_its_term_is_durable", group, early.world, early.observed[0])


def test_a_leader_counts_the_bytes_that_it_appends() -> None:
    full = leader(1, limits=NodeConfig(max_uncommitted_size=4), uncommitted_size=2)
    proposed = Message(Type.PROP, 2, 1, entries=(unplaced("ab"),))
    assert holds("uncommitted_bytes_are_counted", *given(full, proposed))
    assert said("uncommitted_bytes_are_counted", *given(full, proposed, uncommitted_size=5))
    assert said("uncommitted_bytes_are_counted", *given(full, proposed, log=node_of(full).log))


def test_a_leader_goes_on_with_a_follower_that_waits_for_a_snapshot() -> None:
    waits = {1: Progress(2, 3), 2: Progress(0, 3, ProgressState.SNAPSHOT, 2, 2), 3: Progress()}
    who = leader(1, term=2, log=log_of(1, 2), commit=2, progress=waits)
    still = {"progress": node_of(who).progress}
    arrived, taken = Message(Type.SNAP_STATUS, 2, 1), Message(Type.APP_RESP, 2, 1, 2, index=2)
    assert holds("a_report_makes_a_leader_probe", *given(who, arrived))
    assert said("a_report_makes_a_leader_probe", *given(who, arrived, **still))
    assert holds("only_news_move_a_followers_progress", *given(who, taken))
    assert said("only_news_move_a_followers_progress", *given(who, taken, **still))
    outdated, again = evolve(taken, index=1, reject=True), (Message(Type.APP, 1, 2, 2),)
    assert holds("only_news_move_a_followers_progress", *given(who, outdated))
    assert said("only_news_move_a_followers_progress", *given(who, outdated, outbox=again))


def test_a_follower_that_answers_is_probed_and_that_is_noted() -> None:
    unknown = {1: Progress(2, 3), 2: Progress(0, 2), 3: Progress()}
    who = leader(1, term=2, log=log_of(1, 2), commit=2, progress=unknown)
    alive, still = Message(Type.HEARTBEAT_RESP, 2, 1, 2), node_of(who).progress
    assert holds("an_answer_sets_the_flow_going", *given(who, alive))
    assert said("an_answer_sets_the_flow_going", *given(who, alive, outbox=()))
    assert holds("a_leader_knows_what_it_has_sent", *given(who, alive))
    assert said("a_leader_knows_what_it_has_sent", *given(who, alive, progress=still))


def test_a_voter_waits_and_the_winner_distrusts_its_log() -> None:
    asked, granted = Message(Type.VOTE, 3, 2, 3, 2, 2), Message(Type.VOTE_RESP, 3, 2, 2)
    assert holds("votes_are_heeded", *given(ALONE, asked))
    assert said("votes_are_heeded", *given(ALONE, asked, election_elapsed=2))
    who = member(2, term=2, log=log_of(1), role=Role.CANDIDATE, votes=FrozenMap({2: True}))
    assert holds("a_leader_knows_its_own_log", *given(who, granted))
    assert said("a_leader_knows_its_own_log", *given(who, granted, pending_conf_index=0))


def test_an_answer_about_entries_says_nothing_of_a_snapshot() -> None:
    who = member(2, term=2, unstable=Unstable(3, 3, Snapshot(2, 2), True))
    written = Message(Type.STORAGE_APPEND_RESP, -1, 2, 2)
    assert holds("a_snapshot_is_written_once", *given(who, written))
    assert said("a_snapshot_is_written_once", *given(who, written, unstable=Unstable(3, 3)))


def test_committed_entries_come_page_by_page_and_make_room() -> None:
    def but(group: Any, **wrong: Any) -> Any:
        one = group.members[1]
        memory = evolve(one.memory, node=evolve(one.memory.node, **wrong))
        return group.with_member(1, evolve(one, memory=memory))

    group = RAFT.start(RAFT.config(members=1, max_committed_size_per_ready=1))
    for action in (TimeOut(1), Sync(1), Propose(1), Propose(1), Sync(1), ApplyEntry(1)):
        group = RAFT.step(group, action).world
    assert len(group.members[1].memory.to_apply) == 1
    assert holds("committed_entries_are_handed_out", group)
    assert said("committed_entries_are_handed_out", but(group, config=NodeConfig()))
    assert said("committed_entries_are_handed_out", but(group, log=group.running(1).log.compact(3)))
    then = RAFT.step(group, ApplyEntry(1)).world
    assert holds("what_is_applied_makes_room", group, then)
    assert said("what_is_applied_makes_room", group, but(then, uncommitted_size=4))


def test_a_rejection_names_the_last_entry_that_may_match() -> None:
    who, asked = member(2, term=3, log=log_of(1, 2, 2)), Message(Type.APP, 1, 2, 3, 1, 3)
    vague = Message(Type.APP_RESP, 2, 1, 3, 2, 3, reject=True, reject_hint=2)
    assert holds("a_rejection_skips_whole_terms", *given(who, asked))
    assert said("a_rejection_skips_whole_terms", *given(who, asked, after_append=(vague,))) == [
        f"member 2 responds with the wrong rejection hint in {vague.sentence()}; expected index 1 "
        "(term 1)"
    ]


def test_a_deposed_leader_keeps_nothing_of_its_office() -> None:
    beat = Message(Type.HEARTBEAT, 3, 1, 3)
    assert holds("nothing_outlasts_an_office", *given(LEADER, beat))
    assert said("nothing_outlasts_an_office", *given(LEADER, beat, uncommitted_size=2)) == [
        "member 1 becomes a follower in term 3 without resetting its uncommittedSize"
    ]
