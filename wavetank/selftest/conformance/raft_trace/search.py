"""Searches for a run of the model that produces the events of a trace.

The search keeps every state of every node that is consistent with the events so far. A node's step
depends only on the node and one message, so the states of different nodes are stored separately,
not as a product. The transition type of a configuration change is not traced, but all nodes must
agree on it; each possibility gets its own :class:`Hypothesis`.

Events are processed one at a time, in file order. An input of the model is chosen at its first
event, with a look ahead at the node's next events. Its remaining events are then compared one by
one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum

from attrs import define, field, frozen

from wavetank.model.evolve import evolve
from wavetank.model.raft.log import Log
from wavetank.model.raft.message import MessageType
from wavetank.model.raft.node import NodeConfig
from wavetank.model.semantic_types import Index
from wavetank.selftest.conformance.raft_trace.event import Event, agrees
from wavetank.selftest.conformance.raft_trace.member import Member, persist, with_node
from wavetank.selftest.conformance.raft_trace.network import Network, SentMessage
from wavetank.selftest.conformance.raft_trace.possible_steps import (
    PossibleStep,
    StepContext,
    first_starts,
    possible_steps,
    restarts,
)
from wavetank.selftest.conformance.raft_trace.tracer import Dialect
from wavetank.selftest.conformance.raft_trace.untraced_steps import levels

LOOKAHEAD = 512
"""Number of a node's upcoming events that are used to choose an input."""


APPEND_EVENTS = ("ChangeConf", "Replicate", "SendAppendEntriesResponse")
"""The events with which a leader's append starts. All members must agree on what it appends."""


@frozen(slots=False)
class Candidate:
    """A possible state of a node. ``expected`` has the events that it must write next."""

    member: Member
    expected: tuple[Event, ...] = ()


@define
class Hypothesis:
    """One hypothesis about the cluster: the candidates of each node, and their shared network."""

    nodes: dict[int, tuple[Candidate, ...]] = field(factory=dict)
    network: Network = field(factory=Network)

    def fork(self) -> Hypothesis:
        """Return an independent copy."""
        return Hypothesis(dict(self.nodes), self.network.fork())

    @property
    def size(self) -> int:
        """The number of node states."""
        return sum(len(candidates) for candidates in self.nodes.values())


def with_lookahead(events: Sequence[Event]) -> Iterator[Sequence[Event]]:
    """Yield each event with the same node's next events: all of them after InitState, otherwise
    :data:`LOOKAHEAD`.
    """
    by_node: dict[int, list[Event]] = defaultdict(list)
    for event in events:
        by_node[event.node].append(event)
    position: dict[int, int] = defaultdict(int)
    for event in events:
        here = position[event.node]
        position[event.node] = here + 1
        yield by_node[event.node][here : None if event.name == "InitState" else here + LOOKAHEAD]


@define
class Search:
    """The hypotheses that are consistent with the events so far."""

    config: NodeConfig
    dialect: Dialect
    worlds: list[Hypothesis] = field(factory=lambda: [Hypothesis()])

    @property
    def size(self) -> int:
        """The total number of node states."""
        return sum(world.size for world in self.worlds)

    def situation(self, world: Hypothesis, coming: Sequence[Event]) -> StepContext:
        """Return the context for the options of the next event."""
        message = coming[0].message
        senders: tuple[Member, ...] = ()
        if message is not None and message.type == MessageType.SNAP.value:
            senders = tuple(each.member for each in world.nodes.get(message.source, ()))
        return StepContext(coming[0], coming, world.network, self.config, self.dialect, senders)

    def step(self, coming: Sequence[Event]) -> bool:
        """Process the first of a node's events. If no state can write it, return False and change
        nothing.
        """
        found = [each for world in self.worlds for each in self.step_world(world, coming)]
        if not found:
            return False
        name = coming[0].name
        self.worlds = (
            merge_hypotheses(found) if len(found) > 1 and name == "ApplyConfChange" else found
        )
        return True

    def step_world(self, world: Hypothesis, coming: Sequence[Event]) -> Iterator[Hypothesis]:
        """Yield the hypothesis after the event, or several if they differ only in untraced
        details.
        """
        event = coming[0]
        before = world.nodes.get(event.node, ())
        here = self.situation(world, coming)
        going_on: tuple[Candidate, ...] = ()
        if event.name == "InitState":
            # A node may crash in the middle of any step.
            choice = BestOptions(coming)
            for member in dict.fromkeys(each.member for each in before):
                choice.offer(restarts(member, here))
            if not before:
                choice.offer(first_starts(here))
        else:
            going_on = tuple(
                Candidate(each.member, each.expected[1:])
                for each in before
                if each.expected and agrees(event, each.expected[0])
            )
            idle = [each.member for each in before if not each.expected]
            choice = find_explanations(idle, here)
        if going_on or choice.options:
            yield from self.accept(world, event, going_on, choice.options)

    def accept(
        self,
        world: Hypothesis,
        event: Event,
        going_on: tuple[Candidate, ...],
        found: list[PossibleStep],
    ) -> Iterator[Hypothesis]:
        """Yield the hypotheses in which one of these options has happened."""
        alternatives = [found]
        if event.name in APPEND_EVENTS and len(found) > 1:
            by_log: dict[Log, list[PossibleStep]] = defaultdict(list)
            for option in found:
                by_log[option.member.node.log].append(option)
            alternatives = list(by_log.values())
        for number, alternative in enumerate(alternatives, start=1):
            after = world if number == len(alternatives) else world.fork()
            if self.apply(after, event, going_on, alternative):
                yield after

    def apply(
        self,
        world: Hypothesis,
        event: Event,
        going_on: tuple[Candidate, ...],
        found: list[PossibleStep],
    ) -> bool:
        """Update the hypothesis with these options. Return False if the sender cannot have sent the
        message.
        """
        received = [option.received for option in found if option.received is not None]
        if received:
            source = received[0].message.source
            senders = after_arrival(world.nodes.get(source, ()), received)
            if not senders:
                return False
            world.nodes[source] = senders
        for option in found:
            world.network.add(option.messages, option.member.ready, option.member.lost)
        fresh = tuple(Candidate(self.settled(o.member), o.events[1:]) for o in found)
        world.nodes[event.node] = distinct((*going_on, *fresh))
        world.network.terms.add(event.term)
        if event.name == "BecomeLeader":
            world.network.led.add(event.term)
        return True

    def settled(self, member: Member) -> Member:
        """Return the member without the assumptions that were made for one step only."""
        node = member.node
        if node.config is self.config and not node.election_elapsed:
            return member
        return with_node(member, evolve(node, config=self.config, election_elapsed=0))


