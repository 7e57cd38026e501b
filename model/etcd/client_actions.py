"""What clients of etcd ask for, as actions with their rules (etcd ``api/etcdserverpb/rpc.proto``).

Rules of this file: a client may stop waiting: then the outcome is unknown, and it may send the same
again. Values are unique in a run, so a read tells which write
it has seen.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import product

from attrs import frozen

from wavetank.model.etcd import requests
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.client import Client
from wavetank.model.etcd.cluster import EtcdWorld, give_up, send
from wavetank.model.etcd.quiet import Replicate, is_quiet
from wavetank.model.etcd.requests import Compare, DeleteRange, Range, Request, Txn, prefixed
from wavetank.model.etcd.wishes import WISHES, About
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.node import NONE
from wavetank.model.sorts import MemberId, Revision
from wavetank.model.world import Action, Rule, Schedule, Steps, Transition

Moved = Transition[EtcdWorld]
ALL = ""
"""The prefix of every key."""

KEPT_CALL = "k"
"""How the ids of calls begin whose answers their client keeps."""

BEHIND = (0, 1, 2)
EXPECTED = (0, 2, 3, 4)


@frozen
class OfClient(Action):
    """An action of one client.

    ``client``: its name.
    """

    client: str


@frozen
class Ask(OfClient):
    """A client sends a request to ``server``."""

    server: MemberId

    def sentence(self) -> str:
        return f"{self.client} sends {self.kind().replace('_', ' ')} to server {self.server}"


@frozen
class AskKey(Ask):
    """A client sends a request about ``key`` to ``server``."""

    key: str

    def sentence(self) -> str:
        words = self.kind().replace("_", " ")
        return f"{self.client} sends {words} {self.key} to server {self.server}"


@frozen
class Put(AskKey):
    """Write a value that is used nowhere else."""


@frozen
class Get(AskKey):
    """A linearizable read of one key."""


@frozen
class Delete(AskKey):
    """Delete the key."""


@frozen
class CompareAndSet(AskKey):
    """Write the key if its mod_revision is still ``expected`` (0: if there is no such key)."""

    expected: Revision = 0

    def sentence(self) -> str:
        condition = f"mod_revision {self.expected}" if self.expected else "absent"
        return f"{self.client} asks server {self.server} to write {self.key} if it is {condition}"


@frozen
class List(Ask):
    """A linearizable range over all keys."""


@frozen
class PutAll(Ask):
    """One transaction that writes every key."""


@frozen
class DeleteAll(Ask):
    """One range delete of every key."""


@frozen
class ReadLocally(Ask):
    """A serializable range over all keys: from the store of this server, however old."""


@frozen
class Compact(Ask):
    """Drop the history up to ``behind`` revisions before the one that the server is at."""

    behind: int = 0


@frozen
class Retry(Ask):
    """A client that gave up on a write sends the same again."""


@frozen
class AskFor(Ask):
    """A client asks for something special.

    ``wish``: what, one of ``WISHES``.
    """

    wish: str

    def sentence(self) -> str:
        return f"{self.client} asks server {self.server} for {self.wish}"


@frozen
class AskForAll(Ask):
    """A client goes through ``WISHES``, from ``wish`` on and round, with nothing in between.

    ``backwards``: so that each wish meets other keys than those that its forerunners leave.
    """

    wish: str
    backwards: bool = False

    def sentence(self) -> str:
        others = "all else, backwards" if self.backwards else "all else"
        return f"{self.client} asks server {self.server} for {self.wish}, then for {others}"


@frozen
class GiveUp(OfClient):
    """A client stops waiting for an answer."""

    def sentence(self) -> str:
        return f"{self.client} stops waiting"


def cannot_ask(world: EtcdWorld, action: Ask) -> str | None:
    """Why the client cannot send, or why it would be in vain; None when it can."""
    waits = world.clients[action.client].calls
    if len(waits) >= world.config.at_once:
        return f"{action.client} waits for {', '.join(waits)}"
    if world.asked >= world.config.requests:
        return f"the run is bounded to {world.config.requests} requests"
    node = world.group.node(action.server)
    if node is None:
        return f"server {action.server} is down"
    if isinstance(action, ReadLocally):
        server = world.server(action.server)
        written = server is not None and server.store.revision > 1
        return None if written else f"server {action.server} has nothing yet"
    return None if node.leader != NONE else f"server {action.server} knows no leader"


def _cannot_compact(world: EtcdWorld, action: Compact) -> str | None:
    server = world.server(action.server)
    if server is not None and server.store.revision - action.behind <= 1:
        return "there is no such revision"
    return cannot_ask(world, action)


def _cannot_retry(world: EtcdWorld, action: Retry) -> str | None:
    if world.clients[action.client].gave_up is None:
        return f"{action.client} has not given up on any write"
    return cannot_ask(world, action)


def request_of(world: EtcdWorld, action: Ask, value: str) -> Request:
    """What the action asks; ``value`` is what it writes."""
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
    """A call with the next id. Its client forgets what it was told before, but what ``is_kept``."""
    client = world.clients[action.client]
    kept = {each: reply for each, reply in client.answers.items() if each.startswith(KEPT_CALL)}
    client = evolve(client, answers=FrozenMap(kept))
    user = action.client if "auth" in world.config.operator.subjects else ""
    call_id = f"{KEPT_CALL if is_kept else 'q'}{world.asked + 1}"
    call = Call(call_id, action.client, request, retry_of, user)
    return send(world.with_client(action.client, client), call, action.server)


def ask(world: EtcdWorld, action: Ask) -> Moved:
    """Send what the action says."""
    return send_next(world, action, request_of(world, action, f"v{world.asked + 1}"))


def compact(world: EtcdWorld, action: Compact) -> Moved:
    server = world.server(action.server)
    assert server is not None
    return send_next(world, action, requests.Compact(server.store.revision - action.behind))


def ask_for(world: EtcdWorld, action: AskFor) -> Moved:
    """A wish, about the first and the last of the keys."""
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
    """The same request, as a call of its own: etcd does not tell them apart."""
    client = world.clients[action.client]
    first = client.gave_up
    assert first is not None
    world = world.with_client(action.client, evolve(client, gave_up=None))
    return send_next(world, action, first.request, first.retry_of or first.id)


def oldest_call(client: Client) -> Call | None:
    """The call that the client has waited for longest; None when it waits for nothing."""
    return min(client.calls.values(), key=lambda call: int(call.id[1:]), default=None)


def _cannot_give_up(world: EtcdWorld, action: GiveUp) -> str | None:
    return None if world.clients[action.client].calls else f"{action.client} waits for nothing"


def stop_waiting(world: EtcdWorld, action: GiveUp) -> Moved:
    """For the oldest of its calls."""
    oldest = oldest_call(world.clients[action.client])
    assert oldest is not None
    return give_up(world, action.client, oldest.id)


Domains = tuple[Sequence[object], ...]
_Rule = Rule[EtcdWorld]


def clients_of(world: EtcdWorld) -> Domains:
    """The clients, in order of their names."""
    return (tuple(world.clients),)


def _servers(world: EtcdWorld) -> Domains:
    return (tuple(world.clients), world.group.ids)


def _keys(world: EtcdWorld) -> Domains:
    return (tuple(world.clients), world.group.ids, world.config.keys)


def _may_ask(world: EtcdWorld) -> Iterator[tuple[str, MemberId]]:
    """(client, server) of whom can ask whom, without looking at what."""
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
    """A rule for what clients ask; who can ask whom is found before what is tried."""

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
"""What clients ask for; the requests of a run are bounded."""

ASK_FOR_ALL: Schedule[EtcdWorld] = Schedule(
    AskForAll,
    _ask_for_all,
    lambda world: (*_servers(world), tuple(WISHES), (False, True)),
    cannot_ask,
    weight=24,
    allowed=lambda world: world.config.requests >= 2 * len(WISHES),
)
"""Only where a run has requests enough."""
