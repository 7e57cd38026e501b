"""The model against what a real etcd has answered, without a server."""

from itertools import islice
from pathlib import Path

import pytest

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.etcd.recording import first_difference, read_sequences
from wavetank.selftest.conformance.json_lines import read_json_lines, recording_writer

RECORDED = Path(__file__).parent / "etcd" / "etcd_3.5.1.jsonl.gz"


@pytest.mark.costly
def test_the_model_agrees_and_a_wrong_one_does_not() -> None:
    sequences = list(islice(read_sequences(RECORDED), 12))
    assert not any(map(first_difference, sequences))
    with put_back(defect_named("E23")):  # a transaction takes a revision for each of its writes
        assert any(map(first_difference, sequences))


def test_a_recording_never_replaces_another(tmp_path: Path) -> None:
    path = tmp_path / "new.jsonl.gz"
    with recording_writer(path) as lines:
        lines.append({"a": 1})
    with pytest.raises(BadInput, match="a new file"), recording_writer(path):
        pass
    assert list(read_json_lines(path, "anything")) == [(1, {"a": 1})]
    with pytest.raises(BadInput, match=r"new\.jsonl\.gz:1: expected a line written by"):
        list(read_sequences(path))
