"""The actions with which the etcd of a timed control plane keeps up with the cluster's clock."""

from __future__ import annotations

from wavetank.model.assembled.full_state import FullState, FullTransition
from wavetank.model.cluster.etcd_calls import RESUME_ETCD_CALL_RULE, ResumeEtcdCall, member_to_watch
from wavetank.model.cluster.hosts import infrastructure_of, is_timed, with_infrastructure
from wavetank.model.etcd.quiescence import Replicate, is_quiescent
from wavetank.model.etcd.ticks import needs_ticks
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action, Row, Rule, Schedule, Steps, Transition
from wavetank.model.raft.group.clocks import TICK_RULE, Tick
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

MAX_ETCD_STEPS = 2000
"""The maximum number of replications, ticks and resumed calls in one :class:`RunEtcd`."""


@frozen
class ConnectApiServer(Action):
    """Action: an API server connects to an etcd member and opens its watch there.

    ``server``: the API server's name. ``member``: the member's ID.
    """

    server: str
    member: MemberId

    def sentence(self) -> str:
        return f"API server {self.server} connects to etcd member {self.member}"


@frozen
class CountTick(Action):
    """One of the ticks by which etcd is behind the cluster's clock is counted as taken."""

    def sentence(self) -> str:
        return "etcd's next tick is due"


@frozen
class RunEtcd(Action):
    """Compound action: etcd takes the ticks that are due, and does all the work that takes no time.

    The API servers also move their watches and resume their calls.
    """

    def sentence(self) -> str:
        return "etcd and its clients do the work that is due"


def _is_tick_due(state: FullState) -> bool:
    return bool(infrastructure_of(state.plane).ticks_due) and needs_ticks(state.etcd.group)


def _count_tick(state: FullState, action: CountTick) -> FullTransition:
    ticks = infrastructure_of(state.plane).ticks_due - 1
    return Transition(evolve(state, plane=with_infrastructure(state.plane, ticks_due=ticks)))


@memoize_last_call
def _next_due_action(state: FullState) -> Action | None:
    if not is_quiescent(state.etcd):
        return Replicate()
    if _is_tick_due(state):
        return CountTick()
    for name, server in state.plane.servers.items():
        if member := member_to_watch(state.plane, server):
            return ConnectApiServer(name, member)
        if RESUME_ETCD_CALL_RULE.why_not(state.plane, ResumeEtcdCall(name)) is None:
            return ResumeEtcdCall(name)
    return None


def _run_etcd(state: FullState, action: RunEtcd) -> Steps[FullState]:
    for _ in range(MAX_ETCD_STEPS):
        due = _next_due_action(state)
        if due is None:
            return
        state = yield due
        if isinstance(due, CountTick):
            for tick in map(Tick, state.etcd.group.ids):
                if TICK_RULE.why_not(state.etcd.group, tick) is None:
                    state = yield tick


def _why_not_count_tick(state: FullState, action: CountTick) -> str | None:
    return None if is_timed(state.plane) and _is_tick_due(state) else "no tick is due"


def _why_not_run_etcd(state: FullState, action: RunEtcd) -> str | None:
    is_due = is_timed(state.plane) and _next_due_action(state) is not None
    return None if is_due else "etcd has no work that is due"


ETCD_CLOCK_RULES: tuple[Row[FullState], ...] = (
    Schedule(
        RunEtcd,
        _run_etcd,
        why_not=_why_not_run_etcd,
        weight=12,
        allowed=lambda state: is_timed(state.plane),
    ),
    Rule(
        CountTick,
        _count_tick,
        why_not=_why_not_count_tick,
        weight=0,
        allowed=lambda state: is_timed(state.plane),
    ),
)
