"""Encodes a Raft group as one integer, with a bit field for the interned id of each part.

From the lowest bit, the fields are: the shared state (``rest``), the monitors, each member's
bundle, each link's backlog, and the symmetry lanes. A step's effect is an integer delta, and the
parts that it depends on are selected by a bit mask.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import product
from typing import Any

from wavetank.invariants.evaluation import NamedValues
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation
from wavetank.model.memo_table import MemoTable
from wavetank.model.network.messages import Network
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.group.symmetry import normalize_id_dependent_state
from wavetank.model.semantic_types import MemberId
from wavetank.search.explore.fingerprints import Fingerprinter, Interner
from wavetank.search.explore.raft.recording_network import Queue
from wavetank.search.explore.symmetry import PermutationHashLayout, SymmetryPermutations

FIELD_BITS = 23
FIELD_MASK = (1 << FIELD_BITS) - 1
SHARED_OFFSET = 0
MONITORS_OFFSET = FIELD_BITS
"""Bit offsets of the shared state and of the monitors."""

PendingObservations = tuple[int, ...]
"""Ids of the observations of silent steps that the monitors have not received yet."""

MemberStateSet = frozenset[tuple[int, PendingObservations]]
"""The ids of the states that a member may be in, each with its pending observations."""

LinkQueueSet = frozenset[int]
"""The ids of the queues that a link may hold."""

EMPTY_MAP: FrozenMap[Any, Any] = FrozenMap()


def bit_mask_of_fields(fields: Iterable[int]) -> int:
    """Return the bit mask of the fields that start at these offsets."""
    return sum(FIELD_MASK << offset for offset in set(fields))


class GroupEncoding:
    """Interning tables for the parts of a group, and conversion to and from the encoded form.

    A ``place`` is an encoded state, and its *twins* are its images under the symmetry permutations
    (``renamings``). A *part* is a pair of a bit offset and an id.

    - ``members``, ``links``: the bit offset of each member's and each link's field.
    - ``end``: the bit offset of the symmetry ``lanes``, one hash for each permutation.
    - ``whose``: the member or link at each offset.
    - ``weights[offset, number]``: a part's contribution to an encoded state.
    - ``values``, ``queue``, ``seen``: the ids of member states, link queues and a step's
      observations.
    - ``bundle``, ``backlog``: the ids of sets of member states and of sets of queues.
    - ``rests``: the shared states. A *rest* is a group without its members and messages.
    """

    def __init__(self, start: RaftGroup, renamings: SymmetryPermutations | None) -> None:
        self.start = start
        self.renamings = renamings
        links = [(source, target) for source in start.ids for target in start.ids]
        fields = iter(range(2 * FIELD_BITS, 1 << 16, FIELD_BITS))
        self.members = {member: next(fields) for member in start.ids}
        self.links = {link: next(fields) for link in links if link[0] != link[1]}
        self.end = next(fields)
        self.lanes = PermutationHashLayout(1 if renamings is None else len(renamings.all))
        self.values = Interner[Member]()
        self.bundle = Interner[MemberStateSet](FIELD_BITS)
        self.queue = Interner[Queue]()
        self.backlog = Interner[LinkQueueSet](FIELD_BITS)
        self.rests = Interner[RaftGroup](FIELD_BITS)
        self.monitors = Interner[NamedValues](FIELD_BITS)
        self.seen = Interner[tuple[Observation, ...]]()
        assert self.queue(()) == self.seen(()) == self.backlog(frozenset({0})) == 0
        self.weights = MemoTable(self._weight)
        self.whose: dict[int, Any] = {
            offset: owner for owner, offset in (self.members | self.links).items()
        }
        self._twins = MemoTable(self._twins_of)
        self._value_twins = self._renaming_table(self.values)
        self._seen_twins = self._renaming_table(self.seen)
        self._queue_twins = self._renaming_table(self.queue)
        self._to_single = MemoTable(self._differences_to_single)
        self._fingerprint = fingerprint = Fingerprinter()
        self._value_fingerprints = MemoTable[int, int](
            lambda value: fingerprint(self.values.values[value])
        )
        self._part_fingerprints = MemoTable(self._fingerprint_of)

    def value(self, member: Member) -> int:
        """Return the id of a member's state. With symmetry, name-dependent data is stripped."""
        if self.renamings is not None and member.memory is not None:
            member = evolve(member, memory=normalize_id_dependent_state(member.memory))
        return self.values(member)

    def rest(self, group: RaftGroup) -> int:
        """Return the id of the shared state: remaining faults, used bounds, cut links, clocks."""
        network = Network(EMPTY_MAP, group.network.cut, group.network.capacity)
        return self.rests(evolve(group, members=EMPTY_MAP, network=network))

    def number(self, group: RaftGroup, monitors: NamedValues, bundles: Iterable[int]) -> int:
        """Encode the search state in which the members have these bundles."""
        parts = [(SHARED_OFFSET, self.rest(group)), (MONITORS_OFFSET, self.monitors(monitors))]
        parts += zip(self.members.values(), bundles, strict=True)
        for link, at in self.links.items():
            parts.append((at, self.backlog(frozenset({self.queue(group.network.waiting(*link))}))))
        return sum(self.weights[part] for part in parts)

    def difference(self, at: int, before: int, after: int) -> int:
        """Return the delta for changing the field at offset ``at`` from ``before`` to ``after``."""
        return 0 if before == after else self.weights[at, after] - self.weights[at, before]

    def bundles(self, place: int) -> list[int]:
        """Return the id of each member's bundle, in member order."""
        return [place >> at & FIELD_MASK for at in self.members.values()]

    def backlogs(self, place: int) -> list[LinkQueueSet]:
        """Return each link's backlog, in link order."""
        return [self.backlog.values[place >> at & FIELD_MASK] for at in self.links.values()]

    def with_single_queues(self, place: int) -> Iterator[int]:
        """Yield the state once for each choice of a single queue per link."""
        choices = [self._to_single[at, place >> at & FIELD_MASK] for at in self.links.values()]
        return (sum(differences, place) for differences in product(*filter(None, choices)))

    def _differences_to_single(self, part: tuple[int, int]) -> list[int]:
        queues = self.backlog.values[part[1]]
        singles = [self.backlog(frozenset({queue})) for queue in sorted(queues)]
        return [self.difference(*part, single) for single in singles if single != part[1]]

    def group(self, rest: int, members: Iterable[Any], queues: Iterable[Queue]) -> RaftGroup:
        """Build a group from its shared state, and its members and queues in field order."""
        group = self.rests.values[rest]
        in_flight = {link: queue for link, queue in zip(self.links, queues, strict=True) if queue}
        network = evolve(group.network, queues=FrozenMap(in_flight))
        return evolve(group, members=self.by_id(members), network=network)

    def by_id(self, members: Iterable[Any]) -> FrozenMap[MemberId, Any]:
        """Return the members, given in field order, as a map keyed by member id."""
        return FrozenMap(zip(self.members, members, strict=True))

    def twins(self, place: int) -> list[int]:
        """Return the encoded state under each renaming."""
        parts = [self._twins[at, place >> at & FIELD_MASK] for at in range(0, self.end, FIELD_BITS)]
        return [sum(map(self.weights.__getitem__, twin)) for twin in zip(*parts, strict=True)]

    def _renaming_table(self, numbers: Interner[Any]) -> MemoTable[int, list[int]]:
        """Return a table of each value's ids under all renamings.

        The entries for the renamed values are derived by composition, without renaming them again.
        """

        def twins_of(number: int) -> list[int]:
            assert self.renamings is not None
            twins = [numbers(renaming(numbers.values[number])) for renaming in self.renamings.all]
            for twin, composition in zip(twins, self.renamings.composed, strict=True):
                table[twin] = [twins[renaming] for renaming in composition]
            return twins

        table = MemoTable(twins_of)
        return table

    def _twins_of(self, part: tuple[int, int]) -> list[tuple[int, int]]:
        """Return a part's bit offset and id under each renaming."""
        offset, number = part
        if self.renamings is None:
            return [part]
        twins = []
        owner = self.whose.get(offset)
        for lane, renaming in enumerate(self.renamings.all):
            if offset == SHARED_OFFSET:
                twins.append((offset, self.rests(renaming(self.rests.values[number]))))
            elif offset == MONITORS_OFFSET:
                renamed = self.renamings.rename_values(renaming, self.monitors.values[number])
                twins.append((offset, self.monitors(renamed)))
            elif owner in self.links:
                link = renaming(owner, tuple[MemberId, MemberId])
                queues = (self._queue_twins[queue][lane] for queue in self.backlog.values[number])
                twins.append((self.links[link], self.backlog(frozenset(queues))))
            elif owner is not None:
                bundle = frozenset(
                    (
                        self._value_twins[value][lane],
                        tuple(self._seen_twins[s][lane] for s in pending),
                    )
                    for value, pending in self.bundle.values[number]
                )
                twins.append((self.members[renaming(owner, MemberId)], self.bundle(bundle)))
        for twin, composition in zip(twins, self.renamings.composed, strict=True):
            self._twins[twin] = [twins[renaming] for renaming in composition]
        return twins

    def _weight(self, part: tuple[int, int]) -> int:
        offset, number = part
        lanes = self.lanes.pack(map(self._part_fingerprints.__getitem__, self._twins[part]))
        return (number << offset) + (lanes << self.end)

    def _fingerprint_of(self, part: tuple[int, int]) -> int:
        """Return the fingerprint of a part's value. Ids differ between processes."""
        offset, number = part
        if offset in (SHARED_OFFSET, MONITORS_OFFSET):
            numbers: Any = self.rests if offset == SHARED_OFFSET else self.monitors
            return self._fingerprint(offset, numbers.values[number])
        if self.whose[offset] in self.links:
            queues = (self.queue.values[queue] for queue in self.backlog.values[number])
            return self._fingerprint(offset, *sorted(map(self._fingerprint, queues)))
        hashes = (
            self._fingerprint(
                self._value_fingerprints[value], *(self.seen.values[s] for s in pending)
            )
            for value, pending in self.bundle.values[number]
        )
        return self._fingerprint(offset, *sorted(hashes))
