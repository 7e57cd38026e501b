"""``wavetank show``: renders a trace as a self-contained HTML page."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.options import add_extension_option
from wavetank.cli.terminal import print_line
from wavetank.extensions import load_extensions
from wavetank.invariants.plurals import format_count
from wavetank.report.output_file import resolve_output
from wavetank.report.page import write_page
from wavetank.report.terminal import VERDICT_TEXT
from wavetank.support.bundled_files import is_bundled, resolve_bundled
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
    add_extension_option(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Validate all output paths, then write the page for each trace."""
    load_extensions(options.extensions)
    if options.output is not None and len(options.files) > 1 and not options.output.is_dir():
        raise BadInput(f"-o {options.output}: expected a folder for {len(options.files)} pages")
    jobs = [(file, options.output or _default_page_path(file)) for file in options.files]
    places = [resolve_output(output, resolve_bundled(file)) for file, output in jobs]
    for (file, output), place in zip(jobs, places, strict=True):
        trace = read_trace(file)
        write_page(trace, place)
        shown = output / place.name if output.is_dir() else output
        if shown.resolve() != Path("/dev/stdout").resolve():
            steps = format_count(len(trace.actions), "step")
            print_line(f"{shown}: {steps}, {trace.invariant} {VERDICT_TEXT[trace.verdict]}")
    return 0


def _default_page_path(file: Path) -> Path:
    """Return the default page path: next to the trace, or in the working directory if bundled."""
    page = file.with_suffix(".html")
    return Path(page.name) if is_bundled(file) else page
