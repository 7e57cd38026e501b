"""Any world by tables: a step is made once for the values of the parts that it looks at.

``Layer.parts`` says where a world comes apart; what is left is its *frame*. Monitors and ghosts are
two more parts. A place is one number, with a field for the number of each part's value, and what a
step does is a difference. A step and its invariants are asked in a world of stand-ins; each part
that they look at is shown and they are asked again. So the table of an action is a tree, which asks
for one part after the other.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from wavetank.explore.fingerprints import Fingerprinter, Numbers, Table
from wavetank.explore.frames import Frames, Path
from wavetank.explore.plain import Place, Plain
from wavetank.explore.space import Broken, DoesNotApply, Question, Space
from wavetank.explore.stand_ins import LooksFurther, stand_in
from wavetank.explore.symmetry import Lanes, Renamings, hold_against_twins
from wavetank.model.world import Action, Rule

FIELD_BITS = 32

OF_GUARDS, OF_STEPS = 3, 10
"""Parts that are shown at most. Who looks at more is asked each time: he seldom sees the same."""

EACH_TIME: Any = object()
UNKNOWN: Any = object()


class Fork(NamedTuple):
    """A place in a table: it depends on the part in this ``field``, ``then`` by its number."""

    field: int
    then: dict[int, Any]


class ByParts(Space):
    """The places of any layer, as numbers: first the lanes, then the frame, then the parts."""

    name = "by tables over parts"
    batch = 16

    def __init__(self, question: Question, renamings: Renamings | None = None) -> None:
        super().__init__()
        self.plain = Plain(question, renamings)
        self.taken = self.plain.taken
        self.renamings = renamings
        self.frames = Frames(question.layer)
        self.lanes = Lanes(1 if renamings is None else len(renamings.all))
        self.field = Numbers[Path]()
        self.field(())
        self.numbers = Table[int, Numbers[Any]](lambda field: Numbers(FIELD_BITS))
        self._weights = Table(self._weight)
        self._fingerprint = Fingerprinter()
        self._hidden = Table[int, Place](lambda frame: self._joined(frame, stand_in))
        self._tables = Table[Hashable, Fork](lambda asked: Fork(0, {}))
        self._last: tuple[Any, Any] = (None, None)

    def _weight(self, part: tuple[int, int]) -> int:
        """What a part adds to the number of a place, by its field and the number of its value."""
        field, number = part
        path, value = self.field.values[field], self.numbers[field].values[number]
        twins = [(path, value)]
        if self.renamings is not None:
            twins = self.frames.twins(self.renamings, path, value)
        lanes = self.lanes.of(self._fingerprint(*twin) for twin in twins)
        return lanes + (number << self.lanes.bits + FIELD_BITS * field)

    def _weight_of(self, path: Path, value: Any) -> int:
        field = self.field(path)
        return self._weights[field, self.numbers[field](value)]

    def number(self, place: Place) -> int:
        """The number of a place."""
        return sum(self._weight_of(*part) for part in self.frames.apart(place).items())

    def _fields(self, place: int) -> Sequence[int]:
        size = len(self.field.values) * FIELD_BITS // 8
        return memoryview((place >> self.lanes.bits).to_bytes(size, "little")).cast("I")

    def _joined(self, frame: int, part: Callable[[Path], Any]) -> Place:
        return self.frames.joined(self.numbers[0].values[frame], part)

    def _value(self, fields: Sequence[int], path: Path) -> Any:
        field = self.field(path)
        return self.numbers[field].values[fields[field]]

    def _whole(self, fields: Sequence[int]) -> Place:
        if self._last[0] is not fields:
            self._last = fields, self._joined(fields[0], partial(self._value, fields))
        whole: Place = self._last[1]
        return whole

    def first(self) -> int:
        """The initial world."""
        return self.number(self.plain.first())

    def steps(self, place: int) -> Iterator[tuple[Action, int]]:
        """Every enabled small step, in the order of the layer's table."""
        fields = self._fields(place)
        for rule in self.plain.rules:
            for action in self._looked_up(fields, rule, None):
                difference = self._looked_up(fields, rule, action)
                if difference is not None:
                    yield action, place + difference

    def _looked_up(self, fields: Sequence[int], rule: Rule[Any], action: Action | None) -> Any:
        """The difference that an action makes; for None, the enabled actions of the rule."""
        found = self._tables[rule.name if action is None else action]
        way = []
        while type(found) is Fork:
            way.append(found)
            found = found.then.get(fields[found.field], UNKNOWN)
        if found is UNKNOWN:
            found = self._tabulate(fields, rule, action, way)
        if found is EACH_TIME:
            return self._asked(self._whole(fields), rule, action)
        return found

    def _tabulate(
        self, fields: Sequence[int], rule: Rule[Any], action: Action | None, way: list[Fork]
    ) -> Any:
        """Ask with as few parts shown as will do, and put the answer at the end of the ``way``."""
        self.checks["tables"] += 1
        paths = [self.field.values[fork.field] for fork in way[1:]]
        there = self._hidden[fields[0]]
        touches = None if action is None or rule.touches is None else rule.touches(action)
        said = [] if touches is None else self.frames.named(there, touches)
        paths += [path for path in said if path not in paths]
        shown, found = 0, EACH_TIME
        while found is EACH_TIME and len(paths) <= (OF_GUARDS if action is None else OF_STEPS):
            for path in paths[shown:]:
                there = self.frames.put(there, path, self._value(fields, path))
            shown = len(paths)
            try:
                found = self._asked(there, rule, action)
            except LooksFurther as further:
                if further.part in paths:
                    raise DoesNotApply("tables", f"{rule.name} keeps what it was shown") from None
                paths.append(further.part)
            except Exception:  # the whole world tells whether a stand-in was to blame
                break
        if touches is not None and action is not None and len(paths) > len(said):
            self._check_touches(fields, rule, action, said)
        fork = way[-1]
        if found is EACH_TIME and action is None:
            fork, paths = way[0], []
        for path in paths[len(way) - 1 :]:
            fork = fork.then.setdefault(fields[fork.field], Fork(self.field(path), {}))
        fork.then[fields[fork.field]] = found
        return found

    def _check_touches(
        self, fields: Sequence[int], rule: Rule[Any], action: Action, said: list[Path]
    ) -> None:
        """Tell when it is the step, not an invariant, that looks at more than its rule says."""
        there = self._hidden[fields[0]]
        for path in said:
            there = self.frames.put(there, path, self._value(fields, path))
        try:
            rule.step(there.world, action)
        except LooksFurther as further:
            name = self.frames.name_of(further.part)
            self.remarks.add(f"{rule.name} also touches {name}, and was taken with it")
        except Exception:  # told when it is made in the whole world
            return

    def _asked(self, there: Place, rule: Rule[Any], action: Action | None) -> Any:
        if action is None:
            return tuple(rule.enabled(there.world))
        then = self.plain.step(there, rule, action)
        if then is None:
            return None
        gone, come = self.frames.changes(there, then)
        return sum(self._weight_of(*part) for part in come) - sum(
            self._weight_of(*part) for part in gone
        )

    def after(self, places: Sequence[int]) -> list[list[int]]:
        """One step on; also where all is looked up a twin may read more, so each is asked."""
        found = []
        try:
            for place in places:
                found += super().after([place])
                if self.renamings is not None and self.renamings.is_due():
                    twins = self.plain.twins(self._whole(self._fields(place)))
                    hold_against_twins(self, place, map(self.number, twins))
        except LooksFurther:
            raise DoesNotApply("tables", "a step keeps what it was shown") from None
        return found

    def look_again(self, place: int) -> None:
        """Hold the tables against the layer's own rules at this place."""
        try:
            steps = self.plain.steps(self._whole(self._fields(place)))
            is_same = [(a, self.number(then)) for a, then in steps] == list(self.steps(place))
        except (Broken, LooksFurther):
            is_same = False
        if not is_same:
            raise DoesNotApply("tables", "they lead elsewhere than the rules")
        self.plain.look_again(self._whole(self._fields(place)))

    def fingerprints(self, places: Sequence[int]) -> list[int]:
        """The least of the lanes."""
        lanes = (1 << self.lanes.bits) - 1
        return self.lanes.least([place & lanes for place in places])
