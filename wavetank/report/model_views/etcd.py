"""View of the ``etcd`` model: one lane per member, with its store, and one per client."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import evolve

from wavetank.core.scene import Arrow, Card, Fact, Lane, Scene
from wavetank.model.etcd.client_actions import Ask, AskKey
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.mvcc import Event
from wavetank.model.etcd.watch import CancelNotification, ProgressNotification
from wavetank.model.etcd.watch_actions import OpenWatch, ReceiveWatch
from wavetank.model.interface import Action
from wavetank.model.semantic_types import MemberId
from wavetank.model.stored_names import stored_name
from wavetank.report.model_views.etcd_events import EtcdEventBuilder
from wavetank.report.model_views.raft import (
    LOG_ENTRY_LEGEND,
    member_lane,
    overflow_arrows,
    raft_actor_lanes,
    raft_arrow,
    raft_cards,
    raft_in_flight_arrows,
)
from wavetank.report.model_views.raft import describe_raft_observation as etcd_said

MAX_KEYS_TEXT_LENGTH = 60
"""Maximum number of characters of keys and values that fit in the chart."""


def client_lane(name: str) -> Lane:
    """Return the lane for a client."""
    return Lane(f"client/{name}", name)


def etcd_cards(state: EtcdState) -> tuple[Card, ...]:
    """Return the client cards, then the Raft cards extended with each member's store."""
    clients = tuple(_client_card(state, name) for name in state.clients)
    servers = {member_lane(number): number for number in state.group.members}
    return (
        *clients,
        *(
            evolve(card, facts=(*_server_facts(state, servers[card.lane]), *card.facts))
            if card.lane in servers
            else card
            for card in raft_cards(state.group)
        ),
    )


def _server_facts(state: EtcdState, number: MemberId) -> tuple[Fact, ...]:
    server = state.server(number)
    if server is None:
        return ()
    store = server.store
    keys = " ".join(
        f"{k}={_format_value(kv.value)}@{kv.mod_revision}" for k, kv in store.keys.items()
    )
    brief = f"revision {store.revision}" if len(keys) > MAX_KEYS_TEXT_LENGTH else ""
    facts = [Fact("store", f"revision {store.revision}: {keys or 'empty'}", brief=brief)]
    backend = state.backend(number)
    if backend.consistent_index:
        on_disk = f"revision {backend.store.revision} at index {backend.consistent_index}"
        facts.append(Fact("backend on disk", on_disk))
    waiting = [*server.writes, *server.reads]
    if waiting:
        facts.append(Fact("pending requests", ", ".join(waiting), minor=True))
    return tuple(facts)


def _format_value(value: Any) -> str:
    return value if isinstance(value, str) else stored_name(type(value))


def _client_card(state: EtcdState, name: str) -> Card:
    client = state.clients[name]
    facts = [Fact("pending requests", ", ".join(client.calls) or "none", minor=True)]
    for watch_id, client_watch in client.watches.items():
        facts.append(Fact("last seen revision", str(client_watch.seen)))
        found = state.watch_of(name, watch_id)
        if found is not None:
            watch = found[1]
            key_suffix = f" for {watch.key}" if watch.key else ""
            facts.append(Fact("watches", f"server {client_watch.server}{key_suffix}"))
            if watch.stream:
                facts.append(
                    Fact(
                        "watch stream", " | ".join(_format_watch_response(r) for r in watch.stream)
                    )
                )
    return Card(client_lane(name), tuple(facts))


def _format_watch_response(
    response: ProgressNotification | CancelNotification | tuple[Event, ...],
) -> str:
    if isinstance(response, ProgressNotification):
        return f"progress {response.revision}"
    if isinstance(response, CancelNotification):
        return f"cancelled, compacted at {response.compact_revision}"
    return ", ".join(f"{e.kind} {e.key}@{e.revision}" for e in response)


def etcd_arrow(state: EtcdState, action: Action) -> Arrow | None:
    """Return the arrow for the request, watch response or Raft message that the action carries."""
    if isinstance(action, Ask | OpenWatch):
        label = action.kind().replace("_", " ")
        if isinstance(action, AskKey):
            label = f"{label} {action.key}"
        server = member_lane(action.server)
        return Arrow(client_lane(action.client).identity, server.identity, label, label)
    if isinstance(action, ReceiveWatch):
        server = member_lane(state.clients[action.client].watches[action.watch].server)
        client = client_lane(action.client)
        return Arrow(server.identity, client.identity, "watch response", "watch")
    return raft_arrow(state.group, action)


def etcd_in_flight_arrows(state: EtcdState) -> Iterable[Arrow]:
    """Return an arrow for each Raft message in flight."""
    return raft_in_flight_arrows(state.group)


def etcd_actor_lanes(action: Action) -> tuple[str, ...]:
    """Return the lane IDs of the client and the member involved in the action."""
    client = getattr(action, "client", None)
    client_lanes = (client_lane(client).identity,) if isinstance(client, str) else ()
    return (*client_lanes, *raft_actor_lanes(action))


SCENE = Scene(
    etcd_cards,
    etcd_arrow,
    etcd_in_flight_arrows,
    etcd_actor_lanes,
    etcd_said,
    LOG_ENTRY_LEGEND,
    EtcdEventBuilder(client_lane).of_step,
    lost=overflow_arrows,
)
