"""Confluence reduction for links: abstracts from when a message with no effect is delivered.

A late vote or a duplicate acknowledgement is *ignored*: the receiver does not change, sends nothing
and emits no observation. The message cannot simply be removed, because it occupies a bounded link
until it is delivered and may matter to a later state of the receiver. A link is therefore
represented by a *backlog*: the set of all queues that it can hold, before and after ignored
messages are delivered. Whether a message is ignored is looked up for every state in the receiver's
bundle. Without confluence, a backlog has exactly one queue.
"""

from __future__ import annotations

from functools import partial

from wavetank.model.memo_table import MemoTable
from wavetank.model.raft.group.links import Deliver
from wavetank.search.explore.raft.encoding import FIELD_MASK, SHARED_OFFSET, bit_mask_of_fields
from wavetank.search.explore.raft.member_transitions import (
    LinkView,
    MemberTransition,
    MemberTransitionCache,
)
from wavetank.search.explore.raft.recording_network import Link, apply_operations


class LinkQueueSetTable:
    """Memoized transitions of the links in a search state.

    - ``ignored[link, shown, bundle, rest]``: a delivery's operations on the link if it has no other
      effect, else None.
    - ``difference[at, backlog, done, shown]``: the delta that a step adds to a search state for one
      link. Queues that do not match what the step read are dropped from the backlog.
    """

    def __init__(self, moves: MemberTransitionCache, *, confluence: bool) -> None:
        self.moves, self.places = moves, moves.places
        self._confluence = confluence
        places = self.places
        self._heads = MemoTable[int, int](
            lambda queue: places.queue(places.queue.values[queue][:1])
        )
        self._after = MemoTable(self._queue_after)
        self.ignored = MemoTable(self._ignored)
        self.difference = MemoTable(self._difference)
        self._closure_tables = [
            (
                bit_mask_of_fields((SHARED_OFFSET, at, places.members[link[1]])),
                MemoTable(partial(self._closure_delta, link)),
            )
            for link, at in (places.links.items() if confluence else ())
        ]

    def arriving(self, link: Link, place: int) -> list[LinkView]:
        """Return the distinct views that the receiver can have of a link; none if it is empty."""
        queues = self.places.backlog.values[place >> self.places.links[link] & FIELD_MASK]
        return sorted({self._view_of(link, queue, place) for queue in queues if queue})

    def closed(self, place: int) -> int:
        """Return the state with each backlog closed under the delivery of ignored messages."""
        for mask, table in self._closure_tables:
            place += table[place & mask]
        return place

    def _view_of(self, link: Link, queue: int, place: int) -> LinkView:
        """Return a view of the head only, unless a rule or an invariant reads further for some
        state of the receiver.
        """
        places = self.places
        head = LinkView(places.links[link], self._heads[queue], is_whole=False)
        for value, _ in places.bundle.values[place >> places.members[link[1]] & FIELD_MASK]:
            if self.moves.arriving[link, head, value, place & FIELD_MASK] is None:
                return LinkView(head.at, queue, is_whole=True)
        return head

    def _closure_delta(self, link: Link, place: int) -> int:
        places, offset = self.places, self.places.links[link]
        backlog = place >> offset & FIELD_MASK
        bundle = place >> places.members[link[1]] & FIELD_MASK
        reachable = set(places.backlog.values[backlog])
        for queue in (pending := [each for each in reachable if each]):
            operations = self.ignored[
                link, self._view_of(link, queue, place), bundle, place & FIELD_MASK
            ]
            if (
                operations is not None
                and (successor := self._after[offset, queue, operations]) not in reachable
            ):
                reachable.add(successor)
                pending += [successor] if successor else []
        return places.difference(offset, backlog, places.backlog(frozenset(reachable)))

    def _ignored(self, key: tuple[Link, LinkView, int, int]) -> int | None:
        link, view, bundle, rest = key
        if not self._confluence:
            return None
        operations: set[int | None] = set()
        for value, _ in self.places.bundle.values[bundle]:
            moves = self.moves.arriving[link, view, value, rest] or ()
            move = next((each for each in moves if type(each.label.action) is Deliver), None)
            operations.add(None if move is None else self._only_done(move, link, value, rest))
        self.moves.space.checks["confluence"] += len(self.places.bundle.values[bundle])
        return operations.pop() if len(operations) == 1 else None

    def _only_done(self, move: MemberTransition, link: Link, value: int, rest: int) -> int | None:
        """Return the id of a move's operations on the link if it has no other effect, else None."""
        _, rest_after, links, observed = move.label
        if (move.value, rest_after) != (value, rest) or observed or move.open or move.is_broken:
            return None
        return links[0][1] if [at for at, _ in links] == [self.places.links[link]] else None

    def _difference(self, key: tuple[int, int, int | None, LinkView | None]) -> int:
        offset, backlog, operations, view = key
        queues = set(self.places.backlog.values[backlog])
        if view is not None:
            queues = {q for q in queues if view.queue == (q if view.is_whole else self._heads[q])}
        if operations is not None:
            queues = {self._after[offset, queue, operations] for queue in queues}
        return self.places.difference(offset, backlog, self.places.backlog(frozenset(queues)))

    def _queue_after(self, key: tuple[int, int, int]) -> int:
        offset, queue, operations = key
        places = self.places
        before, capacity = places.queue.values[queue], places.start.network.capacity
        return places.queue(
            apply_operations(
                places.whose[offset], before, self.moves.done.values[operations], capacity
            )
        )