def distinct(candidates: tuple[Candidate, ...]) -> tuple[Candidate, ...]:
    """Remove duplicate candidates."""
    return candidates if len(candidates) == 1 else tuple(dict.fromkeys(candidates))


def after_arrival(
    senders: tuple[Candidate, ...], received: list[SentMessage]
) -> tuple[Candidate, ...]:
    """Return the sender's possible states, given that one of these messages has arrived."""
    return distinct(
        tuple(
            each if member is each.member else Candidate(member, each.expected)
            for each in senders
            for sent in received
            if (member := has_sent(each.member, sent)) is not None
        )
    )


def has_sent(member: Member, sent: SentMessage) -> Member | None:
    """Return the sender's state given that the message has arrived, so that its Ready was durable.

    Returns None if a crash has undone that Ready.
    """
    if not sent.durable:
        return member
    if sent.ready in member.lost:
        return None
    if sent.ready == member.ready and member.writing is not None and member.disk != member.writing:
        return persist(member)
    return member


class Fit(IntEnum):
    """How well an option matches a node's logged events.

    - ``BROKEN``: the trace differs, or continues with an event that only a longer step could write.
    - ``OPEN``: the next event may or may not belong to the same step.
    - ``WHOLE``: the next event starts a new step.
    """

    BROKEN = 0
    OPEN = 1
    WHOLE = 2


def match_events(events: tuple[Event, ...], coming: Sequence[Event]) -> tuple[Fit, int]:
    """Return how well the events match the logged ones, and how many of them match."""
    for number, (event, logged) in enumerate(zip(events, coming, strict=False)):
        if not agrees(logged, event):
            ended = number > 0 and logged.name == "InitState"
            return Fit.WHOLE if ended else Fit.BROKEN, number
    if len(coming) <= len(events):
        return Fit.WHOLE, len(events)
    return starts_new_step(coming[len(events)]), len(events)


def starts_new_step(event: Event) -> Fit:
    """Return whether the event starts a new step: certainly, possibly, or never."""
    message, name = event.message, event.name
    if name in ("Commit", "BecomeLeader", "SendRequestVoteRequest", "SendRequestVoteResponse"):
        return Fit.BROKEN
    if message is not None and name == "SendAppendEntriesResponse":
        return Fit.WHOLE if message.source == message.target else Fit.BROKEN
    if message is not None and name == "SendAppendEntriesRequest":
        return Fit.WHOLE if message.type == MessageType.HEARTBEAT.value else Fit.OPEN
    return Fit.OPEN if name == "BecomeFollower" else Fit.WHOLE


@define
class BestOptions:
    """The best options so far, and how well they match."""

    coming: Sequence[Event]
    fit: Fit = Fit.BROKEN
    count: int = 0
    options: list[PossibleStep] = field(factory=list)

    def offer(self, found: Iterable[PossibleStep]) -> None:
        """Keep the options that match. While none does, keep those that match the most events."""
        for option in found:
            if not option.events:
                continue
            how, count = match_events(option.events, self.coming)
            if how is Fit.BROKEN:
                if self.fit is not Fit.BROKEN or not count or count < self.count:
                    continue
                if count > self.count:
                    self.options = []
            elif self.fit is Fit.BROKEN:
                self.options = []
            self.fit = max(self.fit, how)
            self.count = count
            self.options.append(option)


def find_explanations(idle: Iterable[Member], here: StepContext) -> BestOptions:
    """Return the steps that an idle candidate may have taken, with the fewest untraced steps."""
    every = BestOptions(here.coming)
    for member in idle:
        own = BestOptions(here.coming)
        for level in levels(member, here):
            own.offer(option for each in level for option in possible_steps(each, here))
            if own.fit is Fit.WHOLE:
                break
        every.offer(own.options)
    return every


def merge_hypotheses(worlds: list[Hypothesis]) -> list[Hypothesis]:
    """Merge hypotheses that differ only in the transition of a change that all nodes have
    applied.
    """
    kept: dict[object, Hypothesis] = {}
    for world in worlds:
        kept.setdefault(signature(world), world)
    return list(kept.values())


def signature(world: Hypothesis) -> object:
    """Return the parts of a hypothesis that can affect later events."""
    all_candidates = [each for candidates in world.nodes.values() for each in candidates]
    applied = min(each.member.node.applied for each in all_candidates)
    return tuple(
        (node, tuple((_visible(each.member, applied), each.expected) for each in candidates))
        for node, candidates in sorted(world.nodes.items())
    )


def _visible(member: Member, applied: Index) -> object:
    node = member.node
    changes = tuple(
        (entry.index, entry.change)
        for entry in node.log.entries
        if entry.change is not None and entry.index > applied
    )
    terms = tuple(entry.term for entry in node.log.entries)
    return evolve(node, log=None, outbox=(), after_append=()), changes, terms, member.out
