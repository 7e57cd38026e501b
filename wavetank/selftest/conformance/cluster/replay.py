"""Replays a recorded control plane scenario on the model and compares the snapshots."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from itertools import islice
from random import Random
from typing import Any

from wavetank.core.extensions import invariant_named
from wavetank.invariants.checker import Checker
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.admission.config import SERVICE_ACCOUNT
from wavetank.model.apiserver.requests import target_of
from wavetank.model.assembled.served import FOR_CLIENTS, served_layer
from wavetank.model.assembled.served_cluster import complete_cluster
from wavetank.model.client.process import free_keys
from wavetank.model.cluster.clients import Call, Responded
from wavetank.model.cluster.clock import PassTime, due_in
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.cluster.process_actions import ASKING, CatchUp, Receive, Reconcile, Send
from wavetank.model.cluster.servers import follow_etcd
from wavetank.model.controllers.cordon_taint import CORDON_TAINT
from wavetank.model.controllers.job.controller import JOB_1_34
from wavetank.model.controllers.node_lifecycle import NODE_LIFECYCLE
from wavetank.model.controllers.pod_gc import POD_GARBAGE_COLLECTOR
from wavetank.model.controllers.service_accounts import SERVICE_ACCOUNTS
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET_1_34
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Model, Transition
from wavetank.model.semantic_types import ProcessName
from wavetank.model.stored_names import stored_name
from wavetank.selftest.conformance.cluster.scenario_client import ScenarioClient
from wavetank.selftest.conformance.cluster.snapshots import ROUND_SECONDS
from wavetank.selftest.conformance.cluster.themes import ScenarioSpec

FLAGS = FrozenMap(
    {
        "max-endpoints-per-slice": 3,
        "large-cluster-size-threshold": 4,
        "node-monitor-grace-period": 19,
        "terminated-pod-gc-threshold": 2,
    }
)
"""The kube-controller-manager flags, used by both the recorder and the model."""

OPTIONAL_CONTROLLERS = {
    "node-lifecycle-controller": (NODE_LIFECYCLE, CORDON_TAINT),
    "taint-eviction-controller": (),
    "pod-garbage-collector-controller": (POD_GARBAGE_COLLECTOR,),
    "serviceaccount-controller": (SERVICE_ACCOUNTS,),
}
"""Real controllers that run only if a scenario lists them, with their counterparts in the model."""

_DISABLED_BY_DEFAULT = tuple(each for some in OPTIONAL_CONTROLLERS.values() for each in some)
_AS_OF_1_34 = {each.name: each for each in (JOB_1_34, STATEFUL_SET_1_34)}
DEFAULT_CONTROLLERS = tuple(
    _AS_OF_1_34.get(each.name, each) for each in FOR_CLIENTS if each not in _DISABLED_BY_DEFAULT
)

FEATURE_GATES = FrozenMap({"MaxUnavailableStatefulSet": True})
"""The feature gates that differ from their defaults, in both the recorder and the model."""

FAILURE_RATE = 0.3
"""Share of the controllers' requests that fail when faults are injected."""

FAILURE_INVARIANTS = (
    "controller_requeues_on_error_not_on_success",
    "workload_creates_pods_in_slow_start_batches",
)
"""The invariants about failed requests that also hold without kubelets."""

RETRIES = 5
"""Number of consecutive passes that may consist only of rejected requests."""

MAX_PASSES = 60
"""Maximum number of passes over all controllers within one second."""

_REQUESTS = {
    "Create": "create {}",
    "Update": "change {}",
    "UpdateStatus": "change {}/status",
    "Finalize": "change {}/finalize",
    "Delete": "delete {}",
    "Bind": "create {}/binding",
    "Evict": "create {}/eviction",
}


@cache
def _layer() -> Model[ControlPlane]:
    return served_layer(stock=(*DEFAULT_CONTROLLERS, *_DISABLED_BY_DEFAULT))


@cache
def _checker() -> Checker[ControlPlane]:
    return Checker.of(_layer(), [invariant_named(_layer(), name) for name in FAILURE_INVARIANTS])


