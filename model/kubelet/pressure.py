"""A node that runs short of memory or disk: it says so, and evicts pods one after the other.

Models the eviction manager (pkg/kubelet/eviction/eviction_manager.go, helpers.go). Rules of this
file: it looks with each heartbeat, every ten seconds; only hard thresholds are known. A pod that
uses more than it has requested goes first, then one of a lower priority, then the one that is
furthest above its request; its status is told when the pod is next worked on. What runs short
counts as short for five more minutes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from attrs import frozen

from wavetank.model.api.defaults import qos_class
from wavetank.model.api.meta import condition, with_condition
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.selectors import Taint, tolerates
from wavetank.model.client.asks import Ask, Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.containers import BackOff, Memory
from wavetank.model.machines.commands import EvictPod
from wavetank.model.machines.life import disk_of, memory_of
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.program import Program

MEMORY, DISK = "MemoryPressure", "DiskPressure"
"""The conditions of a node."""

RESOURCE = {MEMORY: "memory", DISK: "ephemeral-storage"}

SHORT_OF_MEMORY = Taint("node.kubernetes.io/memory-pressure", effect="NoSchedule")

LEAST_MEMORY = 100 * 1024**2
"""Bytes of memory that are to be free (``memory.available``)."""

LEAST_DISK = 15
"""Per cent of the disk that are to be free (``imagefs.available``: images are on the same)."""

TRANSITION_SECONDS = 300
"""For so long a node still counts as short after it was (``evictionPressureTransitionPeriod``)."""

CRITICAL = 2_000_000_000
"""The priority from which on pods are never evicted (``system-cluster-critical``)."""


@frozen
class Usage:
    """How much of one resource a pod has ``used`` and ``requested``; ``priority``: the pod's."""

    used: int
    requested: int
    priority: int

    @property
    def rank(self) -> tuple[bool, int, int]:
        """Of several pods the one of the lowest rank is evicted."""
        return self.used <= self.requested, self.priority, self.requested - self.used


def used_by(sandbox: Sandbox, resource: str, now: int) -> int:
    """Bytes that the pod's containers use."""
    of = memory_of if resource == "memory" else disk_of
    return sum(of(run, now) for run in sandbox.containers)


def shortages(machine: Machine, now: int) -> tuple[str, ...]:
    """The conditions that are true by what the machine has and what is used."""
    status = machine.node.status
    found = []
    for name, resource in RESOURCE.items():
        has = (status.capacity or status.allocatable).get(resource, 0)
        least = LEAST_MEMORY if name == MEMORY else has * LEAST_DISK // 100
        used = sum(used_by(each, resource, now) for each in machine.pods.values())
        if has and used and has - used < least:
            found.append(name)
    return tuple(found)


def next_to_evict(usages: Mapping[str, Usage]) -> str | None:
    """Which of these pods has to go, None when none may."""
    able = {key: each for key, each in usages.items() if each.priority < CRITICAL and each.used}
    return min(able, key=lambda key: (able[key].rank, key), default=None)


def relieve(view: View, machine: Machine) -> Program[Ask, Any, tuple[str, ...]]:
    """Evict one pod if the machine runs short. Gives the conditions that the node has now."""
    short = shortages(machine, view.now)
    if short:
        resource = RESOURCE[short[0]]
        pods: dict[str, Pod] = {
            each.metadata.uid: each for each in view.list(Pod) if not is_terminal(each)
        }
        usages = {
            uid: Usage(
                used_by(sandbox, resource, view.now),
                sandbox.requests.get(resource, 0),
                pods[uid].spec.priority,
            )
            for uid, sandbox in machine.pods.items()
            if uid in pods and sandbox.state == "running" and not sandbox.evicted
        }
        chosen = next_to_evict(usages)
        if chosen is not None:
            uid = machine.pods[chosen].uid
            yield EvictPod(uid, view.now, f"The node was low on resource: {resource}.")
    memory: Memory = yield Recall()
    known = memory.back_offs
    for name in short:
        known = known.set(name, BackOff(TRANSITION_SECONDS, view.now))
    if short:
        yield Remember(evolve(memory, back_offs=known))
    return tuple(name for name in RESOURCE if _is_short(known.get(name), view.now))


def _is_short(last: BackOff | None, now: int) -> bool:
    return last is not None and now < last.since + last.seconds


def with_shortages(node: Node, short: Iterable[str], now: int) -> Node:
    """The node as its conditions say what is short."""
    conditions = node.status.conditions
    for name in RESOURCE:
        said = condition(conditions, name)
        status = "True" if name in short else "False"
        if status != ("False" if said is None else said.status):
            conditions = with_condition(conditions, name, status, now)
    return evolve(node, status=evolve(node.status, conditions=conditions))


def is_turned_away(node: Node, pod: Pod) -> bool:
    """Whether a node that runs short takes no such pod (``eviction_manager.go: Admit``).

    Short of memory, it takes those that ask for cpu or memory, or tolerate it; short of disk, none
    but critical ones.
    """
    if pod.spec.priority >= CRITICAL:
        return False
    true = {each.type for each in node.status.conditions if each.status == "True"}
    return DISK in true or (
        MEMORY in true
        and qos_class(pod.spec) == "BestEffort"
        and not any(tolerates(each, SHORT_OF_MEMORY) for each in pod.spec.tolerations)
    )
