"""Linearizability of a history with unknown outcomes (Herlihy and Wing 1990).

A checker that goes along with the history (Wing and Gong; Lowe, "Testing for linearizability",
2017): it keeps every *configuration* that explains what was seen so far, which is a state of the
specification and the requests that have taken effect in it but were not answered yet. A request
without an answer may take effect at any later time, or never. Nothing explains the history any
more when no configuration is left.

What changes nothing where it takes effect (a read, a compare-and-set that fails) is no choice that
the others could notice. So it is not tried beforehand: a configuration remembers what it would
have been answered on the way, and the answer is looked for there. Orders of requests that no open
request could tell apart thus end in one configuration.

The specification is a pure function ``apply(state, request) -> (state, result)``.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

from attrs import frozen

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

ApplyFunction = Callable[[Any, Any], tuple[Hashable, Hashable]]
MayWaitFunction = Callable[[Any, Any, Any], bool]


@frozen(cache_hash=True)
class Linearization:
    """One way in which the history can have come about.

    ``state``: the specification's state; ``done``: requests that changed it and were not answered
    yet, with their results, ascending by id. ``passed``: the results that open requests would
    have had, without changing anything, in the states that it came through.
    """

    state: Hashable
    done: tuple[tuple[str, Hashable], ...] = ()
    passed: frozenset[tuple[str, Hashable]] = frozenset()

    def without(self, request_id: str) -> Linearization:
        """The same when this request is no longer open."""
        done = tuple(each for each in self.done if each[0] != request_id)
        passed = frozenset(each for each in self.passed if each[0] != request_id)
        return Linearization(self.state, done, passed)


@frozen
class LinearizationSet:
    """All configurations that explain the history, and the requests that were not answered."""

    configurations: frozenset[Linearization]
    open: FrozenMap[str, Any] = FrozenMap()

    @classmethod
    def of(cls, state: Hashable) -> LinearizationSet:
        """Nothing has happened: one configuration."""
        return cls(frozenset({Linearization(state)}))


def record_invocation(known: LinearizationSet, request_id: str, request: Any) -> LinearizationSet:
    """A request was sent; from now on it may take effect."""
    return evolve(known, open=known.open.set(request_id, request))


def record_no_effect(known: LinearizationSet, request_id: str) -> LinearizationSet:
    """A request is known not to have taken effect so far; :func:`record_invocation` again if it may
    yet.
    """
    left = frozenset(
        each.without(request_id)
        for each in known.configurations
        if all(other != request_id for other, _ in each.done)
    )
    return LinearizationSet(left, known.open.discard(request_id))


def record_response(
    known: LinearizationSet,
    request_id: str,
    result: Hashable,
    apply: ApplyFunction,
    may_wait: MayWaitFunction = lambda state, request, result: True,
) -> LinearizationSet:
    """A request was answered: it has taken effect by now, with this result.

    No configurations are left when nothing explains that. ``may_wait(state, request, result)``
    may say that in this state the request comes next or never, which spares looking at all that
    could come before it.

    Others that are open may have taken effect before it; those that might as well come later are
    left for later, so only what leads to ``request_id`` is explored.
    """
    request, answer = known.open[request_id], (request_id, result)
    found = [each for each in known.configurations if answer in (*each.done, *each.passed)]
    todo = [each for each in known.configurations if request_id not in dict(each.done)]
    seen = set(todo)
    while todo:
        now = todo.pop()
        done = dict(now.done)
        outcomes = {
            id: apply(now.state, asked) for id, asked in known.open.items() if id not in done
        }
        idle = {id: own for id, (state, own) in outcomes.items() if state == now.state}
        if outcomes[request_id][1] == result:
            stays = request_id in idle
            found.append(now if stays else _advance(now, request_id, *outcomes[request_id], idle))
        if may_wait(now.state, request, result):
            for other, outcome in outcomes.items():
                if other != request_id and other not in idle:
                    after = _advance(now, other, *outcome, idle)
                    if after not in seen:
                        seen.add(after)
                        todo.append(after)
    left = frozenset(each.without(request_id) for each in found)
    return LinearizationSet(left, known.open.discard(request_id))


def _advance(
    now: Linearization,
    request_id: str,
    state: Hashable,
    result: Hashable,
    idle: dict[str, Hashable],
) -> Linearization:
    """After a request has changed the state; ``idle``: the results of those that would not have."""
    done = tuple(sorted([*now.done, (request_id, result)], key=lambda each: each[0]))
    return Linearization(state, done, now.without(request_id).passed.union(idle.items()))
