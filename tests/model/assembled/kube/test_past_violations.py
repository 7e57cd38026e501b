"""Runs of the clean model that have once broken an invariant, by its fault or by the model's."""

from pathlib import Path

import pytest
from attrs import evolve

from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace
from wavetank.model.cluster.clock import PassTime

pytestmark = pytest.mark.slow

ALARMS = sorted((Path(__file__).parent / "alarms").glob("*.json"))

SKIPPED_STEPS = {
    "kube-a_node_that_is_short_evicts-ef765f70": (12,),  # the kubelet does not register again
    "kube-stateful_pods_are_replaced_from_the_top-1deed246": (18,),  # one watch event fewer
}
"""The steps that a correction of the model has made impossible."""

RETRY_STEPS = {
    "kube-a_failed_pod_is_made_again_later-48139b0d": 8,
    "kube-a_job_counts_each_pod_once-e011f396": 61,
}
"""The step at which the Job controller retries, which needs a second of back-off before it."""


@pytest.mark.parametrize("path", ALARMS, ids=lambda path: path.stem)
def test_regression_trace_holds(path: Path) -> None:
    trace = read_trace(path)
    actions = list(trace.actions)
    if step := RETRY_STEPS.get(path.stem):
        actions.insert(step - 1, PassTime(1))
    result = replay(evolve(trace, actions=tuple(actions), verdict="held", digests=()))
    assert (result.outcome, result.skipped) == ("holds", SKIPPED_STEPS.get(path.stem, ())), (
        result.why
    )


def test_autoscaler_flapping_is_reported() -> None:
    """A new pod takes load before its cpu counts; without a window it is taken away again."""
    assert replay(read_trace(Path(__file__).parent / "an_autoscaler_flaps.json")).outcome == "same"
