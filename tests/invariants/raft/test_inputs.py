"""What a node does with one input: each law holds of the real answer, and fires on a wrong one."""

from typing import Any

from tests.invariants.raft.by_hand import group_of, holds, leader, log_of, member, node_of, said
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.model.assembled.raft import RAFT
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.member import Local, Member, step_member
from wavetank.model.raft.group.observed import Handled
from wavetank.model.raft.group.rules import Propose, Sync, TimeOut
from wavetank.model.raft.group.storage_actions import ApplyEntry
from wavetank.model.raft.log import Snapshot, entry_size, unplaced
from wavetank.model.raft.message import Message
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import NodeConfig, ReadState, Role, Unstable
from wavetank.model.raft.progress import Progress, ProgressState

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
    assert holds("raft_no_vote_for_less_up_to_date_log", *given(ALONE, asked))
    assert said(
        "raft_no_vote_for_less_up_to_date_log", *given(ALONE, asked, after_append=(granted,))
    ) == [
        "member 2 grants 3->2 MsgPreVote term=3 index=5 logTerm=1, although its own log is more "
        "up to date: it ends at index 2 (term 2)"
    ]


def test_a_rival_is_ignored_within_a_lease_and_answered_outside() -> None:
    asked = Message(Type.VOTE, 3, 2, 3, 2, 2)
    assert holds("raft_vote_requests_ignored_during_leader_lease", *given(FOLLOWER, asked))
    assert said("raft_vote_requests_ignored_during_leader_lease", *given(FOLLOWER, asked, term=3))
    assert holds("raft_node_answers_and_grants_valid_vote_requests", *given(FOLLOWER, asked))
    assert said(
        "raft_node_answers_and_grants_valid_vote_requests", *given(ALONE, asked, after_append=())
    )


def test_who_hears_its_leader_does_not_stand() -> None:
    beat, asks = Message(Type.HEARTBEAT, 1, 2, 2), (Message(Type.PRE_VOTE, 2, 3, 3),)
    assert holds("raft_follower_waits_election_timeout_to_campaign", *given(FOLLOWER, beat))
    for step in (
        given(FOLLOWER, beat, election_elapsed=2),
        given(FOLLOWER, Local.TICK, outbox=asks),
    ):
        assert said("raft_follower_waits_election_timeout_to_campaign", *step)


def test_whose_timer_fires_asks_all_voters() -> None:
    assert holds("raft_eligible_voter_campaigns_on_timeout", *given(ALONE, Local.TIME_OUT))
    assert said(
        "raft_eligible_voter_campaigns_on_timeout",
        *given(ALONE, Local.TIME_OUT, outbox=(), after_append=()),
    )
    assert holds(
        "raft_candidate_requests_and_counts_votes_correctly", *given(ALONE, Local.TIME_OUT)
    )
    assert (
        len(
            said(
                "raft_candidate_requests_and_counts_votes_correctly",
                *given(ALONE, Local.TIME_OUT, outbox=()),
            )
        )
        == 2
    )


def test_a_leader_beats_and_looks_at_its_quorum() -> None:
    assert holds("raft_leader_sends_heartbeats_on_timeout", *given(LEADER, Local.TICK))
    assert said("raft_leader_sends_heartbeats_on_timeout", *given(LEADER, Local.TICK, outbox=()))
    unheard = leader(1, limits=GUARDED, election_elapsed=2)
    assert holds("raft_leader_steps_down_without_quorum", *given(unheard, Local.TICK))
    assert said(
        "raft_leader_steps_down_without_quorum", *given(unheard, Local.TICK, role=Role.LEADER)
    ) == ["member 1 remains leader, although the recently active members [1] are not a quorum"]


def test_a_leader_of_before_learns_the_term() -> None:
    beat = Message(Type.HEARTBEAT, 3, 2, 1)
    assert holds("raft_node_tells_stale_leader_the_current_term", *given(FOLLOWER, beat))
    assert said(
        "raft_node_tells_stale_leader_the_current_term", *given(FOLLOWER, beat, after_append=())
    )


def test_a_leader_does_what_it_is_asked_for() -> None:
    value = Message(Type.PROP, 1, 1, entries=(unplaced("x"),))
    assert holds("raft_proposals_are_forwarded_and_appended", *given(LEADER, value))
    assert said(
        "raft_proposals_are_forwarded_and_appended", *given(LEADER, value, log=node_of(LEADER).log)
    )
    transfer = Message(Type.TRANSFER_LEADER, 2, 1)
    assert holds("raft_transfer_proceeds_or_times_out", *given(LEADER, transfer))
    assert said("raft_transfer_proceeds_or_times_out", *given(LEADER, transfer, transferee=0))


