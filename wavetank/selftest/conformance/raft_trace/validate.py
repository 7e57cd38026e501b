"""Validates a state trace by running the search under each configuration that it leaves open."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import product
from time import perf_counter

from attrs import evolve, frozen

from wavetank.model.raft.node import NodeConfig
from wavetank.model.semantic_types import MemberId
from wavetank.selftest.conformance.raft_trace import MAX_STATES
from wavetank.selftest.conformance.raft_trace.event import Event, agrees, differences
from wavetank.selftest.conformance.raft_trace.inflight_limit import (
    DEFAULT_MAX_INFLIGHT,
    infer_max_inflight,
)
from wavetank.selftest.conformance.raft_trace.possible_steps import (
    first_starts,
    possible_steps,
    restarts,
)
from wavetank.selftest.conformance.raft_trace.search import (
    APPEND_EVENTS,
    Candidate,
    Hypothesis,
    Search,
    with_lookahead,
)
from wavetank.selftest.conformance.raft_trace.tracer import Dialect, node_event
from wavetank.selftest.conformance.raft_trace.untraced_steps import levels
from wavetank.selftest.conformance.raft_trace.verdict import PossibleState, TraceResult, TraceStatus

START_EVENTS = ("InitState", "ApplyConfChange", "BecomeFollower")
"""The events that a starting node writes before it does anything else."""


@frozen
class Assumptions:
    """What the user knows about the nodes, and the limit of the search.

    - ``check_quorum``: etcd's ``Config.CheckQuorum``, or None to try both values.
    - ``max_inflight``: etcd's ``Config.MaxInflightMsgs``, or None to try 256 and any smaller value
      that the trace suggests.
    - ``states``: the number of node states at which the search gives up.
    - ``conf_change_validation``: False for etcd's ``Config.DisableConfChangeValidation``, or None
      to assume that only if the trace cannot be explained otherwise.
    """

    check_quorum: bool | None = None
    max_inflight: int | None = None
    states: int = MAX_STATES
    conf_change_validation: bool | None = None


def validate(
    events: Sequence[Event], file: str, assumptions: Assumptions = Assumptions()
) -> TraceResult:
    """Return whether the model can produce the trace and, if not, the first event that it
    cannot.
    """
    started = perf_counter()
    given = assumptions.conf_change_validation
    verdicts: list[TraceResult] = []
    for validates in (True, False) if given is None else (given,):
        if verdicts and not any(
            each.event and each.event.name in APPEND_EVENTS for each in verdicts
        ):
            break  # validation decides only what a leader appends
        for config in _configs(events, assumptions, validates=validates):
            verdict = _search(events, file, config, assumptions, started)
            if verdict.outcome is TraceStatus.EXPLAINED:
                is_assumed = given is None and not validates
                return evolve(verdict, assumed="Config.DisableConfChangeValidation" * is_assumed)
            verdicts.append(verdict)
    undecided = [verdict for verdict in verdicts if verdict.outcome is TraceStatus.UNDECIDED]
    return max(undecided or verdicts, key=lambda verdict: verdict.explained)


def _configs(
    events: Sequence[Event], assumptions: Assumptions, *, validates: bool
) -> Iterator[NodeConfig]:
    """Yield the configurations that the nodes may have used. PreVote is visible in the trace."""
    pre_vote = any(event.role == "StatePreCandidate" for event in events)
    known = assumptions.check_quorum
    given = assumptions.max_inflight
    windows = (DEFAULT_MAX_INFLIGHT, *infer_max_inflight(events)) if given is None else (given,)
    for max_inflight, check_quorum in product(
        windows, (False, True) if known is None else (known,)
    ):
        yield NodeConfig(
            max_inflight=max_inflight,
            pre_vote=pre_vote,
            check_quorum=check_quorum,
            disable_conf_change_validation=not validates,
        )


def dialect_of(events: Sequence[Event]) -> Dialect:
    """Return the version of the tracer that best matches the trace."""
    before: dict[MemberId, Event] = {}
    run: dict[MemberId, list[str]] = defaultdict(list)
    starts_with_conf: Counter[bool] = Counter()
    each_entry = each_append = 0
    for event in events:
        last, own = before.get(event.node), event.message
        if last is not None and last.name == "InitState":
            starts_with_conf[event.name == "ApplyConfChange"] += 1
        if event.name in ("ChangeConf", "Replicate"):
            run[event.node].append(event.name)
        else:
            names = run.pop(event.node, [])
            if names and last is not None and own is not None and own.source == own.target:
                each_entry += len(names) == own.index - last.log
                each_append += names.count("Replicate") == 1
        before[event.node] = event
    found = {event.name for event in events}
    return Dialect(
        starts_with_conf[True] > starts_with_conf[False],
        each_append > each_entry,
        "Bootstrap" in found,
        "Advance" in found,
    )


def _search(
    events: Sequence[Event],
    file: str,
    config: NodeConfig,
    assumptions: Assumptions,
    started: float,
) -> TraceResult:
    search = Search(config, dialect_of(events))
    nodes = len({event.node for event in events})
    most = 0
    seen: Counter[MemberId] = Counter()
    in_the_middle = nodes_with_unknown_logs(events)
    for number, coming in enumerate(with_lookahead(events)):
        event = coming[0]
        seen[event.node] += 1
        if not search.step(coming):
            why, possible = _explain_failure(search, coming)
            outcome = TraceStatus.NOT_EXPLAINED
            if event.node in in_the_middle and seen[event.node] > len(START_EVENTS):
                outcome = TraceStatus.UNDECIDED
                why += (
                    f"; however, node {event.node} starts with a non-empty log whose terms were "
                    "assumed to be equal"
                )
            seconds = perf_counter() - started
            return TraceResult(
                outcome, file, len(events), number, nodes, most, seconds, event, possible, why
            )
        size = search.size
        most = max(most, size)
        if size > assumptions.states:
            why = f"{size:,} candidate states exceed the limit of {assumptions.states:,}"
            seconds = perf_counter() - started
            return TraceResult(
                TraceStatus.UNDECIDED,
                file,
                len(events),
                number,
                nodes,
                most,
                seconds,
                event,
                (),
                why,
            )
    seconds = perf_counter() - started
    return TraceResult(TraceStatus.EXPLAINED, file, len(events), len(events), nodes, most, seconds)


def nodes_with_unknown_logs(events: Sequence[Event]) -> set[MemberId]:
    """Return the nodes that first appear with log entries whose terms are unknown."""
    seen: set[MemberId] = set()
    found = set()
    for event in events:
        if event.node not in seen and event.log > event.commit:
            found.add(event.node)
        seen.add(event.node)
    return found


def _explain_failure(
    search: Search, coming: Sequence[Event]
) -> tuple[str, tuple[PossibleState, ...]]:
    """Return why the event is not explained, and the node's possible states."""
    event = coming[0]
    possible: list[PossibleState] = []
    for world in search.worlds:
        candidates = world.nodes.get(event.node, ())
        if not candidates:
            possible.extend(_closest_start(search, world, coming))
        for candidate in candidates:
            possible.extend(_nearest_alternative(search, world, candidate, coming))
    found = tuple(dict.fromkeys(possible))
    if not found:
        return f"node {event.node} has not started", ()
    if any(each.event is not None for each in found):
        return "no candidate state logs this event", found
    if event.name.startswith("Receive") and event.message is not None:
        if any(world.network.matching(event.message) for world in search.worlds):
            return (
                "a crash lost data that the sender had to persist before sending this message",
                found,
            )
        return "no such message was sent", found
    return f"node {event.node} has no enabled step that logs {event.name}", found


