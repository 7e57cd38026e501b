"""Cost of a write to a large etcd store, and to the ``FrozenMap`` that backs it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from time import process_time
from typing import Any

from side_by_side import main

from wavetank.model.etcd.mvcc import Store
from wavetank.model.frozen_map import FrozenMap

SIZES = (10, 40, 10_000, 100_000)
WRITES = 200


def _key(number: int) -> str:
    return f"/registry/pods/default/web-{number:06d}"


def _store_of(size: int) -> Store:
    """Return a store with ``size`` keys, each written once. It is built directly, not by writes."""
    store: Any = Store()
    for number in range(min(size, 2)):
        store = store.put(_key(number), "x")
    (_, first), *_ = store.keys.items()
    keys = FrozenMap({_key(number): first for number in range(size)})
    events = type(store.history)(tuple(store.history) * (size // 2))
    fields = {"keys": keys, "history": events, "revision": store.revision}
    made: Store = Store(**fields)
    return made


def _microseconds(value: Any, change: Callable[[Any, int], object], size: int) -> float:
    began = process_time()
    count = WRITES if size < 10_000 else 20
    for number in range(count):
        change(value, size // 2 + number)
    return (process_time() - began) / count * 1e6


def measure() -> Mapping[str, float]:
    """Return the microseconds per operation, by operation and number of keys."""
    figures = {}
    for size in SIZES:
        keys = FrozenMap({_key(number): number for number in range(size)})
        store = _store_of(size)
        for what, value, change in (
            ("FrozenMap, insert", keys, lambda m, n: m.set(_key(n) + "x", n)),
            ("FrozenMap, update", keys, lambda m, n: m.set(_key(n % len(m)), -1)),
            ("FrozenMap, lookup", keys, lambda m, n: m.get(_key(n))),
            ("store, insert", store, lambda s, n: s.put(_key(n) + "x", n)),
        ):
            figures[f"{what}, {size:,} keys"] = _microseconds(value, change, size)
    return figures


if __name__ == "__main__":
    main(measure, "us", more_is_better=False)
