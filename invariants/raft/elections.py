"""Safety of elections: campaigning, voting and leadership transfer.

Sources: Raft paper, sections 5.2 and 5.4.1; dissertation, sections 4.2.3 and 9.6.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from functools import partial

from attrs import frozen

from wavetank.invariants.invariant import always, history, transition
from wavetank.invariants.raft.evidence import describe_entry
from wavetank.invariants.raft.inputs import TICK, input_invariant, sent_messages
from wavetank.invariants.raft.quorums import (
    Members,
    can_campaign,
    changed_nodes,
    is_quorum,
    members_of,
    voters_in,
)
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.observed import BecameLeader, Promised
from wavetank.model.raft.message import TRANSFER, Message, MessageType
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import NONE, Node, Role
from wavetank.model.sorts import Ascending, MemberId, Term
from wavetank.model.world import Action, Observation


@always("raft", source="Raft paper, figure 3 and section 5.2", reads=members_of)
def one_leader_a_term(members: Members) -> Iterator[str]:
    """No two members are leaders of the same term at the same time."""
    leaders: dict[int, int] = {}
    for member in members.values():
        memory = member.memory
        if memory is not None and memory.node.role is Role.LEADER:
            other = leaders.setdefault(memory.node.term, memory.node.id)
            if other != memory.node.id:
                yield (
                    f"members {other} and {memory.node.id} are both leader in term "
                    f"{memory.node.term}"
                )


@history(
    "raft", source="Raft paper, figure 3: election safety", start=FrozenMap(), sees=(BecameLeader,)
)
def election_safety(
    leaders: FrozenMap[Term, MemberId], seen: Observation
) -> Generator[str, None, FrozenMap[Term, MemberId]]:
    """At most one leader is elected in a given term, over the whole run."""
    if not isinstance(seen, BecameLeader):
        return leaders
    other = leaders.get(seen.term)
    if other is not None and other != seen.member:
        yield f"members {other} and {seen.member} were both elected leader in term {seen.term}"
    return leaders.set(seen.term, seen.member)


def _granted_vote(seen: Observation) -> tuple[MemberId, Term, MemberId] | None:
    """Return (voter, term, candidate) if the observation is a granted vote, otherwise None."""
    if not isinstance(seen, Promised) or seen.message.type is not MessageType.VOTE_RESP:
        return None
    return seen.member, seen.message.term, seen.message.target


@history(
    "raft", source="Raft paper, section 5.2; dissertation 3.4", start=FrozenMap(), sees=(Promised,)
)
def one_vote_a_term(
    votes: FrozenMap[tuple[MemberId, Term], MemberId], seen: Observation
) -> Generator[str, None, FrozenMap[tuple[MemberId, Term], MemberId]]:
    """A member votes for at most one candidate per term, even across restarts."""
    vote = _granted_vote(seen)
    if vote is None:
        return votes
    voter, term, candidate = vote
    other = votes.get((voter, term))
    if other is not None and other != candidate:
        yield (
            f"member {voter} voted twice in term {term}: for member {other} and for member "
            f"{candidate}"
        )
    return votes.set((voter, term), candidate)


@frozen
class GivenVotes:
    """The ``voters`` that have granted a vote, by (term, candidate)."""

    voters: FrozenMap[tuple[Term, MemberId], Ascending[MemberId]] = FrozenMap()


@history(
    "raft",
    source="Raft paper, sections 5.2 and 6; dissertation 4.2.1: learners never count",
    start=GivenVotes(),
    sees=(Promised, BecameLeader),
)
def elected_by_a_quorum_of_voters(
    given: GivenVotes, seen: Observation
) -> Generator[str, None, GivenVotes]:
    """A leader is elected by the votes of a majority of voters in its term (both majorities, if
    joint).
    """
    vote = _granted_vote(seen)
    if vote is not None:
        voter, term, candidate = vote
        voters = given.voters.get((term, candidate), ())
        now = tuple(sorted({*voters, voter}))
        return GivenVotes(given.voters.set((term, candidate), now))
    if isinstance(seen, BecameLeader):
        voters = given.voters.get((seen.term, seen.member), ())
        if not is_quorum(seen.configuration, voters):
            yield (
                f"member {seen.member} became leader in term {seen.term} without a quorum of "
                f"votes (votes from members: {list(voters) or 'none'}; configuration: "
                f"{seen.configuration.sentence()})"
            )
    return given


@transition("raft", source="does not reset its election timer", reads=members_of)
def only_voters_stand_for_election(
    before: Members, action: Action, after: Members
) -> Iterator[str]:
    """A member becomes a candidate only if it is a voter in its applied configuration."""
    standing = (Role.PRE_CANDIDATE, Role.CANDIDATE)
    for member_id, old, new in changed_nodes(before, after):
        if new.role in standing and old.role not in standing:
            voters = voters_in(new.configuration)
            if member_id not in voters:
                yield (
                    f"member {member_id} started an election, but is not one of the voters "
                    f"{sorted(voters)}"
                )


@transition("raft", source="dissertation 9.6: PreVote", reads=members_of)
def pre_candidates_keep_term_and_vote(
    before: Members, action: Action, after: Members
) -> Iterator[str]:
    """Becoming a pre-candidate changes neither a member's term nor its vote."""
    for member_id, old, new in changed_nodes(before, after):
        starts_pre_vote = new.role is Role.PRE_CANDIDATE and old.role is not Role.PRE_CANDIDATE
        if starts_pre_vote and (new.term, new.vote) != (old.term, old.vote):
            yield (
                f"member {member_id} went from term={old.term}, vote={old.vote} to "
                f"term={new.term}, vote={new.vote} on becoming a pre-candidate; PreVote must "
                "change neither"
            )


