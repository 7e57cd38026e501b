"""Of the runs that tell one story, the one that is told: equal causes give equal traces.

Members, clients and nodes are named in the order in which they act; actions whose order does not
matter stand in that of the table; who takes no part is not in the configuration. No symmetry and no
independence is taken on trust: each change is run, and stays only if the invariant still breaks.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from enum import Enum
from itertools import combinations, islice
from typing import Any

import attrs

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.config import RaftConfig
from wavetank.model.renaming import renamed
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action, Layer
from wavetank.runs.attempts import Attempts
from wavetank.runs.failure import InvariantThrows
from wavetank.runs.run import Run, refusal

COUNTED = {"spares": 0, "learners": 0, "members": 1, "clients": 1, "api_servers": 1}
"""Fields of configurations that count who takes part, each with the least that it can be."""

LISTED = ("edits", "static_pods", "objects", "spare_nodes", "nodes")
"""Those that list who does."""

EXCHANGED = ("client", "key")
"""Fields of actions whose values are mere names."""

PLAINER_MOST = 6
"""Actions of other kinds that are tried in the place of one."""


def _fields(value: Any) -> dict[str, Any]:
    return attrs.asdict(value, recurse=False)


def _rank(layer: Layer[Any], actions: Sequence[Action]) -> list[tuple[int, str]]:
    """Lists of actions are compared by this: the place in the table, then the fields."""
    places = {row.action: place for place, row in enumerate(layer.rules)}
    return [(places[type(action)], repr(action)) for action in actions]


def improves(attempts: Attempts[Any], actions: Sequence[Action]) -> bool:
    """Whether these actions come before the best ones and break it too; they are then the best."""
    best = attempts.best.actions
    if _rank(attempts.layer, actions) >= _rank(attempts.layer, best):
        return False
    run = attempts.breaks(actions)
    if run is None or (run.actions != actions and len(run.actions) >= len(best)):
        return False
    attempts.keep(run)
    return True


def put_in_order(attempts: Attempts[Any]) -> None:
    """At each position stands the first action, by the table, that can be moved there."""
    layer, position = attempts.layer, 0
    while position < len(attempts.best.actions) - 1:
        actions, world = attempts.best.actions, attempts.before(position).world
        ranks = _rank(layer, actions)
        for at in sorted(range(position, len(actions)), key=ranks.__getitem__):
            moved = [*actions[:position], actions[at], *actions[position:at], *actions[at + 1 :]]
            if at == position or (
                refusal(layer, world, actions[at]) is None and improves(attempts, moved)
            ):
                break
        position += 1


def use_plainer_kinds(attempts: Attempts[Any]) -> None:
    """Who acts does something that stands earlier in the table: writes one key and not all, say."""
    layer, position = attempts.layer, 0
    while not attempts.calm and position < len(actions := attempts.best.actions):
        action, world = actions[position], attempts.before(position).world
        who = list(_fields(action).items())[:2]
        earlier = layer.rules[: _rank(layer, [action])[0][0]] if who else ()
        alike = (row for row in earlier if who[0][0] in attrs.fields_dict(row.action))  # type: ignore[arg-type]
        others = (
            other
            for row in alike
            for other in row.enabled(world)
            if list(_fields(other).items())[: len(who)] == who
        )
        for other in islice(others, PLAINER_MOST):
            if improves(attempts, [*actions[:position], other, *actions[position + 1 :]]):
                break
        position += 1


def rename(attempts: Attempts[Any]) -> None:
    """Exchange two members, clients, keys or nodes wherever that names the lower one first; or let
    the lower member, client or key do the part of both."""
    for swap in list(_swaps(attempts.best)):
        improves(attempts, [swap(action) for action in attempts.best.actions])


def members_in(action: Action) -> set[int]:
    """The Raft members that an action names."""
    found: set[int] = set()

    def note(member: int) -> int:
        found.add(member)
        return member

    renamed(action, {MemberId: note})
    return found


def _swaps(run: Run[Any]) -> Iterator[Callable[[Any], Action]]:
    highest = max((i for action in run.actions for i in members_in(action)), default=0)
    for one, two in combinations(range(1, highest + 1), 2):
        yield from map(_of_members, ({one: two, two: one}, {two: one}))
    for field in EXCHANGED:
        action = next((each for each in run.actions if field in _fields(each)), None)
        row = action and run.layer.rule_of(action)
        values = row.domains(run.world)[list(_fields(action)).index(field)] if row else ()
        for one, two in combinations(values, 2):
            yield from (_of_field(field, other) for other in ({one: two, two: one}, {two: one}))
    said = repr(run.actions)
    names = [node.metadata.name for node in _nodes_of(run.config)]
    named = [name for name in names if name in said]
    for first, second in combinations(dict.fromkeys((*names[: len(named)], *named)), 2):
        yield _of_names({first: second, second: first})


def _nodes_of(config: Any) -> tuple[Any, ...]:
    nodes = getattr(getattr(config, "kube", config), "nodes", ())
    return tuple(n for n in nodes if hasattr(n, "metadata")) if isinstance(nodes, tuple) else ()


def _of_members(other: dict[int, int]) -> Callable[[Any], Action]:
    return lambda action: renamed(action, {MemberId: lambda i: other.get(i, i)})


def _of_field(field: str, other: dict[Any, Any]) -> Callable[[Any], Action]:
    return lambda action: (
        attrs.evolve(action, **{field: other[getattr(action, field)]})
        if getattr(action, field, None) in other
        else action
    )


def _of_names(other: dict[str, str]) -> Callable[[Any], Action]:
    """A node's name is also a part of others: ``kubelet-n1/Pod``."""
    word = re.compile(rf"\b({'|'.join(map(re.escape, other))})\b")
    return lambda action: type(action)(
        *(
            word.sub(lambda found: other[found[0]], value) if type(value) is str else value
            for value in _fields(action).values()
        )
    )


