"""The space of a group: a step that was made once is looked up, wherever the same comes up again.

Each table is keyed by a place under a mask, and has *rows*: what an action adds to the place, and a
further table for what depends on more (room on the links that it sends on, the monitors).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Sized
from contextlib import suppress
from functools import partial
from itertools import product
from operator import le
from typing import Any

from wavetank.explore.fingerprints import Table
from wavetank.explore.plain import Place, Plain
from wavetank.explore.raft.backlogs import Backlogs
from wavetank.explore.raft.bundles import SILENT, Bundles, Step
from wavetank.explore.raft.monitors import Monitors
from wavetank.explore.raft.moves import Move, Moves, Shown
from wavetank.explore.raft.places import FIELD, MONITORS, NOTHING, REST, Places, mask_of
from wavetank.explore.raft.questions import KEPT_MOST, Questions, Reader
from wavetank.explore.raft.wire import Link
from wavetank.explore.space import ASKED, Broken, DoesNotApply, Question, Space
from wavetank.explore.symmetry import Renamings, hold_against_twins, of_twins
from wavetank.invariants.invariant import Kind
from wavetank.model.evolve import evolve
from wavetank.model.raft.group.links import Deliver
from wavetank.model.raft.group.transport import ReportSnapshot
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action

Row = tuple[int, int, Table[int, int], Action]
"""The difference, the mask and table of what is added to it, the action."""


class Tables(Space):
    """The places of a group of Raft members. ``confluence``: silent steps are passed over."""

    name = "by tables over members and links"
    batch = 256

    def __init__(
        self, question: Question, renamings: Renamings | None = None, *, confluence: bool = False
    ) -> None:
        super().__init__()
        for inv in question.of_kind(*ASKED):
            if inv.ghosts:
                raise DoesNotApply("tables", f"{inv.name} reads ghosts")
        self.plain = Plain(question)
        self.places = places = Places(question.layer.start(question.config), renamings)
        self.moves = Moves(places, question, self)
        self.bundles = Bundles(self.moves, SILENT if confluence else ())
        self.monitors = Monitors(places, question)
        self.questions = Questions(places, question.of_kind(Kind.ALWAYS))
        self._members = mask_of(places.members.values())
        self._of_members = Table(self._rows_of_members)
        self._tables = [(self._members | FIELD, self._of_members)]
        self._senders_look = any(rule.action is ReportSnapshot for rule in self.moves.rules)
        self.backlogs = Backlogs(self.moves, confluence=confluence)
        for link, at in places.links.items():
            source, target = (mask_of((REST, at, places.members[end])) for end in link)
            self._tables.append((target, Table(partial(self._rows_of_link, link))))
            if self._senders_look:
                self._tables.append((source, Table(partial(self._rows_of_sender, link))))
        self._alone, self._arriving = Table(self._rows_alone), Table(self._rows_arriving)
        self._of_two, self._others = Table(self._rows_of_two), Reader(places)
        self._shared: dict[Any, Table[int, int]] = {}
        self._open: dict[int, int] = {}
        self._growing: list[Table[int, Any]] = [self._of_members]
        self._grown = 0

    def number(self, place: Place) -> int:
        """The number of a place."""
        places, rest = self.places, self.places.rest(place.world)
        bundles = [
            self.bundles.closed[each, frozenset({(places.value(member), ())}), rest]
            for each, member in place.world.members.items()
        ]
        return places.number(place.world, place.monitors, bundles)

    def worlds(self, place: int, most: int | None = None) -> Iterator[Place]:
        """All that a number stands for: one, unless silent steps are passed over.

        ``most``: so many of them, evenly spread.
        """
        places = self.places
        bundles = [places.bundle.values[each] for each in places.bundles(place)]
        every = list(product(product(*bundles), product(*places.backlogs(place))))
        for chosen, held in every[:: -(-len(every) // (most or len(every)))]:
            queues = [places.queue.values[queue] for queue in held]
            members = [places.values.values[value] for value, _ in chosen]
            state = self.monitors.after(place >> MONITORS & FIELD, *(seen for _, seen in chosen))
            group = places.group(place & FIELD, members, queues)
            yield Place(group, places.monitors.values[state], NOTHING)

    def first(self) -> int:
        """The initial group."""
        return self.backlogs.closed(self.number(self.plain.first()))

    def steps(self, place: int) -> Iterator[tuple[Action, int]]:
        """By the rows of all that can happen."""
        for about, table in self._tables:
            for difference, mask, more, action in table[place & about]:
                try:
                    yield action, self.backlogs.closed(place + difference + more[place & mask])
                except Broken:
                    raise Broken(action) from None

    def after(self, places: Sequence[int]) -> list[list[int]]:
        """The same, and here the time is spent."""
        if self._grown > 2 * KEPT_MOST:
            self._grown = 0
            for table in self._growing:
                table.clear()
        tables = self._tables
        after = (
            [
                place + difference + more[place & mask]
                for about, table in tables
                for difference, mask, more, _ in table[place & about]
            ]
            for place in (places if self.places.renamings is None else self._with_twins(places))
        )
        if self.bundles.silent:
            return [list(map(self.backlogs.closed, each)) for each in after]
        return list(after)

    def _news(self) -> int:
        """How often the model or an invariant was asked."""
        tables: list[Sized] = [self._alone, self._arriving, self._of_two, self.monitors.told]
        tables.append(self.backlogs.ignored)
        return sum(len(each) for each in tables) + self.checks["tables"] + self.questions.asked

    def _with_twins(self, places: Sequence[int]) -> Iterator[int]:
        """The places; each for which anything had to be asked is held against all its twins."""
        news = self._news()
        for place in places:
            yield place
            if news != self._news():
                twins = self.places.twins(place)
                hold_against_twins(self, place, twins[1:])
                if len({self._looks_further(twin) for twin in twins}) > 1:
                    raise DoesNotApply("symmetry", "other members are read under some names only")
                news = self._news()

    def _looks_further(self, place: int) -> tuple[int, int]:
        """How often rules, and invariants of steps, want other members.

        A twin that wants more would have to be asked again where the place itself is looked up.
        """
        fields = self.places.members.items()
        others = [self._alone[who, place >> at & FIELD, place & FIELD][1] for who, at in fields]
        rows = (row for about, table in self._tables for row in table[place & about])
        return sum(map(len, others)), sum(self._open[id(more)] for _, _, more, _ in rows)

    def ask(self, places: Sequence[int]) -> None:
        """The invariants of worlds; and the monitors, about what silent steps show."""
        news = self.questions.ask(places)
        if self.places.renamings is not None and news:
            with of_twins():
                self.questions.ask([twin for each in news for twin in self.places.twins(each)])
        monitors, mask = self.monitors, self._members | FIELD << MONITORS
        for place in {place & mask for place in places} if self.bundles.silent else ():
            untold = [monitors.untold[bundle] for bundle in self.places.bundles(place)]
            monitors.in_any_order[place >> MONITORS & FIELD, *untold]

    def fingerprints(self, places: Sequence[int]) -> list[int]:
        """The least of the lanes."""
        return self.places.lanes.least(places, self.places.end)

    def look_again(self, place: int) -> None:
        """Hold the tables against the rules and all invariants, in some worlds of a place."""
        after = [then for _, then in self.steps(place)]
        try:
            truly = [then for each in self.worlds(place, 4) for _, then in self.plain.steps(each)]
        except Broken:
            self.ask(after)
            raise DoesNotApply("tables", "an invariant breaks in whole worlds only") from None
        if not self.bundles.silent:
            if set(map(self.number, truly)) != set(after):
                raise DoesNotApply("tables", "they lead elsewhere than the rules")
        elif not all(self._is_among(then, [place, *after]) for then in truly):
            raise DoesNotApply("confluence", "a step of the rules leads to a world that it lacks")
        elif self.questions.has_left_out(place, list(map(self.number, self.worlds(place, 16)))):
            raise DoesNotApply("confluence", "a world that it passes over was not asked")
        if self.places.renamings is not None and truly:
            self._look_at_names(truly[place % len(truly)])

    def _look_at_names(self, there: Place) -> None:
        """A world goes on alike without what was said to make no difference."""
        places = self.places
        members = [places.values.values[places.value(m)] for m in there.world.members.values()]
        tidied = evolve(there, world=evolve(there.world, members=places.by_id(members)))
        with suppress(Broken):  # it has its turn later
            one, other = self.plain.after([there, tidied])
            if set(map(self.number, one)) != set(map(self.number, other)):
                raise DoesNotApply("symmetry", "what is taken off a member makes a difference")

    def _is_among(self, there: Place, numbers: list[int]) -> bool:
        places, own = self.places, self.number(there)
        values = [places.value(member) for member in there.world.members.values()]
        queues = places.backlogs(own)
        for place in numbers:
            if (place ^ own) & FIELD or not all(map(le, queues, places.backlogs(place))):
                continue
            untold = [
                [seen for each, seen in places.bundle.values[bundle] if each == value]
                for value, bundle in zip(values, places.bundles(place), strict=True)
            ]
            for rows in product(*untold):
                if self.monitors.after(place >> MONITORS & FIELD, *rows) == own >> MONITORS & FIELD:
                    return True
        return False

    def in_full(self, way: tuple[Action, ...]) -> tuple[Action, ...]:
        """With as few silent steps in between as it takes for something to break."""
        if not self.bundles.silent:
            return way
        every = Tables(self.plain.question)
        try:
            ways: dict[tuple[int, int], tuple[Action, ...]] = {(every.first(), 0): ()}
        except Broken:
            return ()
        for place, done in (left := list(ways)):
            try:
                every.ask([place])
                steps = list(every.steps(place))
            except Broken as broken:
                return (*ways[place, done], *broken.actions)
            for action, then in steps:
                is_silent = self._is_silent(action, place ^ then)
                for now, may in ((done + 1, action in way[done : done + 1]), (done, is_silent)):
                    if may and (then, now) not in ways:
                        ways[then, now] = (*ways[place, done], action)
                        left.append((then, now))
        raise DoesNotApply("confluence", "a monitor breaks only when it is told in another order")

    def _is_silent(self, action: Action, changed: int) -> bool:
        """Of a step of a search without confluence, by the bits that it has ``changed``."""
        links = dict(self.places.links)
        if isinstance(action, Deliver):
            del links[action.source, action.target]
            return not changed & (self._members | mask_of(links.values()))
        return isinstance(action, SILENT) and not changed & mask_of(links.values())

    def _rows_of_members(self, place: int) -> list[Row]:
        self._grown += 1
        rows: list[Row] = []
        rest, members = place & FIELD, self.places.members
        for member, at in members.items():
            about = member, place >> at & FIELD, rest
            own, others = self._alone[about]
            rows += own
            for other in others:
                rows += self._others.learning(self._beside, about, other, place >> members[other])
        return rows

    def _rows_alone(self, about: tuple[MemberId, int, int]) -> tuple[list[Row], list[MemberId]]:
        """What a member with this bundle and rest can do by itself, and at whom else it looks."""
        member, bundle, rest = about
        alone, places = self.moves.alone, self.places
        further = [f for v, _ in places.bundle.values[bundle] for f in alone[member, v, rest][1]]
        for rule, _, part in further:
            if part in places.links and not (self._senders_look and part[0] == member):
                raise DoesNotApply("tables", f"{rule.name} looks at a link")
        others = sorted({each.part for each in further if each.part in places.members})
        return self._rows(*about, lambda value: alone[member, value, rest][0]), others

    def _further(
        self, member: MemberId, rest: int, part: Any, shown: Any, value: int
    ) -> list[Move]:
        """The moves of the member that look at this other member or link."""
        actions = [each for each in self.moves.alone[member, value, rest][1] if each.part == part]
        if not actions:
            return []
        members = {member: self.places.values.values[value]}
        links: dict[Any, Any] = {}
        (links if part in self.places.links else members)[part] = shown
        return self.moves.of(actions, self.moves.shown(rest, members, links), member, rest)

    def _beside(self, about: tuple[MemberId, int, int], other: MemberId, field: int) -> list[Row]:
        return self._of_two[*about, other, self._others.of_bundle[field & FIELD]]

    def _rows_of_two(self, about: tuple[MemberId, int, int, MemberId, int]) -> list[Row]:
        member, bundle, rest, other, row = about
        outline, *more = self._others.rows.values[row]
        if more:
            raise DoesNotApply("confluence", "a member can tell whether another has stepped")
        shown = self._others.members.values[outline]
        return self._rows(member, bundle, rest, partial(self._further, member, rest, other, shown))

    def _rows_of_sender(self, link: Link, place: int) -> list[Row]:
        places, rest, at = self.places, place & FIELD, self.places.links[link]
        bundle, rows = place >> places.members[link[0]] & FIELD, []
        for queue in sorted(places.backlog.values[place >> at & FIELD]):
            moves_of = partial(self._further, link[0], rest, link, places.queue.values[queue])
            rows += self._rows(link[0], bundle, rest, moves_of, Shown(at, queue, is_whole=True))
        return rows

    def _rows_of_link(self, link: Link, place: int) -> list[Row]:
        bundle = place >> self.places.members[link[1]] & FIELD
        looks = self.backlogs.arriving(link, place)
        return [row for each in looks for row in self._arriving[link, each, bundle, place & FIELD]]

    def _rows_arriving(self, about: tuple[Link, Shown, int, int]) -> list[Row]:
        link, shown, bundle, rest = about
        is_ignored = self.backlogs.ignored[link, shown, bundle, rest] is not None

        def moves_of(value: int) -> list[Move]:
            moves = self.moves.arriving[link, shown, value, rest] or ()
            return [m for m in moves if not (is_ignored and type(m.label.action) is Deliver)]

        return self._rows(link[1], bundle, rest, moves_of, shown)

    def _rows(
        self, member: MemberId, bundle: int, rest: int, moves_of: Any, shown: Shown | None = None
    ) -> list[Row]:
        """``shown``: what the moves have seen of a link. Of one queue that is all there is."""
        rows, places = [], self.places
        shown = shown if self.bundles.silent else None
        for step in self.bundles.steps(member, bundle, rest, moves_of):
            label = step.label
            difference = places.difference(REST, rest, label.rest)
            difference += places.difference(places.members[member], bundle, step.bundle)
            mask = mask_of(at for at, _ in label.links) | (FIELD << shown.at if shown else 0)
            if label.seen or step.told:
                mask |= FIELD << MONITORS
            if step.open or (label.seen and self.bundles.silent):
                mask |= self._members ^ FIELD << places.members[member]
            same = member, shown, label[2:], step.told, step.untold, step.is_broken
            if (key := (same, *map(id, step.open))) not in self._shared:
                more = self._shared[key] = Table(partial(self._more, member, step, shown))
                self._growing.append(more)
                self._open[id(more)] = len(step.open)
            rows.append((difference, mask, self._shared[key], label.action))
        return rows

    def _more(self, member: MemberId, step: Step, shown: Shown | None, place: int) -> int:
        """What a step does to the links and the monitors of a place; raises :class:`Broken`."""
        self._grown += 1
        if step.is_broken:
            raise Broken
        for asked in step.open:
            self.questions.ask_open(asked, place)
        _, _, links, seen = step.label
        difference = 0
        for at, done in {**({shown.at: None} if shown else {}), **dict(links)}.items():
            looked = shown if shown and shown.at == at else None
            difference += self.backlogs.difference[at, place >> at & FIELD, done, looked]
        monitors, state = self.monitors, place >> MONITORS & FIELD
        if not seen:
            then = monitors.after(state, step.told)
        elif self.bundles.silent:
            fields = self.places.members.items()
            others = [monitors.untold[place >> at & FIELD] for each, at in fields if each != member]
            then = monitors.overtaking[
                state, step.told, seen, (monitors.sets(step.untold), *others)
            ]
        else:
            then = monitors.told[state, seen]
        return difference + self.places.difference(MONITORS, state, then)
