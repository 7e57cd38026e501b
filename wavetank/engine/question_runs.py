"""The disturbances of each default question, and the measurement of a Service's outage."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from itertools import takewhile
from math import inf
from operator import countOf
from typing import Any

from attrs import define, field

from wavetank.core.runs.fair_schedule import FINAL_TIME_JUMP_SECONDS, FairSchedule, StepOrder
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.variants.convergence import pending_work
from wavetank.engine.answers import Question
from wavetank.invariants.kube.oracle.public_facts import draining_nodes
from wavetank.invariants.operations.diagnosis import RejectionsByWorkload
from wavetank.invariants.operations.rollouts_and_drains import workload_reaches_desired_ready_pods
from wavetank.invariants.statements import facts_of
from wavetank.manifests.inventory.machine_cluster import calls_own_webhook
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.endpoint_lag import DEFAULT_ENDPOINT_LAG
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.kubectl import parse_workload_name
from wavetank.model.cluster.node_copies import zone_of
from wavetank.model.cluster.request_changes import RequestChanges
from wavetank.model.cluster.users import DeletePod, Drain, RollOut
from wavetank.model.cluster.zone_loss import LoseZone
from wavetank.model.interface import Action
from wavetank.model.services.outcome import FailingRequest
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.timelines.disturbances import rollout_action
from wavetank.search.timelines.playback import apply_disturbance
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import RuleChoice, SchedulePoint, Timeline

FAULTS = {"crash_node": 1, "lose_zone": 1}
USER_OPERATIONS = ("rollout", "drain", "delete_pod")
"""What the questions need a cluster to allow."""

NODE_QUESTIONS = {
    Question.DRAIN: Drain,
    Question.NODE_LOSS: CrashNode,
    Question.ZONE_LOSS: LoseZone,
}
"""The questions whose answer depends on the placement, with their actions."""

MAX_PERIODS = 20
"""How often a cluster that keeps changing is played out, for at least seven minutes each time."""

_COLD_START = RuleChoice("cold start")


def _distinct_domains(
    plane: ControlPlane, is_zonal: bool, backends: Sequence[Workload]
) -> list[str]:
    """Return one of each set of nodes or zones that hold the same numbers of the same pods.

    One that has only the pods which every node has counts only if those are the backends.
    """
    has_daemons = any(each.kind == "DaemonSet" for each in backends)
    zones = {each.metadata.name: zone_of(each) for each in plane.objects("Node")}
    contents: dict[str, Counter[str]] = {}
    for pod in plane.objects(Pod):
        node = pod.spec.node_name
        owner = controller_of(pod)
        if node and owner and (is_movable(pod) or has_daemons):
            contents.setdefault(zones[node] if is_zonal else node, Counter())[owner.uid] += 1
    first: dict[Hashable, str] = {}
    for domain, pods in sorted(contents.items(), key=lambda each: -each[1].total()):
        # A pod with a zonal volume can move only if its zone has another node.
        is_alone = countOf(zones.values(), zones.get(domain)) == 1
        first.setdefault((frozenset(pods.items()), is_alone), domain)
    return [each for each in first.values() if each]


def _replaced_by(action: Action, plane: ControlPlane) -> Iterable[Pod]:
    """Return the pods that a rollout or a fault replaces, which may look healthy at first."""
    if isinstance(action, RollOut):
        kind, key = parse_workload_name(action.deployment)
        return plane.pods_of(key, kind=kind)
    lost = [
        each.metadata.name
        for each in plane.objects("Node")
        if action in (CrashNode(each.metadata.name), LoseZone(zone_of(each)))
    ]
    return (pod for pod in plane.objects(Pod) if pod.spec.node_name in lost and is_movable(pod))


def key_in(name: str) -> str:
    """Return the key in a name such as ``Service default/web``."""
    return name.partition(" ")[2]


def with_late_proxy(plane: ControlPlane) -> StepOrder:
    """Return the order in which a kube-proxy works last: the likeliest to lose requests."""
    return StepOrder(last=next((e for e in plane.names if e.startswith(KUBE_PROXY_PREFIX)), ""))


def _unlucky_order(question: Question, plane: ControlPlane) -> StepOrder:
    if question is Question.ROLLOUT:
        return with_late_proxy(plane)
    # A replacement that is created at once may still be admitted by a webhook's evicted pod.
    if question is Question.DRAIN and calls_own_webhook(plane.config):
        return StepOrder(last="replicaset-controller")
    return StepOrder()


def _is_restarted(pod: Pod) -> bool:
    return any(each.controller and each.kind != "Node" for each in pod.metadata.owner_references)


def is_movable(pod: Pod) -> bool:
    """Return whether the pod, or one that replaces it, can be on another node."""
    return any(each.kind not in ("Node", "DaemonSet") for each in pod.metadata.owner_references)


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

    - ``seconds``: its longest time without a pod that answers.
    - ``first_down``, ``first_failure``: the number of actions after which that first happened, and
      after which a request first failed, or None.
    - ``failed``: in a rollout, the first failed request of each port, path and reason.
    """

    seconds: float = 0
    first_down: int | None = None
    first_failure: int | None = None
    down_since: int | None = None
    failed: dict[Hashable, FailingRequest] = field(factory=dict)

    @property
    def is_total(self) -> bool:
        """Whether the outage has outlasted the time that proxies take to learn of a ready pod."""
        return self.seconds > DEFAULT_ENDPOINT_LAG

    def record(self, run: Run[ControlPlane], is_down: bool, now: float) -> None:
        """Add whether the Service is down at a time."""
        if is_down and self.down_since is None:
            self.down_since = run.state.clock
            self.first_down = self.first_down or len(run.actions)
            self.first_failure = self.first_failure or len(run.actions)
        if self.down_since is not None:
            self.seconds = max(self.seconds, now - self.down_since)
        if not is_down:
            self.down_since = None


