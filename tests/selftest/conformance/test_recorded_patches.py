"""Patches, apply, custom resources and admission, as a kube-apiserver 1.34.3 has answered them."""

from __future__ import annotations

from pathlib import Path

import pytest

from wavetank.core.errors import BadInput
from wavetank.model.apiserver.release import V1_34
from wavetank.selftest.conformance.kubernetes.recording import parse_sequence, read_recording
from wavetank.selftest.conformance.kubernetes.replay import replay_sequence

RECORDED = Path(__file__).with_name("recorded")


@pytest.mark.costly
@pytest.mark.parametrize("cases", ["patches", "apply", "custom", "admission", "updates"])
def test_patch_responses_match_the_recording(cases: str) -> None:
    if cases == "custom":
        pytest.importorskip("cel", reason="pip install 'wavetank[cel]'")
    for sequence in read_recording(RECORDED / f"{cases}_1.34.jsonl.gz"):
        for outcome in replay_sequence(sequence, V1_34):
            assert outcome.agrees, outcome.difference()


def test_a_recording_of_an_unknown_plugin_is_refused() -> None:
    with pytest.raises(BadInput, match="new:3: unknown admission plugin 'Priorty'"):
        parse_sequence({"steps": [], "plugins": "+ServiceAccount -Priorty"}, "new:3")
