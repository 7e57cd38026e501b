"""The traces that are part of the project, whatever else somebody has saved beside them."""

import re
import subprocess
from functools import cache
from pathlib import Path

from tests.support.paths import ROOT

TRACES = ROOT / "traces"
INDEX = TRACES / "README.md"


@cache
def shipped_traces(prefix: str = "") -> tuple[Path, ...]:
    """Those that git knows; in a copy without git's data, those that the index links to."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "."], cwd=TRACES, capture_output=True, text=True, check=False
    )
    names = [name for name in listed.stdout.split("\0") if name.endswith(".json")]
    names = names or re.findall(r"\]\(([\w-]+\.json)\)", INDEX.read_text("utf-8"))
    found = (TRACES / name for name in names if name.startswith(prefix))
    return tuple(sorted(path for path in found if path.exists()))