def drop_bystanders(attempts: Attempts[Any], *, each_needed: bool = False) -> None:
    """Take out of the configuration whatever the same actions do not need for the same evidence.

    Nothing comes true in a world without nodes: what is not reached must be so by the actions.
    ``each_needed``: it is asked each time whether every action is still needed, which takes longer.
    """
    if attempts.calm and not attempts.best.actions:
        return
    rows = map(attempts.layer.rule_of, attempts.best.actions)
    struck = Counter(row.fault for row in rows if row is not None and row.fault)
    _lessen(
        attempts.best.config,
        attempts.layer.config(),
        struck,
        lambda c: _does(attempts, c, each_needed),
    )


def drop_members(attempts: Attempts[Any]) -> None:
    """A group with a member less, where the same is said of it; there may be less to do then."""
    best = attempts.best
    group = getattr(best.config, "raft", best.config)
    if attempts.calm or not isinstance(group, RaftConfig) or group.members == 1:
        return
    less: Any = attrs.evolve(group, members=group.members - 1)
    with suppress(ValueError, LookupError, InvariantThrows):  # there is no such world, or member
        less = less if group is best.config else attrs.evolve(best.config, raft=less)
        run = attempts.breaks_in(less, best.actions)
        if run is not None and run.actions and _gist(run) == _gist(best):
            attempts.keep(run)
            drop_members(attempts)


def _does(attempts: Attempts[Any], config: Any, each_needed: bool) -> bool:
    """Whether the story is the same in this configuration, which is then that of the best run."""
    best = attempts.best
    run = attempts.breaks_in(config, best.actions)
    if run is None or run.actions != best.actions or _gist(run) != _gist(best):
        return False
    if attempts.calm and attempts.breaks_in(config, ()) is not None:
        return False
    shorter = (run.actions[:at] + run.actions[at + 1 :] for at in range(len(run.actions)))
    if each_needed and any(attempts.breaks_in(config, actions) for actions in shorter):
        return False
    attempts.keep(run)
    return True


def _gist(run: Run[Any]) -> tuple[str, str]:
    """Verdict and evidence, but for numbers: revisions and uids are others with fewer objects."""
    return "" if run.calm is None else run.calm.verdict, unnumbered(run.findings[0].evidence)


def unnumbered(evidence: Sequence[str]) -> str:
    """The first sentence without its numbers."""
    return re.sub(r"\d+( \d+)*", "", "".join(evidence[:1]))


def _lessen(config: Any, usual: Any, struck: Counter[str], does: Callable[[Any], bool]) -> None:
    """Field by field, also of the configurations within; ``does`` tries one, and keeps it."""

    def takes(value: Any) -> bool:
        nonlocal config
        try:
            less = attrs.evolve(config, **{name: value})
            if less == config or not does(less):
                return False
        except (ValueError, LookupError, InvariantThrows):  # there is no such world, or member
            return False
        config = less
        return True

    fields = _fields(config)
    for name in dict.fromkeys(each for each in (*COUNTED, *LISTED, *fields) if each in fields):
        value, plain = fields[name], getattr(usual, name)
        if name in COUNTED and type(value) is int:
            any(map(takes, range(COUNTED[name], value)))
        elif name in LISTED and type(value) is tuple:
            _fewer(value, takes)
        elif name == "faults" and isinstance(value, FrozenMap):
            takes(FrozenMap({fault: struck[fault] for fault in value if struck[fault]}))
        elif hasattr(value, "faults") and attrs.has(type(value)) and type(plain) is type(value):
            _lessen(value, plain, struck, takes)
        elif plain is None or isinstance(value, int | Enum):
            takes(plain)


def _fewer(items: tuple[Any, ...], takes: Callable[[tuple[Any, ...]], bool]) -> None:
    size = len(items)
    while size:
        for end in range(len(items), 0, -size):
            less = items[: max(end - size, 0)] + items[end:]
            if takes(less):
                items = less
        size //= 2
