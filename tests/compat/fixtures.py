"""Access to the frozen fixtures of earlier releases."""

import json
import os
from pathlib import Path

FIRST = Path(__file__).parent / "releases" / "07ac9cd9"
SECOND = Path(__file__).parent / "releases" / "c07ea808"
THIRD = Path(__file__).parent / "releases" / "3644b9e3"
FOURTH = Path(__file__).parent / "releases" / "caa8cdb3"
FIFTH = Path(__file__).parent / "releases" / "30674355"
SIXTH = Path(__file__).parent / "releases" / "383a31e5"
SEVENTH = Path(__file__).parent / "releases" / "4861262d"
RELEASES = (FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH)

EXHAUSTIVE = os.environ.get("WAVETANK_COMPAT") == "all"
"""Whether to run every case of the slow tests instead of a sample."""


def frozen(release, name):
    """Return the content of one of a release's JSON files."""
    return json.loads((release / f"{name}.json").read_text())


def label(value):
    """Return a test id that names a fixture by its release and file."""
    if isinstance(value, Path):
        return value.name if value in RELEASES else f"{value.parents[1].name}-{value.stem}"
    return None