class _Cluster:
    """A modelled control plane without kubelets, whose controllers catch up after each write.

    ``refused`` is the share of the controllers' requests that fail. ``broken`` collects the
    invariant violations.
    """

    def __init__(self, story: Any, refused: float = 0) -> None:
        self.stage = ScenarioClient(self.send, story)
        begins, self._gate = self.stage.begins, self.stage.gate
        besides = [each for name in story.get("besides", ()) for each in OPTIONAL_CONTROLLERS[name]]
        config = KubeConfig(
            nodes=(),
            objects=(),
            controllers=(*(each.name for each in (*DEFAULT_CONTROLLERS, *besides)), CLIENTS),
            disabled_admission_plugins=(SERVICE_ACCOUNT,),
            watch_window=10_000,
            flags=FLAGS,
            stale_controller_consistency=story["release"] >= "1.36",
            faults=FrozenMap({"refuse write": 1_000_000}),
            begins=format_time(begins),
            release=story["release"],
        )
        self.plane = _layer().start(complete_cluster(config, FEATURE_GATES, storage_class=False))
        self.broken: list[str] = []
        self._refused, self._random = refused, Random(begins)
        self._readings = _checker().start(self.plane)[0]

    def send(self, method: str, path: str, body: Any, type: str) -> tuple[int, Any]:
        text = "" if body is None else json.dumps(body)
        step = _layer().step(self.plane, Call("story", method, path, content_type=type, body=text))
        self.plane = step.world
        response = next(each.response for each in step.observed if isinstance(each, Responded))
        return response.code, thaw(response.body)

    def move(self, move: Any) -> str:
        refused = self.stage.move(*move)
        if move[0] != "ALLOW":  # real controllers still back off
            self._catch_up()
        return refused

    def wait(self, seconds: int) -> None:
        while seconds:
            passing = min((seconds, *due_in(self.plane)))
            self.plane = _layer().step(self.plane, PassTime(passing)).world
            seconds -= passing
            self._catch_up()

    def _catch_up(self) -> None:
        in_vain = 0
        for _ in range(MAX_PASSES):
            revision, faults = self.plane.store.revision, self.plane.faults
            for action in map(CatchUp, self.plane.names):
                if _layer().why_not(self.plane, action) is None:
                    self._work(action)
            in_vain = in_vain + 1 if revision == self.plane.store.revision else 0
            if in_vain > (0 if faults == self.plane.faults else RETRIES):
                return

    def _work(self, action: CatchUp) -> None:
        if not self._refused and self._gate.is_idle:
            self.plane = _layer().step(self.plane, action).world
            return
        for small in self._small_steps(action.process):
            if isinstance(small, Send) and not self._passes(small):
                refusal = RefuseWrite(small.process, small.key)
                self._go(refusal, _layer().step(self.plane, refusal))
            else:
                self._go(small, _layer().step(self.plane, small))

    def _small_steps(self, name: ProcessName) -> Iterator[Action]:
        """Yield the small steps by which a process catches up, except for held events."""

        def while_enabled(action: Action) -> Iterator[Action]:
            while _layer().why_not(self.plane, action) is None:
                yield action

        following = follow_etcd(self.plane, self.plane.connections[name])
        with suppress(StopIteration):
            yield next(following)
            while True:
                yield following.send(self.plane)
        for informer in self.plane.streams:
            process, _, stream = informer.rpartition("/")
            while process == name and (change := self.plane.next_change(name, stream)):
                if change.obj.kind in self._gate.held:
                    # the garbage collector has one stream for all kinds, which blocks as a whole
                    break
                yield Receive(informer)
        for _ in free_keys(self.plane.processes[name]):
            yield from islice(while_enabled(Reconcile(name)), 1)
            yield from while_enabled(Send(name))

    def _passes(self, send: Send) -> bool:
        number = ASKING.number(self.plane, send)
        assert number is not None
        if self._random.random() < self._refused:
            return False
        if (send.process, number) in self.plane.server_of(send.process).handling:
            return True
        request = self.plane.processes[send.process].running[number].request
        words = _REQUESTS.get(stored_name(type(request)), "get {}")
        return self._gate.lets_pass(words.format(target_of(request)[0]))

    def _go(self, action: Action, step: Transition[ControlPlane]) -> None:
        if self._refused:
            self._readings, found = _checker().read(self._readings, self.plane, action, step)
            self.broken += [f"{each.invariant.name}: {each.evidence[0]}" for each in found]
        self.plane = step.world


def first_difference(story: Any) -> dict[str, Any]:
    """Return the first round in which the model's snapshot differs, or an empty dict.

    The result has the ``round``, its ``moves``, and the objects that are only in the ``recorded``
    snapshot or only in that of the ``model``.
    """
    return _replay(story, _Cluster(story))


def find_violations_under_failures(story: Any) -> list[str]:
    """Replay the scenario with many failing requests and return the invariant violations.

    The scenario only serves to reach rarely run code. The failures may legitimately lead to another
    snapshot, and the replay ends there.
    """
    cluster = _Cluster(story, FAILURE_RATE)
    _replay(story, cluster)
    return cluster.broken


def run_on_model(plot: ScenarioSpec) -> Iterator[tuple[list[str], list[Any]]]:
    """Run a scenario on the model alone. Yield each round's rejected moves and snapshot."""
    cluster = _Cluster(plot.story(plot.name, "1.34", 1_800_000_000))
    for number in range(plot.rounds):
        refused = list(filter(None, map(cluster.move, plot.moves(cluster.stage, number))))
        cluster.wait(ROUND_SECONDS - 1)
        yield refused, cluster.stage.look()
        cluster.wait(1)


def _replay(story: Any, cluster: _Cluster) -> dict[str, Any]:
    recorded: list[Any] = []
    for number, each in enumerate(story["rounds"]):
        for move in each["moves"]:
            cluster.move(move)
        cluster.wait(ROUND_SECONDS - 1)
        recorded = [recorded[seen] if isinstance(seen, int) else seen for seen in each["seen"]]
        actual = cluster.stage.look()
        if actual != recorded:
            only = {"recorded": _without(recorded, actual), "model": _without(actual, recorded)}
            return {"round": number, "moves": each["moves"], **only}
        cluster.wait(1)
    return {}


def _without(objects: list[Any], others: list[Any]) -> list[Any]:
    left = list(objects)
    for each in others:
        if each in left:
            left.remove(each)
    return left
