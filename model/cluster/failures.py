"""Fault actions for processes, requests, watches and nodes, each with a limit per run.

A fault only causes the failure. Recovery (restart, relist, heal, the late response) is done by
ordinary actions. The limits are named in ``KubeConfig.faults``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.model.apiserver.requests import Response
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane, process_and_stream
from wavetank.model.cluster.controller_registry import Cast
from wavetank.model.cluster.informers import disconnect
from wavetank.model.cluster.process_actions import ASKING
from wavetank.model.cluster.processes import hear, wake
from wavetank.model.cluster.programs import OfProgram, request_of
from wavetank.model.cluster.request_handling import abandon, end_process, send, with_handling
from wavetank.model.evolve import evolve
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.kubelet.kubelet import kubelet_of
from wavetank.model.kubelet.resize import checkpointed
from wavetank.model.machines.observed import PodStopped
from wavetank.model.semantic_types import NodeName, ProcessName
from wavetank.model.values import frozen

Moved = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]
SKEWS = (60, 310)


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
        request = request_of(self.process, self.key)
        return f"{request} takes effect, but times out"


@frozen
class RefuseWrite(OfProgram):
    """The API server is unavailable for one request, which does not take effect."""

    def sentence(self) -> str:
        return f"{request_of(self.process, self.key)} fails with 503 ServiceUnavailable"


@frozen
class SlowAnswer(OfProgram):
    """The API server executes a process's request, but the response is delayed."""

    def sentence(self) -> str:
        return f"{request_of(self.process, self.key)} takes effect, but the response is delayed"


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


def _processes(plane: ControlPlane) -> Domains:
    return (plane.names,)


def _informers(plane: ControlPlane) -> Domains:
    return (plane.streams,)


def _nodes(plane: ControlPlane) -> Domains:
    return (plane.nodes,)


def _why_not_crash(plane: ControlPlane, action: Crash) -> str | None:
    if action.process == KUBECTL:
        return "kubectl cannot be crashed"
    return None if plane.processes[action.process].up else "the process is already down"


def _number(plane: ControlPlane, action: OfProgram) -> int:
    """Return the number of the program that the action targets, which has a pending request."""
    number = ASKING.number(plane, action)
    assert number is not None
    return number


def _why_not_break(plane: ControlPlane, action: BreakWatch) -> str | None:
    name, stream = process_and_stream(action.informer)
    return None if plane.informers[stream][name].connected else "the watch is already closed"


def _break(plane: ControlPlane, action: BreakWatch) -> Moved:
    name, stream = process_and_stream(action.informer)
    return Transition(disconnect(plane, name, stream, forget=False))


def _why_not_cut(plane: ControlPlane, action: CutNode) -> str | None:
    if action.node not in plane.machines:
        return "the node does not exist"
    return "the node is already partitioned" if action.node in plane.cut else None


def _cut(plane: ControlPlane, action: CutNode) -> Moved:
    return Transition(evolve(plane, cut=tuple(sorted((*plane.cut, action.node)))))


def _heal(plane: ControlPlane, action: HealNode) -> Moved:
    return Transition(evolve(plane, cut=tuple(name for name in plane.cut if name != action.node)))


def _skew(plane: ControlPlane, action: SkewClock) -> Moved:
    process = plane.processes[action.process]
    process = evolve(process, skew=process.skew + action.seconds)
    return Transition(wake(evolve(plane, processes=plane.processes.set(process.name, process))))


def power_off(cast: Cast, plane: ControlPlane, node: NodeName, why: str) -> Moved:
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
        plane = end_process(cast, plane, process)
    for sandbox in machine.pods.values():
        machine = checkpointed(machine, sandbox, plane.object("Pod", sandbox.key))
    machines = plane.machines.set(node, machine.powered_off())
    return Transition(evolve(plane, machines=machines), seen)


def failure_rules(cast: Cast) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for faults and for healing partitioned nodes."""

    def lose(plane: ControlPlane, action: LoseAnswer) -> Moved:
        controller, number = cast[action.process], _number(plane, action)
        sent = send(plane, controller, number, False)
        running = sent.world.processes[action.process].running.get(number)
        if running is None or not running.sent:
            return sent
        timeout = Response(504, "Timeout", "timed out")
        plane = abandon(sent.world, action.process, number)
        return hear(plane, controller, number, timeout, sent.observed)

    def refuse(plane: ControlPlane, action: RefuseWrite) -> Moved:
        unavailable = Response(503, "ServiceUnavailable", "the API server is unavailable")
        number = _number(plane, action)
        plane = with_handling(plane, action.process, number, None)
        return hear(plane, cast[action.process], number, unavailable)

    def slow(plane: ControlPlane, action: SlowAnswer) -> Moved:
        return send(plane, cast[action.process], _number(plane, action), False)

    def of_request(fault: str, action: type[OfProgram], step: Any) -> Rule[ControlPlane]:
        candidates = ASKING.candidates(action)
        return fault_rule(fault, action, step, ASKING.domains, ASKING.refuse, candidates=candidates)

    return (
        Rule(
            HealNode,
            _heal,
            _nodes,
            lambda plane, action: (
                None if action.node in plane.cut else "the node is not partitioned"
            ),
            weight=2,
        ),
        fault_rule(
            "crash process",
            Crash,
            lambda plane, action: Transition(end_process(cast, plane, action.process)),
            _processes,
            _why_not_crash,
            weight=2,
        ),
        fault_rule("break watch", BreakWatch, _break, _informers, _why_not_break),
        of_request("lose answer", LoseAnswer, lose),
        of_request("refuse write", RefuseWrite, refuse),
        of_request("slow answer", SlowAnswer, slow),
        fault_rule("skew clock", SkewClock, _skew, lambda plane: (plane.names, SKEWS)),
        fault_rule(
            "crash node",
            CrashNode,
            lambda plane, action: power_off(cast, plane, action.node, "the node lost power"),
            _nodes,
            lambda plane, action: (
                None
                if plane.processes[kubelet_of(action.node)].up
                else "the node's kubelet is already down"
            ),
        ),
        fault_rule(
            "cut node",
            CutNode,
            _cut,
            _nodes,
            _why_not_cut,
        ),
    )
