"""Options and messages that several commands share."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from wavetank.support.errors import BadInput
from wavetank.traces.saving import SaveResult, why_not_writable

if TYPE_CHECKING:
    from wavetank.manifests import Manifests

DEFAULT_TRACE_DIR = Path("traces")
"""Default directory for saved counterexamples."""


def add_extension_option(parser: argparse.ArgumentParser) -> None:
    """Add ``--invariants FILE``, which loads custom invariants, faults and controllers."""
    parser.add_argument(
        "--invariants",
        "--with",
        dest="extensions",
        action="append",
        default=[],
        metavar="FILE",
        help="Python file or module with your own invariants, faults, controllers or worlds; "
        "may be repeated",
    )


def add_save_options(parser: argparse.ArgumentParser) -> None:
    """Add ``--save DIR`` and ``--no-save``."""
    parser.add_argument(
        "--save",
        metavar="DIR",
        type=Path,
        help=f"where traces are saved (default {DEFAULT_TRACE_DIR})",
    )
    parser.add_argument("--no-save", action="store_true", help="save no traces")


def trace_folder_of(options: argparse.Namespace, usual: Path = DEFAULT_TRACE_DIR) -> Path | None:
    """Return the directory for saved traces, or None. Call this before a potentially long hunt.

    A directory given with ``--save`` must be writable. If the default, ``usual``, is not, this only
    warns.
    """
    if options.no_save:
        return None
    folder: Path = options.save or usual
    why = why_not_writable(folder)
    if why is not None and options.save is not None:
        raise BadInput(f"--save {why}")
    if why is not None:
        warn(f"{why}; what is found is told and not saved (--save DIR)")
    return folder


def warn_if_unsaved(kept: SaveResult) -> None:
    """Warn on standard error if a counterexample could not be saved."""
    if kept.complaint:
        warn(kept.complaint)


def warn(text: str) -> None:
    """Print a line to standard error."""
    sys.stdout.flush()
    print(f"wavetank: {text}", file=sys.stderr)


def format_skipped(manifests: Manifests, looked_at: tuple[str, ...] = ()) -> list[str]:
    """Return lines that list what the simulation skipped, except the kinds in ``looked_at``."""
    lines = []
    if manifests.skipped:
        kinds = ", ".join(f"{kind} ({n})" for kind, n in sorted(manifests.skipped.items()))
        lines.append(f"skipped, the model does not know these kinds: {kinds}")
    stored_only = sorted(
        each for each in manifests.not_acted_on.items() if each[0] not in looked_at
    )
    if stored_only:
        kinds = ", ".join(f"{kind} ({n})" for kind, n in stored_only)
        lines.append(f"stored, nothing in the model acts on these kinds: {kinds}")
    if manifests.stood_in:
        kind = f"ReplicationController ({manifests.stood_in})"
        lines.append(f"run and told as ReplicaSets, which do the same: {kind}")
    lines.extend(f"passed over: {line}" for line in manifests.passed_over)
    if manifests.ignored:
        names = ", ".join(
            sorted({path.rpartition("template.spec.")[2] for path in manifests.ignored})
        )
        lines.append(f"ignored, the model does not look at these fields: {names}")
    return lines
