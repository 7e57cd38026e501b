"""HTML timeline of recorded histories: one lane per process, with conflicts shown in red.

The page is a single file without scripts. The time axis shows only the order of calls and
responses.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from html import escape

from wavetank.core.histories.jepsen import describe_operation
from wavetank.invariants.histories.offline import Operation
from wavetank.report.output_file import GENERATOR_TAG

MAX_OPERATIONS_SHOWN = 200
"""Maximum number of operations drawn in addition to the conflicting ones."""

_PAGE_CSS = """
body { font: 14px system-ui, sans-serif; margin: 2em; color: #222; background: #fff }
.lanes { display: grid; gap: 5px 0; overflow-x: auto; padding-bottom: 1em; white-space: nowrap;
  grid-auto-columns: minmax(max-content, 14px) }
.lanes b { grid-column: 1; position: sticky; left: 0; background: #fff; padding: 3px 1em 3px 0 }
.lanes span { background: #e6ebf0; border: 1px solid #789; border-radius: 4px; padding: 2px 6px;
  margin-right: 3px }
.lanes .against { background: #fdd; border: 2px solid #b00; font-weight: bold }
.lanes .unanswered { background: none; border-style: dashed; border-right: none }
"""


def render_conflict(operations: Sequence[Operation], against: Sequence[Operation]) -> str:
    """Render the conflicting operations ``against``, with concurrent operations on the same key."""
    first = min(each.called for each in against)
    last = max(each.returned or 0 for each in against)
    concurrent = [
        each
        for each in operations
        if each.key == against[0].key
        and each.called <= last
        and (each.returned or last) >= first
        and each not in against
    ]
    marked = dict.fromkeys(against, "against")
    caption = (
        f"Lines {first} to {last}: the red responses cannot all be correct. Dashed: no response."
    )
    return f"<p>{caption}</p>" + _render_lanes(
        [*against, *concurrent[-MAX_OPERATIONS_SHOWN:]], marked, {}
    )


def render_linearization(order: Sequence[Operation]) -> str:
    """Render the first operations of a valid linearization, numbered."""
    shown = order[:MAX_OPERATIONS_SHOWN]
    numbers = {each: f"{number}. " for number, each in enumerate(shown, 1)}
    caption = f"A valid linearization, key by key: {len(shown)} of {len(order)} operations."
    return f"<p>{caption}</p>" + _render_lanes(shown, {}, numbers)


def _render_lanes(
    operations: Sequence[Operation],
    css_classes: Mapping[Operation, str],
    numbers: Mapping[Operation, str],
) -> str:
    times = sorted({t for each in operations for t in (each.called, each.returned) if t})
    # Grid column 1 holds the process names.
    column = {time: number for number, time in enumerate(times, 2)}
    clients = sorted({each.client for each in operations}, key=lambda name: (len(name), name))
    cells = [
        f'<b style="grid-row:{row}">process {escape(name)}</b>'
        for row, name in enumerate(clients, 1)
    ]
    for each in operations:
        end = column[each.returned or times[-1]] + 1
        grid_position = (
            f"grid-row:{clients.index(each.client) + 1};grid-column:{column[each.called]}/{end}"
        )
        css_class = css_classes.get(each, "" if each.returned else "unanswered")
        label = escape(numbers.get(each, "") + describe_operation(each).partition(": ")[2])
        cells.append(
            f'<span class="{css_class}" style="{grid_position}" '
            f'title="line {each.called}">{label}</span>'
        )
    return f'<div class="lanes">{"".join(cells)}</div>'


def render_history_page(sections: Iterable[tuple[str, str]]) -> str:
    """Render the page from (heading, HTML) sections."""
    body = "\n".join(f"<h2>{escape(heading)}</h2>{drawing}" for heading, drawing in sections)
    return (
        f'<!doctype html>\n<html lang="en"><meta charset="utf-8">{GENERATOR_TAG}'
        f"<title>Histories</title><style>{_PAGE_CSS}</style>\n{body}</html>\n"
    )
