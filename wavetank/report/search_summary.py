"""Summarizes what an exhaustive search did and did not cover, as text and as JSON."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from attrs import asdict

from wavetank.explore.explore import ExplorationResult
from wavetank.explore.search import SearchOptions, SearchResult
from wavetank.explore.space import SearchProblem
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.traces.codec import to_json_data

STOP_REASONS = {
    "depth": "the depth was bounded",
    "places": "the budget is spent",
    "seconds": "the budget is spent",
    "interrupted": "interrupted",
    "worker": "the process of a worker has ended",
}


def format_search_stats(now: SearchResult, kinds: int) -> str:
    """Format a search's statistics. ``kinds`` is the total number of action types."""
    speed = f", {now.distinct / now.seconds:,.0f} a second" if now.seconds > 1 else ""
    return (
        f"{format_count(now.distinct, 'world')}, "
        f"{format_count(now.generated, 'step')}, {now.depth} deep, "
        f"{now.waiting:,} waiting, {len(now.taken)} of "
        f"{format_count(kinds, 'kind')} of action{speed}"
    )


def format_search_result(explored: ExplorationResult, means: SearchOptions) -> Iterator[str]:
    """Yield the report lines: bounds, state-space reductions, conclusion and statistics."""
    question, searched, method = explored.question, explored.searched, explored.method
    yield from _format_bounds(question)
    if explored.trace is None and (never := _unused_actions(explored)):
        yield f"never taken: {', '.join(never)}"
    yield from (*method.given_up, *searched.remarks)
    checks = searched.checks
    if method.symmetry:
        layer = question.layer
        start = layer.start(question.config)
        yield (
            f"symmetry of {' and '.join(method.symmetry)}, {explored.renamings} renamings: checked "
            f"in this run, in {format_count(checks.get('symmetry', 0), 'world')} and their twins"
        )
        if any(each.name in method.symmetry and each.tidy(start) for each in layer.symmetries):
            yield "that nothing depends on what the symmetry takes off a world is spot-checked"
    if method.confluence:
        yield (
            f"confluence of silent steps: checked in this run, of {checks.get('confluence', 0):,} "
            "pairs of steps; the invariants were asked of the worlds passed over too"
        )
    if explored.collision and explored.trace is None:
        yield f"64-bit fingerprints: the chance of a collision is below {explored.collision:.1e}"
    if searched.resumed:
        yield f"resumed from {means.checkpoint} with {format_count(searched.resumed, 'world')}"
    yield _format_conclusion(explored, means)
    if searched.stopped and means.checkpoint is not None:
        yield f"The same command goes on from {means.checkpoint}."
    yield (
        f"{question.layer.name}: "
        f"{format_search_stats(searched, len(question.rules))} ({explored.how})"
    )


def _format_bounds(question: SearchProblem) -> Iterator[str]:
    settings = " ".join(
        _format_settings(to_json_data(question.config), to_json_data(question.config, terse=True))
    )
    yield f"within {settings or 'its configuration'}"
    if question.at_most:
        yield "growing by at most " + ", ".join(f"{b.name}={b.most}" for b in question.at_most)
    if question.after:
        yield f"after the {format_count(len(question.after), 'step')} that were given"
    if only := [str(some) for some in question.some if some.only]:
        yield f"of their kinds only: {'; '.join(only)}"
    left_out = [*question.without, *(str(some) for some in question.some if not some.only)]
    if not question.of_kind(Kind.EVENTUALLY):
        left_out.append("what must come true eventually (--liveness)")
    if left_out:
        yield f"left out: {'; '.join(left_out)}"
    if question.of_kind(Kind.EVENTUALLY) and (question.without or question.some):
        yield "the fair rounds from each world take all their actions, also those left out"


def _format_settings(config: dict[str, Any], non_default: dict[str, Any]) -> Iterator[str]:
    """Yield ``name=value`` for every integer except a default 0, and every other non-default
    value.
    """
    for name, value in config.items():
        if isinstance(value, dict):
            inner = _format_settings(value, non_default.get(name) or {})
            yield from (word if name == "faults" else f"{name}.{word}" for word in inner)
        elif type(value) is int:
            yield from [f"{name}={value}"] * bool(value or name in non_default)
        elif name in non_default and isinstance(value, list):
            yield f"{name}=[{','.join(map(_format_list_item, non_default[name]))}]"
        elif name in non_default:
            yield f"{name}={json.dumps(value)}"


def _format_list_item(item: Any) -> str:
    """Format an API object as its name and replica count, and anything else as JSON."""
    if not isinstance(item, dict) or "metadata" not in item:
        return json.dumps(item)
    replicas = item.get("spec", {}).get("replicas")
    return f"{item['metadata'].get('name')}{f'*{replicas}' if replicas else ''}"


def _unused_actions(explored: ExplorationResult) -> list[str]:
    return [r.name for r in explored.question.rules if r.name not in explored.searched.taken]


def _format_conclusion(explored: ExplorationResult, means: SearchOptions) -> str:
    searched, trace, count = explored.searched, explored.trace, len(explored.question.invariants)
    hold = f"{format_count(count, 'invariant')} {'holds' if count == 1 else 'hold'}"
    if trace is not None:
        if trace.verdict == "not_reached":
            return "Undecided: it is not reached within its bound, but nothing repeats."
        if trace.verdict == "livelock":
            return "A lasso: after these steps the loop can go on for ever, and is fair."
        if means.depth_first or explored.method.confluence or explored.question.after:
            return "There may be a shorter way: `wavetank shrink` looks for one."
        return "No shorter way breaks anything within these bounds."
    method = explored.method
    if (
        searched.is_complete
        and method.spot_checks
        and method.symmetry
        and "group" not in method.tables
    ):
        return f"Complete if names make no difference where that was not checked: {hold}."
    if searched.is_complete:
        return f"Complete: {hold} in every world that can be come to."
    if means.depth_first and searched.stopped != "depth":
        return f"Undecided, {STOP_REASONS[searched.stopped]}: {hold} in the worlds that were seen."
    return (
        f"Undecided, {STOP_REASONS[searched.stopped]}: {hold} in all worlds at most "
        f"{format_count(searched.depth, 'step')} from the start."
    )


def search_result_to_json(explored: ExplorationResult) -> dict[str, Any]:
    """Return the search result as JSON data."""
    question, searched, trace = explored.question, explored.searched, explored.trace
    return {
        "world": question.layer.name,
        "config": to_json_data(question.config, terse=True),
        "at_most": {bound.name: bound.most for bound in question.at_most},
        "after": [action.sentence() for action in question.after],
        "only": [str(some) for some in question.some if some.only],
        "left_out": [*question.without, *(str(some) for some in question.some if not some.only)],
        "worlds": searched.distinct,
        "steps": searched.generated,
        "depth": searched.depth,
        "waiting": searched.waiting,
        "complete": searched.is_complete,
        "stopped": searched.stopped,
        "resumed": searched.resumed,
        "seconds": round(searched.seconds, 3),
        "how": explored.how,
        "method": asdict(explored.method),
        "checks": searched.checks,
        "remarks": searched.remarks,
        "collision": explored.collision,
        "never_taken": _unused_actions(explored),
        "invariants": [inv.name for inv in question.invariants],
        "counterexample": trace
        and {
            "invariant": trace.invariant,
            "verdict": trace.verdict,
            "evidence": list(trace.evidence),
            "story": [action.sentence() for action in trace.actions],
            "loop": [action.sentence() for action in trace.loop],
        },
    }
