"""Traces of the model are explained; corrupted ones, and those of a defective model, are not.

What is tested besides the outcome is which event is named.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from itertools import islice
from typing import Any

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Log, Snapshot, is_up_to_date
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import Node, NodeConfig
from wavetank.model.raft.quorum import committed_index
from wavetank.model.semantic_types import Index, MemberId, Term
from wavetank.selftest.conformance.raft_trace.event import TracingEvent
from wavetank.selftest.conformance.raft_trace.read import parse_trace
from wavetank.selftest.conformance.raft_trace.record import Plan, record
from wavetank.selftest.conformance.raft_trace.tracer import TracerDialect
from wavetank.selftest.conformance.raft_trace.validate import (
    Assumptions,
    detect_tracer_dialect,
    validate_trace,
)
from wavetank.selftest.conformance.raft_trace.verdict import (
    TraceResult,
    TraceStatus,
    describe_result,
    format_summary,
)
from wavetank.selftest.conformance.raft_trace.write import as_lines


def trace(plan: Plan) -> list[TracingEvent]:
    """A trace of the model as it would be read from a file: only what etcd's library writes."""
    return list(_of_the_clean_model(plan))


def recorded(plan: Plan) -> tuple[TracingEvent, ...]:
    return tuple(parse_trace(as_lines(record(plan)).splitlines(), "t"))


_of_the_clean_model = cache(recorded)


