"""Repeats what a plain test has done in a slower cluster, and checks its claims about requests.

None of the test's code runs again, so its assertions, fixtures and side effects see one run.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from wavetank.core.traces.disturbances import is_disturbance
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import Restart
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.stateful.claims.request_claims import RequestClaim, is_request_claim
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.journal import Entry, Mark
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.options.assumed_times import assumed_times
from wavetank.stateful.options.machine_setup import OtherCluster, setup_in
from wavetank.stateful.runtime.run_status import RunMode
from wavetank.stateful.user_code.machine_attributes import note_built_in_attributes

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

QUIET_SECONDS = 60
"""The time without a change of the pods after which the cluster will not catch up any further."""

MAX_CATCH_UP_SECONDS = 3600
"""The longest wait for pods that keep changing."""


def times_of_second_run(execution: Execution[Any]) -> Assumptions:
    """Return what a test's second run assumes; ``LUCKIEST`` if it needs none."""
    space = execution.setup.assumptions
    claims = execution.own_invariants
    has_request_claim = any(is_request_claim(each.function) for each in claims.invariants)
    if space is None or claims.has_failed or not has_request_claim:
        return LUCKIEST
    return assumed_times(space, execution.plane)


def new_execution(original: Execution[Any], config: Any) -> Execution[Any]:
    """Return a run in another configuration, with no invariant and none of the user's code."""
    machine: ModelMachine[Any] = object.__new__(type(original.machine))
    machine._wavetank_factory = original.machine._wavetank_factory
    machine._wavetank_test = original.test.for_other_clusters()
    start = OtherCluster(config, frozenset())
    setup = setup_in(start, original.setup)
    setup.known.is_frozen = True
    script = MachineScript((), start=start, fair_time=True)
    execution = machine._wavetank = Execution(machine, setup, RunMode.REPLAY, script)
    note_built_in_attributes(machine, vars(machine))
    for name in execution.definitions.initializers:  # their steps are in the journal
        execution.checks.end_rule(name)
    execution.begin_script()
    return execution


def repeat_entries(
    execution: Execution[Any], entries: Sequence[Entry], began: int, settling: int
) -> None:
    """Take the entries of a test whose clock ``began`` at that time, with the waits in between.

    In this cluster, the effects of a change last up to ``settling`` seconds longer.
    """
    pauses: list[ExitStack] = []
    previous = began
    for entry in entries:
        if entry.follows_wait:
            _repeat_wait(execution, entry, entry.plane.clock - previous, settling)
        previous = entry.plane.clock
        if entry.event is Mark.BEGIN_UNCHECKED:
            pauses.append(ExitStack())
            pauses[-1].enter_context(execution.paused_checks())
        elif entry.event is Mark.END_UNCHECKED:
            pauses.pop().close()
        elif isinstance(entry.event, RequestClaim):
            _repeat_claim(execution, entry.event)
        elif isinstance(entry.event, Action):
            _repeat_action(execution, entry.event, entry.plane)


def _repeat_claim(execution: Execution[Any], claim: RequestClaim) -> None:
    """Add a claim. Without a lag, a container's exit and its endpoint's removal are one instant."""
    has_lag = execution.plane.config.endpoint_lag
    execution.add_claim(claim if has_lag else claim.ignoring_instants())


def _repeat_action(execution: Execution[Any], action: Action, original: ControlPlane) -> None:
    """Take a disturbance or a repair. The schedule takes any other step when it is due."""
    time = execution.time
    schedule = time.schedule
    if action in schedule.outages.held:
        repairs = _with_added_processes(action, schedule.outages.held, original)
        time.take_fair_steps(schedule.heal(repairs))
    elif is_disturbance(execution.model, action):
        execution.advance_if_enabled(action, as_is=True)


def _with_added_processes(
    repair: Action, held: Mapping[Action, Action], original: ControlPlane
) -> list[Action]:
    """Return a repair, and with a fault's last one the restarts that the test could not take.

    Only a cluster with an endpoint lag has kube-proxy processes, so the ``original`` may lack them.
    """
    others = [each for each, fault in held.items() if fault == held[repair] and each != repair]
    if all(isinstance(each, Restart) and each.process not in original.processes for each in others):
        return [repair, *others]
    return [repair]


def _repeat_wait(execution: Execution[Any], entry: Entry, seconds: int, settling: int) -> None:
    """Wait as long as the test has, and longer if it may have waited for a state of its pods.

    Checks that begin here count on that state too, and must not see the effects of earlier steps.
    An outage is never prolonged.
    """
    time = execution.time
    begins_checks = isinstance(entry.event, RequestClaim) or entry.event is Mark.END_UNCHECKED
    if entry.is_in_outage or not (entry.follows_read or begins_checks):
        time.run_for(seconds)
        return
    due = time.clock + seconds
    wanted = _progress_of(entry.plane)
    has_caught_up = time.step_until(
        lambda: time.clock >= due and _progress_of(execution.plane) == wanted, due
    )
    if not has_caught_up:
        _catch_up(execution, wanted)
    if begins_checks:
        time.run_for(settling)
    elif time.clock > due:
        time.run_for(execution.plane.config.endpoint_lag or 0)


def _catch_up(execution: Execution[Any], wanted: Counter[Hashable]) -> None:
    """Wait until the pods have got as far as ``wanted``, or have stopped changing."""
    time = execution.time
    end = time.clock + MAX_CATCH_UP_SECONDS
    while (seen := _progress_of(execution.plane)) != wanted and time.clock < end:
        if not _wait_for_change(execution, seen):
            return


def _wait_for_change(execution: Execution[Any], seen: Counter[Hashable]) -> bool:
    time = execution.time
    deadline = time.clock + QUIET_SECONDS
    return time.step_until(lambda: _progress_of(execution.plane) != seen, deadline)


def _progress_of(plane: ControlPlane) -> Counter[Hashable]:
    """Count the pods by their controller, node and stage."""
    return _count_pods(plane.stored_objects("Pod"))


@memoize_last_call
def _count_pods(pods: Sequence[Pod]) -> Counter[Hashable]:
    return Counter(map(_stage_of, pods))


def _stage_of(pod: Pod) -> Hashable:
    owner = controller_of(pod) or pod.metadata
    return owner.name, pod.spec.node_name, pod.status.ready, is_deleting(pod)
