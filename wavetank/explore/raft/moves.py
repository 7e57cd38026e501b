"""What an action does to one member, made once by the layer's own rule.

It is made in a group in which all other members are stand-ins, and the network is a wire.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import product, starmap
from typing import Any, NamedTuple

from wavetank.explore.fingerprints import Numbers, Table
from wavetank.explore.raft.places import Places
from wavetank.explore.raft.wire import BEHIND, Done, Head, Link, Queue, Wire
from wavetank.explore.space import DoesNotApply, Question, Space
from wavetank.explore.stand_ins import LooksFurther, is_stand_in, stand_in
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.evolve import evolve
from wavetank.model.raft.group.actions import OfMember
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.links import Deliver, Drop, Duplicate, Reorder
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action, Observation, Rule, Transition
from wavetank.runs.failure import BROKEN_OFF, began, ended

ARRIVALS = (Deliver, Drop, Duplicate, Reorder)
"""The actions on a link that are about what is on it."""


class Label(NamedTuple):
    """What others can see of a step, by numbers.

    ``rest``: that afterwards. ``links``: the field of each link that something is done to, and
    what. ``seen``: what concerns the monitors, 0 for nothing.
    """

    action: Action
    rest: int
    links: tuple[tuple[int, int], ...] = ()
    seen: int = 0


class Open(NamedTuple):
    """An ``invariant`` that needs other members to judge the step ``moved`` of a ``member``."""

    invariant: Invariant
    member: MemberId
    before: RaftGroup
    action: Action
    moved: Transition[RaftGroup]


class Move(NamedTuple):
    """A step: its ``label``, the member's ``value`` afterwards, and what its invariants say."""

    label: Label
    value: int
    open: tuple[Open, ...] = ()
    is_broken: bool = False


class Shown(NamedTuple):
    """What a step is shown of the link in the field ``at``: a ``queue``, or only its head."""

    at: int
    queue: int
    is_whole: bool


class Further(NamedTuple):
    """An action of a member that looks at one ``part`` more: another member, or a link."""

    rule: Rule[RaftGroup]
    action: Action
    part: Any