@transition("raft", source="dissertation 3.10: leadership transfer, step 2", when=members_of)
def a_transferee_has_caught_up(
    before: RaftGroup, action: Action, after: RaftGroup
) -> Iterator[str]:
    """A leader sends MsgTimeoutNow only to a transferee whose log has caught up with its own."""
    for source, _, leader in changed_nodes(before.members, after.members):
        target = leader.transferee
        if target == NONE:
            continue
        disk, last = after.members[target].disk.synced, leader.log.last_index
        lags = disk.term <= leader.term and disk.log.last_index < last
        is_the_order = partial(_is_timeout_now, leader.term)
        if lags and after.network.has_got(before.network, source, target, is_the_order):
            yield (
                f"leader {source} sent MsgTimeoutNow to member {target}, whose log ends at index "
                f"{disk.log.last_index}, behind the leader's index {last}"
            )


def _is_timeout_now(term: int, message: Message) -> bool:
    return message.type is MessageType.TIMEOUT_NOW and message.term == term


@transition("raft", source="dissertation 3.10: leadership transfer, step 1", reads=members_of)
def a_transferring_leader_takes_no_proposals(
    before: Members, action: Action, after: Members
) -> Iterator[str]:
    """A leader appends no entries while it is transferring leadership."""
    for member_id, old, new in changed_nodes(before, after):
        is_transferring = NONE != old.transferee == new.transferee and old.term == new.term
        if is_transferring and new.log.last_index > old.log.last_index:
            yield (
                f"leader {member_id} appended an entry at {describe_entry(new.log.entries[-1])} "
                f"while transferring leadership to member {old.transferee}"
            )


VOTE_REQUESTS = (Type.VOTE, Type.PRE_VOTE)

VOTE_RESPONSES = (Type.VOTE_RESP, Type.PRE_VOTE_RESP)

LEADER_MESSAGES = (Type.APP, Type.HEARTBEAT, Type.SNAP)


def _has_older_log(request: Message, node: Node) -> bool:
    return (request.log_term, request.index) < (node.log.last_term, node.log.last_index)


def _is_within_leader_lease(request: Message, node: Node) -> bool:
    heard = node.leader != NONE and node.election_elapsed < node.config.election_timeout
    unseats = request.term > node.term and request.context != TRANSFER
    return node.config.check_quorum and heard and unseats


def _campaigns(old: Node, new: Node) -> bool:
    """Return whether the input made the node request votes, even if only its own."""
    return bool(sent_messages(old, new, *VOTE_REQUESTS)) or any(
        m.target == new.id for m in sent_messages(old, new, *VOTE_RESPONSES)
    )


