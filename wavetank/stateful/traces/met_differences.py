"""Begins the explanation of a failure with the differences from Kubernetes that its run has met."""

from __future__ import annotations

from attrs import evolve

from wavetank.core.runs.run import initial_state
from wavetank.core.traces.trace import Trace, with_section
from wavetank.core.variants.restrictions import cluster_config
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.report.terminal import DIFFERENCE_TITLE
from wavetank.stateful.differences.detected import DETECTED, UNDECLARED_OVERLOAD
from wavetank.stateful.differences.history import RunHistory
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.cluster_source import generates_clusters
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.pass_warnings import NamedCause, causes_of, is_accepted

MAX_CAUSES_OF_DIFFERENCE = 3

_ADVICE = "the test may pass on a real cluster, if its failure follows from that"


def with_differences(trace: Trace, failure: MachineFailure) -> Trace:
    """Return the trace with a first section for the differences that the test has not accepted."""
    met = [each for each in _causes_in(failure) if not is_accepted(each)]
    lines = [f"{each.name}: {each.problem}" for each in met]
    trace = with_section(trace, DIFFERENCE_TITLE, [*lines, _ADVICE] if lines else ())
    sections = sorted(trace.explanation, key=lambda each: each.title != DIFFERENCE_TITLE)
    return evolve(trace, explanation=tuple(sections))


def _causes_in(failure: MachineFailure) -> list[NamedCause]:
    # As in a pass, a generated cluster is not checked: it is there to test the model.
    run = failure.run
    cluster = cluster_config(run.config)
    if cluster is None or cluster.real_components:
        return []
    if failure.options and generates_clusters(definitions_of(failure.machine), failure.options):
        return []
    start = control_plane_of(initial_state(run.model, run.config))
    history = RunHistory(start, control_plane_of(run.state), cluster.objects, run)
    causes = [
        each
        for each in sorted(causes_of(failure.machine))
        if isinstance(each, NamedCause) and each.name == UNDECLARED_OVERLOAD.name
    ]
    for difference in DETECTED:
        causes += sorted(set(difference.causes_in(history)))[:MAX_CAUSES_OF_DIFFERENCE]
    return causes
