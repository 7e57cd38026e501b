"""Finds the uses with which a trace was saved. A trace does not record them."""

from __future__ import annotations

from collections.abc import Callable

from wavetank.core.traces.replay import ReplayResult
from wavetank.core.traces.trace import Trace
from wavetank.core.variants.restrictions import cluster_config
from wavetank.model.cluster.config import KubeConfig
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.assumptions.durations import BOOT
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.traces.machine_replay import replay_on_machine
from wavetank.stateful.uses import NO_USE, Use


def replay_widening[T](
    test: MachineTest, saved: Assumptions, replay: Callable[[], T], fails: Callable[[T], bool]
) -> T:
    """Replay a run under its ``saved`` assumptions, and again whenever it has had a new use.

    Return the last result that fails, and leave the test with its set-up; or else the last of all.
    """
    uses = test.uses
    before = uses.allowed
    test.cluster.allow(before | _uses_behind(saved))
    failures = []
    while True:
        result = test.cluster.call_widening(replay)
        if fails(result) and not uses.has_wrong_start:
            failures.append((result, uses.allowed))
        elif not failures:  # another run of the search may have changed who leads first
            uses.note(uses.of_start & Use.HOSTS)
        if not test.cluster.widen():
            break
    result, allowed = failures[-1] if failures else (result, before | uses.seen)
    test.cluster.allow(allowed)
    return result


def _uses_behind(saved: Assumptions) -> Use:
    durations = {each.partition(" ")[0] for each in (*saved.longest, *saved.chosen, *saved.seconds)}
    pods = Use.PODS if saved.placement or durations - {BOOT} else NO_USE
    return pods | Use.BOOTS if BOOT in durations else pods


def replay_trace_widening(test: MachineTest, trace: Trace) -> ReplayResult:
    """Replay a trace of the test's machine."""
    assert trace.machine is not None
    boots = (cluster_config(each) or KubeConfig() for each in (trace.config, test.options.config))
    if len({each.host_boot_seconds for each in boots}) > 1:
        test.cluster.allow(test.uses.allowed | Use.BOOTS)
    return replay_widening(
        test,
        Assumptions.from_words(trace.machine.assumptions),
        lambda: replay_on_machine(test, trace),
        lambda result: result.outcome == "same",
    )
