"""The reads that a healthy follower of etcd answers before it has applied the last writes."""

from __future__ import annotations

from wavetank.core.traces.places import MAX_LAG_SECONDS, Interruption, When
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.own_clients import OwnRequest
from wavetank.model.etcd.requests import Reply, TxnReply
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import MemberId
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.simulated_time import SimulatedTime

REPEATED_READ_SECONDS = 0.01
"""The time of each further read from a member that stays behind, so that a busy loop ends."""


def slowest_member(state: EtcdState, time: SimulatedTime, usual: MemberId) -> MemberId:
    """Return the member that could be furthest behind, among those in step with the ``usual`` one.

    A client that knows all endpoints may ask any of them (``round_robin`` in
    client/v3/internal/resolver/resolver.go).
    """
    lag = time.follower_lag
    now = time.now
    revision = state.running_server(usual).store.revision
    lags = {
        member: (
            lag.kept_store(member, now) is not None,
            len(lag.past_stores(member, server.store, now)),
        )
        for member, server in state.servers()
        if member != state.leader() and server.store.revision == revision
    }
    return max(lags, key=lags.__getitem__, default=usual)


def stale_reply(
    execution: Execution[EtcdState], member: MemberId, request: OwnRequest
) -> Reply | None:
    """Return the reply of a member that lags, or None if it is current. The request is local.

    The search tries each different reply in two ways: the member catches up at once, or as late as
    it can.
    """
    rule_run = execution.rule_run
    time = execution.time
    lag = time.follower_lag
    state = execution.state
    now = time.now
    if rule_run is None or member == state.leader():
        return None
    if (store := lag.kept_store(member, now)) is not None:
        time.run_for(REPEATED_READ_SECONDS)
        return store.do(request)[1]

    past_stores = lag.past_stores(member, state.running_server(member).store, now)
    if not past_stores:
        return None
    rule_run.log.may_lag = True
    injector = rule_run.injector
    if point := injector.inject(Interruption.LAG, When.BEFORE):
        if not point.second:  # shrinking tries a lag of no writes
            return None
        past = past_stores[: point.second][-1]
        if point.pause:
            lag.keep_behind(member, past)
        return past.store.do(request)[1]

    contents = [_without_revisions(each.store.do(request)[1]) for each in past_stores]
    for index, each in enumerate(contents):
        if each not in contents[:index]:
            injector.offer(Interruption.LAG, When.BEFORE, second=index + 1)
            injector.offer(Interruption.LAG, When.BEFORE, second=index + 1, pause=MAX_LAG_SECONDS)
    return None


def _without_revisions(reply: Reply) -> Reply:
    """Return a reply without its headers' revisions, which a write of any other key changes."""
    if isinstance(reply, TxnReply):
        reply = evolve(reply, replies=tuple(map(_without_revisions, reply.replies)))
    return evolve(reply, revision=0)
