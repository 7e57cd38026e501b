"""The contract that every layer of the model meets: world, action, rule, schedule, step.

A *world* is one frozen value: everything that the modelled system knows, in memory, on disk and
on the wire. An *action* is a small frozen value that says which nondeterministic choice is made
(deliver this message, crash that member). A *rule* is one row of a layer's table: for one kind of
action, which values it can take, when it is enabled and what it does. A *schedule* is a row whose
action is a short word for many small steps. A *layer* (``raft``, ``etcd``, ``kube``, ``full``) is
the table with its initial world.

Rules of this file: it knows no layer. ``Layer.step`` is a function: the same world and action
give the same transition, always. What goes wrong inside the modelled system is a value in the
world or an observation; :class:`NotEnabled` says that a *driver* asked for a step that the
system cannot make, and leaves the world untouched.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import product, starmap
from typing import Any, Generic, TypeAlias, TypeVar

import attrs
from attrs import field, frozen

from wavetank.model.action import Action as Action
from wavetank.model.action import Observation as Observation
from wavetank.model.domains import drawn
from wavetank.model.evolve import evolve
from wavetank.model.renaming import Symmetry

W = TypeVar("W")
V = TypeVar("V")


class NotEnabled(Exception):
    """The action has no meaning in this world; the world is untouched.

    ``action`` is the action, ``why`` the reason in words.
    """

    def __init__(self, action: Action, why: str) -> None:
        super().__init__(f"{action.sentence()}: not enabled: {why}")
        self.action = action
        self.why = why


@frozen
class Transition(Generic[W]):
    """One step: the ``world`` that it led to, and what could be ``observed``, in order."""

    world: W
    observed: tuple[Observation, ...] = ()


Steps: TypeAlias = Generator[Action, W, None]
"""The small steps of a schedule: it yields an action and is sent the world after it."""

NOT_ALLOWED = "the configuration of this world does not allow it"
"""Why an action is not enabled that its rule's ``allowed`` excludes."""


def _no_domains(world: Any) -> tuple[Sequence[Any], ...]:
    return ()


def _always(world: Any, action: Any) -> None:
    return None


def _guard(row: Any) -> Callable[[Any, Any], str | None]:
    """The row's own guard, and after it what the configuration allows."""
    own: Callable[[Any, Any], str | None] = row.guard
    allowed: Callable[[Any], bool] | None = row.may
    if allowed is None:
        return own

    def why_not(world: Any, action: Any) -> str | None:
        reason = own(world, action)
        return reason if reason is not None or allowed(world) else NOT_ALLOWED

    return why_not


class _Row(Generic[W]):
    """What rules and schedules have in common: which actions there are, and which are enabled."""

    __slots__ = ()
    action: type[Action]
    domains: Callable[[W], tuple[Sequence[Any], ...]]
    candidates: Callable[[W], Iterable[Action] | None] | None
    may: Callable[[W], bool] | None
    why_not: Callable[[W, Any], str | None]
    name: str

    def allowed(self, world: W) -> bool:
        """Whether an action of this kind can ever be enabled in a run that starts in ``world``."""
        return self.may is None or self.may(world)

    def enabled(self, world: W) -> Iterator[Action]:
        """The actions of this kind that are possible now, in the order of the domains."""
        there = None if self.candidates is None else self.candidates(world)
        if there is None:
            there = starmap(self.action, product(*self.domains(world)))
        for action in there:
            if self.why_not(world, action) is None:
                yield action

    def pick(self, world: W, draws: Sequence[int]) -> Action | None:
        """The action that ``draws`` (one small integer a field) stand for, enabled or not.

        None when a domain is empty. Zero stands for the first, simplest value.
        """
        chosen = drawn(self.domains(world), draws)
        return None if chosen is None else self.action(*chosen)

    def _lifted(
        self,
        get: Callable[[V], W],
        why_not: Callable[[V, Any], str | None] | None,
        weight: int | None,
        prefix: str,
    ) -> dict[str, Any]:
        """The fields of this row for a world of which ours is a part."""
        own: Any = self
        guard, candidates, may = own.why_not, own.candidates, own.may

        def refuse(whole: V, action: Any) -> str | None:
            reason = None if why_not is None else why_not(whole, action)
            return reason if reason is not None else guard(get(whole), action)

        return {
            "action": self.action,
            "domains": lambda whole: self.domains(get(whole)),
            "why_not": refuse,
            "weight": own.weight if weight is None else weight,
            "fault": own.fault,
            "candidates": candidates and (lambda whole: candidates(get(whole))),
            "allowed": may and (lambda whole: may(get(whole))),
            "name": f"{prefix}.{self.name}" if prefix else self.name,
        }


def _name(row: Any) -> str:
    name: str = row.action.kind()
    return name


