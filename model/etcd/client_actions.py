"""Client request actions and their rules (etcd ``api/etcdserverpb/rpc.proto``).

A client may stop waiting for a response. The outcome is then unknown, and the client may retry the
request. Values are unique within a run, so a read identifies the write that it observed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import product

from wavetank.model.etcd import requests
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.client import Client
from wavetank.model.etcd.cluster import EtcdWorld, give_up, send
from wavetank.model.etcd.predefined_requests import DESCRIPTIONS, WISHES, About
from wavetank.model.etcd.quiescence import Replicate, is_quiet
from wavetank.model.etcd.requests import Compare, DeleteRange, Range, Request, Txn, prefixed
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Rule, Schedule, Steps, Transition
from wavetank.model.raft.node import NONE
from wavetank.model.semantic_types import MemberId, Revision
from wavetank.model.values import frozen

Moved = Transition[EtcdWorld]
ALL = ""
"""The prefix that matches every key."""

KEPT_CALL = "k"
"""Id prefix of the calls whose responses the client keeps."""

BEHIND = (0, 1, 2)
EXPECTED = (0, 2, 3, 4)


@frozen
class OfClient(Action):
    """An action of one client.

    ``client``: the client's name.
    """

    client: str


@frozen
class Ask(OfClient):
    """A client sends a request to ``server``."""

    server: MemberId

    def sentence(self) -> str:
        return f"{self.client} sends server {self.server} {self._request()}"

    def _request(self) -> str:
        """Describe the request as a noun phrase."""
        return self.kind().replace("_", " ")


@frozen
class AskKey(Ask):
    """A client sends a request for ``key`` to ``server``."""

    key: str

    def _request(self) -> str:
        return f"a {super()._request()} of key {self.key}"


@frozen
class Put(AskKey):
    """A write of a value that is unique within the run."""


@frozen
class Get(AskKey):
    """A linearizable read of one key."""


@frozen
class Delete(AskKey):
    """A delete of one key."""


@frozen
class CompareAndSet(AskKey):
    """A write that succeeds only if the key's mod_revision is ``expected`` (0: key absent)."""

    expected: Revision = 0

    def sentence(self) -> str:
        condition = f"its mod_revision is {self.expected}" if self.expected else "it does not exist"
        return f"{self.client} sends server {self.server} a Txn that puts {self.key} if {condition}"


@frozen
class List(Ask):
    """A linearizable range read of all keys."""

    def _request(self) -> str:
        return "a linearizable range read of all keys"


@frozen
class PutAll(Ask):
    """A transaction that writes every key."""

    def _request(self) -> str:
        return "a Txn that puts every key"


@frozen
class DeleteAll(Ask):
    """A range delete of all keys."""

    def _request(self) -> str:
        return "a range delete of all keys"


@frozen
class ReadLocally(Ask):
    """A serializable range read of all keys, from this server's possibly stale store."""

    def _request(self) -> str:
        return "a serializable range read of all keys"


@frozen
class Compact(Ask):
    """A compaction at ``behind`` revisions before the server's current revision."""

    behind: int = 0

    def _request(self) -> str:
        return (
            f"a compaction at the current revision{f' minus {self.behind}' if self.behind else ''}"
        )


@frozen
class Retry(Ask):
    """A client resends a write that it stopped waiting for."""

    def _request(self) -> str:
        return "a retry of its timed-out write"


@frozen
class AskFor(Ask):
    """A client sends one of the predefined special requests.

    ``wish``: the request's name, a key of ``WISHES``.
    """

    wish: str

    def _request(self) -> str:
        return DESCRIPTIONS.get(self.wish, self.wish)


@frozen
class AskForAll(Ask):
    """A client sends every request in ``WISHES`` in a row, starting at ``wish`` and wrapping.

    ``backwards``: reverse the order, so that each request runs against different key states.
    """

    wish: str
    backwards: bool = False

    def sentence(self) -> str:
        first = AskFor(self.client, self.server, self.wish).sentence()
        order = " in reverse order" if self.backwards else ""
        return f"{first}, then every other predefined request{order}"


