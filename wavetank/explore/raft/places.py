"""A group of Raft members as one whole number: each part of it by the number of its value.

From the lowest bit: the rest, the monitors, each member's bundle, each link's backlog, the lanes
of ``symmetry``. What a step changes is a difference; what it depends on is the number under a mask.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import product
from typing import Any

from wavetank.explore.fingerprints import Fingerprinter, Numbers, Table
from wavetank.explore.raft.wire import Queue
from wavetank.explore.symmetry import Lanes, Renamings
from wavetank.invariants.asking import Values
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.network.messages import Network
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.group.symmetry import anonymous
from wavetank.model.sorts import MemberId
from wavetank.model.world import Observation

BITS = 23
FIELD = (1 << BITS) - 1
REST, MONITORS = 0, BITS
"""Where these two fields begin."""

Untold = tuple[int, ...]
"""What was observed of some steps and is not told to the monitors yet, by its numbers."""

Bundle = frozenset[tuple[int, Untold]]
"""The values that a member may have, by their numbers, each with what is untold of it."""

Backlog = frozenset[int]
"""The queues that a link may hold, by their numbers."""

NOTHING: FrozenMap[Any, Any] = FrozenMap()


def mask_of(fields: Iterable[int]) -> int:
    """The bits of the fields that begin there."""
    return sum(FIELD << at for at in set(fields))


class Places:
    """The numbers of all parts of a group, and the way to a place's number and back.

    ``members`` and ``links``: where the field of each begins; ``whose``: the other way round.
    ``weights[at, number]``: what a part adds to the number of a place. A *rest* is a group without
    its members and messages.
    """

    def __init__(self, start: RaftGroup, renamings: Renamings | None) -> None:
        self.start, self.renamings = start, renamings
        links = [(source, target) for source in start.ids for target in start.ids]
        fields = iter(range(2 * BITS, 1 << 16, BITS))
        self.members = {member: next(fields) for member in start.ids}
        self.links = {link: next(fields) for link in links if link[0] != link[1]}
        self.end = next(fields)
        self.lanes = Lanes(1 if renamings is None else len(renamings.all))
        self.values = Numbers[Member]()
        self.bundle = Numbers[Bundle](BITS)
        self.queue = Numbers[Queue]()
        self.backlog = Numbers[Backlog](BITS)
        self.rests = Numbers[RaftGroup](BITS)
        self.monitors = Numbers[Values](BITS)
        self.seen = Numbers[tuple[Observation, ...]]()
        assert self.queue(()) == self.seen(()) == self.backlog(frozenset({0})) == 0
        self.weights = Table(self._weight)
        self.whose: dict[int, Any] = {at: of for of, at in (self.members | self.links).items()}
        self._twins = Table(self._twins_of)
        self._value_twins = self._renamed(self.values)
        self._seen_twins = self._renamed(self.seen)
        self._queue_twins = self._renamed(self.queue)
        self._to_single = Table(self._differences_to_single)
        self._fingerprint = fingerprint = Fingerprinter()
        self._of_values = Table[int, int](lambda value: fingerprint(self.values.values[value]))
        self._of_parts = Table(self._fingerprint_of)

    def value(self, member: Member) -> int:
        """The number of a member's value; under symmetry without what goes by name."""
        if self.renamings is not None and member.memory is not None:
            member = evolve(member, memory=anonymous(member.memory))
        return self.values(member)

    def rest(self, group: RaftGroup) -> int:
        """The number of what belongs to nobody: faults left, bounds used, links cut, clocks."""
        network = Network(NOTHING, group.network.cut, group.network.capacity)
        return self.rests(evolve(group, members=NOTHING, network=network))

    def number(self, group: RaftGroup, monitors: Values, bundles: Iterable[int]) -> int:
        """The number of the place whose members have these bundles."""
        parts = [(REST, self.rest(group)), (MONITORS, self.monitors(monitors))]
        parts += zip(self.members.values(), bundles, strict=True)
        for link, at in self.links.items():
            parts.append((at, self.backlog(frozenset({self.queue(group.network.waiting(*link))}))))
        return sum(self.weights[part] for part in parts)

    def difference(self, at: int, before: int, after: int) -> int:
        """What is added to a place when the part in this field becomes another."""
        return 0 if before == after else self.weights[at, after] - self.weights[at, before]

    def bundles(self, place: int) -> list[int]:
        """Those of the members, in order."""
        return [place >> at & FIELD for at in self.members.values()]

    def backlogs(self, place: int) -> list[Backlog]:
        """Those of the links, in order."""
        return [self.backlog.values[place >> at & FIELD] for at in self.links.values()]

    def with_single_queues(self, place: int) -> Iterator[int]:
        """The place with each choice of one queue for every link."""
        choices = [self._to_single[at, place >> at & FIELD] for at in self.links.values()]
        return (sum(differences, place) for differences in product(*filter(None, choices)))

    def _differences_to_single(self, part: tuple[int, int]) -> list[int]:
        queues = self.backlog.values[part[1]]
        singles = [self.backlog(frozenset({queue})) for queue in sorted(queues)]
        return [self.difference(*part, single) for single in singles if single != part[1]]

    def group(self, rest: int, members: Iterable[Any], queues: Iterable[Queue]) -> RaftGroup:
        """The group of these parts, in order."""
        group = self.rests.values[rest]
        flying = {link: queue for link, queue in zip(self.links, queues, strict=True) if queue}
        network = evolve(group.network, queues=FrozenMap(flying))
        return evolve(group, members=self.by_id(members), network=network)

    def by_id(self, members: Iterable[Any]) -> FrozenMap[MemberId, Any]:
        """The members, which are in order."""
        return FrozenMap(zip(self.members, members, strict=True))

    def twins(self, place: int) -> list[int]:
        """The place under each renaming."""
        parts = [self._twins[at, place >> at & FIELD] for at in range(0, self.end, BITS)]
        return [sum(map(self.weights.__getitem__, twin)) for twin in zip(*parts, strict=True)]

    def _renamed(self, numbers: Numbers[Any]) -> Table[int, list[int]]:
        """The numbers of a value's twins. Theirs follow from them, without any more renaming."""

        def twins_of(number: int) -> list[int]:
            assert self.renamings is not None
            twins = [numbers(way(numbers.values[number])) for way in self.renamings.all]
            for twin, then in zip(twins, self.renamings.composed, strict=True):
                table[twin] = [twins[way] for way in then]
            return twins

        table = Table(twins_of)
        return table

    def _twins_of(self, part: tuple[int, int]) -> list[tuple[int, int]]:
        """Where a part is under each renaming, and its number then."""
        at, number = part
        if self.renamings is None:
            return [part]
        twins, whose = [], self.whose.get(at)
        for lane, way in enumerate(self.renamings.all):
            if at == REST:
                twins.append((at, self.rests(way(self.rests.values[number]))))
            elif at == MONITORS:
                known = self.renamings.known(way, self.monitors.values[number])
                twins.append((at, self.monitors(known)))
            elif whose in self.links:
                link = way(whose, tuple[MemberId, MemberId])
                queues = (self._queue_twins[queue][lane] for queue in self.backlog.values[number])
                twins.append((self.links[link], self.backlog(frozenset(queues))))
            elif whose is not None:
                bundle = frozenset(
                    (self._value_twins[value][lane], tuple(self._seen_twins[s][lane] for s in seen))
                    for value, seen in self.bundle.values[number]
                )
                twins.append((self.members[way(whose, MemberId)], self.bundle(bundle)))
        for twin, then in zip(twins, self.renamings.composed, strict=True):
            self._twins[twin] = [twins[way] for way in then]
        return twins

    def _weight(self, part: tuple[int, int]) -> int:
        at, number = part
        lanes = self.lanes.of(map(self._of_parts.__getitem__, self._twins[part]))
        return (number << at) + (lanes << self.end)

    def _fingerprint_of(self, part: tuple[int, int]) -> int:
        """By the value, for numbers differ between processes."""
        at, number = part
        if at in (REST, MONITORS):
            numbers: Any = self.rests if at == REST else self.monitors
            return self._fingerprint(at, numbers.values[number])
        if self.whose[at] in self.links:
            queues = (self.queue.values[queue] for queue in self.backlog.values[number])
            return self._fingerprint(at, *sorted(map(self._fingerprint, queues)))
        each = (
            self._fingerprint(self._of_values[value], *(self.seen.values[s] for s in untold))
            for value, untold in self.bundle.values[number]
        )
        return self._fingerprint(at, *sorted(each))