@frozen
class Rule(_Row[W]):
    """One row of a layer's table: everything about one kind of action.

    ``action``: the class of its actions. ``step(world, action)`` is called on enabled actions
    only, and is total on them. ``domains(world)`` lists, for each field of the action in order,
    the values worth trying. A domain never depends on what happens to be enabled or in flight,
    and only ever grows at its end (members of the configuration; names in order of creation): an
    index into it means the same thing after another action was removed from a trace, so that
    shrinking works. What is made and used up all the time (the keys of a work queue) is named, out
    of an open domain (``domains.py``); ``candidates`` then lists what is there, each thing once.
    ``why_not(world, action)`` is None when the action is enabled, else the reason. ``weight``: how
    often random drivers choose this kind, relative to the others. ``fault``: the name of the fault
    budget that it spends, or None for normal operation. ``candidates(world)`` lists what is there
    to act on, a superset of what is enabled in the order of the domains, so that not every
    combination needs to be asked; None, or a function that returns None: every combination.
    ``allowed(world)``: whether it can ever be enabled in a run that starts in this world; what is
    not allowed is never enabled, and drivers leave it out.
    ``name``: how traces and the command line call it, unique within a layer; the action's kind
    unless given. ``touches(action)``: the names of the layer's ``parts`` that its step reads or
    writes (``tills.0``); a search checks that, and finds them out by itself where it is None.
    """

    action: type[Action]
    step: Callable[[W, Any], Transition[W]]
    domains: Callable[[W], tuple[Sequence[Any], ...]] = _no_domains
    guard: Callable[[W, Any], str | None] = field(default=_always, alias="why_not")
    weight: int = 4
    fault: str | None = None
    candidates: Callable[[W], Iterable[Action] | None] | None = None
    may: Callable[[W], bool] | None = field(default=None, alias="allowed")
    name: str = field(default=attrs.Factory(_name, takes_self=True))
    touches: Callable[[Any], Iterable[str]] | None = None
    why_not: Callable[[W, Any], str | None] = field(
        init=False, repr=False, eq=False, default=attrs.Factory(_guard, takes_self=True)
    )

    def lift(
        self,
        get: Callable[[V], W],
        put: Callable[[V, Transition[W]], Transition[V]],
        *,
        why_not: Callable[[V, Any], str | None] | None = None,
        weight: int | None = None,
        prefix: str = "",
    ) -> Rule[V]:
        """The same rule for a world of which ours is a part.

        ``get`` takes our world out of the larger one, ``put`` puts the transition back and lets
        the larger world react to what was observed. ``why_not`` adds a condition of the larger
        world. ``prefix``: what the larger world calls ours; with ``raft``, ``crash`` is then
        ``raft.crash``.
        """
        return Rule(
            step=lambda whole, action: put(whole, self.step(get(whole), action)),
            **self._lifted(get, why_not, weight, prefix),
        )


@frozen
class Schedule(_Row[W]):
    """A row whose action is a short word for many small steps: a process catches up, say.

    ``steps(world, action)`` is a generator. It yields the next small action, which must be
    enabled then, and is sent the world after it; it ends when nothing is left to do. It may yield
    the action of another schedule. Invariants are asked after each small step, a trace keeps the
    short word, and an exhaustive search leaves schedules out. ``sure``: it yields only what it has
    just found to be enabled, so nobody asks again (the contract's tests do). The other fields are
    those of :class:`Rule`.
    """

    action: type[Action]
    steps: Callable[[W, Any], Steps[W]]
    domains: Callable[[W], tuple[Sequence[Any], ...]] = _no_domains
    guard: Callable[[W, Any], str | None] = field(default=_always, alias="why_not")
    weight: int = 4
    fault: str | None = None
    candidates: Callable[[W], Iterable[Action] | None] | None = None
    may: Callable[[W], bool] | None = field(default=None, alias="allowed")
    name: str = field(default=attrs.Factory(_name, takes_self=True))
    sure: bool = False
    why_not: Callable[[W, Any], str | None] = field(
        init=False, repr=False, eq=False, default=attrs.Factory(_guard, takes_self=True)
    )

    def lift(
        self,
        get: Callable[[V], W],
        *,
        why_not: Callable[[V, Any], str | None] | None = None,
        weight: int | None = None,
        prefix: str = "",
    ) -> Schedule[V]:
        """The same schedule for a world of which ours is a part, by the lifted small steps."""

        def steps(whole: V, action: Any) -> Steps[V]:
            inner = self.steps(get(whole), action)
            small = next(inner, None)
            while small is not None:
                whole = yield small
                try:
                    small = inner.send(get(whole))
                except StopIteration:
                    return

        more = self._lifted(get, why_not, weight, prefix)
        return Schedule(steps=steps, sure=self.sure, **more)


Row: TypeAlias = Rule[W] | Schedule[W]
"""One row of a layer's table."""


@frozen
class Component(Generic[W]):
    """A part of a layer's world that invariants of that name look at (``raft`` within ``etcd``).

    ``name``: how invariants call it. ``of(world)``: the part.
    """

    name: str
    of: Callable[[W], Any]