@frozen
class GiveUp(OfClient):
    """A client stops waiting for a response."""

    def sentence(self) -> str:
        return f"{self.client} times out waiting for a response"


def cannot_ask(world: EtcdWorld, action: Ask) -> str | None:
    """Return why the client cannot send a request or it would be useless, or None if it can."""
    waits = world.clients[action.client].calls
    if len(waits) >= world.config.at_once:
        return f"{action.client} is still waiting for a response to {', '.join(waits)}"
    if world.asked >= world.config.requests:
        return f"the run has reached its limit (requests={world.config.requests})"
    node = world.group.node(action.server)
    if node is None:
        return f"server {action.server} is down"
    if isinstance(action, ReadLocally):
        server = world.server(action.server)
        written = server is not None and server.store.revision > 1
        return None if written else f"server {action.server} has not applied any write yet"
    return None if node.leader != NONE else f"server {action.server} has no leader"


def _cannot_compact(world: EtcdWorld, action: Compact) -> str | None:
    server = world.server(action.server)
    if server is not None and server.store.revision - action.behind <= 1:
        return "the revision to compact does not exist"
    return cannot_ask(world, action)


def _cannot_retry(world: EtcdWorld, action: Retry) -> str | None:
    if world.clients[action.client].gave_up is None:
        return f"{action.client} has no timed-out write to retry"
    return cannot_ask(world, action)


def request_of(world: EtcdWorld, action: Ask, value: str) -> Request:
    """Build the action's request; ``value`` is the value to write."""
    match action:
        case Put():
            return requests.Put(action.key, value)
        case Get():
            return Range(action.key)
        case Delete():
            return DeleteRange(action.key)
        case CompareAndSet():
            compare = Compare(action.key, "mod_revision", action.expected)
            return Txn((compare,), (requests.Put(action.key, value),), (Range(action.key),))
        case PutAll():
            return Txn(success=tuple(requests.Put(key, value) for key in world.config.keys))
        case DeleteAll():
            return DeleteRange(*prefixed(ALL))
        case _:
            return Range(*prefixed(ALL), serializable=isinstance(action, ReadLocally))


def send_next(
    world: EtcdWorld, action: Ask, request: Request, retry_of: str = "", *, is_kept: bool = False
) -> Moved:
    """Send a call with the next id, and discard the client's earlier responses.

    The response to a call sent with ``is_kept`` is exempt from that discarding.
    """
    client = world.clients[action.client]
    kept = {each: reply for each, reply in client.answers.items() if each.startswith(KEPT_CALL)}
    client = evolve(client, answers=FrozenMap(kept))
    user = action.client if "auth" in world.config.operator.subjects else ""
    call_id = f"{KEPT_CALL if is_kept else 'q'}{world.asked + 1}"
    call = Call(call_id, action.client, request, retry_of, user)
    return send(world.with_client(action.client, client), call, action.server)


def ask(world: EtcdWorld, action: Ask) -> Moved:
    """Send the action's request."""
    return send_next(world, action, request_of(world, action, f"v{world.asked + 1}"))


def compact(world: EtcdWorld, action: Compact) -> Moved:
    server = world.server(action.server)
    assert server is not None
    return send_next(world, action, requests.Compact(server.store.revision - action.behind))


def ask_for(world: EtcdWorld, action: AskFor) -> Moved:
    """Send a request from ``WISHES``, built for the first and last configured keys."""
    server, keys = world.server(action.server), world.config.keys
    assert server is not None
    about = About(keys[0], keys[-1], f"v{world.asked + 1}", server.store.revision)
    return send_next(world, action, WISHES[action.wish](about))


def _ask_for_all(world: EtcdWorld, action: AskForAll) -> Steps[EtcdWorld]:
    wishes = tuple(WISHES)[:: -1 if action.backwards else 1]
    first = wishes.index(action.wish)
    for wish in (*wishes[first:], *wishes[:first]):
        if cannot_ask(world, action) is not None:
            return
        world = yield AskFor(action.client, action.server, wish)
        if not is_quiet(world):
            world = yield Replicate()