ONE, TWO, THREE, FOUR = map(MemberId, range(1, 5))
BUSY = (("crash", 4.0), ("restart", 4.0), ("time_out", 4.0))
PLANS = {
    "plain": Plan(),
    "five nodes": Plan(nodes=5, spares=0),
    "one node": Plan(nodes=1, spares=3),
    "crashes": Plan(often=BUSY),
    "losses": Plan(often=(("drop", 10.0), ("unreachable", 2.0))),
    "changes and snapshots": Plan(often=(("change_conf", 5.0), ("compact", 3.0))),
    "transfers and reads": Plan(often=(("transfer", 3.0), ("read", 3.0))),
    "pre-vote": Plan(config=NodeConfig(pre_vote=True), often=(("time_out", 2.0),)),
    "check-quorum": Plan(config=NodeConfig(check_quorum=True), often=(("check_quorum", 2.0),)),
    "both": Plan(config=NodeConfig(pre_vote=True, check_quorum=True)),
    "step down": Plan(config=NodeConfig(step_down_on_removal=True), often=(("change_conf", 4.0),)),
    "small messages": Plan(config=NodeConfig(max_size_per_msg=0)),
    "few in flight": Plan(config=NodeConfig(max_inflight=2)),
    "from a snapshot": Plan(
        spares=1,
        snapshot=Snapshot(Index(7), Term(1), Configuration((ONE, TWO, THREE), learners=(FOUR,))),
        often=(("change_conf", 2.0),),
    ),
    "an older tracer": Plan(
        dialect=TracerDialect(conf_at_start=False, bootstrap=True, advance=True)
    ),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", PLANS)
@pytest.mark.parametrize("seed", range(4))
def test_a_trace_of_the_model_is_explained(name: str, seed: int) -> None:
    plan = evolve(PLANS[name], seed=seed, actions=1200)
    verdict = validate_trace(trace(plan), "t")
    assert verdict.outcome is TraceStatus.EXPLAINED, "\n".join(describe_result(verdict))
    assert verdict.explained == verdict.events


@pytest.mark.slow
def test_changes_that_a_leader_did_not_validate_are_explained_by_a_named_assumption() -> None:
    config = NodeConfig(disable_conf_change_validation=True)
    events = trace(Plan(config=config, actions=500, often=(("change_conf", 5.0),)))
    verdict = validate_trace(events, "t")
    assert "explained, assuming Config.DisableConfChangeValidation" in format_summary(verdict)
    assert verdict.agrees and verdict.as_json()["assumed"]
    strict = validate_trace(events, "t", Assumptions(conf_change_validation=True))
    assert strict.event is not None and strict.event.name == "ChangeConf"
    assert not validate_trace(trace(Plan(actions=150)), "t").assumed


@pytest.mark.slow
def test_an_unvalidated_change_may_be_appended_without_an_event() -> None:
    """An empty change is not traced. Here one is proposed while another change is pending."""
    config = NodeConfig(disable_conf_change_validation=True)
    events = trace(Plan(config=config, actions=500, often=(("change_conf", 5.0),)))
    second = validate_trace(events, "t", Assumptions(conf_change_validation=True)).explained
    events = [*events[:second], events[second + 1]]  # the acknowledgement without its ChangeConf
    assert not validate_trace(events, "t", Assumptions(conf_change_validation=True)).agrees
    assert validate_trace(events, "t").agrees


@pytest.mark.slow
def test_plans_cover_their_intended_events() -> None:
    seen: set[str] = set()
    for name, plan in PLANS.items():
        for seed in range(4):
            for event in trace(evolve(plan, seed=seed, actions=1200)):
                seen.add(event.name)
                if event.message is not None:
                    seen.add(event.message.type)
                    if event.message.reject:
                        seen.add(f"{event.message.type} rejected")
                if event.conf[1]:
                    seen.add("joint")
                if event.role == "StatePreCandidate":
                    seen.add(event.role)
                seen.update(action for _, action in event.changes)
        assert name
    assert {
        *("MsgSnap", "MsgAppResp rejected", "MsgVoteResp rejected", "joint", "StatePreCandidate"),
        *("AddNewServer", "RemoveServer", "AddLearner", "BecomeLeader", "Commit", "InitState"),
    } <= seen


@pytest.mark.slow
def test_the_dialect_is_recognised() -> None:
    for dialect in (
        TracerDialect(),
        TracerDialect(conf_at_start=False, bootstrap=True, advance=True),
        TracerDialect(one_replicate=True),
    ):
        plan = Plan(dialect=dialect, actions=1500, often=(("change_conf", 3.0),), seed=1)
        assert detect_tracer_dialect(trace(plan)) == dialect


@pytest.mark.slow
def test_an_older_tracer_writes_one_replicate_for_an_append() -> None:
    for seed in range(4):
        verdict = validate_trace(
            trace(Plan(seed=seed, dialect=TracerDialect(one_replicate=True))), "t"
        )
        assert verdict.outcome is TraceStatus.EXPLAINED, "\n".join(describe_result(verdict))


# -- one field changed ----------------------------------------------------------------------------

Change = Callable[[TracingEvent], TracingEvent]


def increment_field(name: str) -> Change:
    return lambda event: evolve(event, **{name: getattr(event, name) + 1})


CHANGES: dict[str, Change] = {
    "term": increment_field("term"),
    "vote": increment_field("vote"),
    "commit": increment_field("commit"),
    "log": increment_field("log"),
    "role": lambda event: evolve(
        event, role="StateLeader" if event.role != "StateLeader" else "StateFollower"
    ),
    "conf": lambda event: evolve(event, conf=((*event.conf[0], 9), event.conf[1])),
    "outgoing": lambda event: evolve(event, conf=(event.conf[0], (*event.conf[1], 9))),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", CHANGES)
def test_corrupted_state_is_rejected_at_its_event(name: str) -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    started = 30  # what a node starts with is known from its first events only
    first = started + 7 * list(CHANGES).index(name)  # so that each is changed elsewhere
    for position in range(first, len(events), 67):
        corrupted = list(events)
        corrupted[position] = CHANGES[name](events[position])
        verdict = validate_trace(corrupted, "t")
        assert verdict.outcome is TraceStatus.NOT_EXPLAINED
        assert verdict.explained == position, verdict.event
        assert verdict.event is corrupted[position]


MESSAGE_FIELDS = ("term", "entries", "log_term", "commit", "reject_hint", "vote")


@pytest.mark.costly
@pytest.mark.parametrize("field", MESSAGE_FIELDS)
def test_corrupted_message_is_rejected_at_its_event(field: str) -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    with_message = [number for number, event in enumerate(events) if event.message is not None]
    for position in with_message[MESSAGE_FIELDS.index(field) :: 37]:
        message = events[position].message
        assert message is not None
        changed = evolve(message, **{field: getattr(message, field) + 40})
        corrupted = list(events)
        corrupted[position] = evolve(events[position], message=changed)
        verdict = validate_trace(corrupted, "t")
        assert verdict.outcome is TraceStatus.NOT_EXPLAINED
        assert verdict.event is corrupted[position]


def first_event_index(
    events: Sequence[TracingEvent], name: str, after: int = 0, **fields: Any
) -> int:
    """Where the first event of this name is that has these fields."""
    for number, event in enumerate(events):
        if number > after and event.name == name:
            found = {field: getattr(event, field) for field in fields}
            if found == fields:
                return number
    raise LookupError(name)


def next_event_index(events: Sequence[TracingEvent], position: int) -> int:
    """Where the same node's next event is."""
    node = events[position].node
    return next(n for n in range(position + 1, len(events)) if events[n].node == node)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "BecomeCandidate",
        "BecomeLeader",
        "Commit",
        "Replicate",
        "SendAppendEntriesRequest",
        "SendAppendEntriesResponse",
        "SendRequestVoteRequest",
        "SendRequestVoteResponse",
        "ReceiveRequestVoteRequest",
        "ReceiveAppendEntriesRequest",
    ],
)
def test_missing_event_is_detected_at_the_nodes_next_event(name: str) -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    position = first_event_index(events, name)
    expected = events[next_event_index(events, position)]
    verdict = validate_trace([*events[:position], *events[position + 1 :]], "t")
    assert verdict.outcome is TraceStatus.NOT_EXPLAINED
    assert verdict.event is expected


