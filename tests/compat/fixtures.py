"""Access to the frozen fixtures of earlier releases."""

import json
import os
from functools import cache
from pathlib import Path

from tests.compat.release_store import STORE, Release, group_by_content
from wavetank.core.traces.trace_file import read_trace

FIRST = Release("07ac9cd9")
SECOND = Release("c07ea808")
THIRD = Release("3644b9e3")
FOURTH = Release("caa8cdb3")
FIFTH = Release("30674355")
SIXTH = Release("383a31e5")
SEVENTH = Release("4861262d")
EIGHTH = Release("1f541766")
NINTH = Release("a61295ca")
TENTH = Release("a1107de3")
ELEVENTH = Release("ded5b004")
TWELFTH = Release("c66818f3")
THIRTEENTH = Release("e565d412")
FOURTEENTH = Release("8a4cd962")
FIFTEENTH = Release("c4bdf8f8")
RELEASES = (
    *(FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH),
    *(SEVENTH, EIGHTH, NINTH, TENTH, ELEVENTH, TWELFTH, THIRTEENTH, FOURTEENTH, FIFTEENTH),
)

NINTH_SUPPLEMENT = Release("e31bbfa68")
"""A further example database and corpus of 0.8.0. It has no other fixtures."""

EXHAUSTIVE = os.environ.get("WAVETANK_COMPAT") == "all"
"""Whether to run every case of the slow tests instead of a sample."""


def frozen(release, name):
    """Return the content of one of a release's JSON files."""
    return json.loads(release.index[f"{name}.json"].read_text())


@cache
def stored_trace(file):
    """Open a stored trace that needs no code of a user, once for all tests."""
    return read_trace(file)


def distinct_files(releases, pattern):
    """Return the stored files of the paths that match in these releases, each once."""
    return list(dict.fromkeys(file for each in releases for file in each.glob(pattern).values()))


def distinct_releases(releases, *patterns):
    """Leave out each release whose matching files equal those of an earlier one."""
    return [group[0] for group in group_by_content(releases, *patterns)]


def label(value):
    """Return a test id that names a release, or a stored file and its first release."""
    if isinstance(value, Path):
        return f"{value.relative_to(STORE).parts[0]}-{value.stem}"
    return value.name if isinstance(value, Release) else None
