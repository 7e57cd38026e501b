"""The actions of a test's own clients, which send any request and watch any keys.

Only the test's code chooses them, so they have no domains and no limit. A configuration with
``own_clients`` has no built-in client. Like etcd's Go client (``client/v3/watch.go``), an own
client buffers its watch responses, and resumes a watch whose server has gone down.
"""

from __future__ import annotations

from wavetank.model.etcd.auth import ROOT_ROLE
from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.client_actions import Ask
from wavetank.model.etcd.cluster import EtcdConfig, EtcdState, EtcdTransition, send_call_to_server
from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseKeepAlive,
    LeaseLeases,
    LeaseRevoke,
    LeaseTimeToLive,
)
from wavetank.model.etcd.requests import (
    COMPARE_OPERATORS,
    COMPARE_TARGETS,
    SORT_ORDERS,
    SORT_TARGETS,
    Compact,
    Compare,
    Operation,
    Put,
    Range,
    Txn,
)
from wavetank.model.etcd.watch_actions import OfWatch
from wavetank.model.etcd.watch_stream import WatchCreate
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Rule, Transition
from wavetank.model.values import frozen

OWN_CALL_PREFIX = "t"
"""Id prefix of a test's own calls, which follow none of the built-in clients' conventions."""

OwnRequest = (
    Operation | Compact | LeaseGrant | LeaseRevoke | LeaseKeepAlive | LeaseTimeToLive | LeaseLeases
)
"""A request of the KV or Lease API."""


@frozen
class SendOwnRequest(Ask):
    """A test's own client sends ``request``."""

    CEDES_NAME = True

    request: OwnRequest

    def _request(self) -> str:
        noun = "a Txn" if isinstance(self.request, Txn) else "a request"
        return f"{noun}: {self.request.sentence() or 'do nothing'}"


@frozen
class OpenOwnWatch(Ask):
    """A test's own client opens the watch ``request``, and gives it the id ``watch``."""

    CEDES_NAME = True

    watch: str
    request: WatchCreate

    def _request(self) -> str:
        return f"a request: {self.request.sentence()}"


@frozen
class CancelOwnWatch(OfWatch):
    """A test's own client cancels a watch."""

    CEDES_NAME = True

    def sentence(self) -> str:
        return f"{self.client} cancels its watch {self.watch}"


def with_own_clients(config: EtcdConfig, asked: int = 0, watched: int = 0) -> EtcdConfig:
    """Return the configuration in which the built-in clients stop after these calls and watches."""
    servers = evolve(config.servers, counts_leases=True)
    return evolve(config, own_clients=True, requests=asked, watches=watched, servers=servers)


def why_malformed(request: OwnRequest | Compare | WatchCreate) -> str | None:
    """Return why gRPC could not carry a request whose fields have their declared types, or None."""
    choices: dict[str, tuple[str, ...]] = {}
    match request:
        case Txn():
            parts = (*request.compares, *request.success, *request.failure)
            return next(filter(None, map(why_malformed, parts)), None)
        case Put(value=value) | Compare(target="value", value=value) if type(value) is not str:
            return f"the value of key {request.key}: expected a string, found {value!r:.60}"
        case Compare(target=target, value=value):
            if target in COMPARE_TARGETS and target != "value" and type(value) is not int:
                return f"{target} of key {request.key}: expected a number, found {value!r:.60}"
            choices = {"target": COMPARE_TARGETS, "relation": COMPARE_OPERATORS}
        case Range():
            choices = {"order": SORT_ORDERS, "sorted_by": SORT_TARGETS}
        case WatchCreate() if not set(request.filters) <= {"put", "delete"}:
            return f"filters: expected 'put' or 'delete', found {request.filters!r:.60}"
    for name, known in choices.items():
        if (found := getattr(request, name)) not in known:
            return f"{name}: expected one of {', '.join(map(repr, known))}, found {found!r:.60}"
    return None


def _why_not_send(state: EtcdState, action: SendOwnRequest | OpenOwnWatch) -> str | None:
    if action.server not in state.group.ids or state.server(action.server) is None:
        return f"server {action.server} is down"
    return why_malformed(action.request)


def next_own_call_id(state: EtcdState) -> str:
    """Return the id that the next call of an own client gets."""
    return f"{OWN_CALL_PREFIX}{state.asked + 1}"


def _send(state: EtcdState, action: SendOwnRequest) -> EtcdTransition:
    """Send the call as root, and discard the client's earlier responses."""
    client = evolve(state.client(action.client), answers=FrozenMap())
    call = InFlightCall(next_own_call_id(state), action.client, action.request, user=ROOT_ROLE)
    return send_call_to_server(state.with_client(action.client, client), call, action.server)


def _open_watch(state: EtcdState, action: OpenOwnWatch) -> EtcdTransition:
    request = action.request
    start = request.start_revision or state.running_server(action.server).store.revision + 1
    earlier = state.client(action.client).watches.get(action.watch)
    opened = state.open_watch(
        action.client,
        action.watch,
        request.key,
        start - 1,
        action.server,
        *request.filters,
        range_end=request.range_end,
    )
    subscription = evolve(
        opened.state.client(action.client).watches[action.watch],
        request=request,
        received=earlier.received if earlier else (),
    )
    state = opened.state.with_subscription(action.client, action.watch, subscription)
    return Transition(state, opened.observed)


def _cancel_watch(state: EtcdState, action: CancelOwnWatch) -> EtcdTransition:
    return Transition(state.close_watch(action.client, action.watch))


def _has_own_clients(state: EtcdState) -> bool:
    return state.config.own_clients


OWN_CLIENT_RULES: tuple[Rule[EtcdState], ...] = (
    Rule(SendOwnRequest, _send, lambda state: ((),) * 3, _why_not_send, allowed=_has_own_clients),
    Rule(
        OpenOwnWatch, _open_watch, lambda state: ((),) * 4, _why_not_send, allowed=_has_own_clients
    ),
    Rule(CancelOwnWatch, _cancel_watch, lambda state: ((),) * 2, allowed=_has_own_clients),
)
"""The rules for the user's own etcd clients. Their domains are empty, so no driver draws them."""
