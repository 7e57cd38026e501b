"""Stories that are written down: their language, the gate, and what was recorded of workloads."""

from pathlib import Path

import pytest

from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.cluster.recording import read_scenarios
from wavetank.selftest.conformance.cluster.replay import first_difference, run_on_model
from wavetank.selftest.conformance.cluster.scripts import read_script

HERE = Path(__file__).parent
SCRIPT = f"""
kinds: [Pod]
uses: {HERE}/stories/words/pods.yaml
words:
  set: POST ReplicaSet web workload spec.replicas=$1
  size: PATCH ReplicaSet web spec.replicas=$1
  echo: echo
stories:
  it: """


@pytest.mark.parametrize(
    ("story", "pods"),
    [
        ("set(1) | size(3)", [1, 3]),
        ("HOLD Pod; set(1) | size(3) | FREE Pod", [1, 1, 3]),
        ("REFUSE Pod create after=2; set(3) | ALLOW Pod create", [2, 3]),
    ],
)
def test_events_are_held_and_requests_refused(tmp_path: Path, story: str, pods: list[int]) -> None:
    (tmp_path / "mine.yaml").write_text(SCRIPT + story)
    (plot,) = read_script(tmp_path / "mine.yaml")
    assert [len(picture) for _, picture in run_on_model(plot)] == pods


@pytest.mark.parametrize(
    ("story", "said"), [("sett(1)", "expected METHOD Kind"), ("echo", "recursive macro")]
)
def test_invalid_scenario_step_is_reported(tmp_path: Path, story: str, said: str) -> None:
    (tmp_path / "mine.yaml").write_text(SCRIPT + story)
    with pytest.raises(BadInput, match=f"scenario it: {said}"):
        read_script(tmp_path / "mine.yaml")


@pytest.mark.costly
def test_workload_scenarios_match_the_recording() -> None:
    """Every tenth story; `wavetank conform cluster` asks all."""
    stories = list(read_scenarios(HERE / "recorded/workloads_1.34.jsonl.gz"))[::10]
    assert {s["name"]: found for s in stories if (found := first_difference(s))} == {}
