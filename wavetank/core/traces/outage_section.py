"""The section of a trace's explanation that divides an outage into parts, each with its length.

A trace stores the section as lines of text, like any other, and its page draws a bar from them::

    19 s: no replica holds the Lease of node-lifecycle-controller (after host cp1 loses power)
    52 s: node n2 is down, but not yet marked NotReady (after node n2 loses power)
    71 s in all; the last part had not ended
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from wavetank.model.grouping import group_by

MAX_PARTS = 6
MAX_TEXT_LENGTH = 160

_PART = re.compile(r" *(\d{1,12}) s: (.*)")


class OutagePart(NamedTuple):
    """For ``seconds``, ``text`` was the case. ``trigger`` is what began that, or ""."""

    seconds: int
    text: str
    trigger: str = ""


def format_outage(parts: Sequence[OutagePart], has_ended: bool) -> list[str]:
    """Return a line for each part, and one for their sum."""
    total = sum(each.seconds for each in parts)
    shown = parts if len(parts) <= MAX_PARTS else _condense(parts)
    width = len(str(total))
    lines = [f"{each.seconds:>{width}} s: {_describe(each)}" for each in shown]
    return [*lines, f"{total} s in all" + ("" if has_ended else "; the last part had not ended")]


def _describe(part: OutagePart) -> str:
    text = part.text
    if len(text) > MAX_TEXT_LENGTH:
        text = f"{text[: MAX_TEXT_LENGTH - 3]}..."
    return " ".join((f"{text} (after {part.trigger})" if part.trigger else text).split())


def _condense(parts: Sequence[OutagePart]) -> list[OutagePart]:
    """Add up the parts that recur, as in a crash loop, and then the shortest ones.

    A recurring part takes the place of its last occurrence, so the last part stays last.
    """
    merged = []
    for text, same in group_by(reversed(parts), lambda each: each.text).items():
        times = f", {len(same)} times" if len(same) > 1 else ""
        merged.append(OutagePart(sum(e.seconds for e in same), text + times, same[-1].trigger))
    last, *earlier = merged
    if len(merged) > MAX_PARTS:
        short = sorted(earlier)[: len(merged) - MAX_PARTS + 1]
        others = OutagePart(sum(e.seconds for e in short), f"{len(short)} shorter parts")
        earlier = [others, *(each for each in earlier if each not in short)]
    return [*reversed(earlier), last]


def parse_outage(lines: Sequence[str]) -> list[tuple[int, str]]:
    """Return the seconds and the text of each part; [] if the lines are not such a section's."""
    matches = [_PART.fullmatch(each) for each in lines[:-1]]
    parts = [(int(each[1]), each[2]) for each in matches if each]
    return parts if len(parts) == len(matches) else []
