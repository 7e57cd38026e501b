"""Play a scenario on the model, through the API that users' tests call."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import yaml
from attrs import evolve

from tools.real_nodes.scenario import CLIENT_NODE, NAME, Json, Scenario
from tools.real_nodes.timeline import Conditions, Outage, Timeline, TimelineBuilder
from wavetank import Behaviour
from wavetank.stateful import KubeMachine

ENDPOINT_LAG = 1
"""kube-proxy's ``minSyncPeriod``, which bounds its lag on an idle cluster."""


def behaviours_of(scenario: Scenario) -> dict[str, Behaviour]:
    """Declare to the model what the stub does on real nodes."""
    behaviours = {}
    for image in scenario.images:
        declared = scenario.behaviour_of(image)
        declared["ports"] = tuple(declared["ports"])
        declared["accepts_after_sigterm"] = not declared.pop("closes_on_sigterm", False)
        behaviours[image] = Behaviour(**declared)
    return behaviours


def write_manifests(scenario: Scenario, folder: Path, *, is_cold: bool) -> Path:
    """Write the objects with which the cluster starts."""
    objects = [scenario.service_manifest(), *([] if is_cold else _workload_objects(scenario))]
    path = folder / "manifests.yaml"
    path.write_text(yaml.safe_dump_all(objects))
    return path


def _workload_objects(scenario: Scenario) -> list[Json]:
    return [*scenario.others, scenario.workload_manifest()]


def _create_workload(scenario: Scenario, cluster: KubeMachine) -> None:
    for each in _workload_objects(scenario):
        cluster.kubectl.apply(each)


def play(scenario: Scenario, cluster: KubeMachine, run_for: Callable[[int], object]) -> None:
    """Take the scenario's steps from second 0 to its end, and call ``run_for`` between them."""
    if scenario.cold:
        _create_workload(scenario, cluster)
    now = 0
    for second, verb, *arguments in scenario.steps:
        if second > now:
            run_for(second - now)
        now = second
        _take_step(scenario, cluster, verb, *arguments)
    run_for(scenario.seconds - now)


def _take_step(scenario: Scenario, cluster: KubeMachine, verb: str, argument: Any = None) -> None:
    workload = f"{scenario.kind.lower()}/{NAME}"
    match verb:
        case "set_image":
            cluster.kubectl.set_image(workload, argument)
        case "restart":
            cluster.kubectl.rollout_restart(workload)
        case "scale":
            cluster.kubectl.scale(workload, argument)
        case "delete_pod" | "force_delete_pod":
            pod = min(cluster.state.objects("Pod"), key=lambda pod: _deletion_order(scenario, pod))
            cluster.kubectl.delete(pod, force=verb == "force_delete_pod")
        case "drain":
            cluster.kubectl.drain(argument)
        case "crash" | "cut":
            cluster.inject(f"{verb}_node", argument)
        case "boot":
            cluster.heal("crash_node", argument)
        case "heal":
            cluster.heal("cut_node", argument)
        case "restart_kubelet":
            cluster.inject("crash_process", f"kubelet-{argument}")
            cluster.heal("crash_process", f"kubelet-{argument}")


def _deletion_order(scenario: Scenario, pod: Any) -> tuple[bool, Any]:
    meta = pod.metadata
    order = meta.name if scenario.kind == "StatefulSet" else meta.creation_timestamp
    return meta.deletion_timestamp is not None, order


def age_to_match(scenario: Scenario, real: Timeline) -> int | None:
    """Return for how long the first container must have run at second 0, to be like the real one.

    The result is None unless they hang or exit at a certain age.
    """
    keys = {key for each in scenario.behaviours.values() for key in each}
    if scenario.cold or not keys & {"hangs_after", "ends_after"}:
        return None
    events = (event for history in real.histories for event in history.events)
    return round(-min(e.second for e in events if e.second < 0 and e.what.endswith(" starts")))


