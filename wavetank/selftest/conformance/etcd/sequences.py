"""Hypothesis strategies for random etcd requests of every kind and option, including invalid ones.

There are few keys and few revisions, so that requests interact. Revisions are relative to the start
of the sequence, when the store is at revision 1. :func:`shift_revisions` shifts them to those of a
real store.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations, product
from typing import Any

from attrs import NOTHING, evolve, fields
from hypothesis import strategies as st

from wavetank.core.algorithms.chunks import halvings
from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseKeepAlive,
    LeaseLeases,
    LeaseRevoke,
    LeaseTimeToLive,
)
from wavetank.model.etcd.leases import MAX_LEASE_TTL
from wavetank.model.etcd.maintenance_requests import CORRUPT, NOSPACE
from wavetank.model.etcd.requests import (
    COMPARE_OPERATORS,
    COMPARE_TARGETS,
    SORT_ORDERS,
    SORT_TARGETS,
    Compact,
    Compare,
    DeleteRange,
    Operation,
    Put,
    Range,
    Txn,
)
from wavetank.model.etcd.watch_stream import WatchCancel, WatchCreate, WatchProgress
from wavetank.selftest.conformance.etcd.admin_sequences import (
    AUTH_REQUESTS,
    AUTHENTICATE_REQUESTS,
    ENABLE_AUTH_STEPS,
    MAINTENANCE_REQUESTS,
    MEMBER_REQUESTS,
    alarm_requests,
)

KEYS = ("a", "b", "ab", "c", "b\0", "é")
"""The keys that are written. The order of ties in a sorted range is known for at most six keys."""

RANGE_ENDS = ("", "c", "\0", "b", "a", "d")
VALUES = ("1", "2", "", "10")
LEASE_IDS = (1, 2, 3)
REVISIONS = (1, 2, 3, 4, 5, 6, 8, 10, 15, 20, -1, 100)
REVISION_FILTER_BOUNDS = (1, 2, 3, 4, 6, 9)

OptionChoices = Mapping[str, tuple[Any, ...]]

_RANGE_OPTIONS: OptionChoices = {
    "revision": REVISIONS,
    "limit": (1, 2, 3),
    "order": SORT_ORDERS[1:],
    "sorted_by": SORT_TARGETS[1:],
    "serializable": (True,),
    "keys_only": (True,),
    "count_only": (True,),
    "min_mod_revision": REVISION_FILTER_BOUNDS,
    "max_mod_revision": REVISION_FILTER_BOUNDS,
    "min_create_revision": REVISION_FILTER_BOUNDS,
    "max_create_revision": REVISION_FILTER_BOUNDS,
}
_PUT_OPTIONS: OptionChoices = {
    "lease": LEASE_IDS,
    "prev_kv": (True,),
    "ignore_lease": (True,),
    "ignore_value": (True,),
}
_WATCH_OPTIONS: OptionChoices = {
    "start_revision": (1, 2, 3, 5, 8, 12, 30, -1),
    "prev_kv": (True,),
    "filters": (("put",), ("delete",), ("put", "delete")),
    "watch_id": (1, 5),
}


def _option_combinations(options: OptionChoices, max_options: int) -> tuple[dict[str, Any], ...]:
    """Return every combination of at most ``max_options`` options, smaller ones first."""
    names = (each for count in range(max_options + 1) for each in combinations(options, count))
    return tuple(
        dict(zip(chosen, values, strict=True))
        for chosen in names
        for values in product(*(options[name] for name in chosen))
    )


def _all_put_requests() -> Iterator[Put]:
    """Yield the puts. With ``ignore_value``, only two of the values are used."""
    for options, key, value in product(_option_combinations(_PUT_OPTIONS, 4), KEYS, VALUES):
        if not options.get("ignore_value") or value in ("", "10"):
            yield Put(key, value, **options)


def _all_txn_compares() -> Iterator[Compare]:
    for target, end, relation, key in product(COMPARE_TARGETS, RANGE_ENDS, COMPARE_OPERATORS, KEYS):
        for value in _compare_operands(target):
            yield Compare(key, target, value, relation, end)


def _compare_operands(target: str) -> Sequence[Any]:
    if target == "value":
        return VALUES
    if target == "lease":
        return (0, *LEASE_IDS)
    return (0, *REVISIONS[:8]) if target.endswith("revision") else range(4)


_plain_puts = st.sampled_from([Put(key, value) for value in VALUES for key in KEYS])
_any_puts = st.sampled_from(tuple(_all_put_requests()))
_gets = st.sampled_from([Range(key) for key in KEYS])
_ranges = st.builds(
    lambda keys, options: Range(*keys, **options),
    st.sampled_from([(key, end) for end in RANGE_ENDS for key in KEYS]),
    st.sampled_from(_option_combinations(_RANGE_OPTIONS, 3)),
)
_deletes = st.sampled_from(
    [
        DeleteRange(key, end, prev_kv)
        for prev_kv in (False, True)
        for end in RANGE_ENDS
        for key in KEYS
    ]
)
_empty_key_requests = st.sampled_from(
    [Range(""), Put("", "1"), DeleteRange(""), Txn((Compare("", "version", 0),))]
)
_operations: st.SearchStrategy[Operation] = st.one_of(
    _plain_puts, _gets, _any_puts, _deletes, _ranges
)


def _txn_strategy(operations: st.SearchStrategy[Operation]) -> st.SearchStrategy[Txn]:
    branch = st.lists(operations, max_size=4).map(tuple)
    compares = st.lists(st.sampled_from(tuple(_all_txn_compares())), max_size=2).map(tuple)
    return st.builds(Txn, compares, branch, branch)


_plain_txns = _txn_strategy(_operations)
_nested_txns = _txn_strategy(
    st.one_of(_operations, _txn_strategy(st.one_of(_operations, _plain_txns)))
)
_lease_requests = st.sampled_from(
    [
        *(LeaseGrant(ttl, lease) for ttl in (60, 600) for lease in (*LEASE_IDS, 0)),
        *(LeaseRevoke(lease) for lease in LEASE_IDS),
        *(LeaseTimeToLive(lease, keys) for keys in (True, False) for lease in LEASE_IDS),
        *(LeaseKeepAlive(lease) for lease in LEASE_IDS),
        LeaseLeases(),
        *(LeaseGrant(ttl, 1) for ttl in (0, -1, MAX_LEASE_TTL + 1)),
        LeaseRevoke(0),
        LeaseTimeToLive(0),
        LeaseKeepAlive(0),
    ]
)
_watch_requests = st.sampled_from(
    [
        *(
            WatchCreate(key, end, **options)
            for options in _option_combinations(_WATCH_OPTIONS, 4)
            for key, end in product((*KEYS, ""), RANGE_ENDS)
        ),
        *(WatchCancel(number) for number in range(5) for _ in range(500)),
        *(WatchProgress() for _ in range(500)),
    ]
)

MAX_SEQUENCE_LENGTH = 40
"""Maximum number of requests in a sequence, besides those that enable authentication."""

_WEIGHTED_REQUEST_TYPES: Mapping[str, tuple[int, st.SearchStrategy[Any]]] = {
    "put": (5, _plain_puts),
    "any put": (7, _any_puts),
    "delete": (4, _deletes),
    "get": (2, _gets),
    "range": (12, _ranges),
    "transaction": (9, _plain_txns),
    "nested transaction": (3, _nested_txns),
    "lease": (6, _lease_requests),
    "compaction": (2, st.sampled_from([Compact(revision) for revision in REVISIONS])),
    "without a key": (1, _empty_key_requests),
    "watch": (1, _watch_requests),
    "auth": (2, AUTH_REQUESTS),
    "server": (3, MAINTENANCE_REQUESTS),
    "members": (0, MEMBER_REQUESTS),
    "login": (0, AUTHENTICATE_REQUESTS),
    NOSPACE: (0, alarm_requests(NOSPACE)),
    CORRUPT: (0, alarm_requests(CORRUPT)),
}
"""The kinds of request in a sequence, each with its weight."""

_WEIGHT_OVERRIDES: tuple[Mapping[str, int], ...] = (
    *({},) * 4,
    *({"login": 6, "auth": 16, "members": 2, "watch": 2},) * 2,
    {"members": 30},
    {NOSPACE: 12},
    {CORRUPT: 12},
)
"""Weight overrides, of which a sequence uses one. Before 3.6 an alarm makes etcd forget permissions
and alarms of the other kind (etcd pull request 22386), so no theme combines two of these.
"""

_request_kinds_by_theme = [
    st.sampled_from(
        [
            kind
            for kind, (often, _) in _WEIGHTED_REQUEST_TYPES.items()
            for _ in range(theme.get(kind, often))
        ]
    )
    for theme in _WEIGHT_OVERRIDES
]


@st.composite
def request_sequences(draw: st.DrawFn) -> list[Any]:
    """Generate a sequence of about :data:`MAX_SEQUENCE_LENGTH` requests."""
    theme = draw(st.sampled_from(range(len(_WEIGHT_OVERRIDES))))
    drawn: list[Any] = draw(ENABLE_AUTH_STEPS) if "login" in _WEIGHT_OVERRIDES[theme] else []
    drawn += [
        draw(_WEIGHTED_REQUEST_TYPES[draw(_request_kinds_by_theme[theme])][1])
        for _ in range(MAX_SEQUENCE_LENGTH)
    ]
    return [each for each in drawn if not may_crash_etcd(each)]


def shrink_candidates(steps: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
    """Yield shrink candidates: without some steps, large chunks first; then with one step
    simplified.
    """
    for size in halvings(len(steps)):
        yield from (
            (*steps[:index], *steps[index + size :]) for index in range(0, len(steps), size)
        )
    for index, step in enumerate(steps):
        yield from (
            (*steps[:index], simpler, *steps[index + 1 :]) for simpler in _simplify_step(step)
        )


def _simplify_step(step: Any) -> Iterator[Any]:
    """Yield simpler steps: an operation instead of its transaction, fewer operations, or one option
    less.
    """
    if isinstance(step, Txn):
        yield from (*step.success, *step.failure)
    for each in fields(type(step)):
        value = getattr(step, each.name)
        if isinstance(step, Txn):
            yield from (evolve(step, **{each.name: fewer}) for fewer in shrink_candidates(value))
        elif each.default not in (NOTHING, value):
            yield evolve(step, **{each.name: each.default})


def may_crash_etcd(request: Any) -> bool:
    """Return whether a real etcd may panic when it applies this (etcd issues 22376 and 22445).

    A put with ``ignore_value`` or ``ignore_lease`` does not expect the same transaction to have
    deleted its key. etcd rejects such a transaction, except if the deletion extends to the end of
    the key space.
    """
    operations = list(_flatten_txn_operations(request))
    deletes_to_end = any(
        isinstance(each, DeleteRange) and each.range_end == "\0" for each in operations
    )
    return deletes_to_end and any(
        isinstance(each, Put) and (each.ignore_value or each.ignore_lease) for each in operations
    )


def _flatten_txn_operations(request: Any) -> Iterator[Any]:
    if isinstance(request, Txn):
        for each in (*request.success, *request.failure):
            yield from _flatten_txn_operations(each)
    else:
        yield request


_REVISION_FIELDS = (
    "revision",
    "start_revision",
    "min_mod_revision",
    "max_mod_revision",
    "min_create_revision",
    "max_create_revision",
)


def shift_revisions(request: Any, steps: int) -> Any:
    """Return the request with its revisions increased by ``steps``. Values of 0 or less are
    unchanged.
    """
    if isinstance(request, Txn):
        lists = (request.compares, request.success, request.failure)
        return Txn(*(tuple([shift_revisions(each, steps) for each in some]) for some in lists))
    if isinstance(request, Compare):
        if request.target.endswith("revision") and request.value > 0:
            return evolve(request, value=request.value + steps)
        return request
    revisions = {name: getattr(request, name, 0) for name in _REVISION_FIELDS}
    changes = {name: revision + steps for name, revision in revisions.items() if revision > 0}
    return evolve(request, **changes) if changes else request
