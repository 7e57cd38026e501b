"""The model's kubelet does what a real one was recorded to."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Any

import pytest

from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.kubelet.fault_injection import find_violation_under_faults
from wavetank.selftest.conformance.kubelet.replay import (
    first_unexpected_difference,
    replay_and_compare,
)
from wavetank.selftest.conformance.kubelet.scenarios import bundled_scenarios, read_scenarios

RECORDED = Path(__file__).parent / "recorded" / "kubelet_1.34.jsonl.gz"


@cache
def recorded_scenarios() -> dict[str, Any]:
    return {each["name"]: each for each in read_scenarios(RECORDED)}


@pytest.mark.costly
def test_sampled_short_scenarios_match_the_recording() -> None:
    for story in [each for each in recorded_scenarios().values() if each["seconds"] < 40][::2]:
        assert first_unexpected_difference(story, driven=False) == ""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["gates-one", "deadline-deaf", "sidecar-startup"])
def test_scenarios_match_with_externally_driven_containers(name: str) -> None:
    assert replay_and_compare(recorded_scenarios()[name], driven=True) == []
    assert find_violation_under_faults(recorded_scenarios()[name], driven=True, seed=0) == ""


def test_a_pod_that_is_deleted_later_is_a_difference() -> None:
    story = recorded_scenarios()["stop-slowly"]
    made, (second, *deleted) = story["moves"]
    found = replay_and_compare(story | {"moves": [made, [second + 10, *deleted]]}, driven=False)
    assert any(each.startswith("Container one/main: exists") for each in found)


@pytest.mark.slow
def test_every_written_scenario_is_recorded() -> None:
    for story in bundled_scenarios():
        assert story.items() <= recorded_scenarios()[story["name"]].items()


def test_invalid_scenario_line_is_reported(tmp_path: Path) -> None:
    (path := tmp_path / "bad.jsonl").write_text('{"name": "one"}\n')
    with pytest.raises(BadInput, match=r"bad.jsonl:1: \$ has no field 'node'"):
        list(read_scenarios(path))
