"""Shrinks a list of actions to one from which no action can be taken away.

First big chunks go, then single actions (delta debugging, Zeller and Hildebrandt 2002), then
fields move towards the first, simplest value of their domains. Actions that are no longer enabled
after a deletion are passed over, so one deletion may take its consequences with it. What must
stay is the invariant that breaks, not the way it breaks.

A run from which no single action can go may still be a detour: an election that is repeated needs
all its messages. For a canonical run whole members and kinds are left out too, and its actions are
tried in other orders; ``normal_form`` does the rest.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice, product
from operator import contains
from random import Random
from typing import Any, Generic, TypeVar

import attrs
from attrs import frozen

from wavetank.model.world import Action, Layer, Schedule
from wavetank.runs.attempts import Attempts, Enough
from wavetank.runs.normal_form import (
    drop_bystanders,
    drop_members,
    improves,
    members_in,
    put_in_order,
    rename,
    use_plainer_kinds,
)
from wavetank.runs.run import Run

W = TypeVar("W")

SHUFFLES = 60
SHUFFLED_MOST = 24
"""How many other orders of its own actions are tried of a run, and of how long a run."""

RETOLD_MOST = 6
"""A run of at most so many actions is tried with others than its own."""

SIMPLER_MAX = 24
"""How many simpler versions of one action are tried."""


@frozen
class Shrunk(Generic[W]):
    """The shortest run found, and how many runs it took.

    ``interrupted``: Ctrl-C came before it was one-minimal; ``out_of_time``: the time was up.
    """

    run: Run[W]
    runs: int
    interrupted: bool = False
    out_of_time: bool = False


def shrink(
    run: Run[W],
    invariant: str | None = None,
    on_progress: Callable[[int], None] = lambda length: None,
    enough: Callable[[], bool] = lambda: False,
    *,
    canonical: bool = False,
) -> Shrunk[W]:
    """The run reduced until no single action can be left out and ``invariant`` still break.

    ``invariant``: which of the findings to keep, the first by default. Only that invariant is
    asked while shrinking. ``on_progress`` is told the length whenever it falls. An interrupt ends
    the shrinking and keeps what it has come to; so does ``enough()`` once it is true.

    ``canonical``: also in members, nodes, objects and faults, with names and order as every run
    of that story has them; the run may then be of another configuration.
    """
    found = [finding.invariant for finding in run.findings]
    kept = next((inv for inv in found if inv.name == invariant), found[0])
    attempts = Attempts(run, kept, on_progress, enough)
    try:
        again = attempts.breaks(run.actions)
        if again is not None:
            attempts.keep(again)
            if not attempts.calm:
                attempts.shortens(
                    run.actions[-1:]
                )  # a step that fails often does so from the start
            _repeat(attempts, _delete_chunks, _simplify)
            if canonical:
                _repeat(
                    attempts,
                    _use_schedules,
                    _cut_detours,
                    _retell,
                    use_plainer_kinds,
                    rename,
                    put_in_order,
                    drop_members,
                    _delete_chunks,
                    _simplify,
                )
                _without_bystanders(attempts)
    except (KeyboardInterrupt, Enough) as end:
        interrupted = isinstance(end, KeyboardInterrupt)
        return Shrunk(attempts.best, attempts.count, interrupted, out_of_time=not interrupted)
    return Shrunk(attempts.best, attempts.count)


def _repeat(attempts: Attempts[W], *passes: Callable[[Attempts[W]], None]) -> None:
    """The passes in turn, until they come to nothing new."""
    seen: list[list[Action]] = []
    while attempts.best.actions not in seen:
        seen.append(attempts.best.actions)
        for each in passes:
            each(attempts)


def _without_bystanders(attempts: Attempts[W]) -> None:
    """A smaller world in which the story is shorter tells another story: that one is not taken."""
    whole = attempts.best
    drop_bystanders(attempts)
    actions = attempts.best.actions
    if any(attempts.breaks(actions[:at] + actions[at + 1 :]) for at in range(len(actions))):
        attempts.keep(whole)
        drop_bystanders(attempts, each_needed=True)


def _delete_chunks(attempts: Attempts[W]) -> None:
    size = max(len(attempts.best.actions) // 2, 1)
    while size:
        position = len(attempts.best.actions)
        while position > 0:
            actions = attempts.best.actions
            position = min(position, len(actions))
            start = max(position - size, 0)
            attempts.shortens(actions[:start] + actions[position:])
            position = start
        size //= 2


def _cut_detours(attempts: Attempts[W]) -> None:
    """Leave out a whole member or kind of action, and what is done twice; try other orders."""
    actions = attempts.best.actions
    named = {action: {type(action).kind(), *map(str, members_in(action))} for action in actions}
    for name in ("", *sorted(set[str]().union(*named.values()))):
        rest = [action for action in attempts.best.actions if name not in named[action]]
        if not attempts.shortens(list(dict.fromkeys(rest))) and name:
            attempts.shortens(rest)
    if attempts.calm:
        return
    random = Random(0)
    for _ in range(SHUFFLES):
        actions = attempts.best.actions
        if len(set(actions)) == len(actions) or len(actions) > SHUFFLED_MOST:
            return
        world = attempts.best.world
        plain = [
            (*_of_earlier_kinds(attempts.layer, world, a)[:1], a)
            if _is_fault(attempts, a)
            else (a,)
            for a in actions
        ]
        some = [
            each for each in dict.fromkeys(map(random.choice, plain)) if random.random() < 0.85
        ] or actions
        run = attempts.before(0)
        while len(run.actions) < len(actions) - 1 and not run.findings:
            # What was not done yet comes first, so that nothing is repeated without need.
            ordered = sorted(some, key=lambda a: run.actions.count(a) + 1.5 * random.random())
            if not any(map(run.try_step, ordered)):
                break
        if run.findings and attempts.shortens(run.actions):
            _delete_chunks(attempts)


def _retell(attempts: Attempts[W]) -> None:
    """Say with one action what several do to whom the last is about: one watch breaks, say."""
    layer, actions = attempts.layer, attempts.best.actions
    whom = attrs.astuple(actions[-1])[:1] if actions else ()  # type: ignore[arg-type]
    if attempts.calm or len(actions) > RETOLD_MOST or not whom or not isinstance(whom[0], str):
        return
    last, *_ = *_of_earlier_kinds(layer, attempts.best.world, actions[-1]), actions[-1]
    for start in reversed(range(len(actions))):
        enabled = layer.enabled(attempts.before(start).world)
        for other in islice((each for each in enabled if whom[0] in repr(each)), SIMPLER_MAX):
            if start == len(actions) - 1 and improves(attempts, [*actions[:start], other]):
                return
            is_longer = start < len(actions) - 2
            if is_longer and attempts.shortens([*actions[:start], other, last]):
                return


def _is_fault(attempts: Attempts[W], action: Action) -> bool:
    row = attempts.layer.rule_of(action)
    return row is not None and row.fault is not None


def _use_schedules(attempts: Attempts[W]) -> None:
    """Say in one word what a schedule without fields does anyway: the members replicate, say."""
    layer = attempts.layer
    for row in layer.rules:
        if not isinstance(row, Schedule) or row.domains(attempts.best.world):
            continue
        word, position = row.action(), 0
        while position < len(actions := attempts.best.actions):
            run = attempts.before(position)
            world = run.world
            if run.try_step(word) and not run.findings:
                kinds = {type(small) for small, _ in layer.transitions(world, word)}
                end = position
                while end < len(actions) and type(actions[end]) in kinds:
                    end += 1
                if end > position + 1:
                    attempts.shortens([*actions[:position], word, *actions[end:]])
            position += 1
        _say_instead(attempts, word)


def _say_instead(attempts: Attempts[W], word: Action) -> None:
    """A story that has the word needs no kind for which it can stand: to stop waiting, say."""
    for kind in dict.fromkeys(map(type, attempts.best.actions)):
        actions = attempts.best.actions
        if word in actions and kind is not type(word):
            run = attempts.breaks([word if type(each) is kind else each for each in actions])
            if run is not None and len(run.actions) <= len(actions):
                attempts.keep(run)


def _simplify(attempts: Attempts[W]) -> None:
    """Replace actions by earlier ones of their domains, where the same invariant still breaks."""
    position = 0
    while position < len(actions := attempts.best.actions):
        for simpler in _simpler(attempts, position):
            run = attempts.breaks([*actions[:position], simpler, *actions[position + 1 :]])
            if run is not None and len(run.actions) <= len(actions):
                attempts.keep(run)
                break
        position += 1


def _simpler(attempts: Attempts[W], position: int) -> list[Action]:
    """Simpler versions of an action: of a kind earlier in the table, or with earlier values."""
    action = attempts.best.actions[position]
    rule = attempts.layer.rule_of(action)
    if rule is None:
        return []
    world = attempts.before(position).world
    found = _of_earlier_kinds(attempts.layer, world, action)
    for values in product(*rule.domains(world)):
        candidate: Action = rule.action(*values)
        if candidate == action or len(found) == SIMPLER_MAX:
            break
        found.append(candidate)
    return [each for each in found if attempts.layer.why_not(world, each) is None]


def _of_earlier_kinds(layer: Layer[Any], world: Any, action: Action) -> list[Action]:
    """Actions of kinds earlier in the table whose fields this action has (``Tick``: ``TimeOut``).

    One name can stand for different things (a ``server`` of etcd and one of the API), so its value
    must be among those of the other kind. A rule's own order says what is plain: the everyday
    before the faults.
    """
    values: dict[str, Any] = attrs.asdict(action)  # type: ignore[arg-type]
    found: list[Action] = []
    for rule in layer.rules:
        if rule.action is type(action):
            break
        names = [f.name for f in attrs.fields(rule.action)]  # type: ignore[arg-type]
        if not names or not all(name in values for name in names):
            continue
        chosen = [values[name] for name in names]
        if all(map(contains, rule.domains(world), chosen)):
            found.append(rule.action(*chosen))
    return found
