"""UIDs: each identifies exactly one object over the lifetime of the cluster.

Source: Kubernetes API conventions.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Generator, Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.oracle.state import stored_keys
from wavetank.invariants.topics import Only
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.values import frozen


@frozen
class UidSet:
    """An immutable set of UIDs, stored compactly because most are numbered consecutively.

    ``runs`` maps a prefix to its ranges of numbers (first, last), ascending and not adjacent.
    ``others`` holds the UIDs that do not end in a number.
    """

    runs: FrozenMap[str, tuple[tuple[int, int], ...]] = FrozenMap()
    others: frozenset[str] = frozenset()

    def __contains__(self, uid: str) -> bool:
        prefix, number = _split_uid(uid)
        if number is None:
            return uid in self.others
        runs = self.runs.get(prefix, ())
        index = bisect_right(runs, number, key=lambda run: run[0]) - 1
        return index >= 0 and number <= runs[index][1]

    def add(self, uid: str) -> UidSet:
        """Return the set with this UID added."""
        if uid in self:
            return self
        prefix, number = _split_uid(uid)
        if number is None:
            return UidSet(self.runs, self.others | {uid})
        runs = list(self.runs.get(prefix, ()))
        index = bisect_right(runs, number, key=lambda run: run[0])
        # Merge the number with the adjacent range on either side, if there is one.
        first = last = number
        if index < len(runs) and runs[index][0] == number + 1:
            last = runs.pop(index)[1]
        if index and runs[index - 1][1] == number - 1:
            index -= 1
            first = runs.pop(index)[0]
        runs.insert(index, (first, last))
        return UidSet(self.runs.set(prefix, tuple(runs)), self.others)


def _split_uid(uid: str) -> tuple[str, int | None]:
    """Split a UID into a prefix and its trailing number. The prefix includes the digit count."""
    prefix = uid.rstrip("0123456789")
    digits = uid[len(prefix) :]
    return (f"{prefix}{len(digits)} ", int(digits)) if digits and digits.isascii() else (uid, None)


def _initial_uids(plane: ControlPlane) -> UidSet:
    uids = UidSet()
    for kv in plane.store.keys.values():
        uids = uids.add(kv.value.metadata.uid)
    return uids


@ghost("kube", start=_initial_uids, sees=(ApiEvent,), only=Only(verbs=("created",)))
def uids_given(
    used_uids: UidSet, before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> UidSet:
    """Every UID that an object has ever had."""
    return used_uids.add(event.uid) if event.verb == "created" else used_uids


@history(
    "kube",
    source="API conventions: uid",
    sees=(ApiEvent,),
    ghosts=(uids_given,),
    only=Only(verbs=("created",)),
)
def uids_are_never_reused(nothing: None, seen: ApiEvent, given: UidSet) -> Generator[str]:
    """A UID is never assigned to a second object.

    The API server's internal objects have no UID.
    """
    if seen.verb == "created" and seen.uid and seen.uid in given:
        yield f"{seen.sentence()} with UID {seen.uid}, which an earlier object already had"


KeysByUid = FrozenMap[str, str]


def _initial_keys_by_uid(plane: ControlPlane) -> KeysByUid:
    key_by_uid: dict[str, str] = {}
    for key, kv in plane.store.keys.items():
        key_by_uid.setdefault(kv.value.metadata.uid, key)
    return FrozenMap(key_by_uid)


@ghost("kube", start=_initial_keys_by_uid, when=stored_keys)
def bearers_of_uids(
    key_by_uid: KeysByUid, before: ControlPlane, no_observation: None, after: ControlPlane
) -> KeysByUid:
    """The key of the object that has each UID. If several have it, the key of the first."""
    for key, was, now in after.store.keys.changes_from(before.store.keys):
        old = None if was is None else was.value.metadata.uid
        new = None if now is None else now.value.metadata.uid
        if old != new:
            if old is not None and key_by_uid.get(old) == key:
                key_by_uid = key_by_uid.discard(old)
            if new is not None and new not in key_by_uid:
                key_by_uid = key_by_uid.set(new, key)
    return key_by_uid


@transition(
    "kube",
    source="API conventions: uid",
    each=stored_keys,
    ghosts=(bearers_of_uids,),
)
def uids_are_unique(
    key: str, before: KeyValue | None, action: Action, after: KeyValue | None, bearers: KeysByUid
) -> Iterator[str]:
    """No two existing objects have the same UID."""
    uid = None if after is None else after.value.metadata.uid
    if uid and bearers[uid] != key:
        yield f"{bearers[uid]} and {key} have the same UID {uid}"
