"""``wavetank replay``: replays a saved trace step by step."""

from __future__ import annotations

import argparse
import json
import sys
from pathlib import Path
from typing import Any

from wavetank.cli.operator import replay_operator
from wavetank.cli.options import add_extension_option
from wavetank.cli.terminal import print_line, wait_for_enter
from wavetank.defects.bank import put_back
from wavetank.extensions import load_extensions
from wavetank.invariants.plurals import format_count
from wavetank.report.configuration import format_configuration
from wavetank.report.terminal import (
    VERDICT_TEXT,
    describe_calm_phase,
    format_loop,
    format_rule_calls,
    truncate_line,
)
from wavetank.support.bundled_files import is_bundled
from wavetank.support.errors import BadInput
from wavetank.traces.replay import (
    ReplayResult,
    ReplayStep,
    defect_of,
    rebase,
    replay,
    replay_clean,
    replay_steps,
)
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import read_trace, refresh_trace, save_trace
from wavetank.views import scene_of
from wavetank.views.scene import diff_cards

EPILOG = """\
examples:
  wavetank replay traces/FILE.json            the story, with what changed at each step
  wavetank replay traces/FILE.json --step     one step at each Enter
  wavetank replay traces/FILE.json --rebase   find an equivalent trace after the model changed

exit codes: 1 the trace still breaks its invariant, 0 it holds now, 2 the file is bad,
3 a step is not possible any more
"""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "replay",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="Saved traces")
    parser.add_argument("--step", action="store_true", help="wait for Enter after each step")
    parser.add_argument("--rebase", action="store_true", help="find an equivalent trace, save it")
    parser.add_argument("--json", action="store_true", help="print the outcome as JSON")
    parser.add_argument(
        "--operator", metavar="O", help="run this operator again through what happened to it"
    )
    add_extension_option(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Replay the trace and print the result."""
    load_extensions(options.extensions)
    if len(options.files) == 1:
        return _replay_file(options.files[0], options)
    codes = []
    for path in options.files:
        try:
            codes.append(_replay_file(path, options))
        except BadInput as error:
            print(f"wavetank: {error}", file=sys.stderr)
            codes.append(2)
    if not options.json:
        counts = (
            f"{codes.count(code)} {label}" for code, label in _TOTALS.items() if code in codes
        )
        print_line(f"{len(codes)} traces: {', '.join(counts)}")
    return next(code for code in _TOTALS if code in codes)


_TOTALS = {1: "violated", 2: "unreadable", 3: "not replayable", 0: "passed"}
"""Labels by exit code. With several files, the first code that occurs is the command's."""


def _replay_file(path: Path, options: argparse.Namespace) -> int:
    trace = read_trace(path)
    if options.rebase:
        return _rebase(trace, path)
    if options.operator:
        return replay_operator(trace, path, options.operator)
    outcome = replay(trace)
    if options.json:
        print(
            json.dumps(
                {
                    "file": str(path),
                    "outcome": outcome.outcome,
                    "step": outcome.step,
                    "why": outcome.why,
                    "drifted": outcome.drifted,
                }
            )
        )
        return _exit_code(outcome)
    if len(options.files) == 1 or options.step:
        _print_steps(trace, pause=options.step)
    clean = replay_clean(trace) if len(options.files) == 1 else None
    if clean is not None:
        print_line(f"without {trace.defect}: {clean.why}")
    if outcome.drifted is not None:
        print_line(
            f"the model has changed: from step {outcome.drifted} on the states differ "
            "from those that the trace was saved with (--rebase saves it again)"
        )
    print_line(f"{path}: {_OUTCOME_LABELS[outcome.outcome]} (step {outcome.step}): {outcome.why}")
    return _exit_code(outcome)


_OUTCOME_LABELS = {
    "same": "still broken",
    "other": "another invariant breaks",
    "holds": "holds now",
    "not_enabled": "a step is not possible any more (try --rebase)",
}


def _exit_code(outcome: ReplayResult) -> int:
    return {"same": 1, "other": 1, "holds": 0, "not_enabled": 3}[outcome.outcome]


def _print_steps(trace: Trace, *, pause: bool) -> None:
    defect = defect_of(trace)
    scene = scene_of(trace.layer)
    with put_back(defect):
        if defect is not None:
            print_line(f"{defect.id} {defect.name} is put back: {defect.title}")
        for line in format_configuration(trace):
            print_line(line.strip())
        for moment in replay_steps(trace):
            if not isinstance(moment, ReplayStep):
                print_line(f"then the faults end: {describe_calm_phase(moment)}, {moment.verdict}")
                for line in format_loop(moment) if trace.loop else ():
                    print_line(line)
                continue
            for line in format_rule_calls(trace, moment.number - 1):
                print_line(line.strip())
            description = scene.told(moment.before, moment.action)
            print_line(truncate_line(f"{moment.number:>3}. {description}"), style="bold")
            after = scene.cards(moment.transition.world)
            for change in diff_cards(scene.cards(moment.before), after):
                print_line(truncate_line(f"       {change.sentence()}"))
            for observation in filter(None, map(scene.said, moment.transition.observed)):
                print_line(truncate_line(f"     > {observation}"))
            if pause and sys.stdin.isatty():
                pause = wait_for_enter("Enter for the next step ")
    for line in format_rule_calls(trace, len(trace.actions)):
        print_line(line.strip())
    style = "bold" if trace.verdict == "held" else "bold red"
    print_line(f"{trace.invariant} {VERDICT_TEXT[trace.verdict]}", style=style)
    for sentence in trace.evidence:
        print_line(f"    {sentence}")


def _rebase(trace: Trace, path: Path) -> int:
    found = rebase(trace)
    if found is None:
        print_line(f"{path}: no equivalent trace found: {trace.invariant} holds on the way now")
        return 0
    if (found.actions, found.config) == (trace.actions, trace.config) and not is_bundled(path):
        refresh_trace(found, path)
        print_line(
            f"{path}: the same {format_count(len(found.actions), 'step')}, with the states of today"
        )
        return 1
    saved = save_trace(found, path.parent)
    steps = format_count(len(found.actions), "step")
    print_line(f"{path}: rebased to {saved}: {steps}, {found.invariant} breaks")
    return 1
