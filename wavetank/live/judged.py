"""What etcd promises, asked of the history of a real cluster.

Rules of this file: lines become the model's observations, and the model's own invariants are asked.
What was written, and in which order, is what the member with the most changes has in the end; the
specification makes revisions, versions and prev_kv of that anew.
"""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.histories.jepsen import drawn, history_of, text_of
from wavetank.invariants.etcd import answers, watches
from wavetank.invariants.etcd.lease_times import LeaseTimes
from wavetank.invariants.etcd.specification import KeySpace
from wavetank.invariants.histories.conflict import conflict
from wavetank.invariants.histories.recorded import check
from wavetank.live.explained import explained
from wavetank.live.notes import Line, batches_of, stored_by_members, told, write_of
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.mvcc import Event
from wavetank.model.etcd.observed import (
    ProgressSeen,
    Returned,
    WatchCancelled,
    Watched,
    WatchOpened,
)
from wavetank.model.etcd.requests import Compact, KeyValue, Range, RangeReply
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.node import NONE
from wavetank.model.sorts import MemberId
from wavetank.model.world import Observation
from wavetank.support.errors import BadInput

SHOWN = 3
"""Sentences that are told of one promise, however often it is broken."""

STEPS_MOST = 20_000_000
"""Operations tried to explain the history, before it is left undecided."""

SLACK = 3.0
"""Calm seconds by which a lease may be late: an election timeout, the half second between a
lessor's looks, and what an answer may take."""

_OF_WATCHES: Mapping[Callable[..., Iterator[str]], tuple[type, ...]] = {
    watches.watch_ordered: (Watched,),
    watches.watch_unique: (Watched,),
    watches.watch_atomic: (Watched,),
    watches.watch_reliable: (Watched, WatchCancelled),
    watches.watch_bookmarkable: (ProgressSeen,),
}


@frozen
class Promise:
    """One promise: its ``name``, and the sentences that say how it was broken."""

    name: str
    broken: tuple[str, ...]


@frozen(kw_only=True)
class Lived:
    """What came of a run of etcd ``version`` from a ``seed`` with so many ``clients``.

    ``requests``: how they ended. ``faults``: how often each struck. ``revision``: the last.
    ``resumed``: how often a watch broke off. ``expired``: leases that did. ``promises``: all that
    was asked; ``undecided``: what could not be. ``explanation``: the model's, if members differ.
    """

    version: str
    seed: int
    clients: int
    requests: Counter[str]
    faults: Counter[str]
    revision: int
    resumed: int
    expired: int
    promises: tuple[Promise, ...]
    undecided: tuple[str, ...]
    explanation: tuple[str, ...]
    interrupted: bool


def judge_file(path: Path) -> Lived:
    """The verdict on a saved history. Raises ``BadInput`` for a file that is none."""
    text = text_of(path)
    history_of(text, str(path))
    try:
        return judge([json.loads(line) for line in text.splitlines() if line.strip()])
    except (ValueError, LookupError, TypeError, StopIteration):
        raise BadInput(
            f"{path}: no history as `wavetank live` saves it; `wavetank linearizable` reads others"
        ) from None


def judge(lines: Sequence[Line]) -> Lived:
    """The verdict on a history."""
    (_, began), stored = next(told(lines, "began")), stored_by_members(lines)
    undecided: list[str] = []
    said = {"linearizable_reads_and_writes": _linearizable(lines, undecided), **_of_leases(lines)}
    said["serializable_reads_never_go_back"] = list(_going_back(lines))
    if len(stored) < 3:
        undecided.append("watches and stores: the cluster is not whole after the faults")
    else:
        record = _written(max(stored.values(), key=len))
        said["serializable_reads_see_a_past_state"] = list(_never_so(lines, record))
        said["acknowledged_write_is_durable"] = list(_lost(lines, stored))
        said |= _of_watches(lines, record)
        said["members_agree"] = list(_differing(lines))
    opened = [who for who, _ in told(lines, "watch-opened")]
    calls = (line for line in lines if line["f"] in ("read", "write", "cas"))
    return Lived(
        version=began["etcd"],
        seed=began["seed"],
        clients=began["clients"],
        requests=Counter(line["type"] for line in calls if line["type"] != "invoke"),
        faults=Counter(e["f"] for e in lines if e["process"] == "faults" and e["f"] != "heal"),
        revision=1 + max(map(len, stored.values()), default=0),
        resumed=len(opened) - len(set(opened)),
        expired=len(list(told(lines, "lease-gone"))),
        promises=tuple(_promise(name, found) for name, found in said.items()),
        undecided=tuple(undecided),
        explanation=tuple(explained(lines)),
        interrupted=any(told(lines, "interrupted")),
    )


def _promise(name: str, found: list[str]) -> Promise:
    if len(found) > SHOWN and not name.startswith("linearizable"):
        found = [*found[:SHOWN], f"and {len(found) - SHOWN:,} more"]
    return Promise(name, tuple(found))


