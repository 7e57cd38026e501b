"""Fault actions for processes, requests, watches and nodes, each with a limit per run.

A fault only causes the failure. Recovery (restart, relist, heal, the late response) is done by
ordinary actions. The limits are named in ``KubeConfig.faults``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.model.apiserver.requests import Response
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane, split_informer_name
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.informers import disconnect_informer
from wavetank.model.cluster.process_actions import PROGRAMS_WITH_REQUEST
from wavetank.model.cluster.processes import deliver_api_response, fire_due_timers
from wavetank.model.cluster.programs import OfProgram, describe_request
from wavetank.model.cluster.request_handling import (
    abandon_request,
    advance_request_handler,
    terminate_process,
    with_request_handler,
)
from wavetank.model.evolve import evolve
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.resize import checkpoint_allocation
from wavetank.model.machines.observed import PodStopped
from wavetank.model.semantic_types import NodeName, ProcessName
from wavetank.model.values import frozen

ClusterTransition = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]
CLOCK_SKEW_SECONDS = (60, 310)


@frozen
class OfProcess(Action):
    """An action on one process.

    ``process``: the process's name.
    """

    process: ProcessName


@frozen
class Crash(OfProcess):
    """A process crashes, between any two writes. Containers on its node keep running."""

    def sentence(self) -> str:
        return f"{self.process} crashes"


@frozen
class LoseAnswer(OfProgram):
    """The API server executes a process's request, but the process gets a timeout error."""

    def sentence(self) -> str:
        request = describe_request(self.process, self.key)
        return f"{request} takes effect, but times out"


@frozen
class RefuseWrite(OfProgram):
    """The API server is unavailable for one request, which does not take effect."""

    def sentence(self) -> str:
        return f"{describe_request(self.process, self.key)} fails with 503 ServiceUnavailable"


@frozen
class SlowAnswer(OfProgram):
    """The API server executes a process's request, but the response is delayed."""

    def sentence(self) -> str:
        return (
            f"{describe_request(self.process, self.key)} takes effect, but the response is delayed"
        )


@frozen
class SkewClock(OfProcess):
    """The clock of a process jumps ahead.

    ``seconds``: the size of the jump.
    """

    seconds: int = 60

    def sentence(self) -> str:
        return f"the clock of {self.process} jumps ahead by {self.seconds} seconds"


@frozen
class BreakWatch(Action):
    """A watch is closed and its undelivered events are lost, so the process must relist.

    ``informer``: the informer's name, as ``process/stream``.
    """

    informer: str

    def sentence(self) -> str:
        process, _, stream = self.informer.rpartition("/")
        return f"the {stream.partition('@')[0]} watch of {process} disconnects"


@frozen
class OfNode(Action):
    """An action on one node.

    ``node``: the node's name.
    """

    node: NodeName


@frozen
class CrashNode(OfNode):
    """A node loses power: its kubelet and everything else running on it stop."""

    def sentence(self) -> str:
        return f"node {self.node} loses power"


@frozen
class CutNode(OfNode):
    """A node is partitioned from the API server. Its containers keep running."""

    def sentence(self) -> str:
        return f"node {self.node} is partitioned from the API server"


@frozen
class HealNode(OfNode):
    """A partitioned node becomes reachable again."""

    def sentence(self) -> str:
        return f"node {self.node} reconnects to the API server"


def _process_domains(plane: ControlPlane) -> Domains:
    return (plane.names,)


def _informer_domains(plane: ControlPlane) -> Domains:
    return (plane.streams,)


def _node_domains(plane: ControlPlane) -> Domains:
    return (plane.nodes,)


def _why_not_crash(plane: ControlPlane, action: Crash) -> str | None:
    if action.process == KUBECTL:
        return "kubectl cannot be crashed"
    return None if plane.processes[action.process].up else "the process is already down"


def _target_program_number(plane: ControlPlane, action: OfProgram) -> int:
    """Return the number of the program that the action targets, which has a pending request."""
    number = PROGRAMS_WITH_REQUEST.number(plane, action)
    assert number is not None
    return number


def _why_not_break_watch(plane: ControlPlane, action: BreakWatch) -> str | None:
    name, stream = split_informer_name(action.informer)
    return None if plane.informers[stream][name].connected else "the watch is already closed"


def _break_watch(plane: ControlPlane, action: BreakWatch) -> ClusterTransition:
    name, stream = split_informer_name(action.informer)
    return Transition(disconnect_informer(plane, name, stream, forget=False))


