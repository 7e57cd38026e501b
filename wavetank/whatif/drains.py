"""Evaluates node drains, removals and rolling upgrades, and searches for an order that works."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import chain, permutations
from math import ceil, factorial
from random import Random

from attrs import define, evolve, field

from wavetank.invariants.plurals import format_count
from wavetank.inventory.pod_index import Owner
from wavetank.model.api.meta import key_of
from wavetank.whatif import events
from wavetank.whatif.ahead import look_ahead
from wavetank.whatif.answer import Step, some
from wavetank.whatif.cluster import Cluster
from wavetank.whatif.inquiry import AGAIN_MOST, LONG, Event, Inquiry, played
from wavetank.whatif.pace import Pace
from wavetank.whatif.problems import goes_well, problems, stranded, unmanaged

STEPS_OF_A_SEARCH = 20_000
"""The total number of steps spent on trying other node orders."""

RUN_TO_ITS_END = 2_000
"""Up to this many pods, all other waves are simulated before one that is expected to fail."""

FIRST_LOOK = 1_000
"""The number of pods moved for a provisional result, in upgrades of more than twice as many."""


def drain(inquiry: Inquiry, names: Sequence[str], *, removes: bool = False) -> None:
    """Drain these nodes, which all stay cordoned. With ``removes``, also delete them."""
    base, answer, do = inquiry.base, inquiry.answer, events.remove if removes else events.drain
    event = partial(do, names)
    after = inquiry.run(event, inquiry.play(event))
    answer.figures = _figures(after.steps, after)
    inquiry.judge(base, after, event)
    inquiry.conclude(after.steps, after.outages)
    inquiry.has_run(after)
    if stranded(base, after):
        _otherwise(inquiry, names, after, removes=removes)
        inquiry.with_more_nodes(after, event, names)
    inquiry.record(after)


def _otherwise(inquiry: Inquiry, names: Sequence[str], after: Cluster, *, removes: bool) -> None:
    """Search for an order of nodes or of evictions in which every pod is scheduled."""
    base, answer, do = inquiry.base, inquiry.answer, events.remove if removes else events.drain
    is_possible = look_ahead(inquiry, after)
    for order in _other_orders(names, len(after.steps)) if is_possible else ():
        if inquiry.works(partial(do, order)):
            answer.remedies.append(f"the order {', '.join(order)}")
            break
    keys = [key_of(pod) for name in names for pod in base.movable(name)]
    for order in (
        _other_orders(keys, len(after.steps))
        if answer.placement_exists and not answer.remedies
        else ()
    ):
        if goes_well(base, played(base, partial(events.evict_in_turn, names, order))):
            answer.remedies.append(
                f"evicting one pod after the other (not run): {', '.join(order)}"
            )
            break
    if len(names) > 1 and not removes and len(after.steps) <= AGAIN_MOST:
        single = _tried(inquiry, names, 1, 0)
        if not single.blocked:
            order = [name for each in single.waves for name in each]
            answer.remedies.append(
                f"one node at a time, each back before the next: {some(order, 20)}"
            )


def _other_orders(names: Sequence[str], steps: int) -> Iterable[Sequence[str]]:
    """Return all permutations if the step limit allows, else a sample with a fixed seed."""
    most, draw = STEPS_OF_A_SEARCH // max(steps, 10 * len(names)), Random(0)
    if len(names) < 10 and factorial(len(names)) <= most:
        return list(permutations(names))[::-1]
    return (draw.sample(names, len(names)) for _ in range(most))


def _figures(steps: Sequence[Step], after: Cluster) -> str:
    evicted = format_count(sum(each.verb == "evict" for each in steps), "eviction")
    refused = f", {len(after.refused):,} refused" if after.refused else ""
    return f"{evicted}{refused}, {format_count(len(after.pending), 'pod')} pending"


@define
class _Upgrade:
    """The progress of an upgrade.

    - ``cluster``: the state after the completed ``waves``.
    - ``steps``, ``outages``: those of the completed waves.
    - ``blocked``: the waves that fail from this state.
    - ``put_off``: the nodes of every wave that has failed at some point.
    - ``stop``: the state after the first blocked wave.
    """

    cluster: Cluster
    waves: list[list[str]] = field(factory=list)
    steps: list[Step] = field(factory=list)
    outages: list[Owner] = field(factory=list)
    blocked: list[list[str]] = field(factory=list)
    put_off: list[str] = field(factory=list)
    stop: Cluster | None = None


def _cut(names: Sequence[str], size: int) -> list[list[str]]:
    return [list(names[at : at + size]) for at in range(0, len(names), size)]


def _in_waves(
    base: Cluster,
    waves: Sequence[list[str]],
    surge: int,
    tell: Callable[[_Upgrade], None] = lambda so_far: None,
) -> _Upgrade:
    """Apply the waves in order. A wave that fails is undone and retried after the others."""
    so_far, done = _Upgrade(base, blocked=list(waves)), -1
    while so_far.blocked and len(so_far.waves) > done:
        queue, done, so_far.blocked = so_far.blocked, len(so_far.waves), []
        for wave in queue:
            tell(so_far)
            after = played(so_far.cluster, partial(events.wave, wave, surge))
            if goes_well(base, after):
                so_far.cluster = after
                so_far.waves.append(wave)
                so_far.steps += after.steps
                so_far.outages += after.outages
            else:
                so_far.stop = so_far.stop if so_far.blocked else after
                so_far.blocked.append(wave)
                so_far.put_off += wave
    return so_far


def _tried(inquiry: Inquiry, names: Sequence[str], size: int, surge: int) -> _Upgrade:
    """Plan an upgrade, and simulate it if the plan succeeds."""
    plan = _in_waves(inquiry.base, _cut(names, size), surge)
    return (
        plan
        if plan.blocked or not inquiry.runs
        else _in_waves(inquiry.running(), plan.waves, surge)
    )


def _pods_on(cluster: Cluster, names: Iterable[str]) -> int:
    return sum(len(cluster.node(name).pods) for name in names)


def _telling(inquiry: Inquiry, names: Sequence[str], how: str) -> Callable[[_Upgrade], None]:
    """Return a callback that updates the result between waves. It may raise ``TooSlow``."""
    base, answer, pace = inquiry.base, inquiry.answer, Pace(inquiry.left)
    work, why = {name: 1 + len(base.node(name).pods) for name in names}, ""

    def tell(so_far: _Upgrade) -> None:
        nonlocal why
        answer.waves = so_far.waves if how == "run" else []
        answer.figures = f"{_come(so_far, names)} {how}"
        if so_far.stop is not None:
            why = why or next(problems(base, so_far.stop)).title
            answer.figures += f", put off: {some(so_far.put_off)} ({why})"
        inquiry.tell(answer.figures)
        if tried := {*chain.from_iterable(so_far.waves), *so_far.put_off}:
            done = sum(map(work.__getitem__, tried)) / sum(work.values())
            answer.seconds_lacking = max(0, ceil(pace.lacks(done)))
            pace.check(done)

    return tell


def _first_look(inquiry: Inquiry, waves: Sequence[list[str]], surge: int) -> None:
    """Plan a sample of waves, each from the initial state, for a provisional result.

    The sample alternates between the fullest waves and those with pods of the smallest workloads,
    about which other waves reveal nothing.
    """
    base, facts = inquiry.base, inquiry.base.facts

    def rarity(wave: list[str]) -> float:
        owners = (facts.owners[key_of(pod)] for name in wave for pod in base.movable(name))
        return sum(1 / len(facts.members[owner]) for owner in owners)

    def cpu(wave: list[str]) -> int:
        return sum(base.node(name).requested.get("cpu", 0) for name in wave)

    ranked = zip(*(sorted(waves, key=by, reverse=True) for by in (rarity, cpu)), strict=True)
    after, number, moved = base, 0, 0
    for wave in dict.fromkeys(map(tuple, chain.from_iterable(ranked))):
        after = played(base, partial(events.wave, wave, surge))
        number, moved = number + 1, moved + _pods_on(base, wave)
        if moved >= FIRST_LOOK or not goes_well(base, after):
            break
    inquiry.expect(f"by the budgets and a look at {number} of {len(waves):,} waves", after)


def _planned(inquiry: Inquiry, names: Sequence[str], size: int, surge: int) -> tuple[_Upgrade, int]:
    """Plan in name order, or in the first other order that succeeds. Also return the orders
    tried.
    """
    base, orders = inquiry.base, 0
    first = _in_waves(base, _cut(names, size), surge, _telling(inquiry, names, "planned"))
    for order in _other_orders(names, 6 * len(base.facts.pods)) if first.blocked else ():
        other, orders = _in_waves(base, _cut(order, size), surge), orders + 1
        if not other.blocked:
            return evolve(other, put_off=first.put_off), orders
    return first, orders or 1


def _run(inquiry: Inquiry, names: Sequence[str], waves: list[list[str]], surge: int) -> _Upgrade:
    """Simulate these waves. If they fail although the plan succeeded, try a few other orders."""
    answer, start = inquiry.answer, inquiry.running()
    first = _in_waves(start, waves, surge, _telling(inquiry, names, "run"))
    if first.blocked and answer.plan == "works":
        for order in _other_orders(names, 60 * len(start.facts.pods)):
            other = _in_waves(start, _cut(order, max(map(len, waves))), surge)
            if not other.blocked:
                return evolve(other, put_off=first.put_off)
    return first


def _come(so_far: _Upgrade, names: Sequence[str]) -> str:
    done, waves = sum(map(len, so_far.waves)), format_count(len(so_far.waves), "wave")
    return f"{done:,} of {format_count(len(names), 'node')} in {waves}"


def upgrade(inquiry: Inquiry, names: Sequence[str], size: int, surge: int) -> None:
    """Drain these nodes ``size`` at a time. ``surge`` nodes of each wave get a new node first."""
    base, answer = inquiry.base, inquiry.answer
    if cordoned := [name for name in names if base.node(name).node.spec.unschedulable]:
        base.facts.assume("a node that is cordoned takes pods again once upgraded", *cordoned)
    if _is_hopeless(inquiry, names, surge) or _is_refused(inquiry, names):
        return
    moves = _pods_on(base, names)
    if moves > 2 * FIRST_LOOK and size < len(names):
        _first_look(inquiry, _cut(names, size), surge)
    found, orders = _planned(inquiry, names, size, surge)
    answer.plan = "fails" if found.blocked else "works"
    answer.figures, answer.seconds_lacking = f"{_come(found, names)} planned", 0
    if inquiry.runs and moves > LONG:
        end = found.stop if found.blocked else None
        inquiry.expect("looking ahead through all waves", end or found.cluster)
    if inquiry.runs and moves > RUN_TO_ITS_END and _fails_at_once(inquiry, found, surge):
        return
    put_off = found.put_off
    if inquiry.runs:
        found = _run(inquiry, names, [*found.waves, *found.blocked], surge)
        put_off += found.put_off
    answer.waves = found.waves
    answer.figures = f"{_come(found, names)}, {_figures(found.steps, found.cluster)}"
    if not found.blocked:
        if put_off and found.waves != _cut(names, size):
            answer.warnings.append(f"the order matters: by name it stops at {put_off[0]}")
        inquiry.conclude(found.steps, found.outages)
        inquiry.has_run(found.cluster)
        return
    last, *_ = [_stopped(inquiry, found, wave, surge) for wave in found.blocked[:50]]
    inquiry.conclude([*found.steps, *last.steps], found.outages)
    inquiry.has_run(last)
    left = some(name for wave in found.blocked for name in wave)
    answer.remarks.append(f"not upgraded: {left}; tried in {format_count(orders, 'order')}")
    if stranded(base, last):
        look_ahead(inquiry, last)
    others = dict.fromkeys(((size, size), (1, 0), (1, 1)))
    for its_size, its_surge in others if 2 * moves <= STEPS_OF_A_SEARCH else ():
        is_new = (its_size, its_surge) != (size, surge)
        if is_new and not _tried(inquiry, names, its_size, its_surge).blocked:
            answer.remedies.append(f"--wave {its_size} --surge {its_surge}")
    inquiry.record(last)


def _fails_at_once(inquiry: Inquiry, plan: _Upgrade, surge: int) -> bool:
    """Simulate first a wave that the plan never completes. Report it and return True if it
    fails.
    """
    if not plan.blocked:
        return False
    base, answer, event = inquiry.base, inquiry.answer, _narrowed(inquiry.base, plan, surge)
    after = played(inquiry.running(), event)
    if goes_well(base, after):
        return False
    left = [name for wave in plan.blocked for name in wave]
    answer.figures = f"{format_count(len(plan.blocked), 'wave')} blocked"
    inquiry.judge(base, after, event)
    inquiry.conclude(after.steps, after.outages)
    inquiry.has_run(after)
    answer.remarks.append(f"run as the first wave; looking ahead, blocked later too: {some(left)}")
    if stranded(base, after):
        look_ahead(inquiry, after)
    inquiry.record(after)
    return True


def _narrowed(base: Cluster, plan: _Upgrade, surge: int) -> Event:
    """Return the first blocked wave, or one node of it if that alone has the same problem."""
    assert plan.stop is not None
    wave, problem = plan.blocked[0], next(problems(base, plan.stop))
    name = base.facts.pods[problem.pods[0]].spec.node_name
    if name in wave:
        alone = partial(events.wave, [name], int(name in wave[:surge]))
        found = ((each.about, each.why) for each in problems(base, played(base, alone)))
        if (problem.about, problem.why) in found:
            return alone
    return partial(events.wave, wave, surge)


def _stopped(inquiry: Inquiry, found: _Upgrade, wave: Sequence[str], surge: int) -> Cluster:
    """Report why the wave fails, as the first wave if it has the same problems then."""
    event, base = partial(events.wave, wave, surge), inquiry.base
    late, early = played(found.cluster, event), played(inquiry.running(), event)
    if {p.about for p in problems(base, early)} >= {p.about for p in problems(found.cluster, late)}:
        inquiry.judge(base, early, event)
    else:
        done = some(name for each in found.waves for name in each)
        inquiry.judge(found.cluster, late, event, f"upgraded before: {done}")
    return late


def _is_refused(inquiry: Inquiry, names: Sequence[str]) -> bool:
    """Report pods without a controller up front, if a simulation would be slow to reach them."""
    base, answer = inquiry.base, inquiry.answer
    if not inquiry.force and _pods_on(base, names) > LONG:
        keyed = ((name, key_of(pod)) for name in names for pod in base.movable(name))
        steps = (Step("evict", *each) for each in keyed if each[1] not in base.facts.written_off)
        answer.problems += unmanaged(base.facts, steps)
    if answer.problems:
        answer.undecided = ""
        answer.remarks.append("nothing was run: --force tells what comes of the other pods")
    return bool(answer.problems)


def _is_hopeless(inquiry: Inquiry, names: Sequence[str], surge: int) -> bool:
    """Report the pods that cannot be evicted now, under budgets that no pod's recovery will relax.

    Only the first few cases are simulated. Return whether there are any.
    """
    base, guards = inquiry.base, inquiry.base.facts.guards
    down = (p for i in base.snapshot.nodes for p in i.pods if not p.status.ready)
    may_heal = {*base.pending, *map(key_of, down)} - base.facts.unwell
    waiting = {budget for key in may_heal for budget in guards.get(key, ())}
    closed = {key for key in base.facts.budgets if not base.budget(key).status.disruptions_allowed}
    held: dict[tuple[str, ...], list[str]] = {}
    for name in names:
        for pod in base.movable(name):
            budgets = guards.get(key_of(pod), ())
            is_final = len(budgets) > 1 or (
                budgets and budgets[0] in closed and budgets[0] not in waiting
            )
            if is_final and not base.may_evict(pod):
                held.setdefault(budgets, []).append(name)
    for name in dict.fromkeys(nodes[0] for nodes in held.values()):
        event = partial(events.wave, [name], surge)
        after = played(base if len(inquiry.answer.problems) >= 3 else inquiry.running(), event)
        inquiry.judge(base, after, event)
        if inquiry.answer.problems and not inquiry.answer.schedule:
            inquiry.conclude(after.steps, ())
            inquiry.has_run(after)
            inquiry.record(after)
    blocked = sorted({name for nodes in held.values() for name in nodes})
    if inquiry.answer.problems:
        inquiry.answer.figures = f"{len(blocked):,} of {format_count(len(names), 'node')} blocked"
        inquiry.answer.remarks.append(f"no order and no surge gets past {some(blocked, 12)}")
    return bool(inquiry.answer.problems)
