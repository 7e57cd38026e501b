"""The traces that are part of the project, whatever else somebody has saved beside them."""

import subprocess
from functools import cache
from pathlib import Path

from tests.paths import ROOT
from wavetank.core.support.errors import BadInput
from wavetank.core.traces.trace_file import read_trace

TRACES = ROOT / "traces"


@cache
def shipped_traces(prefix: str = "") -> tuple[Path, ...]:
    """Those that git knows; without git, those that can be read without a file of anybody's own."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "."], cwd=TRACES, capture_output=True, text=True, check=False
    )
    names = [name for name in listed.stdout.split("\0") if name.endswith(".json")]
    found = [TRACES / name for name in names] or [
        p for p in TRACES.glob("*.json") if _is_readable_defect_trace(p)
    ]
    return tuple(sorted(p for p in found if p.exists() and p.name.startswith(prefix)))


def _is_readable_defect_trace(path: Path) -> bool:
    try:
        return read_trace(path).defect is not None
    except BadInput:
        return False