class _UnhealedSchedule(FairSchedule):
    """Plays the effects of a disturbance out, and never heals it."""

    observes_listening = True
    routes_before_ready = True

    def __init__(self, meter: OutageMeter) -> None:
        super().__init__(meter.run.model, lambda: meter.run.state)
        self._meter = meter

    def play_out(self, waits_until: Callable[[], int] = int) -> Iterator[Action]:
        self.order = self._meter.order
        seen = self._meter.backend_pods()
        for _ in range(MAX_PERIODS if self._meter.disturbances else 0):
            self.was_cut_short = False
            yield from takewhile(self._meter.may_matter, super().play_out())
            # A recovery that is still making progress must not count as one that never ends.
            if not self.was_cut_short or (pods := self._meter.backend_pods()) <= seen:
                break
            seen |= pods
        self.outages.held.clear()


class OutageMeter(TimelineTarget):
    """A run that has the disturbances of one question, and goes on after requests have failed.

    It evaluates ``failing_requests`` on the schedule of a machine with ``requests_succeed``.
    ``outages`` has those of the ``services``, by kind and key, which have the same ``backends``.
    """

    def __init__(
        self,
        start: Run[Any],
        known: StepCache,
        question: Question,
        services: Iterable[str],
        backends: Sequence[Workload],
        is_too_long: Callable[[int], bool],
    ) -> None:
        super().__init__(start, known, is_too_long=is_too_long)
        self.rules = ()  # ``select`` lists the disturbances
        self.schedule = _UnhealedSchedule(self)
        self.schedule.share_memos(known.memo_of)
        self.order = _unlucky_order(question, start.state)
        self.outages = {name: Outage() for name in services}
        self.disturbances: list[Action] = []
        self._doomed: set[str] = set()
        self._question = question
        self._backends = backends
        self._changes = RequestChanges(start.state, {})

    def select(self, actions: list[Action]) -> list[Action]:
        question = self._question
        if question in NODE_QUESTIONS:
            is_zonal = question is Question.ZONE_LOSS
            domains = _distinct_domains(self.run.state, is_zonal, self._backends)
            return [NODE_QUESTIONS[question](each) for each in domains]
        owners = [each.template_of for each in self._backends if each.kind != "ReplicaSet"]
        if question is Question.BAD_RELEASE:
            return [
                rollout_action(each, f"{each.spec.template.spec.containers[0].image}-bad")
                for each in owners
            ]
        return [rollout_action(each) for each in owners if question is Question.ROLLOUT]

    def rule_choices(self) -> Sequence[RuleChoice]:
        return [_COLD_START] if self._question is Question.COLD_START else ()

    def call(self, choice: RuleChoice) -> Sequence[RuleChoice]:
        pods = filter(_is_restarted, self.run.state.objects(Pod))
        for action in [DeletePod(key_of(each)) for each in pods]:
            apply_disturbance(self, action)
        return ()

    def take(self, action: Action) -> None:
        if isinstance(action, (RollOut, DeletePod, *NODE_QUESTIONS.values())):
            self.disturbances.append(action)
            self._doomed |= {pod.metadata.uid for pod in _replaced_by(action, self.run.state)}
        super().take(action)
        plane = self.run.state
        changed = self._changes.advance(plane)
        for name, outage in self.outages.items():
            key = key_in(name)
            if changed is None or key in changed:
                self._send_requests(f"service/{key}", outage)
            elif outage.down_since is not None:
                outage.record(self.run, True, plane.clock)

    def _send_requests(self, target: str, outage: Outage) -> None:
        """Record whether a Service is down, and in a rollout each request that fails."""
        plane = self.run.state
        may_be_down = True
        if self._question is Question.ROLLOUT:
            failed = plane.failing_requests(target)
            may_be_down = bool(failed)
            for each in failed:
                outage.first_failure = outage.first_failure or len(self.run.actions)
                outage.failed.setdefault((each.port, each.path, each.reason), each)
        is_down = may_be_down and bool(plane.failing_requests(target, allow_partial=True))
        outage.record(self.run, is_down, plane.clock)

    def may_matter(self, action: Action) -> bool:
        """Return False for a step of time after which nothing can happen to the Services."""
        if not isinstance(action, PassTime):
            return True
        return action.seconds < FINAL_TIME_JUMP_SECONDS and not self._has_recovered()

    def _has_recovered(self) -> bool:
        """Return whether every pod has been replaced that will be, and no request fails.

        A load may still overwhelm the pods after that.
        """
        plane: ControlPlane = self.run.state
        if plane.config.simulates_cascades or pending_work(plane) or not is_settled(plane):
            return False
        if any(pod.metadata.uid in self._doomed for pod in plane.objects(Pod)):
            return False
        return not any(plane.failing_requests(f"service/{key_in(e)}") for e in self.outages)

    def backend_pods(self) -> set[tuple[str, bool]]:
        """Return the UID and the readiness of each pod of the backends."""
        return {
            (pod.metadata.uid, bool(pod.status.ready))
            for each in self._backends
            for pod in self.run.state.pods_of(key_of(each.template_of), kind=each.kind)
        }

    def may_be_disturbed(self) -> bool:
        return not self.disturbances

    def finish(self, is_single: bool) -> None:
        """Record that each Service that is still down stays down."""
        for each in self.outages.values():
            each.record(self.run, each.down_since is not None, inf)

    def timeline(self, assumptions: Assumptions) -> Timeline:
        """Return the timeline that was played."""
        disturbances = tuple((SchedulePoint(), each) for each in self.disturbances)
        return Timeline((), disturbances, self.order, assumptions)

    @property
    def rolled_out(self) -> str:
        """The kind and key of the workload in the timeline of a rollout."""
        rollout: Any = self.disturbances[0]
        return " ".join(parse_workload_name(rollout.deployment))

    def unfinished(self) -> str:
        """Return the state in which a drain or a rollout has stopped, or "" if it is complete."""
        question = self._question
        plane = self.run.state
        if question not in (Question.ROLLOUT, Question.DRAIN):
            return ""
        if question is Question.DRAIN and draining_nodes(plane):
            return "blocked"
        if workloads_lacking_pods(plane).isdisjoint(each.kind_and_key for each in self._backends):
            return ""
        return "stuck" if question is Question.ROLLOUT else "pods Pending"