def _nearest_alternative(
    search: Search, world: Hypothesis, candidate: Candidate, coming: Sequence[Event]
) -> Iterator[PossibleState]:
    """Yield the event nearest to the logged one that the candidate could have written."""
    member, event = candidate.member, coming[0]
    if candidate.expected:
        yield PossibleState(candidate.expected[0].state(), candidate.expected[0])
        return
    state = node_event(event.name, member.node).state()
    here = search.situation(world, coming)
    if event.name == "InitState":
        found = [option.events[0] for option in restarts(member, here)]
    else:
        found = [
            option.events[0]
            for level in levels(member, here)
            for each in level
            for option in possible_steps(each, here)
            if option.events
        ]
    if not found and event.message is not None and event.name.startswith("Receive"):
        found = [
            node_event(event.name, member.node, shown)
            for shown in world.network.sent
            if (shown.type, shown.source, shown.target)
            == (event.message.type, event.message.source, event.message.target)
        ]
    nearest = min(found, key=lambda other: len(list(differences(event, other))), default=None)
    if nearest is not None and agrees(event, nearest):
        nearest = None  # the node could write this, but the sender cannot have sent the message
    yield PossibleState(state, nearest)


def _closest_start(
    search: Search, world: Hypothesis, coming: Sequence[Event]
) -> Iterator[PossibleState]:
    """Yield the ways in which a node that is new in the trace could have started."""
    if coming[0].name == "InitState":
        for option in first_starts(search.situation(world, coming)):
            yield PossibleState(option.events[0].state(), option.events[0])