def retry(world: EtcdWorld, action: Retry) -> Moved:
    """Resend the abandoned request as a new call; etcd does not deduplicate it."""
    client = world.clients[action.client]
    first = client.gave_up
    assert first is not None
    world = world.with_client(action.client, evolve(client, gave_up=None))
    return send_next(world, action, first.request, first.retry_of or first.id)


def oldest_call(client: Client) -> Call | None:
    """Return the client's oldest pending call, or None if there is none."""
    return min(client.calls.values(), key=lambda call: int(call.id[1:]), default=None)


def _cannot_give_up(world: EtcdWorld, action: GiveUp) -> str | None:
    return None if world.clients[action.client].calls else f"{action.client} has no pending request"


def stop_waiting(world: EtcdWorld, action: GiveUp) -> Moved:
    """Give up on the client's oldest pending call."""
    oldest = oldest_call(world.clients[action.client])
    assert oldest is not None
    return give_up(world, action.client, oldest.id)


Domains = tuple[Sequence[object], ...]
_Rule = Rule[EtcdWorld]


def clients_of(world: EtcdWorld) -> Domains:
    """Return the parameter domain of a client action: the client names, sorted."""
    return (tuple(world.clients),)


def _servers(world: EtcdWorld) -> Domains:
    return (tuple(world.clients), world.group.ids)


def _keys(world: EtcdWorld) -> Domains:
    return (tuple(world.clients), world.group.ids, world.config.keys)


def _may_ask(world: EtcdWorld) -> Iterator[tuple[str, MemberId]]:
    """Yield the (client, server) pairs between which a request can be sent."""
    if world.asked < world.config.requests:
        servers = [
            server
            for server in world.group.ids
            if (node := world.group.node(server)) is not None and node.leader != NONE
        ]
        for name, client in world.clients.items():
            if len(client.calls) < world.config.at_once:
                yield from ((name, server) for server in servers)


def _asking(action: type[Ask], domains: Callable[[EtcdWorld], Domains], weight: int) -> _Rule:
    """Build a client request rule that enumerates usable client-server pairs first."""

    def there(world: EtcdWorld) -> Iterator[Action]:
        _, _, *others = domains(world)
        for client, server in _may_ask(world):
            for values in product(*others):
                yield action(client, server, *values)

    return Rule(action, ask, domains, cannot_ask, weight=weight, candidates=there)


def _unless_used_up(world: EtcdWorld) -> tuple[Action, ...] | None:
    return None if world.asked < world.config.requests else ()


CLIENT_RULES: tuple[_Rule, ...] = (
    _asking(Put, _keys, weight=8),
    _asking(Get, _keys, weight=6),
    _asking(List, _servers, weight=2),
    _asking(Delete, _keys, weight=4),
    _asking(DeleteAll, _servers, weight=1),
    _asking(PutAll, _servers, weight=2),
    _asking(CompareAndSet, lambda world: (*_keys(world), EXPECTED), weight=4),
    Rule(
        Compact,
        compact,
        lambda world: (*_servers(world), BEHIND),
        _cannot_compact,
        weight=3,
        candidates=_unless_used_up,
    ),
    Rule(
        AskFor,
        ask_for,
        lambda world: (*_servers(world), tuple(WISHES)),
        cannot_ask,
        weight=14,
        candidates=_unless_used_up,
    ),
    Rule(ReadLocally, ask, _servers, cannot_ask, weight=1, candidates=_unless_used_up),
    Rule(GiveUp, stop_waiting, clients_of, _cannot_give_up, weight=1),
    Rule(Retry, retry, _servers, _cannot_retry, weight=1, candidates=_unless_used_up),
)
"""Rules for client requests. The number of requests per run is bounded."""

ASK_FOR_ALL: Schedule[EtcdWorld] = Schedule(
    AskForAll,
    _ask_for_all,
    lambda world: (*_servers(world), tuple(WISHES), (False, True)),
    cannot_ask,
    weight=24,
    allowed=lambda world: world.config.requests >= 2 * len(WISHES),
)
"""The schedule for :class:`AskForAll`, enabled only if the run's request limit is high enough."""
