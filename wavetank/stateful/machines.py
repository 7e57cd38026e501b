"""One machine for each built-in model."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from inspect import signature
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, TypeVar

from attrs import astuple
from hypothesis import strategies as st
from hypothesis.control import current_build_context, currently_in_test_context
from hypothesis.stateful import precondition, rule

from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.support.errors import BadInput
from wavetank.core.variants.restrictions import fault_named
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.invariant import Kind, is_user_declared
from wavetank.invariants.own.tracking import registered_controllers
from wavetank.model.cluster.clock import PassTime
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action
from wavetank.stateful.base import ModelMachine
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.kubectl import Kubectl
from wavetank.stateful.phases.real_components import RealProgramSchedule, replay_real_trace
from wavetank.stateful.phases.timelines import MachineTimelineSearch
from wavetank.stateful.traces.machine_traces import run_in_hypothesis_test

if TYPE_CHECKING:
    from wavetank.core.traces.replay import ReplayResult
    from wavetank.core.traces.trace import Trace
    from wavetank.model.assembled.full_state import FullState  # noqa: F401
    from wavetank.model.cluster.cluster import ControlPlane  # noqa: F401
    from wavetank.model.etcd.cluster import EtcdState  # noqa: F401
    from wavetank.model.raft.group.group import RaftGroup  # noqa: F401

W = TypeVar("W")

RANDOM_WAIT_SECONDS = (0, 10, 60, 400)
"""The seconds for which a random run waits: long enough for a heartbeat, for a node to become
NotReady, and for its pods to be evicted.
"""


MAX_WAITS_PER_RUN = 2
"""Most waits in one random run."""


@memoize_last_call
def _timeline_search_for(_setup: object) -> MachineTimelineSearch:
    """Return the systematic search of the test that has this set-up."""
    return MachineTimelineSearch()


class RaftMachine(ModelMachine["RaftGroup"]):
    """A Raft group with its disks and network. ``state`` is a ``RaftGroup``."""

    model = "raft"
    default_examples = 100


class EtcdMachine(ModelMachine["EtcdState"]):
    """A replicated etcd with clients, watches and leases. ``state`` is an ``EtcdState``."""

    model = "etcd"
    default_examples = 50


class ClusterMachine(ModelMachine[W]):
    """The base of the Kubernetes machines. It adds manifests, user operations, simulated time
    and timelines.
    """

    manifests: ClassVar[str | Path | Sequence[str | Path] | None] = None
    """Files or folders with the cluster's objects, relative to the test file or a folder above it.
    Nodes are generated if they have none. Without manifests and ``config``, each run of
    ``KubeMachine`` and ``FullMachine`` generates a cluster; with own rules or ``start_converged``,
    and in ``NetworkMachine``, it has one Deployment and Service named ``web``.
    """

    clusters: ClassVar[st.SearchStrategy[Any] | None] = None
    """A strategy for each run's cluster, from ``wavetank.strategies.clusters``. None for any
    cluster, including those of the seed corpus.
    """

    user_operations: ClassVar[Sequence[str] | None] = None
    """The operations that users perform, such as ``rollout``, ``scale`` and ``drain``. None for all
    common ones, which include deleting objects.
    """

    max_user_operations: ClassVar[int | None] = None
    """The maximum number of user operations per run. None for the configuration's, by default 4."""

    max_disturbances: ClassVar[int] = 2
    """The most faults, user operations and own rules in a timeline: 2 tries each alone and then
    in pairs, 1 only alone, and 0 leaves only the random runs.
    """

    fair_time: ClassVar[bool | None] = None
    """Whether time passes only while no healthy component has work. None means yes if the machine
    has a deadline or ``fault_seconds``, or sets ``faults`` and has code of its own.
    """

    fault_seconds: ClassVar[Mapping[str, int]] = {}
    """The seconds after which a fault heals by itself, as in ``{"crash_process": 10}``. Any other
    fault stays in place until :meth:`heal` or the end of the run.
    """

    default_examples = 60
    default_rules = 20

    def __init__(self) -> None:
        users_own = vars(self).keys() - {"_construct"}
        super().__init__()
        schedule = (
            RealProgramSchedule
            if control_plane_of(self.state).config.real_components
            else FairSchedule
        )
        self._fair_schedule = schedule(self.current_run.model, lambda: self.current_run.state)
        self._fair_schedule.outages.durations = self._setup.fault_seconds
        self._waits_left = MAX_WAITS_PER_RUN
        self._built_in_attributes = {
            *(vars(self).keys() - users_own),
            "_built_in_attributes",
            "_observability_predicates",
        }

    @classmethod
    def _wants_fair_time(cls) -> bool:
        own = cls._definitions
        has_own_code = bool(own.invariants or own.rules) or cls._has_own_teardown()
        is_fair = bool(own.deadlines or cls.fault_seconds) or (
            cls.faults is not None and has_own_code
        )
        return is_fair if cls.fair_time is None else cls.fair_time

    @classmethod
    def replay_trace(cls, trace: Trace) -> ReplayResult:
        """Replay a trace that this class saved, with its present options and manifests."""
        if trace.has_real_components:
            return run_in_hypothesis_test(lambda: replay_real_trace(cls, trace))
        return super().replay_trace(trace)

    @property
    def kubectl(self) -> Kubectl:
        """User operations for your own rules."""
        return Kubectl(self)

    def run_for(self, seconds: int) -> None:
        """Let simulated time pass, while every healthy component does its work.

        Faults stay in place until :meth:`heal`. ``run_for(0)`` does the work that takes no time.
        """
        self._take_fairly(self._fair_schedule.run_for(_validate_seconds("run_for", seconds)))

    def run_until(self, condition: Callable[..., object], within: int) -> bool:
        """Run like :meth:`run_for` until ``condition(state)`` is true. Return whether it became so.

        It stops after the first step that makes it true, or when ``within`` seconds have passed.
        The condition may also take no argument.
        """
        if not callable(condition):
            raise BadInput(
                f"run_until: expected a function such as `lambda state: ...`, not {condition!r:.60}"
            )
        takes_state = bool(signature(condition).parameters)
        steps = self._fair_schedule.run_for(_validate_seconds("run_until", within))
        while not (condition(self.state) if takes_state else condition()):
            if (action := next(steps, None)) is None:
                self._failed_waits["run_until"] += 1
                return False
            self._advance(action, as_is=True)
        return True

    def heal(self, fault: str | None = None, *target: Any) -> bool:
        """End a fault, as in ``heal("crash_node", "n1")``. Return whether it was in place.

        Without a target it ends every fault of that name, and without a name all faults. The
        components recover in later steps.
        """
        model = self.current_run.model
        budget = None if fault is None else fault_named(model, fault)
        if fault is not None:
            self._check_target(self._fault_rule(fault), target)
        repairs = [
            repair
            for repair, cause in self._fair_schedule.outages.held.items()
            if budget in (None, getattr(model.rule_of(cause), "fault", None))
            and astuple(cause, recurse=False)[: len(target)] == target  # type: ignore[arg-type]
        ]
        self._take_fairly(self._fair_schedule.heal(repairs))
        return bool(repairs)

    def _take_fairly(self, steps: Iterable[Action]) -> None:
        for action in steps:
            self._advance(action, as_is=True)

    def _steps_for(self, action: Action) -> Iterable[Action]:
        return self._fair_schedule.fairly(action) if self._fair_time else (action,)

    def _end_replay(self, is_changed: bool) -> None:
        """Finish the work that recorded steps no longer do, such as those of a renamed pod."""
        if is_changed and self._fair_time:
            self._take_fairly(self._fair_schedule.work())
        super()._end_replay(is_changed)

    def _note_step(self, before: W, action: Action) -> None:
        self._fair_schedule.note(before, action, self.current_run.state)

    def _model_time(self) -> int:
        return control_plane_of(self.current_run.state).clock

    def _fair_round(self) -> Sequence[Action]:
        """Leave out fair time, which would finish all work and leave nothing to interleave."""
        turns = super()._fair_round()
        return [e for e in turns if not isinstance(e, PassTime)] if self._fair_time else turns

    def _search_first(self) -> MachineFailure | None:
        is_driven = currently_in_test_context() and not self._is_replay
        if not is_driven or not self.max_disturbances or self._setup.generates is not None:
            return None
        return _timeline_search_for(self._setup).failure_for_case(
            self, current_build_context().data.draw
        )

    def _tests_own_code(self) -> bool:
        """Return whether the user has added a claim, a rule, a controller or a bug."""
        has_changes = self.defect is not None or bool(registered_controllers())
        return has_changes or self._setup.claims is not None or self.has_own_rules()

    def _checks_the_end(self) -> bool:
        """Return whether the recovery phase tests anything of the user's."""
        liveness = (
            each for each in self.current_run.checker.invariants if each.kind is Kind.EVENTUALLY
        )
        has_own_liveness = any(map(is_user_declared, liveness))
        return has_own_liveness or self._has_own_teardown() or self.defect is not None

    @precondition(lambda self: self._may_wait())
    @rule(seconds=st.sampled_from(RANDOM_WAIT_SECONDS))
    def let_time_pass(self, seconds: int) -> None:
        """Leave the faults in place for a while, so that their effects play out."""
        self._waits_left -= 1
        if self._play_opening():
            self._take_fairly(self._fair_schedule.run_for(seconds))

    def _may_wait(self) -> bool:
        """Scenarios wait in a machine that has them. Waiting costs as much as many other rules."""
        has_scenarios = self._setup.generates is not None and self.clusters is None
        return self._waits_left > 0 and not has_scenarios

    @precondition(lambda self: self._any_enabled(self._setup.user_operations))
    @rule(data=st.data())
    def perform_user_operation(self, data: st.DataObject) -> None:
        """Perform one of ``user_operations``."""
        self._take_one_of(self._setup.user_operations, data)


def _validate_seconds(method: str, seconds: Any) -> int:
    if type(seconds) is float and seconds.is_integer():
        seconds = int(seconds)
    if type(seconds) is not int or seconds < 0:
        raise BadInput(f"{method}: expected a whole number of seconds, found {seconds!r:.60}")
    return seconds


class KubeMachine(ClusterMachine["ControlPlane"]):
    """The Kubernetes control plane and kubelets over one store. ``state`` is a ``ControlPlane``."""

    model = "kube"


class NetworkMachine(ClusterMachine["ControlPlane"]):
    """``KubeMachine`` with kube-proxy, DNS, Ingresses and client requests."""

    model = "network"
    default_examples = 30


class FullMachine(ClusterMachine["FullState"]):
    """``KubeMachine`` over a Raft-backed etcd. ``state`` is a ``FullState``."""

    model = "full"
    default_examples = 15
