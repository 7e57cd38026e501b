"""Options and lines that several commands have."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from wavetank.support.errors import BadInput
from wavetank.traces.keep import Kept, why_not_writable

if TYPE_CHECKING:
    from wavetank.manifests import Manifests

TRACES = Path("traces")
"""Where counterexamples are saved when nothing else is said."""


def add_extensions(parser: argparse.ArgumentParser) -> None:
    """``--invariants FILE``: the user's own invariants, faults and controllers."""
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


def add_saving(parser: argparse.ArgumentParser) -> None:
    """``--save DIR`` and ``--no-save``."""
    parser.add_argument(
        "--save", metavar="DIR", type=Path, help=f"where traces are saved (default {TRACES})"
    )
    parser.add_argument("--no-save", action="store_true", help="save no traces")


def folder_of(options: argparse.Namespace, usual: Path = TRACES) -> Path | None:
    """Where to save; None for nowhere. Tried before the hunt, which may take long.

    A folder that the user has named must be writable; the ``usual`` one is only warned about.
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


def complain(kept: Kept) -> None:
    """Say on standard error that a counterexample could not be saved."""
    if kept.complaint:
        warn(kept.complaint)


def warn(text: str) -> None:
    """A line on standard error."""
    sys.stdout.flush()
    print(f"wavetank: {text}", file=sys.stderr)


def skipped_lines(manifests: Manifests, looked_at: tuple[str, ...] = ()) -> list[str]:
    """What was left out of account, a line each; not the kinds that are ``looked_at``."""
    lines = []
    if manifests.skipped:
        kinds = ", ".join(f"{kind} ({n})" for kind, n in sorted(manifests.skipped.items()))
        lines.append(f"skipped, the model does not know these kinds: {kinds}")
    counted = sorted(each for each in manifests.not_acted_on.items() if each[0] not in looked_at)
    if counted:
        kinds = ", ".join(f"{kind} ({n})" for kind, n in counted)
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
