"""Scripted runs and example workloads for the workload controllers' defects."""

from attrs import evolve

from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.daemon_set import DaemonSet, DaemonSetSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import CatchUp, Reconcile, Send

WEB = "default/web"
REPLICA_SETS = ("replicaset-controller", "scheduler")
DEPLOYMENTS = ("deployment-controller", *REPLICA_SETS)
AUTOSCALERS = (*DEPLOYMENTS, "horizontal-pod-autoscaler")
STATEFUL_SETS = ("statefulset-controller", "scheduler")
DAEMON_SETS = ("daemonset-controller", "scheduler")

_POD = web_deployment().spec


def deployment(replicas, **spec):
    web = web_deployment(replicas)
    return evolve(web, spec=evolve(web.spec, **spec))


def replica_set(replicas, **spec):
    spec = ReplicaSetSpec(replicas, _POD.selector, _POD.template, **spec)
    return ReplicaSet(ObjectMeta("web"), spec)


def stateful_set(replicas, **spec):
    spec = StatefulSetSpec(replicas, _POD.selector, _POD.template, **spec)
    return StatefulSet(ObjectMeta("web"), spec)


def daemon_set(**spec):
    return DaemonSet(ObjectMeta("web"), DaemonSetSpec(_POD.selector, _POD.template, **spec))


def autoscaler(max_replicas, **spec):
    target = ScaleTarget("Deployment", "web", "apps/v1")
    spec = HorizontalPodAutoscalerSpec(target, max_replicas=max_replicas, **spec)
    return HorizontalPodAutoscaler(ObjectMeta("web"), spec)


def image_of(pod):
    return pod.spec.containers[0].image


class Cluster:
    """A run of the ``kube`` model. ``plane`` is its state, and ``writes`` its API events."""

    def __init__(self, controllers, *objects, nodes=1, **config):
        self.writes = []
        self.plane = KUBE.start(
            KubeConfig(
                nodes=tuple(example_node(f"n{n + 1}", "zone-a") for n in range(nodes)),
                objects=objects,
                controllers=controllers,
                max_user_operations=8,
                rare_user_operations=True,
                **config,
            )
        )

    def do(self, *actions):
        """Take the actions, each of which must be enabled."""
        for action in actions:
            moved = KUBE.step(self.plane, action)
            self.plane = moved.state
            self.writes += [each for each in moved.observed if isinstance(each, ApiEvent)]

    def attempt(self, *actions):
        """Take those of the actions that are enabled."""
        for action in actions:
            if KUBE.why_not(self.plane, action) is None:
                self.do(action)

    def rounds(self, count):
        """Run fair rounds, of ten seconds each."""
        for _ in range(count):
            self.attempt(*KUBE.recovery(self.plane))

    def catch_up(self, times):
        """Let every process work, while no time passes and no container changes by itself."""
        self.attempt(*[CatchUp(name) for name in self.plane.names] * times)

    def work_until(self, process, condition):
        """Let one process work, step by step, until ``condition()`` holds or it is idle."""
        for _, moved in KUBE.transitions(self.plane, CatchUp(process)):
            self.plane = moved.state
            self.writes += [each for each in moved.observed if isinstance(each, ApiEvent)]
            if condition():
                return

    def reconcile(self, process):
        """Run one reconcile to its end, without delivering any watch event."""
        self.do(Reconcile(process))
        while self.plane.processes[process].running:
            self.do(Send(process))

    def all(self, kind):
        return self.plane.objects(kind)

    def web(self, kind):
        return self.plane.object(kind, WEB)
