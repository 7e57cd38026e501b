"""Locations that the tests read from."""

import os
from pathlib import Path

TESTS = Path(__file__).parents[1]
ROOT = TESTS.parent
SHARED = Path(os.environ.get("WAVETANK_TEST_DATA") or ROOT.parent / "shared")
"""Public test files and large recordings, kept outside the repository. Tests skip without them."""