def replay(
    scenario: Scenario, simulate: Callable[..., KubeMachine], folder: Path, age: int | None
) -> Timeline:
    """Return the timeline of a plain test. ``simulate`` is the ``tank_simulation`` fixture."""
    cluster = simulate(
        write_manifests(scenario, folder, is_cold=scenario.cold or age is not None),
        behaviours=behaviours_of(scenario),
        durations={"endpoints": ENDPOINT_LAG},
        check_model=False,
    )
    if age is not None:
        _create_workload(scenario, cluster)
        cluster.run_until(lambda state: any(_running_containers(state)), within=60)
        cluster.run_for(age)
    observer = _Observer(scenario, cluster.state)
    play(scenario, cluster, lambda seconds: cluster.run_until(observer.observe, within=seconds))
    return observer.timeline()


def failure_at_client(state: Any) -> str:
    """Return why a request from the client's node may fail, or "" if none does."""
    failures = state.failing_requests(NAME)
    return next((e.reason for e in failures if CLIENT_NODE in e.nodes or not e.nodes), "")


def _running_containers(state: Any) -> Iterator[tuple[str, str, int]]:
    for machine in state.machines.values():
        for uid, sandbox in machine.pods.items():
            for run in sandbox.containers:
                if run.state == "running":
                    yield uid, run.name, run.started_at


def _is_ready(obj: Any) -> bool:
    return any(each.type == "Ready" and each.status == "True" for each in obj.status.conditions)


class _Observer:
    """Sees in each state what the recorder would see on real nodes."""

    def __init__(self, scenario: Scenario, state: Any) -> None:
        self._builder = TimelineBuilder(has_stable_names=scenario.kind == "StatefulSet")
        self._crashes = {(step[0], step[2]) for step in scenario.steps if step[1] == "crash"}
        self._zero, self._previous = state.clock, state
        self._nodes: dict[str, str] = {}
        self._running: list[tuple[str, str, int]] = []
        self._outages: list[Outage] = []
        self._is_failing = False
        self._observe_objects(-1, state)
        self._observe_containers(-1, state)

    def observe(self, state: Any) -> None:
        # A container begins to listen, or hangs, without a step.
        for clock in range(self._previous.clock + 1, state.clock):
            self._observe_requests(evolve(self._previous, clock=clock))
        self._observe_requests(state)
        self._observe_objects(state.clock - self._zero, state)
        self._observe_containers(state.clock - self._zero, state)
        self._previous = state

    def timeline(self) -> Timeline:
        return self._builder.build(self._outages)

    def _observe_requests(self, state: Any) -> None:
        second, reason = state.clock - self._zero, failure_at_client(state)
        if self._is_failing:
            self._outages[-1] = self._outages[-1]._replace(end=second)
        elif reason:
            self._outages.append(Outage(second, second, reason))
        self._is_failing = bool(reason)

    def _observe_objects(self, second: int, state: Any) -> None:
        for node in state.objects("Node"):
            self._builder.node(second, node.metadata.name, is_ready=_is_ready(node))
        pods = {pod.metadata.uid: pod for pod in state.objects("Pod")}
        for uid, pod in pods.items():
            self._nodes[uid] = pod.spec.node_name or ""
            statuses = (*pod.status.init_container_statuses, *pod.status.container_statuses)
            self._builder.pod(
                second,
                uid,
                name=pod.metadata.name,
                node=self._nodes[uid],
                is_ready=_is_ready(pod),
                is_terminating=pod.metadata.deletion_timestamp is not None,
                restarts=sum(each.restart_count for each in statuses),
            )
        for uid in self._nodes:
            if uid not in pods:
                self._builder.pod_removed(second, uid)
        listed = {
            each.target_ref.uid: Conditions(
                each.conditions.ready, each.conditions.serving, each.conditions.terminating
            )
            for endpoint_slice in state.objects("EndpointSlice")
            for each in endpoint_slice.endpoints
        }
        self._builder.endpoints(second, listed)

    def _observe_containers(self, second: int, state: Any) -> None:
        before, self._running = self._running, list(_running_containers(state))
        for uid, name, _ in (each for each in before if each not in self._running):
            if (second, self._nodes[uid]) not in self._crashes:  # which no container can report
                self._builder.note(second, uid, f"{name} exits")
        for uid, name, _ in (each for each in self._running if each not in before):
            self._builder.note(second, uid, f"{name} starts")
