"""The model's kubelet does what a real one was recorded to."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Any

import pytest

from wavetank.core.support.errors import BadInput
from wavetank.selftest.conformance.kubelet.fault_injection import find_violation_under_faults
from wavetank.selftest.conformance.kubelet.replay import (
    first_unknown_difference,
    replay_and_compare,
)
from wavetank.selftest.conformance.kubelet.scenarios import bundled_scenarios, read_scenarios

RECORDED = Path(__file__).parent / "recorded" / "kubelet_1.34.jsonl.gz"


@cache
def stories() -> dict[str, Any]:
    return {each["name"]: each for each in read_scenarios(RECORDED)}


@pytest.mark.slow
def test_every_other_short_story_takes_the_recorded_course() -> None:
    for story in [each for each in stories().values() if each["seconds"] < 40][::2]:
        assert first_unknown_difference(story, driven=False) == ""


@pytest.mark.parametrize("name", ["gates-one", "deadline-deaf", "sidecar-startup"])
def test_so_it_does_where_nobody_knows_what_containers_do(name: str) -> None:
    assert replay_and_compare(stories()[name], driven=True) == []
    assert find_violation_under_faults(stories()[name], driven=True, seed=0) == ""


def test_a_pod_that_is_deleted_later_is_a_difference() -> None:
    story = stories()["stop-slowly"]
    made, (second, *deleted) = story["moves"]
    found = replay_and_compare(story | {"moves": [made, [second + 10, *deleted]]}, driven=False)
    assert any(each.startswith("Container one/main: exists") for each in found)


def test_all_that_is_written_is_recorded() -> None:
    for story in bundled_scenarios():
        assert story.items() <= stories()[story["name"]].items()


def test_a_line_that_is_no_story_is_named(tmp_path: Path) -> None:
    (path := tmp_path / "bad.jsonl").write_text('{"name": "one"}\n')
    with pytest.raises(BadInput, match=r"bad.jsonl:1: expected an object with the field node"):
        list(read_scenarios(path))
