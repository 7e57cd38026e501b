"""Confluence on links: when a message arrives that changes nothing, it need not be said when.

A late vote or a second acknowledgement is *ignored*: its receiver stays as it is, and sends and
shows nothing. It cannot just be taken off, for it fills a bounded link until it arrives, and may
matter to a later value of its receiver. So a link stands in a place as a *backlog*: all the queues
that it can hold, before and after what is ignored has arrived. Whether a message is ignored is
looked up for each value of the receiver's bundle. Without confluence a backlog is one queue.
"""

from __future__ import annotations

from functools import partial

from wavetank.explore.fingerprints import Table
from wavetank.explore.raft.moves import Move, Moves, Shown
from wavetank.explore.raft.places import FIELD, REST, mask_of
from wavetank.explore.raft.wire import Link, queue_after
from wavetank.model.raft.group.links import Deliver


class Backlogs:
    """What becomes of the links of a place.

    ``ignored[link, shown, bundle, rest]``: what a delivery does to the link if it does nothing
    else, or None.
    ``difference[at, backlog, done, shown]``: what a step adds to a place by one link; the queues
    that do not look as it has seen them drop out.
    """

    def __init__(self, moves: Moves, *, confluence: bool) -> None:
        self.moves, self.places = moves, moves.places
        self._confluence = confluence
        places = self.places
        self._heads = Table[int, int](lambda queue: places.queue(places.queue.values[queue][:1]))
        self._after = Table(self._queue_after)
        self.ignored = Table(self._ignored)
        self.difference = Table(self._difference)
        self._closing = [
            (mask_of((REST, at, places.members[link[1]])), Table(partial(self._closed, link)))
            for link, at in (places.links.items() if confluence else ())
        ]

    def arriving(self, link: Link, place: int) -> list[Shown]:
        """The ways in which the link can look to its receiver; none for an empty one."""
        queues = self.places.backlog.values[place >> self.places.links[link] & FIELD]
        return sorted({self._shown(link, queue, place) for queue in queues if queue})

    def closed(self, place: int) -> int:
        """The place with all that its links can come to while their receivers notice nothing."""
        for mask, table in self._closing:
            place += table[place & mask]
        return place

    def _shown(self, link: Link, queue: int, place: int) -> Shown:
        """The head alone, unless a rule or an invariant wants more for a value of the receiver."""
        places = self.places
        head = Shown(places.links[link], self._heads[queue], is_whole=False)
        for value, _ in places.bundle.values[place >> places.members[link[1]] & FIELD]:
            if self.moves.arriving[link, head, value, place & FIELD] is None:
                return Shown(head.at, queue, is_whole=True)
        return head

    def _closed(self, link: Link, place: int) -> int:
        places, at = self.places, self.places.links[link]
        backlog, bundle = place >> at & FIELD, place >> places.members[link[1]] & FIELD
        found = set(places.backlog.values[backlog])
        for queue in (left := [each for each in found if each]):
            done = self.ignored[link, self._shown(link, queue, place), bundle, place & FIELD]
            if done is not None and (then := self._after[at, queue, done]) not in found:
                found.add(then)
                left += [then] if then else []
        return places.difference(at, backlog, places.backlog(frozenset(found)))

    def _ignored(self, about: tuple[Link, Shown, int, int]) -> int | None:
        link, shown, bundle, rest = about
        if not self._confluence:
            return None
        done: set[int | None] = set()
        for value, _ in self.places.bundle.values[bundle]:
            moves = self.moves.arriving[link, shown, value, rest] or ()
            move = next((each for each in moves if type(each.label.action) is Deliver), None)
            done.add(None if move is None else self._only_done(move, link, value, rest))
        self.moves.space.checks["confluence"] += len(self.places.bundle.values[bundle])
        return done.pop() if len(done) == 1 else None

    def _only_done(self, move: Move, link: Link, value: int, rest: int) -> int | None:
        _, then, links, seen = move.label
        if (move.value, then) != (value, rest) or seen or move.open or move.is_broken:
            return None
        return links[0][1] if [at for at, _ in links] == [self.places.links[link]] else None

    def _difference(self, about: tuple[int, int, int | None, Shown | None]) -> int:
        at, backlog, done, shown = about
        queues = set(self.places.backlog.values[backlog])
        if shown is not None:
            queues = {q for q in queues if shown.queue == (q if shown.is_whole else self._heads[q])}
        if done is not None:
            queues = {self._after[at, queue, done] for queue in queues}
        return self.places.difference(at, backlog, self.places.backlog(frozenset(queues)))

    def _queue_after(self, about: tuple[int, int, int]) -> int:
        at, queue, done = about
        places = self.places
        before, capacity = places.queue.values[queue], places.start.network.capacity
        return places.queue(
            queue_after(places.whose[at], before, self.moves.done.values[done], capacity)
        )