def _by_action(layer: Any) -> Mapping[type[Action], Row[Any]]:
    rows: dict[type[Action], Row[Any]] = {}
    names: dict[str, type[Action]] = {}
    for row in layer.rules:
        if row.action in rows:
            raise ValueError(f"the {layer.name} layer has two rows for {row.action.__name__}")
        other = names.setdefault(row.name, row.action)
        if other is not row.action:
            raise ValueError(
                f"the {layer.name} layer has two kinds of action called {row.name!r}, of "
                f"{other.__module__} and of {row.action.__module__}: give one of the rows a name "
                "of its own (Rule(..., name=...), or lift(..., prefix=...))"
            )
        rows[row.action] = row
    return rows


SMALL_STEPS_MOST = 100_000
"""Small steps of one schedule at most: one that makes more never ends."""


@frozen
class Layer(Generic[W]):
    """A system that can be put into the tank: its configuration, its start and its rules.

    ``name``: how it is asked for. ``config`` is the frozen attrs class of its configuration, all
    fields with defaults; ``start(config)`` the initial world; ``rules`` the table, rows with
    names of their own (``ValueError`` otherwise); ``components`` what its world is made of, for
    the invariants; ``calm(world)`` one round of the fair schedule after the faults have ended, as
    actions to try in order (those not enabled when their turn comes are passed over): it heals
    what is broken, and gives every clock, link, disk and controller its turn;
    ``shape(world)`` what of it decides how such rounds go on: when it repeats between rounds they
    go on for ever as they did; ``alike(one, two)`` whether that is certain of two worlds of one
    shape, the first on the way to the second, or only seems so. For exhaustive search, and never
    needed: ``parts``, the fields of which most steps look at few (``tills.*``: each that a tuple or
    map holds), and the ``symmetries`` of its world.
    """

    name: str
    config: type[Any]
    start: Callable[[Any], W]
    rules: tuple[Row[W], ...]
    components: tuple[Component[W], ...]
    calm: Callable[[W], tuple[Action, ...]]
    shape: Callable[[Any], Hashable] = lambda world: world
    alike: Callable[[W, W], bool] = lambda one, two: True
    parts: tuple[str, ...] = ()
    symmetries: tuple[Symmetry, ...] = ()
    _by_action: Mapping[type[Action], Row[W]] = field(
        init=False, repr=False, eq=False, default=attrs.Factory(_by_action, takes_self=True)
    )

    def rule_of(self, action: Action) -> Row[W] | None:
        """The row for actions of this kind, or None if the layer has none."""
        return self._by_action.get(type(action))

    def name_of(self, action: Action) -> str:
        """How the layer calls this kind of action; its own kind when it has none."""
        row = self._by_action.get(type(action))
        return type(action).kind() if row is None else row.name

    def enabled(self, world: W) -> Iterator[Action]:
        """Every action that is possible now, in the order of the table."""
        for rule in self.rules:
            yield from rule.enabled(world)

    def why_not(self, world: W, action: Action) -> str | None:
        """None when ``action`` is enabled in ``world``, else the reason in words."""
        rule = self._by_action.get(type(action))
        if rule is None:
            return f"the {self.name} layer has no action {type(action).kind()!r}"
        return rule.why_not(world, action)

    def transitions(
        self, world: W, action: Action, *, is_enabled: bool = False
    ) -> Iterator[tuple[Action, Transition[W]]]:
        """Every small step that ``action`` stands for, with its transition: one for a rule.

        Raises :class:`NotEnabled` with the reason when the action is not enabled, and when a
        schedule yields a small step that is not (which is an error of the schedule).
        ``is_enabled``: the action is known to be, and not asked about again.
        """
        row = self._by_action.get(type(action))
        why = None if is_enabled else self.why_not(world, action)
        if why is not None or row is None:
            raise NotEnabled(action, why or "no such action")
        if isinstance(row, Rule):
            yield action, row.step(world, action)
            return
        steps = row.steps(world, action)
        small = next(steps, None)
        count = 0
        while small is not None:
            inner = self._by_action.get(type(small))
            if isinstance(inner, Rule) and (row.sure or inner.why_not(world, small) is None):
                done = inner.step(world, small)  # no generator of its own
                yield small, done
                world = done.world
                count += 1
            else:
                for each in self.transitions(world, small):
                    yield each
                    world = each[1].world
                    count += 1
            if count > SMALL_STEPS_MOST:
                raise RuntimeError(f"{action.sentence()}: more than {SMALL_STEPS_MOST} small steps")
            try:
                small = steps.send(world)
            except StopIteration:
                return

    def step(self, world: W, action: Action) -> Transition[W]:
        """The transition that ``action`` makes, a schedule run to its end.

        Raises :class:`NotEnabled` with the reason.
        """
        row = self._by_action.get(type(action))
        if isinstance(row, Rule):
            why = row.why_not(world, action)
            if why is not None:
                raise NotEnabled(action, why)
            return row.step(world, action)
        observed: list[Observation] = []
        for _, transition in self.transitions(world, action):
            world = transition.world
            observed.extend(transition.observed)
        return Transition(world, tuple(observed))

    def with_rules(self, *rules: Row[W]) -> Layer[W]:
        """The same layer with further kinds of action (a user's own fault, say).

        Raises ``ValueError`` when one has the name of another.
        """
        return evolve(self, rules=(*self.rules, *rules))
