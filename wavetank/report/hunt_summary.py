"""The summary lines of a hunt, for the terminal and for pytest."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.hunts.hunt import HuntResult
from wavetank.invariants.plurals import format_count
from wavetank.worlds import custom_rules


def format_unreached_targets(result: HuntResult) -> list[str]:
    """Report the coverage targets that no run reached. They are gaps in coverage, not failures."""
    if not result.unreached:
        return []
    names = ", ".join(result.unreached)
    return [f"never reached (situations that no run came to; no failure, but blind spots): {names}"]


def format_unchanged_fields(result: HuntResult, most: int = 20) -> list[str]:
    """Report the custom resource fields that no run edited, naming at most ``most`` of them."""
    if not result.unchanged:
        return []
    more = len(result.unchanged) - most
    names = ", ".join(result.unchanged[:most]) + (f" and {more} more" if more > 0 else "")
    return [f"never changed (fields that no user edited in any run; blind spots): {names}"]


def format_unused_actions(result: HuntResult) -> list[str]:
    """Report the user-defined action types that no run took; they may never be enabled."""
    added = custom_rules(result.layer).items()
    undone = [f"{name} ({place})" for name, place in added if not result.kinds.get(name)]
    if not undone:
        return []
    return [f"never done (your own actions that were not possible when drawn): {', '.join(undone)}"]


def format_incomplete_shrinks(result: HuntResult) -> list[str]:
    """Report the counterexamples that were not fully shrunk, and how to continue."""
    why = "interrupted" if result.interrupted else "the time was up"
    return [
        f"{name}: not as short as it can be, {why} while shrinking; "
        "`wavetank shrink FILE` goes on with a saved trace"
        for name in result.long
    ]


def format_hunt_summary(result: HuntResult, saved: Sequence[Any]) -> str:
    """Return a one-line summary of a hunt with its statistics."""
    source = f" of {', '.join(result.manifests)}" if result.manifests else ""
    label = f"{result.layer}{source}" + (f" with {result.defect}" if result.defect else ", clean")
    found = (
        format_count(len(result.traces), "counterexample")
        if result.traces
        else "no violation found"
    )
    if result.is_missed:
        found = f"{result.defect} was not found"
    suffix = ", interrupted" if result.interrupted else ""
    return (
        f"{label}: {found} in {format_count(result.episodes, 'run')}, "
        f"{format_count(result.steps, 'step')}, "
        f"{result.seconds:.1f} s ({result.steps_a_second:,.0f} steps/s), seed {result.seed}, "
        f"{len(saved)} saved{suffix}"
    )
