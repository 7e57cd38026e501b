"""``wavetank replay``: replays a saved trace step by step."""

from __future__ import annotations

import argparse
import json
import sys
from pathlib import Path
from typing import Any

from wavetank.cli.operator import replay_operator
from wavetank.cli.shared import add_extensions
from wavetank.cli.terminal import ask, say
from wavetank.defects.bank import put_back
from wavetank.extensions import load_extensions
from wavetank.invariants.counted import counted
from wavetank.report.words import VERDICTS, calm_words, loop_lines, shortened
from wavetank.support.bundled_files import is_shipped
from wavetank.traces.replay import Moment, Replay, defect_of, rebase, replay, replay_clean, story
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import read_trace, refresh_trace, save_trace
from wavetank.views import scene_of
from wavetank.views.scene import changes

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
    parser.add_argument("file", type=Path, metavar="FILE")
    parser.add_argument("--step", action="store_true", help="wait for Enter after each step")
    parser.add_argument("--rebase", action="store_true", help="find an equivalent trace, save it")
    parser.add_argument("--json", action="store_true", help="print the outcome as JSON")
    parser.add_argument(
        "--operator", metavar="O", help="run this operator again through what happened to it"
    )
    add_extensions(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Replay the trace and print the result."""
    load_extensions(options.extensions)
    trace = read_trace(options.file)
    if options.rebase:
        return _rebase(trace, options.file)
    if options.operator:
        return replay_operator(trace, options.file, options.operator)
    outcome = replay(trace)
    if options.json:
        print(
            json.dumps(
                {
                    "file": str(options.file),
                    "outcome": outcome.outcome,
                    "step": outcome.step,
                    "why": outcome.why,
                    "drifted": outcome.drifted,
                }
            )
        )
        return _exit_code(outcome)
    _print_story(trace, pause=options.step)
    clean = replay_clean(trace)
    if clean is not None:
        say(f"without {trace.defect}: {clean.why}")
    if outcome.drifted is not None:
        say(
            f"the model has changed: from step {outcome.drifted} on the states differ "
            "from those that the trace was saved with (--rebase saves it again)"
        )
    say(f"{options.file}: {_SUMMARY[outcome.outcome]} (step {outcome.step}): {outcome.why}")
    return _exit_code(outcome)


_SUMMARY = {
    "same": "still broken",
    "other": "another invariant breaks",
    "holds": "holds now",
    "not_enabled": "a step is not possible any more (try --rebase)",
}


def _exit_code(outcome: Replay) -> int:
    return {"same": 1, "other": 1, "holds": 0, "not_enabled": 3}[outcome.outcome]


def _print_story(trace: Trace, *, pause: bool) -> None:
    defect = defect_of(trace)
    scene = scene_of(trace.layer)
    with put_back(defect):
        if defect is not None:
            say(f"{defect.id} {defect.name} is put back: {defect.title}")
        for moment in story(trace):
            if not isinstance(moment, Moment):
                say(f"then the faults end: {calm_words(moment)}, {moment.verdict}")
                for line in loop_lines(moment) if trace.loop else ():
                    say(line)
                continue
            description = scene.told(moment.before, moment.action)
            say(shortened(f"{moment.number:>3}. {description}"), style="bold")
            after = scene.cards(moment.transition.world)
            for change in changes(scene.cards(moment.before), after):
                say(shortened(f"       {change.sentence()}"))
            for observation in filter(None, map(scene.said, moment.transition.observed)):
                say(shortened(f"     > {observation}"))
            if pause and sys.stdin.isatty():
                pause = ask("Enter for the next step ")
    style = "bold" if trace.verdict == "held" else "bold red"
    say(f"{trace.invariant} {VERDICTS[trace.verdict]}", style=style)
    for sentence in trace.evidence:
        say(f"    {sentence}")


def _rebase(trace: Trace, path: Path) -> int:
    found = rebase(trace)
    if found is None:
        say(f"{path}: no equivalent trace found: {trace.invariant} holds on the way now")
        return 0
    if (found.actions, found.config) == (trace.actions, trace.config) and not is_shipped(path):
        refresh_trace(found, path)
        say(f"{path}: the same {counted(len(found.actions), 'step')}, with the states of today")
        return 1
    saved = save_trace(found, path.parent)
    steps = counted(len(found.actions), "step")
    say(f"{path}: rebased to {saved}: {steps}, {found.invariant} breaks")
    return 1
