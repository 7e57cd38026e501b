"""Faults of a control plane's hosts and of its etcd members' machines.

They need ``KubeConfig.control_plane``. Each lasts until an ``EndOutage``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.control_plane_config import MAX_SECONDS
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.failures import power_off_node
from wavetank.model.cluster.host_outages import (
    OUTAGE_ENDINGS,
    EndOutage,
    begin_outage,
    end_outage,
    outage_repairs,
    power_off_host,
)
from wavetank.model.cluster.hosts import all_hosts, has_hosts, has_outage, is_timed
from wavetank.model.cluster.infrastructure import (
    MEMBER_PAUSE,
    PARTITION,
    PAUSE,
    POWER_LOSS,
    SLOW_DISK,
)
from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

DEFAULT_HOST_FAULTS = {"crash_host": 1, "cut_host": 1, "pause_host": 1}
"""The limits that a machine with hosts adds to the default faults."""

TIMED_FAULTS = (*DEFAULT_HOST_FAULTS, "pause_member", "slow_disk")

SLOW_DISK_SECONDS = (2, 10)
"""The durations of a sync that a search tries: beyond an election timeout, and a request's."""


@frozen
class OfHost(Action):
    """An action on a host of the control plane or of its etcd.

    ``host``: the host's name.
    """

    host: str


@frozen
class CrashHost(OfHost):
    """A host loses power. Its etcd member loses the writes that it has not synced."""

    affects = Impact("host", stops=True, counts_as="crash process", is_opt_in=True)

    def sentence(self) -> str:
        return f"host {self.host} loses power"


@frozen
class CutHost(OfHost):
    """A host is cut off from the other hosts. Clients and the balancer still reach it."""

    affects = Impact("host", stops=True, is_opt_in=True)

    def sentence(self) -> str:
        return f"host {self.host} is cut off from the other hosts"


@frozen
class PauseHost(OfHost):
    """The control-plane processes of a host stop running, and keep their connections open."""

    affects = Impact("host", stops=True, is_opt_in=True)

    def sentence(self) -> str:
        return f"host {self.host} is paused"


@frozen
class PauseMember(Action):
    """An etcd ``member`` stops running, and keeps its connections open, as after SIGSTOP."""

    affects = Impact("etcd", stops=True, is_opt_in=True)

    member: MemberId

    def sentence(self) -> str:
        return f"etcd member {self.member} is paused"


@frozen
class SlowDisk(Action):
    """Each sync of an etcd ``member`` takes this many ``seconds``, during which it is blocked."""

    affects = Impact("etcd", is_opt_in=True)

    member: MemberId
    seconds: int = SLOW_DISK_SECONDS[0]

    def sentence(self) -> str:
        return f"the disk of etcd member {self.member} takes {self.seconds} s for each sync"


def _host_names(plane: ControlPlane) -> tuple[str, ...]:
    return tuple(each.name for each in all_hosts(plane))


def _member_ids(plane: ControlPlane) -> tuple[MemberId, ...]:
    return () if plane.etcd is None else plane.etcd.group.ids


def _has_timed_etcd(plane: ControlPlane) -> bool:
    return is_timed(plane) and plane.etcd is not None


def _why_not_hit_host(plane: ControlPlane, kind: str, host: str) -> str | None:
    if host not in _host_names(plane):
        return "the control plane has no such host"
    if not plane.has_power(host):
        return "the host has no power"
    return f"the host already has a {kind}" if has_outage(plane, kind, host) else None


def _why_not_hit_member(plane: ControlPlane, kind: str, member: MemberId) -> str | None:
    if plane.etcd is None or plane.etcd.server(member) is None:
        return f"member {member} is down"
    return f"the member already has a {kind}" if has_outage(plane, kind, str(member)) else None


def _why_not_slow_disk(plane: ControlPlane, action: SlowDisk) -> str | None:
    if type(action.seconds) is not int or not 1 <= action.seconds <= MAX_SECONDS:
        return f"a sync takes whole seconds from 1 to {MAX_SECONDS}"
    return _why_not_hit_member(plane, SLOW_DISK, action.member)


def _slow_disk(plane: ControlPlane, action: SlowDisk) -> ClusterTransition:
    assert plane.etcd is not None
    group = plane.etcd.group.with_slow_disk(action.member, action.seconds)
    plane = evolve(plane, etcd=evolve(plane.etcd, group=group))
    return Transition(begin_outage(plane, SLOW_DISK, str(action.member)))


def _why_not_end_outage(plane: ControlPlane, action: EndOutage) -> str | None:
    if not has_outage(plane, action.outage, action.target):
        return f"there is no such {action.outage}"
    machine = plane.machines.get(action.target)
    is_gone = action.outage == POWER_LOSS and machine is not None and machine.gone
    return "the node has been removed" if is_gone else None


def _outage_choices(plane: ControlPlane) -> tuple[tuple[str, ...], ...]:
    return tuple(OUTAGE_ENDINGS), (*_host_names(plane), *map(str, _member_ids(plane)))


def host_fault_rules(cast: ControllerRegistry) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules of these faults, and that of their end."""

    def crash_host(plane: ControlPlane, action: CrashHost) -> ClusterTransition:
        if action.host in plane.machines:
            return power_off_node(cast, plane, action.host, "the node lost power")
        return power_off_host(cast, plane, action.host)

    def host_fault(
        action_type: type[OfHost],
        kind: str,
        step: Callable[[ControlPlane, Any], ClusterTransition] | None = None,
    ) -> Rule[ControlPlane]:
        return fault_rule(
            action_type.kind(),
            action_type,
            step or (lambda plane, action: Transition(begin_outage(plane, kind, action.host))),
            lambda plane: (_host_names(plane),),
            lambda plane, action: _why_not_hit_host(plane, kind, action.host),
            needs=has_hosts,
        )

    return (
        host_fault(CrashHost, POWER_LOSS, crash_host),
        host_fault(CutHost, PARTITION),
        host_fault(PauseHost, PAUSE),
        fault_rule(
            "pause_member",
            PauseMember,
            lambda plane, action: Transition(begin_outage(plane, MEMBER_PAUSE, str(action.member))),
            lambda plane: (_member_ids(plane),),
            lambda plane, action: _why_not_hit_member(plane, MEMBER_PAUSE, action.member),
            needs=_has_timed_etcd,
        ),
        fault_rule(
            "slow_disk",
            SlowDisk,
            _slow_disk,
            lambda plane: (_member_ids(plane), SLOW_DISK_SECONDS),
            _why_not_slow_disk,
            needs=_has_timed_etcd,
        ),
        Rule(
            EndOutage,
            lambda plane, action: Transition(end_outage(plane, action.outage, action.target)),
            _outage_choices,
            _why_not_end_outage,
            weight=1,
            candidates=lambda plane: None if outage_repairs(plane) else (),
            allowed=is_timed,
        ),
    )
