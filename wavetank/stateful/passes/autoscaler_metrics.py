"""The metrics of autoscalers that had no value in any run. A pass says nothing about them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.invariants.plurals import join_first
from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import key_of
from wavetank.model.api.untyped_fields import nested_object, string_field
from wavetank.stateful.differences.history import RunHistory
from wavetank.stateful.pass_warnings import Gaps

UNMEASURED = "unmeasured "
"""Begins the key of the gap of a metric. The summary has it, because most tests declare no load."""

MAX_NAMED_METRICS = 5


def metric_gaps(history: RunHistory) -> Iterator[tuple[str, str]]:
    """Yield a gap for each metric of a run's autoscalers, and close it if it has had a value."""
    kind = HorizontalPodAutoscaler.kind
    written = (each for write in history.writes(kind) for each in write if each)
    # The values in a dump come from the real cluster.
    imported: Sequence[Any] = history.start.config.running or ()
    dumped = [each.status.current_metrics for each in imported if each.kind == kind]
    for scaler in (*written, *history.end.stored_objects(kind)):
        for metric in scaler.spec.metrics:
            yield UNMEASURED + _title(scaler, metric), _title(scaler, metric)
        if scaler.status.current_metrics not in dumped:
            for metric in scaler.status.current_metrics:
                yield UNMEASURED + _title(scaler, metric), ""


def _title(scaler: HorizontalPodAutoscaler, metric: Any) -> str:
    """Name a MetricSpec, or the MetricStatus that reports it."""
    type = string_field(metric, "type")
    source = nested_object(metric, type[:1].lower() + type[1:])
    name = string_field(source, "name") or string_field(nested_object(source, "metric"), "name")
    if container := string_field(source, "container"):
        name += f" of {container}"
    return f"{key_of(scaler)} ({name})"


def describe_missing_metrics(gaps: Gaps) -> Iterator[str]:
    """Yield a line for the summary if a metric never had a value."""
    if titles := sorted(text for key, text in gaps.items() if text and key.startswith(UNMEASURED)):
        yield f"an autoscaler had no metric: {join_first(titles, MAX_NAMED_METRICS)}"