def _linearizable(lines: Sequence[Line], undecided: list[str]) -> list[str]:
    history = history_of("\n".join(map(json.dumps, lines)), "history")
    verdict = check(history.operations, history.specification, steps=STEPS_MOST)
    if verdict.linearizable is None:
        undecided.append(f"linearizability: no verdict after {STEPS_MOST:,} steps")
    if verdict.linearizable is not False:
        return []
    return list(drawn(conflict(history.operations, history.specification, steps=STEPS_MOST)))


def _written(batches: Sequence[tuple[Event, ...]]) -> watches.Watches:
    leases = {event.current.lease: 0 for batch in batches for event in batch}
    record = watches.Watches(KeySpace(leases=FrozenMap(leases)))
    for index, batch in enumerate(batches, 1):
        record = record.with_request(index, write_of(batch))
    return record


def _read(client: str, said: Any) -> Returned:
    call = Call(
        f"get {said['key']} at {said['member']}", client, Range(said["key"], serializable=True)
    )
    reply = RangeReply(said["revision"], tuple(KeyValue(*kv) for kv in said["kvs"]))
    return Returned(call, said["member"], reply)


def _never_so(lines: Sequence[Line], record: watches.Watches) -> Iterator[str]:
    """Asked of all reads: a linearizable one promises no less."""
    past = record.state.past.set(1, FrozenMap())
    for client, said in told(lines, "found"):
        yield from answers.serializable_reads_see_a_past_state(None, _read(client, said), past)


def _going_back(lines: Sequence[Line]) -> Iterator[str]:
    """For each client by itself, since those of two may be written down in another order."""
    shown: dict[tuple[str, int], FrozenMap[MemberId, int]] = defaultdict(FrozenMap)
    for client, said in told(lines, "found"):
        if said["start"]:
            whose, read = (client, said["start"]), _read(client, said)
            shown[whose] = yield from answers.serializable_reads_never_go_back(shown[whose], read)


def _lost(lines: Sequence[Line], stored: Mapping[str, list[tuple[Event, ...]]]) -> Iterator[str]:
    for member, batches in stored.items():
        has = {(e.key, e.current.value, e.revision) for batch in batches for e in batch}
        for client, said in told(lines, "written"):
            key, value, revision = said["key"], said["value"], said["revision"]
            if (key, value, revision) not in has:
                yield f"{client} has written {key}={value}@{revision}; {member} does not have that"


def _observed(line: Line) -> Iterator[Observation]:
    who, said = line["process"], line["value"]
    match line["f"]:
        case "watch-opened":
            yield WatchOpened(who, NONE, "", said["after"], filters=tuple(said["filters"]))
        case "watch-events":
            yield from (Watched(who, "", batch) for batch in batches_of(said["events"]))
        case "watch-progress":
            yield ProgressSeen(who, said["revision"])
        case "watch-cancelled":
            yield WatchCancelled(who, said["compact_revision"])


def _of_watches(lines: Sequence[Line], record: watches.Watches) -> dict[str, list[str]]:
    said: dict[str, list[str]] = {monitor.__name__: [] for monitor in _OF_WATCHES}
    for line in lines:
        if line["f"] == "compacted":
            record = record.with_request(record.index + 1, Compact(line["value"]["revision"]))
        for seen in _observed(line):
            for monitor, sees in _OF_WATCHES.items():
                if isinstance(seen, sees):
                    said[monitor.__name__] += monitor(None, seen, record)
            record = record.after(seen)
    return said


def _of_leases(lines: Sequence[Line]) -> dict[str, list[str]]:
    times, late, has_fault = LeaseTimes(SLACK), list[str](), False
    for line in lines:
        kind, said = line["f"], line["value"]
        if line["process"] == "faults":
            times, has_fault = times.failed_over(), kind != "heal"
        elif kind == "unrest":
            times = times.failed_over()
        elif kind == "calm" and not has_fault:
            times = times.calm_for(said["seconds"])
        elif kind in ("lease-granted", "lease-renewed"):
            lease, ttl = said["id"], said["ttl"]
            times = (
                times.granted(lease, ttl)
                if kind == "lease-granted"
                else times.perhaps_renewed(lease)
            )
            times = times.promised(lease, said["asked"] + ttl if ttl else 0)
        elif kind == "lease-alive":
            late += times.late(said["id"])
        elif kind == "lease-gone":
            times = times.expired(said["id"], line["time"])
    return {"a_lease_does_not_end_early": list(times.early()), "a_lease_does_not_end_late": late}


def _differing(lines: Sequence[Line]) -> Iterator[str]:
    stored = dict(told(lines, "stored"))
    for what, form in (("revision", "d"), ("hash", "08x")):
        if len({said[what] for said in stored.values()}) > 1:
            inside = ", ".join(f"{member} {said[what]:{form}}" for member, said in stored.items())
            yield f"at one index of the log they have each this {what}: {inside}"
