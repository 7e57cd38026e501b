"""Locations that the tests read from."""

from pathlib import Path

TESTS = Path(__file__).parent
ROOT = TESTS.parent
SHARED = ROOT.parent / "shared"
"""Public test files and large recordings, kept outside the repository. Tests skip without them."""
