"""The timelines of each default question, and the measurement of a Service's outage in one."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from math import inf
from typing import Any

from attrs import define, field

from wavetank.core.runs.fair_schedule import FINAL_TIME_JUMP_SECONDS, StepOrder
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.engine.answers import Question
from wavetank.invariants.kube.oracle.public_facts import draining_nodes
from wavetank.invariants.operations.diagnosis import RejectionsByWorkload
from wavetank.invariants.operations.rollouts_and_drains import workload_reaches_desired_ready_pods
from wavetank.invariants.statements import facts_of
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.endpoint_lag import DEFAULT_ENDPOINT_LAG
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.node_copies import zone_of
from wavetank.model.cluster.request_changes import RequestChanges
from wavetank.model.cluster.users import DeletePod, Drain
from wavetank.model.cluster.zone_loss import LoseZone
from wavetank.model.interface import Action
from wavetank.model.services.outcome import FailingRequest
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX
from wavetank.search.timelines.disturbances import rollout_action
from wavetank.search.timelines.playback import play_disturbances
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import Timeline

FAULTS = {"crash_node": 1, "lose_zone": 1}
USER_OPERATIONS = ("rollout", "drain", "delete_pod")
"""What the questions need a cluster to allow."""

DETECTION_SECONDS = 60
"""The time after a fault by which the pods of a lost node have left all endpoints."""


def disturbances_of(
    question: Question, plane: ControlPlane, workloads: Sequence[Workload]
) -> Iterator[tuple[Action, ...]]:
    """Yield the actions, taken at once, of each timeline that can be worst for these backends.

    Of the nodes and zones that hold the same numbers of their pods, only the first is disturbed.
    """
    pods = [(w.kind_and_key, pod) for w in workloads for pod in _pods_of(plane, w)]
    if question is Question.COLD_START:
        yield tuple(DeletePod(key_of(pod)) for pod in plane.objects(Pod) if _is_restarted(pod))
    elif question in (Question.ROLLOUT, Question.BAD_RELEASE):
        for owner in (each.template_of for each in workloads if each.kind != "ReplicaSet"):
            bad = f"{owner.spec.template.spec.containers[0].image}-bad"
            yield (rollout_action(owner, bad * (question is Question.BAD_RELEASE)),)
    else:
        is_zonal = question is Question.ZONE_LOSS
        contents: dict[Any, Counter[str]] = {}
        for name, pod in pods:
            node = pod.spec.node_name
            domain = zone_of(plane.machines[node].node) if is_zonal else node
            contents.setdefault(domain, Counter())[name] += 1
        action = LoseZone if is_zonal else Drain if question is Question.DRAIN else CrashNode
        covered: list[Counter[str]] = []
        for domain, own in sorted(contents.items(), key=lambda each: -each[1].total()):
            if domain and not any(own <= other for other in covered):
                covered.append(own)
                yield (action(domain),)


def with_late_proxy(plane: ControlPlane) -> StepOrder:
    """Return the order in which a kube-proxy works last: the likeliest to lose requests."""
    return StepOrder(last=next((e for e in plane.names if e.startswith(KUBE_PROXY_PREFIX)), ""))


def _pods_of(plane: ControlPlane, workload: Workload) -> list[Pod]:
    pods = plane.pods_of(key_of(workload.template_of), kind=workload.kind)
    return [each for each in pods if each.spec.node_name]


def _is_restarted(pod: Pod) -> bool:
    return any(each.controller and each.kind != "Node" for each in pod.metadata.owner_references)


def workloads_lacking_pods(plane: ControlPlane) -> set[str]:
    """Return the workloads that have fewer ready, up-to-date pods than they want."""
    lines = workload_reaches_desired_ready_pods(plane, RejectionsByWorkload())
    return {facts_of(each).about for each in lines} - {""}


def is_settled(plane: ControlPlane) -> bool:
    """Return whether every operation is complete, and every workload has its pods."""
    is_busy = draining_nodes(plane) or any(map(is_deleting, plane.objects(Pod.kind)))
    return not is_busy and not any(
        workload_reaches_desired_ready_pods(plane, RejectionsByWorkload())
    )


@define(eq=False)
class Outage:
    """What has happened to one Service in a run.

    - ``seconds``: its longest time without a pod that answers, or None.
    - ``first_down``, ``first_drop``: the run when that first happened, and when a request first
      failed, or None.
    - ``failed``: in a rollout, the first failed request of each port, path and reason.
    """

    seconds: float | None = None
    first_down: Run[Any] | None = None
    first_drop: Run[Any] | None = None
    down_since: int | None = None
    failed: dict[Hashable, FailingRequest] = field(factory=dict)

    @property
    def is_total(self) -> bool:
        """Whether it has lasted longer than the proxies take to learn of a pod that answers."""
        return self.seconds is not None and self.seconds > DEFAULT_ENDPOINT_LAG

    def record(self, run: Run[ControlPlane], is_down: bool, now: float) -> None:
        """Add whether the Service is down at a time."""
        if is_down and self.down_since is None:
            self.down_since, self.first_down = run.state.clock, self.first_down or Run.resume(run)
        if self.down_since is not None:
            self.seconds = max(self.seconds or 0, now - self.down_since)
        self.down_since = self.down_since if is_down else None


class OutageMeter(TimelineTarget):
    """A run that goes on after requests have failed, and has the ``outages`` of some Services.

    It evaluates ``failing_requests`` on the schedule of a machine with ``requests_succeed``.
    """

    def __init__(
        self,
        start: Run[Any],
        known: StepCache,
        services: Sequence[str],
        is_too_long: Callable[[int], bool],
    ) -> None:
        super().__init__(start, known, is_too_long=is_too_long)
        self.schedule.observes_listening = self.schedule.routes_before_ready = True
        self.outages = {key: Outage() for key in services}
        self._changes, self._question = RequestChanges(start.state, {}), Question.ROLLOUT

    def play(self, question: Question, timeline: Timeline) -> None:
        """Play a timeline until its effects on the Services have ended, or have played out."""
        self._question, began = question, self.run.state.clock
        is_fault = question in (Question.NODE_LOSS, Question.ZONE_LOSS)
        # A cascade begins only once the lost pods have left the endpoints.
        detected = inf if self.run.state.config.simulates_cascades else began + DETECTION_SECONDS
        play_disturbances(self, timeline)
        self.schedule.order = timeline.order
        for action in self.schedule.play_out():
            if isinstance(action, PassTime):
                plane = self.run.state
                is_up = all(each.down_since is None for each in self.outages.values())
                is_over = plane.clock >= detected if is_fault else is_settled(plane)
                if action.seconds >= FINAL_TIME_JUMP_SECONDS or (is_up and is_over):
                    break
            self.take(action)
        for each in self.outages.values():
            each.record(self.run, each.down_since is not None, inf)

    def take(self, action: Action) -> None:
        super().take(action)
        plane = self.run.state
        changed = self._changes.advance(plane)
        for key, outage in self.outages.items():
            if changed is None or key in changed or outage.down_since is not None:
                is_down = bool(plane.failing_requests(f"service/{key}", allow_partial=True))
                outage.record(self.run, is_down, plane.clock)
                is_strict = self._question is Question.ROLLOUT
                for each in plane.failing_requests(f"service/{key}") if is_strict else ():
                    outage.first_drop = outage.first_drop or Run.resume(self.run)
                    outage.failed.setdefault((each.port, each.path, each.reason), each)
