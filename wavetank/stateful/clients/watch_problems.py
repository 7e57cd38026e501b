"""Why a watch of etcd that the user's code has opened gets no more events, for a report."""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.own_clients import OpenOwnWatch
from wavetank.model.interface import Action
from wavetank.model.semantic_types import MemberId
from wavetank.stateful.execution.scripts import WatchProblem


def ended_watch(
    name: str, watch: str, actions: Sequence[Action], cancel_reason: str, compacted: int
) -> WatchProblem:
    """Describe the watch with the ID ``watch``, which a lost connection or a compaction ended."""
    if cancel_reason:
        return WatchProblem(f"{name} was canceled: {cancel_reason}")
    opened = [each for each in actions if isinstance(each, OpenOwnWatch)]
    first, *reconnections = (each for each in opened if each.watch == watch)
    ending = f"was canceled: history is compacted up to revision {compacted}"
    if reconnections:
        member = reconnections[-1].server
        return WatchProblem(f"{name} reconnected to member {member}, and {ending}")
    later = opened[opened.index(first) + 1 :]
    is_replaced = any(each.request.key == first.request.key for each in later)
    return WatchProblem(f"{name} {ending}", is_routine=is_replaced)


def leaderless_watch(name: str, state: EtcdState, member: MemberId) -> WatchProblem | None:
    """Describe an open watch if its member has no leader, and lacks writes that others have."""
    node = state.group.node(member)
    revisions = {each: server.store.revision for each, server in state.servers()}
    if node is None or node.leader or revisions[member] == max(revisions.values()):
        return None
    return WatchProblem(
        f"{name} gets no events, because member {member} has no leader; "
        "require_leader=True ends such a watch"
    )