def test_a_read_waits() -> None:
    read = Message(Type.READ_INDEX, 1, 1, context="r1")
    assert holds("raft_read_request_is_never_dropped", *given(LEADER, read))
    assert said("raft_read_request_is_never_dropped", *given(LEADER, read, pending_reads=()))
    assert holds("raft_read_index_waits_for_quorum", *given(LEADER, read))
    assert said(
        "raft_read_index_waits_for_quorum", *given(LEADER, read, ready_reads=(ReadState("r1", 2),))
    )


def test_what_follows_an_append_is_not_acknowledged() -> None:
    append, too_much = Message(Type.APP, 3, 2, 3, 1, 1), Message(Type.APP_RESP, 2, 3, 3, index=2)
    assert holds("raft_follower_acks_only_entries_matching_leader", *given(FOLLOWER, append))
    wrong = given(FOLLOWER, append, after_append=(too_much,))
    assert said("raft_follower_acks_only_entries_matching_leader", *wrong)


def test_an_append_below_the_commit_index_is_answered_with_that_index() -> None:
    follower = member(2, term=2, log=log_of(1, 2), commit=2, leader=1)
    old, too_low = Message(Type.APP, 1, 2, 2, 1, 1), Message(Type.APP_RESP, 2, 1, 2, index=1)
    assert holds("raft_follower_answers_old_append_with_commit_index", *given(follower, old))
    wrong = given(follower, old, after_append=(too_low,))
    assert said("raft_follower_answers_old_append_with_commit_index", *wrong)


def test_the_disks_answer_of_an_older_term_does_not_count() -> None:
    writing = member(2, term=3, log=log_of(1, 2), unstable=Unstable(2, 3))
    late = Message(Type.STORAGE_APPEND_RESP, 2, 2, 2, 2, 2)
    assert holds("raft_old_term_storage_ack_is_ignored", *given(writing, late))
    assert said(
        "raft_old_term_storage_ack_is_ignored",
        *given(writing, late, unstable=Unstable(3, 3)),
    )


def test_an_append_has_what_fits_into_its_bytes() -> None:
    log = log_of(1, 1, 1)
    limits = NodeConfig(max_size_per_msg=2 * entry_size(log.entries[0]))
    who, heard = leader(1, term=1, log=log, limits=limits), Message(Type.HEARTBEAT_RESP, 2, 1, 1)
    appends = [Message(Type.APP, 1, 2, 1, entries=log.entries[:count]) for count in (1, 2, 3)]
    short, full, long = (given(who, heard, outbox=(append,)) for append in appends)
    assert holds("raft_append_batches_up_to_max_size_per_msg", *full)
    assert said("raft_append_batches_up_to_max_size_per_msg", *short)
    assert said("raft_append_batches_up_to_max_size_per_msg", *long)


def test_votes_are_asked_for_once_the_term_is_on_the_disk() -> None:
    group = RAFT.start(RAFT.config())
    right = RAFT.step(group, TimeOut(1))
    with put_back(defect_named("W1")):
        early = RAFT.step(group, TimeOut(1))
    assert holds(
        "raft_candidate_syncs_term_before_requesting_votes", group, right.world, right.observed[0]
    )
    assert said(
        "raft_candidate_syncs_term_before_requesting_votes", group, early.world, early.observed[0]
    )


def test_a_leader_counts_the_bytes_that_it_appends() -> None:
    full = leader(1, limits=NodeConfig(max_uncommitted_size=4), uncommitted_size=2)
    proposed = Message(Type.PROP, 2, 1, entries=(unplaced("ab"),))
    assert holds("raft_leader_tracks_and_limits_uncommitted_size", *given(full, proposed))
    assert said(
        "raft_leader_tracks_and_limits_uncommitted_size", *given(full, proposed, uncommitted_size=5)
    )
    assert said(
        "raft_leader_tracks_and_limits_uncommitted_size",
        *given(full, proposed, log=node_of(full).log),
    )


def test_a_leader_goes_on_with_a_follower_that_waits_for_a_snapshot() -> None:
    waits = {1: Progress(2, 3), 2: Progress(0, 3, ProgressState.SNAPSHOT, 2, 2), 3: Progress()}
    who = leader(1, term=2, log=log_of(1, 2), commit=2, progress=waits)
    still = {"progress": node_of(who).progress}
    arrived, taken = Message(Type.SNAP_STATUS, 2, 1), Message(Type.APP_RESP, 2, 1, 2, index=2)
    assert holds("raft_leader_probes_after_follower_status_report", *given(who, arrived))
    assert said("raft_leader_probes_after_follower_status_report", *given(who, arrived, **still))
    assert holds("raft_progress_ignores_stale_rejections", *given(who, taken))
    assert said("raft_progress_ignores_stale_rejections", *given(who, taken, **still))
    outdated, again = evolve(taken, index=1, reject=True), (Message(Type.APP, 1, 2, 2),)
    assert holds("raft_progress_ignores_stale_rejections", *given(who, outdated))
    assert said("raft_progress_ignores_stale_rejections", *given(who, outdated, outbox=again))


