"""A reader that goes away changes neither the exit code nor the saved traces."""

import os
import subprocess
import sys

import pytest

from tests.support.paths import ROOT


@pytest.mark.costly
@pytest.mark.parametrize("unbuffered", ["", "1"])
@pytest.mark.parametrize(
    ("command", "code", "traces"),
    [("hunt --defect R3 --steps 2000", 1, 1), ("replay missing.json", 2, 0), ("--help", 0, 0)],
)
def test_the_exit_code_is_the_verdict(tmp_path, command, code, traces, unbuffered):
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run(
        [sys.executable, "-m", "wavetank", *command.split()],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": unbuffered},
        stdout=writer,
        stderr=writer,
    )
    os.close(writer)
    assert done.returncode == code
    assert len(list(tmp_path.glob("traces/*.json"))) == traces
