"""The generated reference pages match the code."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.costly


def check(root, script):
    """Run a generator in a new process, in which no test has registered an extension."""
    return subprocess.run(
        [sys.executable, str(root / "tools" / script), "--check"],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
    )


@pytest.mark.parametrize("subject", ["cli", "catalogue", "guarantees", "detection"])
def test_the_pages_are_current(subject):
    done = check(ROOT, f"{subject}_reference.py")
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_stale_page_is_reported_and_left_alone(tmp_path):
    shutil.copytree(ROOT / "tools", tmp_path / "tools")
    page = tmp_path / "docs/reference/cli.md"
    page.parent.mkdir(parents=True)
    page.write_text("old")
    done = check(tmp_path, "cli_reference.py")
    assert (done.returncode, done.stdout) == (1, f"{page} is stale; run `make docs`\n")
    assert page.read_text() == "old"
