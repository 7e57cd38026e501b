"""Runs of the clean model that have once broken an invariant, by its fault or by the model's."""

from pathlib import Path

import pytest
from attrs import evolve

from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace

pytestmark = pytest.mark.slow

ALARMS = sorted((Path(__file__).parent / "alarms").glob("*.json"))


@pytest.mark.parametrize("path", ALARMS, ids=lambda path: path.stem)
def test_regression_trace_holds(path: Path) -> None:
    result = replay(evolve(read_trace(path), verdict="held", digests=()))
    assert (result.outcome, result.skipped) == ("holds", ()), result.why


def test_autoscaler_flapping_is_reported() -> None:
    """A new pod takes load before its cpu counts; without a window it is taken away again."""
    assert replay(read_trace(Path(__file__).parent / "an_autoscaler_flaps.json")).outcome == "same"
