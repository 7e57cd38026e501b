"""A rollout that rightly takes longer than a run waits for it is said to be left open."""

from pathlib import Path

import pytest

from wavetank.cli import main

DEPLOYMENT = """apiVersion: apps/v1
kind: Deployment
metadata: {name: slow}
spec:
  replicas: 3
  minReadySeconds: %d
  progressDeadlineSeconds: 100000
  selector: {matchLabels: {app: slow}}
  template:
    metadata: {labels: {app: slow}}
    spec: {containers: [{name: main, image: "slow:1"}]}
"""


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "code"), [(400, 0), (40_000, 3)])
def test_slow_rollout_is_undecided_only_beyond_an_hour(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], seconds: int, code: int
) -> None:
    path = tmp_path / "slow.yaml"
    path.write_text(DEPLOYMENT % seconds)
    assert main(["check", str(path), "--steps", "60", "--no-save"]) == code
    said = capsys.readouterr().out
    assert ("[rollout-too-slow]" in said) == (code == 3)
