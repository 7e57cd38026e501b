"""Makes the object that a query shows equal to the stored one, which a controller reads."""

from __future__ import annotations

from functools import partial
from typing import Any
from weakref import ref

from wavetank.model.api.json_mapping import ApiStruct
from wavetank.model.api.pod import PodStatus
from wavetank.model.evolve import evolve

_originals: dict[int, tuple[ref[Any], Any]] = {}
"""By the identity of each shown object that is still in use, the stored one."""

_wrapped_kinds: set[type] = set()
"""The classes that compare originals. It is no cache, because injecting a defect clears those."""


def equated_with(original: Any, shown: Any) -> Any:
    """Return ``shown``, which from now on also equals ``original``.

    The same holds for its spec, its status and its containers' statuses, unless they are plain
    JSON. Each field in which they can differ must be in its class's ``UNHASHED``.
    """
    if _original_of(shown) is not _original_of(original):
        _compare_originals(shown.__class__)
        forget = partial(_originals.pop, id(shown))
        _originals[id(shown)] = ref(shown, forget), _original_of(original)
        for name in ("spec", "status"):
            if isinstance(part := getattr(shown, name, None), ApiStruct):
                equated_with(getattr(original, name), part)
        if isinstance(shown, PodStatus):
            for name in ("container_statuses", "init_container_statuses"):
                for pair in zip(getattr(original, name), getattr(shown, name), strict=True):
                    equated_with(*pair)
    return shown


def _original_of(obj: Any) -> Any:
    return _originals[id(obj)][1] if id(obj) in _originals else obj


def _compare_originals(cls: Any) -> None:
    """Wrap the methods of a kind. Their results for stored objects stay the same."""
    if cls in _wrapped_kinds:
        return
    _wrapped_kinds.add(cls)
    has_equal_fields = cls.__eq__

    def is_equal(self: Any, other: Any) -> Any:
        result = has_equal_fields(self, other)
        if result is False and (id(self) in _originals or id(other) in _originals):
            return has_equal_fields(_original_of(self), _original_of(other))
        return result

    def reduce(self: Any, protocol: int) -> Any:
        if id(self) in _originals:
            return equated_with, (_original_of(self), evolve(self))
        return object.__reduce_ex__(self, protocol)

    cls.__eq__ = is_equal
    cls.__reduce_ex__ = reduce