def _why_not_partition(plane: ControlPlane, action: CutNode) -> str | None:
    if action.node not in plane.machines:
        return "the node does not exist"
    return "the node is already partitioned" if action.node in plane.cut else None


def _partition_node(plane: ControlPlane, action: CutNode) -> ClusterTransition:
    return Transition(evolve(plane, cut=tuple(sorted((*plane.cut, action.node)))))


def _heal_node_partition(plane: ControlPlane, action: HealNode) -> ClusterTransition:
    return Transition(evolve(plane, cut=tuple(name for name in plane.cut if name != action.node)))


def _skew_clock(plane: ControlPlane, action: SkewClock) -> ClusterTransition:
    process = plane.processes[action.process]
    process = evolve(process, skew=process.skew + action.seconds)
    return Transition(
        fire_due_timers(evolve(plane, processes=plane.processes.set(process.name, process)))
    )


def power_off_node(
    cast: ControllerRegistry, plane: ControlPlane, node: NodeName, why: str
) -> ClusterTransition:
    """Stop a node's kubelet and everything else on it. ``why`` is the reason reported for its
    pods.
    """
    machine = plane.machines[node]
    seen = tuple(
        PodStopped(node, sandbox.key, sandbox.uid, why)
        for sandbox in machine.pods.values()
        if sandbox.state != "stopped"
    )
    for process in cast.of_node(node):
        plane = terminate_process(cast, plane, process)
    for sandbox in machine.pods.values():
        machine = checkpoint_allocation(machine, sandbox, plane.object("Pod", sandbox.key))
    machines = plane.machines.set(node, machine.powered_off())
    return Transition(evolve(plane, machines=machines), seen)


def failure_rules(cast: ControllerRegistry) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for faults and for healing partitioned nodes."""

    def lose(plane: ControlPlane, action: LoseAnswer) -> ClusterTransition:
        controller, number = cast[action.process], _target_program_number(plane, action)
        sent = advance_request_handler(plane, controller, number, False)
        running = sent.state.processes[action.process].running.get(number)
        if running is None or not running.sent:
            return sent
        timeout = Response(504, "Timeout", "timed out")
        plane = abandon_request(sent.state, action.process, number)
        return deliver_api_response(plane, controller, number, timeout, sent.observed)

    def refuse(plane: ControlPlane, action: RefuseWrite) -> ClusterTransition:
        unavailable = Response(503, "ServiceUnavailable", "the API server is unavailable")
        number = _target_program_number(plane, action)
        plane = with_request_handler(plane, action.process, number, None)
        return deliver_api_response(plane, cast[action.process], number, unavailable)

    def slow(plane: ControlPlane, action: SlowAnswer) -> ClusterTransition:
        return advance_request_handler(
            plane, cast[action.process], _target_program_number(plane, action), False
        )

    def of_request(fault: str, action: type[OfProgram], step: Any) -> Rule[ControlPlane]:
        candidates = PROGRAMS_WITH_REQUEST.candidates(action)
        return fault_rule(
            fault,
            action,
            step,
            PROGRAMS_WITH_REQUEST.domains,
            PROGRAMS_WITH_REQUEST.refuse,
            candidates=candidates,
        )

    return (
        Rule(
            HealNode,
            _heal_node_partition,
            _node_domains,
            lambda plane, action: (
                None if action.node in plane.cut else "the node is not partitioned"
            ),
            weight=2,
        ),
        fault_rule(
            "crash process",
            Crash,
            lambda plane, action: Transition(terminate_process(cast, plane, action.process)),
            _process_domains,
            _why_not_crash,
            weight=2,
        ),
        fault_rule(
            "break watch", BreakWatch, _break_watch, _informer_domains, _why_not_break_watch
        ),
        of_request("lose answer", LoseAnswer, lose),
        of_request("refuse write", RefuseWrite, refuse),
        of_request("slow answer", SlowAnswer, slow),
        fault_rule(
            "skew clock", SkewClock, _skew_clock, lambda plane: (plane.names, CLOCK_SKEW_SECONDS)
        ),
        fault_rule(
            "crash node",
            CrashNode,
            lambda plane, action: power_off_node(cast, plane, action.node, "the node lost power"),
            _node_domains,
            lambda plane, action: (
                None
                if plane.processes[kubelet_process_name(action.node)].up
                else "the node's kubelet is already down"
            ),
        ),
        fault_rule(
            "cut node",
            CutNode,
            _partition_node,
            _node_domains,
            _why_not_partition,
        ),
    )