class Moves:
    """All moves made so far, and how a new one is made.

    ``alone[member, value, rest]``: what it can do by itself, and the actions that look further.
    What is about nobody counts as the first member's. ``arriving[link, shown, value, rest]``: what
    can become of the messages on a link whose target has this value; None where that, or what an
    invariant says of it, depends on more than is shown.
    """

    def __init__(self, places: Places, question: Question, space: Space) -> None:
        self.places, self.space = places, space
        self.rules = question.rules
        self.invariants = question.of_kind(Kind.TRANSITION)
        self.done = Numbers[tuple[Done, ...]]()
        self.alone = Table(self._alone)
        self.arriving = Table(self._arriving)
        self._actions = Table(self._actions_of)
        self._monitors = question.of_kind(Kind.HISTORY)

    def _actions_of(self, about: tuple[Any, int]) -> list[tuple[Rule[RaftGroup], Action]]:
        """All actions of a member or on a link, with this rest."""
        whose, rest = about
        group = self.shown(rest, {}, {})

        def of(action: Any) -> Any:
            if isinstance(action, ARRIVALS):
                return action.source, action.target
            return action.member if isinstance(action, OfMember) else group.ids[0]

        try:
            return [
                (rule, action)
                for rule in self.rules
                for action in starmap(rule.action, product(*rule.domains(group)))
                if of(action) == whose
            ]
        except LooksFurther:
            raise DoesNotApply("tables", "it depends on members which actions there are") from None

    def _alone(self, about: tuple[MemberId, int, int]) -> tuple[list[Move], list[Further]]:
        member, value, rest = about
        group = self.shown(rest, {member: self.places.values.values[value]}, {})
        moves, further = [], []
        for rule, action in self._actions[member, rest]:
            try:
                if rule.why_not(group, action) is None:
                    moves.append(self._move(rule, action, group, member, rest))
            except LooksFurther as looks:
                if looks.part not in self.places.members | self.places.links:
                    raise DoesNotApply("tables", f"{rule.name} looks at {looks.part}") from None
                further.append(Further(rule, action, looks.part))
        return moves, further

    def _arriving(self, about: tuple[Link, Shown, int, int]) -> list[Move] | None:
        link, shown, value, rest = about
        queue: Any = self.places.queue.values[shown.queue]
        links: dict[Link, Any] = {link: queue if shown.is_whole else Head(queue[0])}
        group = self.shown(rest, {link[1]: self.places.values.values[value]}, links)
        try:
            return self.of(self._actions[link, rest], group, link[1], rest)
        except LooksFurther:  # behind the head: of any other look ``of`` makes something else
            return None

    def of(
        self, actions: Iterable[tuple[Any, ...]], group: RaftGroup, member: MemberId, rest: int
    ) -> list[Move]:
        """The moves of those actions that are enabled; all that they may look at is shown."""
        moves = []
        for rule, action, *_ in actions:
            try:
                if rule.why_not(group, action) is None:
                    moves.append(self._move(rule, action, group, member, rest))
            except LooksFurther as looks:
                if looks.part == BEHIND:
                    raise
                raise DoesNotApply("tables", f"{rule.name} looks at several members") from None
        return moves

    def shown(self, rest: int, members: dict[Any, Any], links: dict[Link, Queue]) -> RaftGroup:
        """A group in which nothing can be looked at but this."""
        group = self.places.rests.values[rest]
        every = self.places.by_id([members.get(each, stand_in(each)) for each in group.ids])
        return evolve(group, members=every, network=Wire.of(group.network, links))

    def _move(
        self, rule: Rule[RaftGroup], action: Action, group: RaftGroup, member: MemberId, rest: int
    ) -> Move:
        places, was = self.places, group.members[member]
        began(action)
        try:
            moved = rule.step(group, action)
            left = self._ask(member, group, action, moved)
        except BROKEN_OFF:  # the run that is made of it tells who throws what
            left = None
        finally:
            ended()
        if left is None:
            return Move(Label(action, rest), places.values(was), is_broken=True)
        self.space.taken.add(rule.name)
        self.space.checks["tables"] += 1
        after, wire = moved.world, moved.world.network
        others = (each for each in group.ids if each != member)
        if not isinstance(wire, Wire) or not is_stand_in(wire.queues):
            raise DoesNotApply("tables", f"{rule.name} replaces the network")
        if wire.capacity != places.start.network.capacity:
            raise DoesNotApply("tables", "the room on the links changes")
        if any(after.members[each] is not group.members[each] for each in others):
            raise DoesNotApply("tables", f"{rule.name} changes another member")
        links = [
            (at, self.done(done))
            for link, at in (places.links.items() if wire.done else ())
            if (done := wire.done_to(link))
        ]
        seen = tuple(filter(self._concerns_a_monitor, moved.observed))
        label = Label(action, places.rest(after), tuple(links), places.seen(seen))
        now = after.members[member]
        return Move(label, places.values(was) if now is was else places.value(now), left)

    def _concerns_a_monitor(self, seen: Observation) -> bool:
        """Nothing else is in a label: steps whose labels differ are never taken together."""
        return any(inv.is_told(seen) for inv in self._monitors)

    def _ask(
        self, member: MemberId, before: RaftGroup, action: Action, moved: Transition[RaftGroup]
    ) -> tuple[Open, ...] | None:
        """The invariants of steps that need to see more; None if one of the others breaks."""
        left = []
        for inv in self.invariants:
            try:
                if says_something(ask_step(inv, before, action, moved)):
                    return None
            except LooksFurther as looks:
                if looks.part == BEHIND:
                    raise
                left.append(Open(inv, member, before, action, moved))
        return tuple(left)


def says_something(said: Iterable[str]) -> bool:
    """Whether there is a sentence; an empty one counts, as it does in a run."""
    return any(True for _ in said)


def ask_step(inv: Invariant, before: Any, action: Action, moved: Transition[Any]) -> Iterable[str]:
    """What an invariant of steps says of one. Its ``when`` would look at all, and is not asked."""
    view, after = inv.reads or inv.each, moved.world
    if view is not None:
        before, after = view(before), view(after)
    said: Iterable[str] = ()
    if inv.sees is not None:
        if shown := tuple([seen for seen in moved.observed if inv.is_told(seen)]):
            said = inv.check(before, action, after, shown)
    elif inv.each is not None:
        changes = after.changes_from(before)
        said = (words for key, old, new in changes for words in inv.check(key, old, action, new))
    elif before is not after:
        said = inv.check(before, action, after)
    return said
