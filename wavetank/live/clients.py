"""Clients that write, read, and compare and set; all that they ask and hear is written down.

Each key is one register. A client that is not answered does not know whether it was done, and goes
on as another process, as in Jepsen's histories.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from random import Random
from threading import Event as Flag

from attrs import astuple, field, frozen

from wavetank.live.notes import Notes
from wavetank.model.etcd.requests import (
    Compare,
    Put,
    PutReply,
    Range,
    RangeReply,
    Refused,
    Reply,
    Request,
    Txn,
    TxnReply,
)
from wavetank.real_etcd.client import Client, ServerGone

ANSWER_MOST = 1.5
"""Seconds that a client waits for an answer."""

DOWN = 0.2
"""Seconds that a client waits whose member does not answer at all."""

KEYS_EVERY = 2.0
"""Seconds after which other keys are taken, so that the history of each stays short."""


_SLOW = (Compare("r", "version", -1, ">", "s"),) * 120
"""Conditions that always hold, and take a member long to look at."""


@frozen
class Asker:
    """A client of one member. ``starts``: tells how often that was started.

    ``is_local``: its reads are of that member's own store, and taken for linearizable all the same.
    ``is_slow``: its writes take members long to apply.
    """

    name: str
    member: str
    address: str
    random: Random = field(eq=False)
    notes: Notes = field(eq=False)
    starts: Callable[[], int] = field(eq=False)
    is_local: bool = False
    is_slow: bool = False

    def work(self, over: Flag, keys: int, pace: float) -> None:
        """Ask until it is ``over``, about ``keys`` keys at a time, one request each ``pace`` s."""
        client, life, held = Client(self.address, ANSWER_MOST), 0, dict[str, str | None]()
        began = time.monotonic()
        while not over.is_set():
            turn = int((time.monotonic() - began) / KEYS_EVERY)
            key = f"r{turn}-{self.random.randrange(keys)}"
            process = f"{self.name}.{life}"
            life += not self._one(client, process, key, held)
            over.wait(self.random.uniform(0, 2 * pace))
        client.close()

    def _one(self, client: Client, process: str, key: str, held: dict[str, str | None]) -> bool:
        """One request; False when nobody knows what has become of it."""
        f = self.random.choices(("write", "read", "cas", "serializable"), (4, 4, 3, 2))[0]
        if f == "serializable":
            self._read_locally(client, key)
            return True
        if f == "cas" and held.get(key) is None:
            f = "read"
        if f == "read":
            return self._read(client, process, key, held)
        new, old = self.notes.fresh(), held.get(key)
        asked = [old, new] if f == "cas" else new
        put = Put(key, new)
        compares = _SLOW * self.is_slow + (Compare(key, "value", old),) * (f == "cas")
        request: Request = Txn(compares, (put,)) if compares else put
        self.notes.note(process, "invoke", f, key, asked)
        reply = answer_of(client, request)
        if reply is None:
            self.notes.note(process, "info", f, key, asked)
            return False
        done = not isinstance(reply, TxnReply) or reply.succeeded
        self.notes.note(process, "ok" if done else "fail", f, key, asked)
        if done:
            held[key] = new
            assert isinstance(reply, TxnReply | PutReply)
            self.notes.tell(self.name, "written", key=key, value=new, revision=reply.revision)
        else:
            held.pop(key, None)
        return True

    def _read(self, client: Client, process: str, key: str, held: dict[str, str | None]) -> bool:
        self.notes.note(process, "invoke", "read", key)
        reply = answer_of(client, Range(key, serializable=self.is_local))
        if not isinstance(reply, RangeReply):
            self.notes.note(process, "fail", "read", key)
            return True
        value = reply.kvs[0].value if reply.kvs else None
        self.notes.note(process, "ok", "read", key, value)
        self._found(key, reply, 0)
        held[key] = value
        return True

    def _read_locally(self, client: Client, key: str) -> None:
        since = self.starts()
        reply = answer_of(client, Range(key, serializable=True))
        if isinstance(reply, RangeReply) and since == self.starts():
            self._found(key, reply, since)

    def _found(self, key: str, reply: RangeReply, start: int) -> None:
        """``start``: for a local read, how often the member had been started; else 0."""
        kvs = [astuple(kv) for kv in reply.kvs]
        self.notes.tell(
            self.name,
            "found",
            key=key,
            kvs=kvs,
            revision=reply.revision,
            member=self.member,
            start=start,
        )


def answer_of(client: Client, request: Request) -> Reply | None:
    """The answer; None when there is none, or one that leaves open whether it was done."""
    try:
        reply, _ = client.ask(request)
    except ServerGone:
        time.sleep(DOWN)
        return None
    return None if isinstance(reply, Refused) else reply
