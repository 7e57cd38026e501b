"""Saves and prints the patch of ``wavetank check``."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path

from wavetank.checks.patch import RENDERED, CheckPatch, plan_patch
from wavetank.checks.runner import CheckResult
from wavetank.cli.terminal import is_verbose, print_diff, print_line, print_lines, wrap_line
from wavetank.core.support.deadlines import time_limit
from wavetank.engine.fixes.obstacles import describe_left_over
from wavetank.engine.fixes.question_trials import NO_SERVICE_FARES_WORSE
from wavetank.invariants.plurals import abbreviate_names, format_count
from wavetank.manifests.fixes.patches import Patch
from wavetank.report.explanation.causes import display_name
from wavetank.report.patch_file import PATCH_FILE_NAME, save_patch

MAX_PRINTED_LINES = 600
"""A longer diff is printed only with ``--verbose``, or if it is not saved."""

PATCH_TIME_SHARE, MIN_PATCH_SECONDS = 0.2, 2.0
"""With ``--timeout``, which fault injection uses up, the patch gets this much further time."""


def print_patch(checked: CheckResult, folder: Path | None, width: int, tries_notes: bool) -> None:
    """Print one patch for all findings, and save it in ``folder`` in place of an earlier one."""
    if checked.result.interrupted:
        return
    limit = checked.result.budget.seconds
    with time_limit(limit and max(limit * PATCH_TIME_SHARE, MIN_PATCH_SECONDS)) as deadline:
        plan = plan_patch(checked.causes, tries_notes)
        patch = plan.build()
    if deadline.passed:
        print_line("patch: none was made within the time limit; increase --timeout")
        return
    where = patch.folder(Path.cwd())
    diff, path = patch.diff(where), folder and folder / PATCH_FILE_NAME
    problem = save_patch(path, diff) if path else ""
    if not plan.changes and not plan.has_rejection:
        if RENDERED in plan.left_over.values():
            print_line("patch: with --no-questions, the notes of charts and overlays get none")
        return
    print_line()
    for line in (*_describe(plan, patch, width), *filter(None, [problem])):
        print_line(wrap_line(line, width))
    print_lines(Patch({}, patch.objects).lines() if is_verbose() else ())
    option = f" -d {shlex.quote(str(where))}" * (where != Path.cwd().resolve())
    if is_saved := bool(diff and path and not problem):
        print_line(f"saved {path}")
        print_line(f"  apply: patch -p0{option} < {shlex.quote(str(path))}")
    elif diff:
        print_line(f"to apply this diff, give this report to: patch -p0{option}")
    if diff and (len(diff) <= MAX_PRINTED_LINES or is_verbose() or not is_saved):
        print_diff("\n".join(diff))


def _describe(plan: CheckPatch, patch: Patch, width: int) -> Iterator[str]:
    yield f"patch for {format_count(len(plan.tried | plan.untried), 'workload')}:"
    lines = list(dict.fromkeys(plan.changes))
    if plan.tried:
        lines.append(f"tried: {NO_SERVICE_FARES_WORSE}")
    if untried := sorted(map(display_name, plan.untried - plan.tried)):
        names = f" for {abbreviate_names(untried)}" * bool(plan.tried)
        lines.append(f"not tried against the default questions{names}")
    lines += (f"note: {each}" for each in dict.fromkeys(plan.notes))
    lacking = [display_name(each.title) for each in patch.objects if each.new != each.place.data()]
    lacking += (
        f"{e['kind']} {e['metadata']['name']}" for each in patch.objects for e in each.added
    )
    if lacking:
        names = abbreviate_names(lacking) + " (--verbose prints them)" * (not is_verbose())
        lines.append(f"the diff lacks some of these changes; make them by hand: {names}")
    yield from (f"  {each}" for each in (*lines, *describe_left_over(plan.left_over, width - 2)))
