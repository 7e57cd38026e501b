# tests/invariants/kube/kubelet/test_start_time.py
"""The start time invariant detects a kubelet that reports a wrong time."""

from wavetank.core.defects.source_edit import SourceEdit, apply_edits

NAME = "pod_start_time_is_not_in_the_future"
LATE = SourceEdit(
    "wavetank.model.kubelet.starting",
    "new_sandbox",
    "start_time=now",
    "start_time=now + 60",
)


def test_a_late_start_time_is_detected(wavetank):
    with apply_edits([LATE]):
        done = wavetank("hunt", "--model", "kube", "--invariant", NAME, "--steps", "500")
    assert done.returncode == 1
    assert "has startTime" in done.stdout
