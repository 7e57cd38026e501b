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
    - ``where``: a predicate on the observation. It is called once for all readers that share it,
      and only if the observation passes the other filters of one of them.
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
    where = reader.only.where
    return _passes_plain_filters(seen, reader) and (where is None or where(seen))


def _passes_plain_filters(seen: Any, reader: Filtered) -> bool:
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
    )


def _has_prefix(name: str | None, prefixes: tuple[str, ...]) -> bool:
    return not name or name.startswith(prefixes)


def predicates_for(seen: Any, readers: Iterable[Filtered]) -> tuple[Callable[[Any], bool], ...]:
    """Return the ``where`` predicates of the readers whose other filters ``seen`` passes."""
    wheres = (e.only.where for e in readers if e.only.where and _passes_plain_filters(seen, e))
    return tuple(dict.fromkeys(wheres))


def topic_getter(cls: type, readers: Iterable[Filtered]) -> Callable[[Any], Hashable]:
    """Return a function that extracts what these readers' filters read from a ``cls`` instance.

    It does not cover their ``where`` predicates.
    """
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
