"""What the tests of the terminal share."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from wavetank.cli import main

HERE = Path(__file__).parent
ROOT = HERE.parents[2]
MANIFESTS = HERE / "manifests"

Printed = pytest.CaptureFixture[str]
Wavetank = Callable[..., Any]


def save_counterexample(folder: Path, capsys: Printed, defect: str = "R3") -> Path:
    """A counterexample, saved."""
    assert main(["hunt", "--defect", defect, "--steps", "5000"]) == 1
    capsys.readouterr()
    (path,) = (folder / "traces").glob("*.json")
    return path
