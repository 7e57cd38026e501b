"""Storage, reads and Services as real API servers have answered them; and the form of cases."""

from __future__ import annotations

from pathlib import Path

import pytest

from wavetank.core.errors import BadInput
from wavetank.model.apiserver.release import RELEASES, V1_20
from wavetank.selftest.conformance.json_lines import read_json_lines
from wavetank.selftest.conformance.kubernetes.baseline import mark_response_agreement
from wavetank.selftest.conformance.kubernetes.record.cases import read_cases
from wavetank.selftest.conformance.kubernetes.recording import read_recording
from wavetank.selftest.conformance.kubernetes.replay import replay_sequence

RECORDED = Path(__file__).with_name("recorded")
LONG = ("all-addresses", "-families", "evict-crowded", "of-all-kinds")
"""Left to ``wavetank conform apiserver``."""


@pytest.mark.costly
@pytest.mark.parametrize("name", ["storage_1.34", "storage_1.20", "reads_1.34", "services_1.34"])
def test_case_responses_match_the_recording(name: str) -> None:
    for sequence in read_recording(RECORDED / f"{name}.jsonl.gz"):
        if not sequence.name.endswith(LONG):
            for outcome in replay_sequence(sequence, RELEASES[sequence.release]):
                assert outcome.agrees, outcome.difference()


def test_baseline_marks_only_the_differing_response() -> None:
    _, data = next(iter(read_json_lines(RECORDED / "storage_1.20.jsonl.gz", "a sequence")))
    data["steps"][3]["response"]["code"] = 418
    mark_response_agreement(data, V1_20)
    assert [n for n, step in enumerate(data["steps"]) if "differs" in step["response"]] == [3]


def test_step_is_expanded_once_for_each_value(tmp_path: Path) -> None:
    (tmp_path / "c.yaml").write_text("one: [[POST pods, {kind: !each [Pod, omit]}], GET pods]")
    steps = [["POST pods", {"kind": "Pod"}], ["POST pods", {}], ["GET pods"]]
    assert read_cases(tmp_path / "c.yaml") == {"one": steps}


@pytest.mark.parametrize("text", ["[]", "One: []", "one: [get]", "one: [WAIT long]", "one: ["])
def test_invalid_case_file_is_rejected(tmp_path: Path, text: str) -> None:
    (tmp_path / "c.yaml").write_text(text)
    with pytest.raises(BadInput, match=r"c\.yaml: .*expected"):
        read_cases(tmp_path / "c.yaml")
