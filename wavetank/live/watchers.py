"""Watches of real members, written down; one that breaks is resumed where it stands."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from functools import partial
from threading import Event as Flag
from typing import Any

from attrs import define

from wavetank.live.notes import Notes, rows_of
from wavetank.model.etcd.requests import prefixed
from wavetank.model.etcd.watch_stream import WatchCreate, WatchedEvent, WatchResponse
from wavetank.real_etcd.client import Client

QUIET = 0.2
"""Seconds between two looks at whether to go on."""

PATIENCE = 3.0
"""Seconds without a word after which the watch is opened anew."""


@define
class Watcher:
    """A watch of all keys at the member with this ``address``; ``name``: its process in the notes.

    ``filters``: the kinds of event that it does not want. ``revision``: how far it has come.
    """

    name: str
    address: str
    notes: Notes
    filters: tuple[str, ...] = ()
    revision: int = 1

    def watch(self, over: Flag) -> None:
        """Watch until it is ``over``."""
        while not over.wait(QUIET):
            self.once(over)

    def once(self, over: Flag) -> None:
        """Watch until it is ``over``, or the watch is cancelled or silent."""
        tell = partial(self.notes.tell, self.name)
        tell("watch-opened", after=self.revision, filters=self.filters)
        for response in _responses(self.address, self.revision, self.filters, over):
            if response.events:
                tell("watch-events", events=rows_of(response.events))
                self.revision = max(self.revision, response.events[-1].kv.mod_revision)
            elif response.canceled:
                tell("watch-cancelled", compact_revision=response.compact_revision)
                return
            elif not response.created:
                tell("watch-progress", revision=response.revision)
                self.revision = max(self.revision, response.revision)


def _responses(
    address: str, after: int, filters: tuple[str, ...], over: Flag
) -> Iterator[WatchResponse]:
    with closing(Client(address)) as client, closing(client.watches()) as stream:
        stream.say(WatchCreate(*prefixed(""), after + 1, True, filters, progress_notify=True))
        silent = 0.0
        while not over.is_set() and silent < PATIENCE:
            response = stream.hear(QUIET)
            silent = 0.0 if response is not None else silent + QUIET
            if response is not None:
                yield response


def changes_at(address: str, revision: int) -> list[Any] | None:
    """All changes that a member has up to its ``revision``, as saved; None if it falls silent."""
    events: list[WatchedEvent] = []
    for response in _responses(address, 1, (), Flag()):
        events += response.events
        if (events[-1].kv.mod_revision if events else 1) >= revision:
            return rows_of(events)
        if not response.events and not response.created:
            break
    return None
