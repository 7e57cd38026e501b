"""The trace of a run that does not end well, for ``wavetank replay`` and ``wavetank show``."""

from __future__ import annotations

from wavetank.extensions import invariant_named
from wavetank.invariants.checker import Checker
from wavetank.runs.record import trace_of
from wavetank.runs.run import Run
from wavetank.traces.trace import Trace
from wavetank.whatif.cluster import Cluster
from wavetank.whatif.driver import KEPT
from wavetank.whatif.running import Running

PODS_MOST = 2_000
"""A trace holds the whole cluster, and in its fair rounds every pod has its turn."""


def recorded(base: Cluster, after: Running) -> Trace | str:
    """Its steps taken once more, then fair rounds under an invariant; or why there is no trace."""
    driver, layer = after.driver, after.driver.layer
    if driver.count > KEPT or len(after.facts.pods) > PODS_MOST:
        return f"those are for up to {PODS_MOST:,} pods and {KEPT:,} steps"
    if not after.refused and (base.pending or base.facts.unwell):
        return "workloads lack ready pods from the start"
    name = "a_drain_ends" if after.refused else "a_workload_has_its_pods"
    run = Run(layer, driver.config, Checker.of(layer, [invariant_named(layer, name)]))
    for action in driver.actions:
        run.step(action)
    return trace_of(run, None, "whatif", None) if run.settle() else f"{name} does not tell of it"
