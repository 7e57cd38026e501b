"""Runs of the clean model that have once broken an invariant, by its fault or by the model's."""

from pathlib import Path

import pytest

from wavetank.runs.replay import replay
from wavetank.traces.trace_file import read_trace

ALARMS = sorted((Path(__file__).parent / "alarms").glob("*.json"))


@pytest.mark.parametrize("path", ALARMS, ids=lambda path: path.stem)
def test_it_holds(path: Path) -> None:
    assert replay(read_trace(path)).outcome == "holds"
