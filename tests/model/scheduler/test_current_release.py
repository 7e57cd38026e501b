"""The current profile against kube-scheduler 1.34.3: 400 pods, eight nodes, three profiles."""

import pytest

from tests.support.paths import TESTS
from wavetank.selftest.conformance.json_lines import read_json_lines
from wavetank.selftest.conformance.scheduler.placement_log import differences

RECORDING = TESTS / "selftest/conformance/recorded/scheduler_1.34.jsonl.gz"


@pytest.mark.slow
def test_nodes_scores_and_messages_match_kube_scheduler() -> None:
    ((_, recorded),) = read_json_lines(RECORDING, "a recording")
    assert list(differences(recorded)) == []
