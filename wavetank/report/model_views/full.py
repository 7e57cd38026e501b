"""View of the ``full`` model: the control plane's lanes, followed by etcd's."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator

from attrs import evolve

from wavetank.core.scene import Arrow, Card, Event, Fate, MessageKind, Scene
from wavetank.model.assembled.etcd_clock import CountTick, RunEtcd
from wavetank.model.assembled.full_state import FullState
from wavetank.model.cluster.etcd_backups import RestoreSnapshot, SaveSnapshot
from wavetank.model.cluster.etcdctl import EtcdctlCommand
from wavetank.model.cluster.replicated_etcd import ETCDCTL_CLIENT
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
from wavetank.model.interface import Action, Observation, Transition
from wavetank.model.raft.group.observed import Applied, Committed, Overflowed, Promised
from wavetank.report.model_views.etcd import client_lane, etcd_actor_lanes, etcd_arrow, etcd_cards
from wavetank.report.model_views.etcd_events import EtcdEventBuilder
from wavetank.report.model_views.kube import (
    describe_kube_observation,
    kube_actor_lanes,
    kube_arrow,
    kube_cards,
)
from wavetank.report.model_views.kube_events import (
    kube_events,
    request_flow_id,
    request_object_names,
)
from wavetank.report.model_views.kube_lanes import CONTROL_PLANE_LANE, USERS_LANE, server_lane
from wavetank.report.model_views.objects import object_name, without_default_namespace
from wavetank.report.model_views.raft import (
    LOG_ENTRY_LEGEND,
    member_lane,
    overflow_arrows,
    raft_in_flight_arrows,
)


def full_cards(state: FullState) -> tuple[Card, ...]:
    """Return the control plane's cards, then etcd's. etcd's clients appear only in the former."""
    clients = {client_lane(name) for name in state.etcd.clients}
    storage_cards = (card for card in etcd_cards(state.etcd) if card.lane not in clients)
    return (*kube_cards(state.plane), *storage_cards)


def full_arrow(state: FullState, action: Action) -> Arrow | None:
    """Return the action's arrow from the control plane view or the etcd view."""
    return kube_arrow(state.plane, action) or etcd_arrow(state.etcd, action)


def full_in_flight_arrows(state: FullState) -> Iterable[Arrow]:
    """Return an arrow for each Raft message in flight between etcd members."""
    return raft_in_flight_arrows(state.etcd.group)


def full_actor_lanes(action: Action) -> tuple[str, ...]:
    """Return the IDs of the control plane or etcd lanes involved in the action."""
    if isinstance(action, EtcdctlCommand | SaveSnapshot | RestoreSnapshot):
        return (USERS_LANE.identity,)
    if isinstance(action, RunEtcd | CountTick):
        return (CONTROL_PLANE_LANE.identity,)
    return kube_actor_lanes(action) or etcd_actor_lanes(action)


def describe_full_observation(observation: Observation) -> str:
    """Describe a control plane observation, or an etcd request or response. Hide etcd internals."""
    if isinstance(observation, Promised | Committed | Applied | Executed | Overflowed):
        return ""
    if isinstance(observation, Invoked):
        call = observation.request
        return (
            f"{call.client} {describe_etcd_request(call.request)}, "
            f"via etcd member {observation.server}"
        )
    if isinstance(observation, Returned):
        return (
            f"etcd responds to {observation.request.client}: {_describe_reply(observation.result)}"
        )
    return describe_kube_observation(observation)


def describe_etcd_request(request: Request) -> str:
    """Describe an etcd request: ``writes Pod default/web-1 (create)``."""
    if not isinstance(request, Txn):
        return _describe_operation(request, ())
    # A comparison with revision 0 tests that the key does not exist.
    absent = {c.key for c in request.compares if c.target.endswith("_revision") and not c.value}
    return ", ".join(_describe_operation(operation, absent) for operation in request.success)


def _describe_operation(request: Request, absent: Container[str]) -> str:
    match request:
        case Put():
            verb = "create" if request.key in absent else "update"
            return f"writes {_describe_put_target(request)} ({verb})"
        case DeleteRange():
            return f"deletes {_strip_registry_prefix(request.key)}"
        case Range():
            return f"reads {_strip_registry_prefix(request.key)}"
    return request.sentence()


def _describe_put_target(put: Put) -> str:
    return (
        object_name(put.value)
        if hasattr(put.value, "metadata")
        else _strip_registry_prefix(put.key)
    )


def _strip_registry_prefix(key: str) -> str:
    return key.removeprefix("/registry/")


def _describe_reply(reply: Reply) -> str:
    match reply:
        case Refused():
            return reply.error
        case TxnReply(succeeded=False):
            return f"compare failed, nothing written (revision {reply.revision})"
    return f"OK, revision {reply.revision}"


_ETCD_EVENTS = EtcdEventBuilder(
    lambda client: USERS_LANE if client == ETCDCTL_CLIENT else server_lane(client),
    lambda request: without_default_namespace(describe_etcd_request(request)),
    _describe_reply,
)

_ETCD_AND_RAFT_MODULES = ("wavetank.model.etcd.", "wavetank.model.raft.")


def full_events(
    model_state: FullState, action: Action, done: Transition[FullState]
) -> Iterator[Event]:
    """Yield the events of the control plane and of etcd, linked so that a write can be followed."""
    etcd_observed = tuple(
        o for o in done.observed if type(o).__module__.startswith(_ETCD_AND_RAFT_MODULES)
    )
    kube_observed = tuple(
        o for o in done.observed if not type(o).__module__.startswith(_ETCD_AND_RAFT_MODULES)
    )
    plane = done.state.plane
    applied = next((each for each in etcd_observed if isinstance(each, Executed)), None)
    writer = "" if applied is None else member_lane(applied.server).identity
    kube = list(kube_events(model_state.plane, action, Transition(plane, kube_observed), writer))
    requests = [e for e in kube if isinstance(e, Arrow) and e.traffic is MessageKind.REQUEST]
    yield from requests
    requests_by_call = {
        handling.call: (process, handling.request)
        for state in (model_state.plane, plane)
        for server in state.servers.values()
        for (process, _), handling in server.handling.items()
    }
    etcd = []
    for event in _ETCD_EVENTS.of_step(
        model_state.etcd, action, Transition(done.state.etcd, etcd_observed)
    ):
        if event.flows and event.flows[0] in requests_by_call:
            process, request = requests_by_call[event.flows[0]]
            event = evolve(event, about=request_object_names(request))
            if isinstance(event, Arrow) and event.traffic is MessageKind.REQUEST:
                event = evolve(event, flows=(request_flow_id(process, request), *event.flows))
        is_routine = isinstance(event, Arrow) and event.fate is Fate.DELIVERED
        etcd.append(evolve(event, minor=True) if is_routine else event)
    responses = [e for e in etcd if isinstance(e, Arrow) and e.traffic is MessageKind.RESPONSE]
    yield from (event for event in etcd if event not in responses)
    yield from (event for event in kube if event not in requests)
    yield from responses


SCENE = Scene(
    full_cards,
    full_arrow,
    full_in_flight_arrows,
    full_actor_lanes,
    describe_full_observation,
    LOG_ENTRY_LEGEND,
    full_events,
    lambda state: state.plane,
    overflow_arrows,
)
