"""What must come true eventually, asked of every world of a search: lassos.

Two questions. From every world the faults end and the layer's fair rounds run, clocks and all,
until all is reached or they repeat. And no *other* fair run without faults may go round
within the bounds while something is missing: there is such a loop just when a strongly connected
component of those steps is fair as a whole (Lichtenstein and Pnueli, 1985).
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import Any, NamedTuple

from wavetank.explore.fingerprints import Fingerprinter
from wavetank.explore.plain import Place, Plain
from wavetank.explore.space import ASKED, Broken, Question
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.world import Action, Schedule
from wavetank.runs.calm import calm_down
from wavetank.runs.loops import after, is_fault, owed

Way = tuple[Action, ...]


class Node(NamedTuple):
    """A world in the graph of fair steps.

    ``leads``: where each action does that is no fault, within the bounds. ``owed``: those that are.
    ``is_missing``: whether something is not reached. ``values``: what is.
    """

    leads: dict[Action, int]
    owed: Way
    is_missing: bool
    values: Hashable


class Lively(Plain):
    """World by world, for no reduction here keeps loops; the graph is kept for :meth:`lasso`."""

    name = "world by world, with fair rounds from each"

    def __init__(self, question: Question) -> None:
        super().__init__(question)
        eventually = question.of_kind(Kind.EVENTUALLY)
        self.checker = Checker.of(question.layer, (*question.of_kind(*ASKED), *eventually))
        self._patient: Checker[Any] = Checker.of(question.layer, eventually)
        self._ghosts = sorted({ghost.name for inv in eventually for ghost in inv.ghosts})
        self._fingerprint_of = Fingerprinter()
        self._settle: set[Hashable] = set()
        self._late: tuple[int, Way] | None = None
        self._graph: dict[int, Node] = {}
        self._came: dict[int, tuple[int, Action] | None] = {}

    def _name(self, place: Place) -> int:
        """Monitors are no part of it: they may count on while the world goes round."""
        return self._fingerprint_of(place.world, *(place.ghosts[name] for name in self._ghosts))

    def steps(self, place: Place) -> Iterator[tuple[Action, Place]]:
        """Every enabled small step, noted in the graph."""
        name, leads = self._name(place), {}
        self._came.setdefault(name, None)
        for action, then in super().steps(place):
            leads[action] = self._name(then)
            self._came.setdefault(leads[action], (name, action))
            yield action, then
        reached = self._patient.reached(place.world, place.readings)
        layer = self.question.layer
        due = owed(layer, place.world)
        for action in due:
            if isinstance(layer.rule_of(action), Schedule):
                leads[action] = self._name(self._after(place, action))
            elif action not in leads:
                self.remarks.add(
                    f"where {layer.name_of(action)} is due and beyond the bounds no other loop is "
                    "fair: there the layer's own order of the rounds was tried, and no other"
                )
        self._graph[name] = Node(
            {action: then for action, then in leads.items() if not is_fault(layer, action)},
            due,
            any(each.missing for each in reached),
            tuple(each.value for each in reached),
        )

    def ask(self, places: Sequence[Place]) -> None:
        """Run the fair rounds from each; once for all that have the same ahead of them.

        What is late and does not repeat is undecided, and waits: something else may break for sure.
        """
        for place in places:
            first, then = self._round(place)
            ghosts = (then.ghosts[name] for name in self._ghosts)
            reached = self._patient.reached(place.world, place.readings)
            is_so = ((bool(each.missing), each.value) for each in reached)
            bounds = self._patient.bounds(place.world).values()
            shape = (self.question.layer.shape(then.world), *ghosts, *is_so, *bounds)
            if shape in self._settle:
                continue
            for way, there in (((), place), (first, then)):
                calm = calm_down(self._patient, there.readings, there.world)
                if calm.verdict == "not_reached":
                    self._late = self._late or (self._name(place), way)
                elif calm.findings:
                    raise Broken(*way)
            self._settle.add(shape)

    def _round(self, place: Place) -> tuple[Way, Place]:
        layer = self.question.layer
        done: list[Action] = []
        for action in layer.calm(place.world):
            if layer.why_not(place.world, action) is None:
                place = self._after(place, action, done)
                done.append(action)
        return tuple(done), place

    def _after(self, place: Place, action: Action, done: Sequence[Action] = ()) -> Place:
        try:
            readings, world = after(self._patient, place.readings, place.world, action)
        except Exception:  # the run that is made of it tells what a step throws
            raise Broken(*done, action) from None
        return Place(world, readings.monitors, readings.ghosts)

    def lasso(self) -> tuple[Way, Way] | None:
        """The way to a nearest fair loop in which something is missing or moves, and the loop.

        Where there is none: the way to the first world from which something was late, and no loop.
        """
        graph = self._graph
        order = {name: at for at, name in enumerate(self._came)}
        found = [sorted(each, key=order.__getitem__) for each in _components(graph)]
        for names in sorted(found, key=lambda each: order[each[0]]):
            loop = _fair_loop({name: graph[name] for name in names})
            if loop:
                return self._way_to(names[0]), loop
        return self._late and ((*self._way_to(self._late[0]), *self._late[1]), ())

    def _way_to(self, name: int) -> Way:
        way, came = [], self._came.get(name)
        while came is not None:
            way.append(came[1])
            came = self._came[came[0]]
        return tuple(reversed(way))


def _fair_loop(component: dict[int, Node]) -> Way:
    """A fair loop from its first node in which not all stays reached; or ()."""
    first, start = next(iter(component.items()))
    loop: list[tuple[int, Action, int]] = []

    def go_on(is_goal: Callable[[int, Action, int], bool]) -> bool:
        ways = {loop[-1][2] if loop else first: loop[:0]}
        for name in (left := list(ways)):
            for action, then in component[name].leads.items():
                if then in component:
                    way = [*ways[name], (name, action, then)]
                    if is_goal(*way[-1]):
                        loop.extend(way)
                        return True
                    if then not in ways:
                        ways[then] = way
                        left.append(then)
        return False

    def is_unsettled(_name: int, _action: Action, then: int) -> bool:
        return component[then].is_missing or component[then].values != start.values

    if not go_on(is_unsettled):
        return ()
    for due in start.owed:

        def is_fair(_name: int, action: Action, then: int, due: Action = due) -> bool:
            return action == due or due not in component[then].owed

        if not any(is_fair(*step) for step in loop) and not go_on(is_fair):
            return ()
    if loop[-1][2] != first:
        go_on(lambda _name, _action, then: then == first)
    return tuple(action for _, action, _ in loop)


def _components(graph: dict[int, Node]) -> Iterator[list[int]]:
    """The strongly connected components (Gabow, 2000), without recursion."""
    at: dict[int, int | None] = {}
    path: list[int] = []
    bounds: list[int] = []
    left = [(name, False) for name in graph]
    while left:
        name, is_done = left.pop()
        if is_done:
            if bounds[-1] == at[name]:
                component = path[bounds[-1] :]
                del path[bounds.pop() :]
                at.update(dict.fromkeys(component))
                yield component
        elif name not in at:
            at[name] = len(path)
            bounds.append(len(path))
            path.append(name)
            left.append((name, True))
            left.extend((then, False) for then in graph[name].leads.values() if then in graph)
        elif (earlier := at[name]) is not None:
            while bounds[-1] > earlier:
                bounds.pop()