@input_invariant(*VOTE_REQUESTS, source="Raft paper, section 5.4.1; dissertation 9.6")
def no_vote_for_an_older_log(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A node grants no vote or pre-vote to a candidate whose log is less up to date than its
    own.
    """
    if _has_older_log(given, old) and any(
        not answer.reject for answer in sent_messages(old, new, *VOTE_RESPONSES)
    ):
        last = f"index {old.log.last_index} (term {old.log.last_term})"
        yield (
            f"grants {given.sentence()}, although its own log is more up to date: it ends at {last}"
        )


@input_invariant(*VOTE_REQUESTS, source="dissertation 4.2.3 and 9.6")
def nobody_helps_to_unseat_a_leader(old: Node, given: Message, new: Node) -> Iterator[str]:
    """With CheckQuorum, a node ignores vote requests within its leader's lease.

    A pre-vote request never changes a node's term, vote or leader.
    """
    moved = (old.term, old.vote, old.leader) != (new.term, new.vote, new.leader)
    if _is_within_leader_lease(given, old) and (moved or sent_messages(old, new, *VOTE_RESPONSES)):
        yield (
            f"acts on {given.sentence()}, but must ignore it within the lease of leader "
            f"{old.leader}"
        )
    elif moved and given.type is Type.PRE_VOTE:
        yield (
            f"changes its term, vote or leader on {given.sentence()}; a pre-vote request must "
            "change none of them"
        )


@input_invariant(
    *VOTE_REQUESTS, source="Raft paper, figure 2: RequestVote; etcd-io/raft raft.go Step"
)
def a_candidate_is_answered(old: Node, given: Message, new: Node) -> Iterator[str]:
    """Outside a leader's lease, a node responds to vote requests and grants those that qualify.

    A request qualifies if its term is new and its log is up to date. A rejection carries the
    voter's term.
    """
    if _is_within_leader_lease(given, old) or (given.type is Type.VOTE and given.term < old.term):
        return
    answers = sent_messages(old, new, VOTE_RESPONSES[VOTE_REQUESTS.index(given.type)])
    if not answers:
        yield f"does not respond to {given.sentence()}"
    is_free = given.term > old.term or (given.term == old.term and old.vote == given.source)
    for answer in answers:
        if answer.reject and is_free and not _has_older_log(given, old):
            yield (
                f"rejects {given.sentence()}, although it is free to vote and the candidate's log "
                "is up to date"
            )
        if answer.term != (new.term if answer.reject else given.term):
            yield (
                f"responds to {given.sentence()} with term {answer.term}; expected term "
                f"{new.term if answer.reject else given.term}"
            )


@input_invariant(TICK, *LEADER_MESSAGES, source="Raft paper, section 5.2")
def nobody_stands_against_a_leader_it_hears(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A node that hears from a leader follows it, and waits a full election timeout to campaign."""
    if given.type is not TICK:
        follows = (new.role, new.leader) == (Role.FOLLOWER, given.source)
        if given.term >= old.term and (not follows or new.election_elapsed):
            how = "does not reset its election timer" if follows else "does not become its follower"
            yield f"receives a message from leader {given.source}, but {how}"
    elif old.role is not Role.LEADER:
        waited, timeout = old.election_elapsed + 1, old.config.election_timeout
        if new.election_elapsed > waited or (waited < timeout and _campaigns(old, new)):
            yield (
                "does not wait for its election timeout: it campaigns or advances its timer "
                f"early, at tick {waited} of {timeout}"
            )


@input_invariant(Type.HUP, Type.TIMEOUT_NOW, source="dissertation 3.10 and 4.1; etcd-io/raft hup")
def who_may_stand_does(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A voter campaigns on a timeout or MsgTimeoutNow, unless it has a change or snapshot to apply.

    This includes the voters of both halves of a joint configuration.
    """
    is_valid_order = old.role is Role.FOLLOWER and given.term == old.term
    if (given.type is Type.HUP or is_valid_order) and _campaigns(old, new) != can_campaign(old):
        what = "does not campaign, but is" if can_campaign(old) else "campaigns, but is not"
        yield (
            f"{what} eligible (applied={old.applied}, commit={old.commit}; configuration: "
            f"{old.configuration.sentence()})"
        )


@input_invariant(
    TICK,
    Type.HUP,
    Type.TIMEOUT_NOW,
    *VOTE_RESPONSES,
    source="Raft paper, figure 2; dissertation 9.6",
)
def elections_are_fair(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A candidate sends its term and last entry to every voter, and counts only matching
    responses.
    """
    if given.type in VOTE_RESPONSES and given.term <= old.term:
        expected_role = Role.CANDIDATE if given.type is Type.VOTE_RESP else Role.PRE_CANDIDATE
        if old.role is not expected_role and (old.role, old.votes) != (new.role, new.votes):
            yield f"counts {given.sentence()} as a vote, although it is a {old.role.value}"
    if not _campaigns(old, new):
        return
    if new.votes or new.leader != NONE:
        yield "starts an election without clearing its previous votes or leader"
    if not new.log.last_index and new.log.last_term:
        yield (
            f"starts an election with an empty log, but lastLogTerm={new.log.last_term}; expected 0"
        )
    context = TRANSFER if given.type is Type.TIMEOUT_NOW else ""
    is_pre_vote = new.config.pre_vote and given.type in (TICK, Type.HUP)
    kind, term = (Type.PRE_VOTE, new.term + 1) if is_pre_vote else (Type.VOTE, new.term)
    requests, log = sent_messages(old, new, *VOTE_REQUESTS), new.log
    for voter in sorted(voters_in(new.configuration) - {new.id}):
        expected = Message(
            kind, new.id, voter, term, log.last_term, log.last_index, context=context
        )
        if expected not in requests:
            yield f"starts an election, but does not send {expected.sentence()}"


@input_invariant(
    Type.VOTE, Type.VOTE_RESP, source="Raft paper, figure 2; etcd-io/raft raft.go poll"
)
def votes_are_heeded(old: Node, given: Message, new: Node) -> Iterator[str]:
    """Granting a vote resets the election timer, and a candidate that can no longer win steps
    down.
    """
    if (
        any(not each.reject for each in sent_messages(old, new, Type.VOTE_RESP))
        and new.election_elapsed
    ):
        yield f"votes for member {given.source}, but does not reset its election timer"
    if new.role is Role.CANDIDATE and new.votes is not old.votes:
        left = [each for each in voters_in(new.configuration) if new.votes.get(each, True)]
        if not is_quorum(new.configuration, left):
            yield (
                f"remains a candidate, although it cannot win: only members {sorted(left)} can "
                "still vote for it"
            )
