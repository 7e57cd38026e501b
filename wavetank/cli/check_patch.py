"""Saves and prints the patch of ``wavetank check``, which follows the verdict."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Iterator
from pathlib import Path

from wavetank.checks.patch import RENDERED, CheckPatch, TrialBudget, plan_patch, trial_steps
from wavetank.checks.runner import CheckResult
from wavetank.cli.check_report import format_ending, report_width
from wavetank.cli.check_table import layout_table, print_answer_table
from wavetank.cli.terminal import (
    is_verbose,
    logged_status_line,
    print_diff,
    print_line,
    print_lines,
    terminal_height,
    wrap_line,
)
from wavetank.core.support.deadlines import time_limit
from wavetank.engine.fixes.obstacles import describe_left_over
from wavetank.engine.fixes.question_trials import NO_SERVICE_FARES_WORSE
from wavetank.invariants.plurals import abbreviate_names, format_count
from wavetank.manifests.fixes.patches import Patch, build_patch
from wavetank.manifests.fixes.side_effects import describe_side_effects
from wavetank.report.explanation.causes import display_name
from wavetank.report.patch_file import PATCH_FILE_NAME, save_patch

MAX_PRINTED_LINES = 600
"""A longer diff is printed only with ``--verbose``, or if it is not saved.

In a terminal, the limit is the room that the table leaves on the screen.
"""

PATCH_TIME_SHARE, MIN_PATCH_SECONDS = 0.2, 2.0
"""With ``--timeout``, which fault injection uses up, the patch gets this much further time."""


SPARE_SCREEN_LINES = 6
"""The lines of a screen for the verdict, a blank line, messages about files and the next prompt."""


_PROGRESS = "patch (Ctrl-C skips it): {}"
_NO_PATCH_FOR_NOTES = "patch: with --no-questions, the notes of charts and overlays get none"


def offer_patch(checked: CheckResult, folder: Path | None, tries_notes: bool, jobs: int) -> None:
    """Print one patch for all findings, and save it in ``folder`` in place of an earlier one.

    An interrupt ends only this step. In a terminal, the table stays on the screen or is repeated.
    """
    try:
        lines, diff, is_saved = _make_patch(checked, folder, tries_notes, jobs)
    except KeyboardInterrupt:
        lines, diff, is_saved = ["patch: interrupted; the report above is complete"], [], False
    if not lines:
        return
    room = _lines_left_on_screen(checked, lines) if sys.stdout.isatty() else None
    if is_saved and not is_verbose() and len(diff) > (MAX_PRINTED_LINES if room is None else room):
        diff = []
    print_lines(("", *lines))
    if diff:
        print_diff("\n".join(diff))
    if checked.table.rows and room is not None and len(diff) > room:
        print_line()
        print_answer_table(checked.table, report_width())


def _lines_left_on_screen(checked: CheckResult, patch: list[str]) -> int:
    """Return the room that the table and all text after it leave for a diff. It may be negative."""
    width = report_width()
    texts = (*checked.table.describe_scope(), *patch, *format_ending(checked))
    used = sum(len(wrap_line(each, width, is_prose=True).splitlines()) for each in texts)
    return terminal_height() - SPARE_SCREEN_LINES - len(layout_table(checked.table, width)) - used


def _make_patch(
    checked: CheckResult, folder: Path | None, tries_notes: bool, jobs: int
) -> tuple[list[str], list[str], bool]:
    """Return the lines that describe the patch, its diff, and whether that is saved."""
    limit = checked.result.budget.seconds
    with (
        time_limit(limit and max(limit * PATCH_TIME_SHARE, MIN_PATCH_SECONDS)) as deadline,
        logged_status_line(_PROGRESS.format("planning")) as show,
    ):
        steps = trial_steps(checked.table.steps)
        budget = TrialBudget(steps, lambda text: show(_PROGRESS.format(text)), jobs)
        plan = plan_patch(checked.causes, tries_notes, budget)
        show(_PROGRESS.format("writing the diff"))
        patch = plan.build()
        effects = list(describe_side_effects(patch))
    if deadline.passed:
        return ["patch: none was made within the time limit; increase --timeout"], [], False
    where = patch.folder(Path.cwd())
    diff, path = patch.diff(where), folder and folder / PATCH_FILE_NAME
    problem = save_patch(path, diff) if path else ""
    if not (plan.changes or plan.manual or plan.has_rejection):
        has_rendered = RENDERED in plan.left_over.values()
        return [_NO_PATCH_FOR_NOTES] if has_rendered else [], [], False
    width = report_width()
    prose = (*_describe(plan, patch, effects, width), *filter(None, [problem]))
    lines = [wrap_line(each, width) for each in prose]
    if is_verbose():
        manual = build_patch(plan.manual_edits, has_diff=False).objects
        lines += Patch({}, (*patch.objects, *manual)).lines()
    option = f" -d {shlex.quote(str(where))}" if where != Path.cwd().resolve() else ""
    if is_saved := bool(diff and path and not problem):
        lines += f"saved {path}", f"  apply: patch -p0{option} < {shlex.quote(str(path))}"
    elif diff:
        lines.append(f"to apply this diff, give this report to: patch -p0{option}")
    return lines, diff, is_saved


def _describe(plan: CheckPatch, patch: Patch, effects: list[str], width: int) -> Iterator[str]:
    count = len(plan.tried | plan.untried)
    yield f"patch for {format_count(count, 'workload')}:" if count else "no patch:"
    lines = list(dict.fromkeys(plan.changes))
    if plan.tried:
        lines.append(f"tried: {NO_SERVICE_FARES_WORSE}")
    if untried := sorted(map(display_name, plan.untried - plan.tried)):
        names = f" for {abbreviate_names(untried)}" if plan.tried else ""
        why = ": the trials reached their step limit" if plan.is_cut_short else ""
        lines.append(f"not tried against the default questions{names}{why}")
    lines += effects
    lines += (f"note: {each}" for each in dict.fromkeys(plan.notes))
    lacking = [display_name(each.title) for each in patch.objects if each.new != each.place.data()]
    lacking += (
        f"{e['kind']} {e['metadata']['name']}" for each in patch.objects for e in each.added
    )
    if lacking:
        names = abbreviate_names(lacking)
        if not is_verbose():
            names += " (--verbose prints them)"
        lines.append(f"the diff lacks some of these changes; make them by hand: {names}")
    if plan.manual:
        hint = "" if is_verbose() else " (--verbose prints them)"
        lines.append(f"not in the diff, and not tried; make these changes by hand{hint}:")
        lines += (f"  {each}" for each in dict.fromkeys(plan.manual))
    yield from (f"  {each}" for each in (*lines, *describe_left_over(plan.left_over, width - 2)))
