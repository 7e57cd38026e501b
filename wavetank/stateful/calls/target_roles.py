"""The roles that the target of a fault has at one call of a rule.

A *machine* here is a node or a host. A pod, a process or an etcd member has the roles of its
machine. Roles only order the injections: targets with the same roles need not be equivalent.

A machine is the one that the call names, the previous, the next, a later or another one. It is old
or new, and may be cordoned, lead or follow in etcd, hold a Lease, or run a workload. A pod also has
the roles of its workload and its readiness.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Any

from attrs import asdict

from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.cluster.hosts import topology_of
from wavetank.model.grouping import group_by
from wavetank.search.timelines.leader_targets import current_leaders
from wavetank.stateful.calls.call_records import CallRecord

_MEMBER_FIELDS = ("member", "source", "target", "endpoint")
"""The fields of an action in which a number is an etcd member."""


class TargetRoles:
    """The roles in ``plane`` during ``calls[index]``, of a rule that began in ``start``."""

    def __init__(
        self, start: ControlPlane, plane: ControlPlane, calls: Sequence[CallRecord], index: int
    ) -> None:
        self._plane = plane
        self._original = _machines(start)
        self._machines = _machines(plane)
        self._pods = group_by(
            filter(_is_serving, plane.objects("Pod")), lambda pod: str(pod.spec.node_name)
        )
        self._cordoned = {key_of(e) for e in plane.objects("Node") if e.spec.unschedulable}
        members, holders = current_leaders(plane)
        self._leaders = set(map(plane.host_of, members))
        self._holders = set(map(plane.host_of, holders))
        self._current = self._named_by([calls[index]])
        earlier = self._named_by(reversed(calls[:index]))
        self._previous = [each for each in earlier if each not in self._current][:1]
        self._later = self._named_by(calls[index + 1 :])
        self._next = [e for e in self._later if e not in self._current + self._previous][:1]

    def rank(self, event: Any) -> int:
        """Return a sort key that puts the nodes with the most serving pods first."""
        return -len(self._pods.get(getattr(event, "node", ""), ()))

    def of(self, event: Any) -> Iterator[Hashable]:
        """Yield the roles of an action. A value that is on no machine is a role of its own."""
        for name, value in asdict(event, recurse=False).items():
            if name == "pod" and (pod := self._plane.object("Pod", value)):
                yield _owner(pod), _is_serving(pod)
                yield self._position(pod.spec.node_name)
            elif machine := self._machine_of(value, is_member=name in _MEMBER_FIELDS):
                leadership = machine in self._leaders, machine in self._holders
                yield name, self._position(machine), leadership
                yield from map(_owner, self._pods.get(machine, ()))
            else:
                yield name, value

    def _position(self, machine: str) -> Hashable:
        """Distinguish the current, the previous and the next machine, and old and new ones."""
        groups = self._current, self._previous, self._next, self._later
        position = next((n for n, group in enumerate(groups) if machine in group), None)
        return position, machine in self._original, machine in self._cordoned

    def _named_by(self, calls: Iterable[CallRecord]) -> list[str]:
        named = (
            self._machine_of(value, is_member=call.name.startswith("etcdctl."))
            for call in calls
            for value in call.values
        )
        return list(dict.fromkeys(filter(None, named)))

    def _machine_of(self, value: object, *, is_member: bool) -> str:
        if isinstance(value, str):
            name = value.removeprefix(KUBELET_PREFIX)
            return name if name in self._machines else self._plane.host_of(value)
        return self._plane.host_of(value) if is_member and type(value) is int else ""


def _machines(plane: ControlPlane) -> set[str]:
    hosts = topology_of(plane).all_hosts if plane.infrastructure else ()
    return {*map(key_of, plane.objects("Node")), *(each.name for each in hosts)}


def _is_serving(pod: Pod) -> bool:
    return bool(pod.status.ready) and pod.metadata.deletion_timestamp is None


def _owner(pod: Pod) -> Hashable:
    owner = controller_of(pod)
    return owner and owner.uid
