"""View of the ``full`` model: the control plane's lanes, followed by etcd's."""

from __future__ import annotations

from collections.abc import Container, Iterable

from wavetank.model.etcd.observed import Executed, Invoked, Returned
from wavetank.model.etcd.requests import (
    DeleteRange,
    Put,
    Range,
    Refused,
    Reply,
    Request,
    Txn,
    TxnReply,
)
from wavetank.model.raft.group.observed import Applied, Committed, Promised
from wavetank.model.world import Action, Observation
from wavetank.model.worlds.full_world import FullWorld
from wavetank.views.etcd import client_lane, etcd_actors, etcd_arrow, etcd_cards
from wavetank.views.kube import describe_kube_observation, kube_actors, kube_arrow, kube_cards
from wavetank.views.objects import object_name
from wavetank.views.raft import LEGEND, raft_in_flight
from wavetank.views.scene import Arrow, Card, Scene


def full_cards(world: FullWorld) -> tuple[Card, ...]:
    """Return the control plane's cards, then etcd's. etcd's clients appear only in the former."""
    clients = {client_lane(name) for name in world.etcd.clients}
    below = (card for card in etcd_cards(world.etcd) if card.lane not in clients)
    return (*kube_cards(world.plane), *below)


def full_arrow(world: FullWorld, action: Action) -> Arrow | None:
    """Return the action's arrow from the control plane view or the etcd view."""
    return kube_arrow(world.plane, action) or etcd_arrow(world.etcd, action)


def full_in_flight(world: FullWorld) -> Iterable[Arrow]:
    """Return an arrow for each Raft message in flight between etcd members."""
    return raft_in_flight(world.etcd.group)


def full_actors(action: Action) -> tuple[str, ...]:
    """Return the IDs of the control plane or etcd lanes involved in the action."""
    return kube_actors(action) or etcd_actors(action)


def describe_full_observation(observation: Observation) -> str:
    """Describe a control plane observation, or an etcd request or response. Hide etcd internals."""
    if isinstance(observation, Promised | Committed | Applied | Executed):
        return ""
    if isinstance(observation, Invoked):
        call = observation.request
        return (
            f"{call.client} {describe_etcd_request(call.request)}, "
            f"through server {observation.server} of etcd"
        )
    if isinstance(observation, Returned):
        return f"etcd answers {observation.request.client}: {_describe_reply(observation.result)}"
    return describe_kube_observation(observation)


def describe_etcd_request(request: Request) -> str:
    """Describe an etcd request: ``writes Pod default/web-1 (create)``."""
    if not isinstance(request, Txn):
        return _describe_operation(request, ())
    absent = {c.key for c in request.compares if c.target.endswith("_revision") and not c.value}
    return ", ".join(_describe_operation(operation, absent) for operation in request.success)


def _describe_operation(request: Request, absent: Container[str]) -> str:
    match request:
        case Put():
            verb = "create" if request.key in absent else "update"
            return f"writes {_put_target(request)} ({verb})"
        case DeleteRange():
            return f"deletes {_short_key(request.key)}"
        case Range():
            return f"reads {_short_key(request.key)}"
    return request.sentence()


def _put_target(put: Put) -> str:
    return object_name(put.value) if hasattr(put.value, "metadata") else _short_key(put.key)


def _short_key(key: str) -> str:
    return key.removeprefix("/registry/")


def _describe_reply(reply: Reply) -> str:
    match reply:
        case Refused():
            return reply.error
        case TxnReply(succeeded=False):
            return f"it has changed in between, nothing is written (revision {reply.revision})"
    return f"done, revision {reply.revision}"


SCENE = Scene(
    full_cards, full_arrow, full_in_flight, full_actors, describe_full_observation, LEGEND
)