def test_a_follower_that_answers_is_probed_and_that_is_noted() -> None:
    unknown = {1: Progress(2, 3), 2: Progress(0, 2), 3: Progress()}
    who = leader(1, term=2, log=log_of(1, 2), commit=2, progress=unknown)
    alive, still = Message(Type.HEARTBEAT_RESP, 2, 1, 2), node_of(who).progress
    assert holds("raft_leader_fills_send_window_after_response", *given(who, alive))
    assert said("raft_leader_fills_send_window_after_response", *given(who, alive, outbox=()))
    assert holds("raft_leader_tracks_sent_commit_and_inflights", *given(who, alive))
    assert said("raft_leader_tracks_sent_commit_and_inflights", *given(who, alive, progress=still))


def test_a_voter_waits_and_the_winner_distrusts_its_log() -> None:
    asked, granted = Message(Type.VOTE, 3, 2, 3, 2, 2), Message(Type.VOTE_RESP, 3, 2, 2)
    assert holds("raft_vote_resets_timer_and_loser_steps_down", *given(ALONE, asked))
    assert said(
        "raft_vote_resets_timer_and_loser_steps_down", *given(ALONE, asked, election_elapsed=2)
    )
    who = member(2, term=2, log=log_of(1), role=Role.CANDIDATE, votes=FrozenMap({2: True}))
    assert holds("raft_leader_tracks_own_progress_and_conf_index", *given(who, granted))
    assert said(
        "raft_leader_tracks_own_progress_and_conf_index", *given(who, granted, pending_conf_index=0)
    )


def test_an_answer_about_entries_says_nothing_of_a_snapshot() -> None:
    who = member(2, term=2, unstable=Unstable(3, 3, Snapshot(2, 2), True))
    written = Message(Type.STORAGE_APPEND_RESP, -1, 2, 2)
    assert holds("raft_snapshot_is_written_to_storage_once", *given(who, written))
    assert said(
        "raft_snapshot_is_written_to_storage_once", *given(who, written, unstable=Unstable(3, 3))
    )


def test_committed_entries_come_page_by_page_and_make_room() -> None:
    def but(group: Any, **wrong: Any) -> Any:
        one = group.members[1]
        memory = evolve(one.memory, node=evolve(one.memory.node, **wrong))
        return group.with_member(1, evolve(one, memory=memory))

    group = RAFT.start(RAFT.config(members=1, max_committed_size_per_ready=1))
    for action in (TimeOut(1), Sync(1), Propose(1), Propose(1), Sync(1), ApplyEntry(1)):
        group = RAFT.step(group, action).world
    assert len(group.members[1].memory.to_apply) == 1
    assert holds("raft_ready_delivers_all_committed_entries", group)
    assert said("raft_ready_delivers_all_committed_entries", but(group, config=NodeConfig()))
    assert said(
        "raft_ready_delivers_all_committed_entries", but(group, log=group.running(1).log.compact(3))
    )
    then = RAFT.step(group, ApplyEntry(1)).world
    assert holds("raft_apply_reduces_uncommitted_size", group, then)
    assert said("raft_apply_reduces_uncommitted_size", group, but(then, uncommitted_size=4))


def test_a_rejection_names_the_last_entry_that_may_match() -> None:
    who, asked = member(2, term=3, log=log_of(1, 2, 2)), Message(Type.APP, 1, 2, 3, 1, 3)
    vague = Message(Type.APP_RESP, 2, 1, 3, 2, 3, reject=True, reject_hint=2)
    assert holds("raft_append_rejection_hints_last_possible_match", *given(who, asked))
    assert said(
        "raft_append_rejection_hints_last_possible_match", *given(who, asked, after_append=(vague,))
    ) == [
        f"member 2 responds with the wrong rejection hint in {vague.sentence()}; expected index 1 "
        "(term 1)"
    ]


def test_a_deposed_leader_keeps_nothing_of_its_office() -> None:
    beat = Message(Type.HEARTBEAT, 3, 1, 3)
    assert holds("raft_leader_state_resets_on_role_change", *given(LEADER, beat))
    assert said(
        "raft_leader_state_resets_on_role_change", *given(LEADER, beat, uncommitted_size=2)
    ) == ["member 1 becomes a follower in term 3 without resetting its uncommittedSize"]
