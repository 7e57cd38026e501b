"""A recorded story, lived through by the model: is each picture the same?"""

from __future__ import annotations

import json
from functools import cache
from random import Random
from typing import Any

from wavetank.conform.cluster.pictures import ROUND
from wavetank.conform.cluster.stage import Stage
from wavetank.extensions import invariant_named
from wavetank.invariants.checker import Checker
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Service, ServiceSpec
from wavetank.model.api.storage import StorageClass
from wavetank.model.api.times import format_time
from wavetank.model.api.wire import Rest, thaw
from wavetank.model.cluster.clients import Call, Responded
from wavetank.model.cluster.clock import PassTime, due_in
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.cluster.work import CatchUp, Send
from wavetank.model.controllers.node_lifecycle import NODE_LIFECYCLE
from wavetank.model.controllers.pod_garbage import POD_GARBAGE_COLLECTOR
from wavetank.model.controllers.service_accounts import SERVICE_ACCOUNTS
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.config import SchedulerConfig
from wavetank.model.world import Action, Layer, Transition
from wavetank.model.worlds.served import FOR_CLIENTS, served_layer

FLAGS = FrozenMap({"max-endpoints-per-slice": 3})
"""Of kube-controller-manager, on both sides."""

_OFF = (NODE_LIFECYCLE, POD_GARBAGE_COLLECTOR, SERVICE_ACCOUNTS)
PLAYING = tuple(each for each in FOR_CLIENTS if each not in _OFF)
"""Not those that look at all nodes at once, for stories share a real cluster; nor accounts."""

_STAYS_NEAR = Service(
    ObjectMeta("near"), ServiceSpec(rest=Rest({"trafficDistribution": "PreferClose"}))
)
"""Endpoints tell their zones in worlds where there can be such a Service."""

REFUSED = 0.3
"""The share of requests that fail, where any do."""

ABOUT_FAILURES = ("who_was_refused_tries_again", "pods_are_made_slowly_at_first")
"""Invariants that hold without kubelets, too."""

TURNS = 60
"""After so many turns of all controllers within a second, time goes on."""


@cache
def _layer() -> Layer[ControlPlane]:
    return served_layer(stock=PLAYING)


@cache
def _checker() -> Checker[ControlPlane]:
    return Checker.of(_layer(), [invariant_named(_layer(), name) for name in ABOUT_FAILURES])


class _Cluster:
    """A control plane without kubelets, in which all controllers catch up after each write.

    ``refused``: the share of their requests that fail. ``broken``: what invariants say of that.
    """

    def __init__(self, begins: int, release: str, refused: float) -> None:
        config = KubeConfig(
            nodes=(),
            objects=(StorageClass(ObjectMeta("unused", ""), "example.com/disks"),),
            edits=(_STAYS_NEAR,),
            controllers=(*(each.name for each in PLAYING), CLIENTS),
            schedulers=(SchedulerConfig(),),
            watch_window=10_000,
            flags=FLAGS,
            faults=FrozenMap({"refuse write": 1_000_000}),
            begins=format_time(begins),
            release=release,
        )
        self.plane = _layer().start(config)
        self.broken: list[str] = []
        self._refused, self._random = refused, Random(begins)
        self._readings = _checker().start(self.plane)[0]

    def send(self, method: str, path: str, body: Any, type: str) -> tuple[int, Any]:
        text = "" if body is None else json.dumps(body)
        step = _layer().step(self.plane, Call("story", method, path, content_type=type, body=text))
        self.plane = step.world
        if method != "GET":
            self._catch_up()
        response = next(each.response for each in step.observed if isinstance(each, Responded))
        return response.code, thaw(response.body)

    def wait(self, seconds: int) -> None:
        while seconds:
            passing = min((seconds, *due_in(self.plane)))
            self.plane = _layer().step(self.plane, PassTime(passing)).world
            seconds -= passing
            self._catch_up()

    def _catch_up(self) -> None:
        for _ in range(TURNS):
            before = self.plane.store.revision, self.plane.faults
            for action in map(CatchUp, self.plane.names):
                if _layer().why_not(self.plane, action) is None:
                    self._work(action)
            if before == (self.plane.store.revision, self.plane.faults):
                return

    def _work(self, action: CatchUp) -> None:
        if not self._refused:
            self.plane = _layer().step(self.plane, action).world
            return
        for small, step in _layer().transitions(self.plane, action):
            if isinstance(small, Send) and self._random.random() < self._refused:
                refusal = RefuseWrite(small.process, small.key)
                self._go(refusal, _layer().step(self.plane, refusal))
                return
            self._go(small, step)

    def _go(self, action: Action, step: Transition[ControlPlane]) -> None:
        self._readings, found = _checker().read(self._readings, self.plane, action, step)
        self.broken += [f"{each.invariant.name}: {each.evidence[0]}" for each in found]
        self.plane = step.world


def first_difference(story: Any) -> dict[str, Any]:
    """The first ``round`` after which the model shows something else, its ``moves``, and the
    objects that only the ``recorded`` picture has and only the ``model``'s; empty if none does."""
    return _lived(story, _Cluster(story["begins"], story["release"], 0))


def broken_by_refusals(story: Any) -> list[str]:
    """What the invariants about failures say when many requests of the controllers fail.

    The story serves as a way to rare code. Where the other order of things leads to another
    picture, which it may, it ends.
    """
    cluster = _Cluster(story["begins"], story["release"], REFUSED)
    _lived(story, cluster)
    return cluster.broken


def _lived(story: Any, cluster: _Cluster) -> dict[str, Any]:
    stage = Stage(cluster.send, story["name"], story["kinds"], story["begins"])
    recorded: list[Any] = []
    for number, each in enumerate(story["rounds"]):
        for move in each["moves"]:
            stage.move(*move)
        cluster.wait(ROUND - 1)
        recorded = [recorded[seen] if isinstance(seen, int) else seen for seen in each["seen"]]
        ours = stage.look()
        if ours != recorded:
            only = {"recorded": _without(recorded, ours), "model": _without(ours, recorded)}
            return {"round": number, "moves": each["moves"], **only}
        cluster.wait(1)
    return {}


def _without(objects: list[Any], others: list[Any]) -> list[Any]:
    left = list(objects)
    for each in others:
        if each in left:
            left.remove(each)
    return left
