"""Arrows and notes for etcd: client requests, responses, watch events and Raft messages."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from attrs import evolve, frozen

from wavetank.core.scene import Arrow, Event, Fate, Lane, MessageKind, Note
from wavetank.model.etcd.call import INTERNAL_CLIENT_NAME, InFlightCall
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.observed import (
    Executed,
    GaveUp,
    Invoked,
    ProgressSeen,
    Returned,
    WatchCancelled,
    Watched,
    WatchOpened,
    describe_reply,
)
from wavetank.model.etcd.requests import Refused, Reply, Request
from wavetank.model.interface import Action, Observation, Transition
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.observed import BecameLeader, Committed
from wavetank.model.raft.log import Entry
from wavetank.model.raft.message import MessageType
from wavetank.model.raft.node import Role
from wavetank.model.semantic_types import Index
from wavetank.report.model_views.raft import (
    discarded_entry_warnings,
    member_lane,
    message_of,
    observation_note,
    observed_member_lane,
    raft_arrow,
)


@frozen
class EtcdEventBuilder:
    """Draws etcd's steps for one kind of client. An event's flow is the ID of its call.

    - ``client_lane``: returns the lane of a client, given its name.
    - ``request_text``, ``reply_text``: describe a request and a response.
    """

    client_lane: Callable[[str], Lane]
    request_text: Callable[[Request], str] = lambda request: request.sentence()
    reply_text: Callable[[Reply], str] = describe_reply

    def of_step(
        self, state: EtcdState, action: Action, done: Transition[EtcdState]
    ) -> Iterator[Event]:
        """Yield the events of one small step."""
        if (arrow := raft_arrow(state.group, action)) is not None:
            flows = _call_ids_in_message(state.group, action)
            yield evolve(arrow, flows=flows, minor=arrow.fate is Fate.DELIVERED)
        invoked = {each.request.id for each in done.observed if isinstance(each, Invoked)}
        for observation in done.observed:
            if isinstance(observation, GaveUp) and observation.request.id in invoked:
                continue  # an operator never waits
            if (event := self._event_for_observation(state, observation)) is not None:
                yield event
        for note, entries in discarded_entry_warnings(state.group, done.state.group):
            yield evolve(note, flows=_call_ids_in_entries(entries))

    def _event_for_observation(self, state: EtcdState, observation: Observation) -> Event | None:
        match observation:
            case Invoked(call, server):
                return Arrow(
                    self.client_lane(call.client).identity,
                    member_lane(server).identity,
                    f"{call.id}: {self.request_text(call.request)}",
                    traffic=MessageKind.REQUEST,
                    flows=(call.id,),
                )
            case Returned(call, server, result):
                return Arrow(
                    member_lane(server).identity,
                    self.client_lane(call.client).identity,
                    f"{call.id}: {self.reply_text(result)}",
                    fate=Fate.REJECTED if isinstance(result, Refused) else Fate.DELIVERED,
                    traffic=MessageKind.RESPONSE,
                    flows=(call.id,),
                )
            case GaveUp(call):
                text = f"stops waiting for {call.id}; its outcome is unknown"
                return Note(
                    self.client_lane(call.client).identity, text, warning=True, flows=(call.id,)
                )
            case WatchOpened():
                return Arrow(
                    self.client_lane(observation.client).identity,
                    member_lane(observation.server).identity,
                    f"watch {observation.prefix or 'all keys'} after revision {observation.after}",
                    traffic=MessageKind.REQUEST,
                )
            case Watched() | ProgressSeen() | WatchCancelled():
                return self._watch_response(state, observation)
            case Executed():
                text = (
                    f"applies {observation.request.id} at index {observation.index}: "
                    f"revision {observation.store.revision}"
                )
                return Note(
                    observed_member_lane(observation),
                    text,
                    flows=(observation.request.id,),
                    minor=True,
                )
            case Committed():
                flows = _call_ids_in_entries(observation.entries)
                return Note(
                    observed_member_lane(observation),
                    observation.sentence(),
                    flows=flows,
                    minor=True,
                )
        return observation_note(observation)

    def _watch_response(
        self, state: EtcdState, observation: Watched | ProgressSeen | WatchCancelled
    ) -> Event:
        fate = Fate.DELIVERED
        if isinstance(observation, Watched):
            text = ", ".join(
                f"{e.kind} {e.key} at revision {e.revision}" for e in observation.events
            )
        elif isinstance(observation, ProgressSeen):
            text = f"progress notification: revision {observation.revision}"
        else:
            text = f"watch cancelled: compacted at {observation.compact_revision}"
            fate = Fate.REJECTED
        client = self.client_lane(observation.client).identity
        watch = state.client(observation.client).watches.get(observation.watch)
        if watch is None:
            return Note(client, text)
        return Arrow(
            member_lane(watch.server).identity, client, text, fate=fate, traffic=MessageKind.WATCH
        )


def notes_for_clients(done: Transition[EtcdState]) -> Iterator[Note]:
    """Yield an election, and a request of etcd's own that its leader applies, such as an expiry."""
    for each in done.observed:
        if isinstance(each, BecameLeader):
            yield Note(observed_member_lane(each), each.sentence())
        elif isinstance(each, Executed) and each.request.client == INTERNAL_CLIENT_NAME:
            node = done.state.group.node(each.server)
            if node is not None and node.role is Role.LEADER:
                text = f"{each.request.id}: revision {each.store.revision}"
                yield Note(observed_member_lane(each), text, warning=True)


def _call_ids_in_entries(entries: Iterable[Entry | None]) -> tuple[str, ...]:
    return tuple(each.data.id for each in entries if each and isinstance(each.data, InFlightCall))


def _call_ids_in_message(group: RaftGroup, action: Action) -> tuple[str, ...]:
    """Return the IDs of the calls that a Raft message carries or acknowledges."""
    message = message_of(group, action)
    if message is None:
        return ()
    if message.type is MessageType.APP_RESP and not message.reject:
        leader = group.node(message.target)
        log = group.members[message.source].disk.written.log
        first = message.index if leader is None else min(leader.commit + 1, message.index)
        return _call_ids_in_entries(
            log.at(Index(index)) for index in range(first, message.index + 1)
        )
    return _call_ids_in_entries(message.entries)
