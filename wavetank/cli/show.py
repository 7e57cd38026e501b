"""``wavetank show``: renders a trace as a self-contained HTML page."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.shared import add_extensions
from wavetank.cli.terminal import say
from wavetank.extensions import load_extensions
from wavetank.invariants.counted import counted
from wavetank.report.page import write_page
from wavetank.report.target import target_of
from wavetank.report.words import VERDICTS
from wavetank.support.bundled_files import is_shipped, shipped
from wavetank.support.errors import BadInput
from wavetank.traces.trace_file import read_trace

EPILOG = """\
examples:
  wavetank show traces/FILE.json               writes traces/FILE.html
  wavetank show traces/FILE.json -o page.html

A file that is there is replaced only if it is such a page; a device is written through.
The page opens from disk. Arrow keys step, Home and End jump, / searches; #step=7 is a link to a
step.
"""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "show",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("files", type=Path, nargs="+", metavar="FILE", help="saved traces")
    parser.add_argument(
        "-o", "--output", type=Path, metavar="OUT", help="a file, or a folder (default: FILE.html)"
    )
    add_extensions(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Validate all output paths, then write the page for each trace."""
    load_extensions(options.extensions)
    if options.output is not None and len(options.files) > 1 and not options.output.is_dir():
        raise BadInput(f"-o {options.output}: expected a folder for {len(options.files)} pages")
    jobs = [(file, options.output or _beside(file)) for file in options.files]
    places = [target_of(output, shipped(file)) for file, output in jobs]
    for (file, output), place in zip(jobs, places, strict=True):
        trace = read_trace(file)
        write_page(trace, place)
        shown = output / place.name if output.is_dir() else output
        if shown.resolve() != Path("/dev/stdout").resolve():
            steps = counted(len(trace.actions), "step")
            say(f"{shown}: {steps}, {trace.invariant} {VERDICTS[trace.verdict]}")
    return 0


def _beside(file: Path) -> Path:
    """Return the default page path: next to the trace, or in the working directory if bundled."""
    page = file.with_suffix(".html")
    return Path(page.name) if is_shipped(file) else page
