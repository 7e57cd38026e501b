"""A counterexample and a hunt in words, for the terminal and for pytest."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any

from wavetank.defects.bank import put_back
from wavetank.extensions import loaded_extensions
from wavetank.hunts.hunt import HuntResult
from wavetank.invariants.counted import counted
from wavetank.runs.calm import CalmVerdict
from wavetank.traces.replay import Moment, defect_of, story
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import needed_extensions
from wavetank.views import scene_of
from wavetank.worlds import added_rules

VERDICTS = {
    "violated": "is broken",
    "livelock": "is not reached, and the state repeats",
    "not_reached": "is not reached within its bound",
    "held": "held all the time",
}


LINE_MAX = 160
"""Characters of a line of a story; the page has the whole text."""


def tell(trace: Trace, *, with_loop: bool = False) -> list[str]:
    """A counterexample as a numbered story: one line a step, then what broke and the evidence.

    ``with_loop``: of a livelock, also the steps of the layer's rounds that repeat.
    """
    lines = []
    width = len(str(len(trace.actions)))
    scene = scene_of(trace.layer)
    with put_back(defect_of(trace)):
        for moment in story(trace):
            if isinstance(moment, Moment):
                words = scene.told(moment.before, moment.action)
                lines.append(shortened(f"  {moment.number:>{width}}. {words}"))
                said = filter(None, map(scene.said, moment.transition.observed))
                lines.extend(shortened(f"  {'':>{width}}  > {each}") for each in told_once(said))
            else:
                lines.append(f"  then the faults end: {calm_words(moment)}")
                lines.extend(loop_lines(moment) if with_loop or trace.loop else ())
    lines.append(f"  {trace.invariant} {VERDICTS[trace.verdict]}:")
    lines.extend(f"    {sentence}" for sentence in trace.evidence)
    return lines


def told_once(lines: Iterable[str]) -> Iterator[str]:
    """Equal lines that follow each other as one: of many objects there are many events."""
    for line, alike in groupby(lines):
        times = len(list(alike))
        yield line if times == 1 else f"{line} ({times:,} times)"


def calm_words(verdict: CalmVerdict[Any]) -> str:
    """``32 fair rounds (213 steps), the last 2 repeat for ever``."""
    rounds = counted(verdict.rounds, "fair round")
    said = f"{rounds} ({counted(len(verdict.actions), 'step')})"
    return f"{said}, {these_repeat(verdict)}" if verdict.findings and verdict.cycle else said


def loop_lines(verdict: CalmVerdict[Any]) -> list[str]:
    """The steps that repeat for ever, if any do."""
    loop = verdict.actions[(0, *verdict.round_ends)[-verdict.cycle - 1] :]
    return [f"    again and again: {each}" for each in told_once(a.sentence() for a in loop)]


def these_repeat(verdict: CalmVerdict[Any]) -> str:
    """``the last one repeats for ever``, or ``seems to`` where that is not proved."""
    one = verdict.cycle == 1
    last = "the last one" if one else f"the last {verdict.cycle}"
    if verdict.certain:
        return f"{last} {'repeats' if one else 'repeat'} for ever"
    return f"{last} {'seems' if one else 'seem'} to repeat for ever"


def shortened(line: str) -> str:
    """The line, cut where it is longer than a terminal shows on two of its own."""
    return line if len(line) <= LINE_MAX else f"{line[: LINE_MAX - 1].rstrip()}…"


def replay_command(trace: Trace, path: Path) -> str:
    """What to type to replay a saved trace, from any folder, with the user's own files it needs.

    Those files are named by the places from which they have been loaded.
    """
    loaded = {extension.given: extension for extension in loaded_extensions()}
    words = ["wavetank", "replay", str(path.resolve())]
    for name, _ in needed_extensions(trace.made_by):
        file = loaded[name].path if name in loaded else None
        words += ["--with", name if file is None else str(file)]
    return shlex.join(words)


def unreached_line(result: HuntResult) -> list[str]:
    """The situations that no run came to: no failure, but what they hide was not tried."""
    if not result.unreached:
        return []
    names = ", ".join(result.unreached)
    return [f"never reached (situations that no run came to; no failure, but blind spots): {names}"]


def unchanged_line(result: HuntResult, most: int = 20) -> list[str]:
    """The fields of custom resources that no user has changed, ``most`` of them by name."""
    if not result.unchanged:
        return []
    more = len(result.unchanged) - most
    names = ", ".join(result.unchanged[:most]) + (f" and {more} more" if more > 0 else "")
    return [f"never changed (fields that no user edited in any run; blind spots): {names}"]


def undone_line(result: HuntResult) -> list[str]:
    """The kinds of action of the user's own that no run has had: they may never be possible."""
    added = added_rules(result.layer).items()
    undone = [f"{name} ({place})" for name, place in added if not result.kinds.get(name)]
    if not undone:
        return []
    return [f"never done (your own actions that were not possible when drawn): {', '.join(undone)}"]


def shortening_lines(result: HuntResult) -> list[str]:
    """Which counterexamples are not as short as they could be, and what to do about it."""
    why = "interrupted" if result.interrupted else "the time was up"
    return [
        f"{name}: not as short as it can be, {why} while shrinking; "
        "`wavetank shrink FILE` goes on with a saved trace"
        for name in result.long
    ]


def summary_line(result: HuntResult, saved: Sequence[Any]) -> str:
    """One line with the figures of a hunt."""
    of = f" of {', '.join(result.manifests)}" if result.manifests else ""
    what = f"{result.layer}{of}" + (f" with {result.defect}" if result.defect else ", clean")
    found = counted(len(result.traces), "counterexample") if result.traces else "no violation found"
    if result.is_missed:
        found = f"{result.defect} was not found"
    cut = ", interrupted" if result.interrupted else ""
    return (
        f"{what}: {found} in {counted(result.episodes, 'run')}, {counted(result.steps, 'step')}, "
        f"{result.seconds:.1f} s ({result.steps_a_second:,.0f} steps/s), seed {result.seed}, "
        f"{len(saved)} saved{cut}"
    )