def test_without_its_ready_a_message_cannot_arrive() -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    asked = first_event_index(events, "SendRequestVoteRequest")
    ready = first_event_index(events, "Ready", asked, node=events[asked].node)
    verdict = validate_trace([*events[:ready], *events[ready + 1 :]], "t")
    assert verdict.outcome is TraceStatus.NOT_EXPLAINED
    assert verdict.event is not None
    # The candidate counts its own vote, or somebody hears of it, before it was let out.
    assert verdict.event.message is not None
    assert verdict.event.message.source == events[asked].node
    assert "no such message was sent" in verdict.why or "no enabled step that logs" in verdict.why


def test_swapped_events_of_a_node_are_refused_at_the_first() -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    position = first_event_index(events, "BecomeLeader")
    then = next_event_index(events, position)
    swapped = list(events)
    swapped[position], swapped[then] = events[then], events[position]
    verdict = validate_trace(swapped, "t")
    assert verdict.outcome is TraceStatus.NOT_EXPLAINED
    assert verdict.explained == position
    assert verdict.event is events[then]


def test_mismatch_reports_the_possible_state() -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    position = first_event_index(events, "Commit")
    event = events[position]
    events[position] = evolve(event, commit=event.commit + 2)
    verdict = validate_trace(events, "t")
    text = list(describe_result(verdict))
    assert text[0] == f"t:{position + 1}: not explained: no candidate state logs this event"
    assert f"commit {event.commit + 2} logged; possible: {event.commit}" in "\n".join(text)
    assert format_summary(verdict).startswith(
        f"t: not explained: {position} of {len(events)} events explained, 3 nodes, at most "
    )


def test_a_bound_on_the_states_makes_it_undecided() -> None:
    verdict = validate_trace(trace(Plan(seed=2)), "t", Assumptions(states=2))
    assert verdict.outcome is TraceStatus.UNDECIDED
    assert "exceed the limit of 2" in verdict.why


def test_partial_trace_is_rejected_only_on_known_terms() -> None:
    """The terms of a log that was there before are not in the trace."""
    whole = trace(Plan(seed=2, spares=0, actions=700, often=(("crash", 2.0), ("restart", 3.0))))
    at = first_event_index(whole, "InitState", 40)
    node = whole[at].node
    verdict = validate_trace([event for event in whole[at:] if event.node == node][:3], "t")
    assert verdict.outcome is TraceStatus.EXPLAINED
    verdict = validate_trace([event for event in whole[at:] if event.node == node], "t")
    assert verdict.outcome is TraceStatus.UNDECIDED
    assert "starts with a non-empty log" in verdict.why


def test_a_node_that_never_started_does_nothing() -> None:
    events = trace(Plan(seed=2, spares=0, actions=700))
    verdict = validate_trace([event for event in events if event.name != "InitState"], "t")
    assert verdict.outcome is TraceStatus.NOT_EXPLAINED
    assert verdict.explained == 0
    assert verdict.why == "node 1 has not started"


# -- a defective model ----------------------------------------------------------------------------


