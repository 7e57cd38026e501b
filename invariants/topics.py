"""Filters on observations, and the *topic* of an observation: all that those filters can read.

Filters are evaluated once for each topic, so an observation that they reject costs nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from operator import attrgetter
from typing import Any, Protocol

from wavetank.model.values import frozen


@frozen
class Only:
    """Further filters for ``only=``. An observation without the attribute passes a filter.

    - ``requests``: the types of its ``request``.
    - ``verbs``: the values of its ``verb``, such as ``"created"``.
    - ``writers``: name prefixes of the process that it is ``by``.
    - ``streams``: name prefixes of its watch ``stream``.
    - ``where``: a predicate on the observation. It is called once for all readers that share it.
    """

    requests: tuple[type[Any], ...] = ()
    verbs: tuple[str, ...] = ()
    writers: tuple[str, ...] = ()
    streams: tuple[str, ...] = ()
    where: Callable[[Any], bool] | None = None


NO_FILTER = Only()


class Filtered(Protocol):
    """An invariant or a ghost variable."""

    @property
    def by(self) -> tuple[str, ...]:
        """Name prefixes of the ``process``."""

    @property
    def of(self) -> tuple[str, ...]:
        """Values of the ``kind``."""

    @property
    def only(self) -> Only:
        """The remaining filters."""


def passes_filters(seen: Any, reader: Filtered) -> bool:
    """Return whether an observation passes the reader's ``by``, ``of`` and ``only`` filters."""
    if reader.by and not _has_prefix(getattr(seen, "process", None), reader.by):
        return False
    if reader.of and (kind := getattr(seen, "kind", None)) and kind not in reader.of:
        return False
    only = reader.only
    return only is NO_FILTER or (
        (
            not only.requests
            or not hasattr(seen, "request")
            or isinstance(seen.request, only.requests)
        )
        and (not only.verbs or not hasattr(seen, "verb") or seen.verb in only.verbs)
        and (not only.writers or _has_prefix(getattr(seen, "by", None), only.writers))
        and (not only.streams or _has_prefix(getattr(seen, "stream", None), only.streams))
        and (only.where is None or only.where(seen))
    )


def _has_prefix(name: str | None, prefixes: tuple[str, ...]) -> bool:
    return not name or name.startswith(prefixes)


def topic_getter(cls: type, readers: Iterable[Filtered]) -> Callable[[Any], Hashable]:
    """Return a function that extracts what these readers' filters read from a ``cls`` instance."""
    readers = list(readers)
    getter = _attribute_getter(cls, readers)
    for where in dict.fromkeys(each.only.where for each in readers):
        if where is not None:
            getter = _with_predicate(getter, where)
    return getter


def _with_predicate(
    getter: Callable[[Any], Hashable], where: Callable[[Any], bool]
) -> Callable[[Any], Hashable]:
    return lambda seen: (getter(seen), not where(seen))


def _attribute_getter(cls: type, readers: Iterable[Filtered]) -> Callable[[Any], Hashable]:
    used: set[str] = set()
    for each in readers:
        filters = {
            "process": each.by,
            "kind": each.of,
            "request.__class__": each.only.requests,
            "verb": each.only.verbs,
            "by": each.only.writers,
            "stream": each.only.streams,
        }
        used.update(path for path, values in filters.items() if values)
    paths = [(path.partition(".")[0], path) for path in sorted(used)]
    if cls.__dictoffset__ or hasattr(cls, "__getattr__"):  # instances may differ in attributes
        return lambda it: (cls, *[hasattr(it, name) and attrgetter(at)(it) for name, at in paths])
    return attrgetter("__class__", *[path for name, path in paths if hasattr(cls, name)])
