"""Why the control plane does no work: its etcd, an API server, a lost Lease or a webhook.

Each function returns a chain of causes, the root first, or [] if that part works. Whether an outage
explains a failed check is decided in ``outages``.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from attrs import evolve

from wavetank.invariants.plurals import join_with_others
from wavetank.model.client.process import Process
from wavetank.model.cluster.api_client import is_api_client
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.hosts import topology_of, why_host_not_running
from wavetank.model.grouping import group_by
from wavetank.model.semantic_types import ProcessName
from wavetank.report.explanation.causes import Cause, CauseKind, control_plane_causes
from wavetank.report.explanation.history import History
from wavetank.report.explanation.webhooks import explain_blocked_lease
from wavetank.report.model_views.hosts import describe_host
from wavetank.report.model_views.kube_lanes import is_kubelet

WORKLOAD_COMPONENTS = (
    "replicaset",
    "scheduler",
    "deployment",
    "statefulset",
    "daemonset",
    "job",
    "cronjob",
    "endpointslice",
    "node-lifecycle",
    "taint-eviction",
    "kubelet",
)
"""The prefixes of the components without which workloads do not recover."""


def is_server_usable(plane: ControlPlane, server: str) -> bool:
    """Return whether an API server of a timed control plane stores every write without delay."""
    if _describe_stopped_server(plane, server):
        return False
    if plane.etcd is None:
        return True
    from wavetank.report.explanation.etcd import can_serve  # slow to import

    return can_serve(plane, server)


def _describe_stopped_server(plane: ControlPlane, server: str) -> str:
    if server not in plane.servers:
        return "has not joined"
    if reason := why_host_not_running(plane, plane.host_of(server)):
        return f"is unavailable, because {reason}"
    return "is down" if plane.servers[server].cache is None else ""


def _is_in_charge(process: Process) -> bool:
    return process.up and (process.candidacy is None or process.candidacy.leads)


def stalled_components(plane: ControlPlane, prefixes: Sequence[str]) -> Iterator[list[Process]]:
    """Yield the replicas of each component that has no leader, or whose leader cannot write.

    They come in the order of their ``prefixes``. A sole replica that has crashed is left out.
    """
    usable = {name for name in plane.servers if is_server_usable(plane, name)}
    by_component = group_by(plane.processes.values(), lambda each: component_name_of(each.name))
    names = (each for prefix in prefixes for each in by_component if each.startswith(prefix))
    for name in dict.fromkeys(names):
        replicas = list(by_component[name])
        active = [each for each in replicas if _is_in_charge(each)]
        if name == KUBECTL or is_api_client(name) or not (active or replicas[0].candidacy):
            continue
        if usable.isdisjoint(plane.connections[each.name] for each in active):
            yield replicas


def is_stalled(plane: ControlPlane, prefixes: Sequence[str]) -> bool:
    """Return whether one of these components cannot do its work."""
    if plane.infrastructure is not None:
        return any(stalled_components(plane, prefixes))
    return bool(_explain_etcd(History(plane)))


def _explain_etcd(history: History) -> list[Cause]:
    if history.plane.etcd is None:
        return []
    from wavetank.report.explanation.etcd import explain_etcd  # slow to import

    return explain_etcd(history)


def explain_server(history: History, server: str) -> list[Cause]:
    """Return why an API server does not store every write without delay."""
    plane = history.plane
    name = f"API server {server}{describe_host(plane, server)}"
    is_stopped, causes = _describe_stopped_server(plane, server), _explain_etcd(history)
    if causes and not (is_stopped and causes[0].kind is CauseKind.SLOW_DISK):
        return causes
    if is_stopped:
        return _explain_stopped_server(history, server)
    if plane.etcd is None:
        return []
    from wavetank.report.explanation.etcd import explain_unusable_member  # slow to import

    return explain_unusable_member(history, server, name)


def _explain_stopped_server(history: History, server: str) -> list[Cause]:
    """Return that an API server has stopped. If no other one is in use, say that of each."""
    plane = history.plane
    dropped = plane.infrastructure.dropped if plane.infrastructure else ()
    stopped = [each for each in plane.servers if _describe_stopped_server(plane, each)]
    advice = "send requests through the balancer, and retry them"
    if len(plane.servers) == 1:
        advice = "run several API servers"
    elif all(each in stopped or each in dropped for each in plane.servers):
        advice = "stop one API server at a time, and wait until the balancer has taken it back"
    else:
        stopped, dropped = [server], ()
    clauses = [
        f"API server {each}{describe_host(plane, each)} {_describe_stopped_server(plane, each)}"
        for each in stopped
    ]
    clauses += [f"the balancer has not taken back {e}" for e in dropped if e not in stopped]
    faults = [
        history.disturbance_that_changed(partial(_describe_stopped_server, server=each))
        for each in stopped
    ]
    return control_plane_causes(CauseKind.API_SERVER_DOWN, "; ".join(clauses), advice, *faults)


def explain_crashed_component(history: History) -> list[Cause]:
    """Return the first controller, or the scheduler, whose only replica is down."""
    plane = history.plane
    sole = (each for each in plane.processes.values() if each.candidacy is None)
    name = next((each.name for each in sole if not each.up and not is_kubelet(each.name)), None)
    if name is None:
        return []
    fault = history.disturbance_that_changed(lambda state: state.processes[name].up)
    text = f"{name} is down, and has no standby"
    return control_plane_causes(CauseKind.LOST_LEASE, text, "run several replicas of it", fault)


def explain_stall(history: History, prefixes: Sequence[str]) -> list[Cause]:
    """Return why components with these prefixes cannot do their work."""
    plane = history.plane
    if plane.infrastructure is None:
        return _explain_etcd(history)
    stalled = list(stalled_components(plane, prefixes))
    leaderless = [each for each in stalled if not any(map(_is_in_charge, each))]
    if leaderless:
        return _explain_lost_lease(history, leaderless)
    if not stalled:
        return []
    process = next(filter(_is_in_charge, stalled[0]))
    causes = explain_server(history, plane.connections[process.name])
    text = f"so {process.name} cannot write"
    if process.candidacy is not None:
        text += ", and no standby takes over while it holds the Lease"
    return [*causes, *control_plane_causes(CauseKind.LOST_LEASE, text, "")]


def _explain_lost_lease(history: History, leaderless: Sequence[Sequence[Process]]) -> list[Cause]:
    """Return why the first of these components has lost its Lease, and has no new leader."""
    plane, kind = history.plane, CauseKind.LOST_LEASE
    replicas = [each.name for each in leaderless[0]]

    def holder_in(state: ControlPlane) -> str:
        present = (each for each in replicas if each in state.processes)
        return next((each for each in present if _is_in_charge(state.processes[each])), "")

    names = [component_name_of(each[0].name) for each in leaderless]
    text = f"no replica holds the Lease of {join_with_others(names, 2)}"
    lasting = _explain_etcd(history) or explain_blocked_lease(history)
    index = history.last_step(lambda step: holder_in(step.before))
    if index is None:
        return [*lasting, *control_plane_causes(kind, text, "")]
    step = history.steps[index]
    holder = holder_in(step.before)
    ending = "was stopped" if step.is_disturbance else "could not renew it, and exited"
    text += f": its holder{describe_host(plane, holder)} {ending}"
    fault = step.action if step.is_disturbance else None
    if lasting:
        return [*lasting, *control_plane_causes(kind, text, "", fault)]
    server = step.before.connections[ProcessName(holder)]
    causes = explain_server(history, server)
    is_obstacle_gone = not causes and fault is None
    if is_obstacle_gone:
        then = evolve(history.until(index), plane=step.before)
        causes = dated(explain_server(then, server) or explain_blocked_lease(then), then, history)
    if not any(is_server_usable(plane, plane.connections[each]) for each in replicas):
        return [*causes, *control_plane_causes(kind, text, "run three control-plane hosts", fault)]
    if fault is not None and (crashes := _explain_crashed_standbys(history, replicas, holder)):
        return [*causes, *control_plane_causes(kind, text, "", fault), *crashes]
    topology = topology_of(plane)
    wait = f"allow for the lease_duration of {topology.lease_duration} s that a standby waits"
    if is_obstacle_gone:  # a more patient holder would have kept its Lease
        advice = f"raise the renew_deadline of {topology.renew_deadline} s above such outages"
        advice += f", and lease_duration with it; or {wait}"
    else:
        advice = f"{wait}, or shorten it"
    return [*causes, *control_plane_causes(kind, text, advice, fault)]


def _explain_crashed_standbys(
    history: History, replicas: Sequence[ProcessName], holder: str
) -> list[Cause]:
    """Return that faults have stopped every standby that could take the Lease, if they have."""
    plane = history.plane
    others = (each for each in replicas if each != holder)
    standbys = [each for each in others if is_server_usable(plane, plane.connections[each])]
    faults = [history.disturbance_that_changed(partial(_is_up, name=each)) for each in standbys]
    if not standbys or None in faults or any(_is_up(plane, each) for each in standbys):
        return []
    text = f"no standby takes over, because a crash has stopped {' and '.join(standbys)}"
    advice = "keep a standby running on another host"
    return control_plane_causes(CauseKind.LOST_LEASE, text, advice, *faults)


def _is_up(plane: ControlPlane, name: ProcessName) -> bool:
    return name in plane.processes and plane.processes[name].up


def dated(causes: Sequence[Cause], then: History, now: History) -> list[Cause]:
    """Return a chain of causes with the time in its root, if that is in the past."""
    seconds = now.plane.clock - then.plane.clock
    return [
        evolve(each, text=f"{seconds:,} s ago: {each.text}")
        if seconds and each.text == causes[0].text
        else each
        for each in causes
    ]