def defect(function: str, by: Callable[..., Any]) -> Defect:
    module, _, name = function.rpartition(".")
    replaces = (Replacement(f"wavetank.model.raft.{module}", name, by),)
    return Defect(
        id="X1",
        name=name,
        title="A rule is not kept.",
        source="this test",
        model="raft",
        breaks=(),
        replaces=replaces,
    )


def vote_repeatedly(node: Node, message: Message) -> bool:
    """Any number of votes in a term."""
    return is_up_to_date(node.log, message.log_term, message.index)


def commit_counting_learners(configuration: Configuration, match: dict[int, int]) -> int:
    """As if learners were voters."""
    return committed_index({*configuration.voters, *configuration.learners}, match)


def is_always_up_to_date(log: Log, last_term: int, last_index: int) -> bool:
    """A vote for whoever asks."""
    return True


def half_quorum(voters: int) -> int:
    """No majority."""
    return max(1, voters // 2)


def unclamped_heartbeat_commit(match: int, commit: int) -> int:
    """A heartbeat carries the leader's commit index whatever the follower has."""
    return commit


DEFECTS = {
    "R1": (defect_named("R1"), {"Commit"}, {"commit"}),
    "votes again": (
        defect("election.grants_vote", vote_repeatedly),
        {"SendRequestVoteResponse"},
        {"msg reject"},
    ),
    "learners count": (
        defect("quorum.joint_committed_index", commit_counting_learners),
        {"Commit"},
        {"commit"},
    ),
    "any log will do": (
        defect("log.is_up_to_date", is_always_up_to_date),
        {"SendRequestVoteResponse"},
        {"msg reject"},
    ),
    "half is enough": (defect("quorum.quorum_size", half_quorum), {"BecomeLeader"}, set()),
    "heartbeat beyond the match": (
        defect("replication.heartbeat_commit", unclamped_heartbeat_commit),
        {"SendAppendEntriesRequest"},
        {"msg commit"},
    ),
}


def validate_with_defect(found: Defect, plan: Plan) -> TraceResult | None:
    """The verdict on a trace of the model with the defect, by the model without it."""
    with put_back(found):
        events = recorded(plan)
    verdict = validate_trace(events, "t")
    assert verdict.outcome is not TraceStatus.UNDECIDED
    return verdict if verdict.outcome is TraceStatus.NOT_EXPLAINED else None


@pytest.mark.costly
@pytest.mark.parametrize("name", DEFECTS)
def test_a_broken_rule_is_found_at_the_event_that_breaks_it(name: str) -> None:
    found, names, fields = DEFECTS[name]
    often = (("change_conf", 3.0),) if name == "learners count" else BUSY
    violations: list[TraceResult] = []
    for seed in range(60):
        verdict = validate_with_defect(found, Plan(seed=seed, actions=1500, often=often))
        violations.extend([verdict] if verdict is not None else [])
        if len(violations) == 3:
            break
    assert violations
    for verdict in violations:
        assert verdict.event is not None
        assert verdict.event.name in names, "\n".join(describe_result(verdict))
        text = "\n".join(describe_result(verdict))
        assert all(f" {field} " in text for field in fields)


@pytest.mark.costly
@pytest.mark.parametrize("name", ["R2", "R3"])
def test_write_lost_in_a_crash_is_detected(name: str) -> None:
    """It is reported where the node starts without it, or where it arrives though it was undone."""
    reported = {"InitState", "BecomeFollower"}
    late = {"ReceiveRequestVoteResponse", "ReceiveAppendEntriesResponse"}
    names: list[str] = []
    for seed in range(16):
        verdict = validate_with_defect(
            defect_named(name), Plan(seed=seed, actions=1500, often=BUSY)
        )
        if verdict is not None and verdict.event is not None:
            names.append(verdict.event.name)
        if len(names) >= 3 and reported & set(names):
            break
    assert reported & set(names)
    assert set(names) <= reported | late


@pytest.mark.costly
def test_message_from_a_lost_write_is_reported_as_such() -> None:
    """The vote arrives only after the crash that has undone it."""
    plans = (Plan(seed=seed, spares=0, actions=900, often=BUSY) for seed in range(40))
    verdicts = (validate_with_defect(defect_named("R2"), plan) for plan in plans)
    found = (v for v in verdicts if v and v.event and v.event.name.startswith("Receive"))
    late = list(islice(found, 2))
    assert late
    assert {verdict.why for verdict in late} == {
        "a crash lost data that the sender had to persist before sending this message"
    }
