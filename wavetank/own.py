"""Public extension API: custom invariants, faults, actions, controllers and models.

Import everything that an extension needs from here; the modules behind it may move::

    from wavetank.own import RaftGroup, always

    @always("raft", source="our operations handbook, page 3")
    def terms_stay_small(group: RaftGroup) -> Iterator[str]:
        '''No member's term exceeds 3.'''
        ...

``examples/`` has one file for each kind of extension. An extension that violates its contract is
rejected when the file is loaded, with one message that gives the file and line.
"""

from __future__ import annotations

from importlib import import_module
from typing import Any

from attrs import evolve as evolve
from attrs import field as field
from attrs import frozen as frozen

from wavetank.contracts.extension_checks import (
    caller_location,
    check_controller,
    check_layer,
    check_rule,
    check_scene_and_invariants,
    exercise_rule,
)
from wavetank.contracts.scheduler_plugins import validate_plugin
from wavetank.defects.bank import register_defect
from wavetank.defects.defect import Defect as Defect
from wavetank.defects.defect import Replacement as Replacement
from wavetank.extensions import invariant_named
from wavetank.invariants.ghosts import ghost as ghost
from wavetank.invariants.invariant import Invariant as Invariant
from wavetank.invariants.invariant import always as always
from wavetank.invariants.invariant import eventually as eventually
from wavetank.invariants.invariant import history as history
from wavetank.invariants.invariant import sometimes as sometimes
from wavetank.invariants.invariant import transition as transition
from wavetank.invariants.own.tracking import track_controller
from wavetank.model.api.account import ServiceAccount as ServiceAccount
from wavetank.model.api.batch import CronJob as CronJob
from wavetank.model.api.batch import Job as Job
from wavetank.model.api.batch import JobSpec as JobSpec
from wavetank.model.api.config import ConfigMap as ConfigMap
from wavetank.model.api.config import Secret as Secret
from wavetank.model.api.coordination import Lease as Lease
from wavetank.model.api.custom import CustomKind as CustomKind
from wavetank.model.api.custom import CustomResource as CustomResource
from wavetank.model.api.daemon_set import DaemonSet as DaemonSet
from wavetank.model.api.daemon_set import DaemonSetSpec as DaemonSetSpec
from wavetank.model.api.ingress import Ingress as Ingress
from wavetank.model.api.kinds import owner_of as owner_of
from wavetank.model.api.meta import Condition as Condition
from wavetank.model.api.meta import ObjectMeta as ObjectMeta
from wavetank.model.api.meta import OwnerReference as OwnerReference
from wavetank.model.api.meta import controller_of as controller_of
from wavetank.model.api.meta import is_deleting as is_deleting
from wavetank.model.api.meta import key_of as key_of
from wavetank.model.api.namespace import Namespace as Namespace
from wavetank.model.api.node import IS_READY as IS_READY
from wavetank.model.api.node import Node as Node
from wavetank.model.api.node import NodeStatus as NodeStatus
from wavetank.model.api.objects import decode_object as decode_object
from wavetank.model.api.objects import encode_object as encode_object
from wavetank.model.api.pod import Container as Container
from wavetank.model.api.pod import Pod as Pod
from wavetank.model.api.pod import PodSpec as PodSpec
from wavetank.model.api.pod import PodStatus as PodStatus
from wavetank.model.api.pod import PodTemplate as PodTemplate
from wavetank.model.api.pod import ResourceRequirements as ResourceRequirements
from wavetank.model.api.pod import pod_template as pod_template
from wavetank.model.api.policy import PodDisruptionBudget as PodDisruptionBudget
from wavetank.model.api.selectors import LabelSelector as LabelSelector
from wavetank.model.api.selectors import matches as matches
from wavetank.model.api.service import EndpointSlice as EndpointSlice
from wavetank.model.api.service import Service as Service
from wavetank.model.api.service import ServicePort as ServicePort
from wavetank.model.api.service import ServiceSpec as ServiceSpec
from wavetank.model.api.stateful_set import StatefulSet as StatefulSet
from wavetank.model.api.stateful_set import StatefulSetSpec as StatefulSetSpec
from wavetank.model.api.storage import PersistentVolumeClaim as PersistentVolumeClaim
from wavetank.model.api.workloads import Deployment as Deployment
from wavetank.model.api.workloads import DeploymentSpec as DeploymentSpec
from wavetank.model.api.workloads import ReplicaSet as ReplicaSet
from wavetank.model.api.workloads import ReplicaSetSpec as ReplicaSetSpec
from wavetank.model.apiserver.requests import Bind as Bind
from wavetank.model.apiserver.requests import Create as Create
from wavetank.model.apiserver.requests import Delete as Delete
from wavetank.model.apiserver.requests import Evict as Evict
from wavetank.model.apiserver.requests import Get as Get
from wavetank.model.apiserver.requests import Request as Request
from wavetank.model.apiserver.requests import Response as Response
from wavetank.model.apiserver.requests import Update as Update
from wavetank.model.apiserver.requests import UpdateStatus as UpdateStatus
from wavetank.model.client.asks import Look as Look
from wavetank.model.client.asks import Recall as Recall
from wavetank.model.client.asks import Reconciled as Reconciled
from wavetank.model.client.asks import Reconciling as Reconciling
from wavetank.model.client.asks import Remember as Remember
from wavetank.model.client.asks import try_again as try_again
from wavetank.model.client.controller import Controller as Controller
from wavetank.model.client.controller import WatchEvent as WatchEvent
from wavetank.model.client.controller import controller as controller
from wavetank.model.client.view import View as View
from wavetank.model.cluster.cluster import ControlPlane as ControlPlane
from wavetank.model.cluster.config import KubeConfig as KubeConfig
from wavetank.model.etcd.cluster import EtcdConfig as EtcdConfig
from wavetank.model.etcd.cluster import EtcdWorld as EtcdWorld
from wavetank.model.faults import Faults as Faults
from wavetank.model.faults import fault_rule as fault_rule
from wavetank.model.frozen_map import FrozenMap as FrozenMap
from wavetank.model.raft.group.group import RaftConfig as RaftConfig
from wavetank.model.raft.group.group import RaftGroup as RaftGroup
from wavetank.model.raft.group.group import founding_disk as founding_disk
from wavetank.model.raft.group.observed import BecameLeader as BecameLeader
from wavetank.model.raft.node import Role as Role
from wavetank.model.renaming import Symmetry as Symmetry
from wavetank.model.scheduler.config import ProfileConfig as ProfileConfig
from wavetank.model.scheduler.config import SchedulerConfig as SchedulerConfig
from wavetank.model.scheduler.plugin import Plugin as Plugin
from wavetank.model.scheduler.plugin import Wait as Wait
from wavetank.model.scheduler.refusal import Refusal as Refusal
from wavetank.model.scheduler.scheduler import scheduler
from wavetank.model.scheduler.snapshot import NodeInfo as NodeInfo
from wavetank.model.scheduler.snapshot import Snapshot as Snapshot
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action as Action
from wavetank.model.world import Component as Component
from wavetank.model.world import Layer as Layer
from wavetank.model.world import Observation as Observation
from wavetank.model.world import Row as Row
from wavetank.model.world import Rule as Rule
from wavetank.model.world import Schedule as Schedule
from wavetank.model.world import Steps as Steps
from wavetank.model.world import Transition as Transition
from wavetank.model.worlds.full_world import FullConfig as FullConfig
from wavetank.model.worlds.full_world import FullWorld as FullWorld
from wavetank.support.discovery import invariant_modules
from wavetank.support.errors import BadInput
from wavetank.views.scene import Arrow as Arrow
from wavetank.views.scene import Card as Card
from wavetank.views.scene import Fact as Fact
from wavetank.views.scene import Fate as Fate
from wavetank.views.scene import Lane as Lane
from wavetank.views.scene import Scene as Scene
from wavetank.views.scene import Standing as Standing
from wavetank.worlds import (
    World,
    layer_named,
    register_controller,
    register_rule,
    register_world,
    world_names,
)

STOCK_CHECKS = invariant_modules("wavetank.invariants.own")
"""Modules with the invariants for any custom controller; loaded when the first one is added."""


def add_rule(world: str, rule: Row[Any]) -> None:
    """Add a kind of action, such as a custom fault, to the model named ``world``."""
    place = caller_location()
    check_rule(world, rule, place)
    register_rule(world, rule, place)
    exercise_rule(layer_named(world), rule, place)


def add_controller(
    controller: Controller, *, periodic: bool = False, singleton: bool = False
) -> None:
    """Run a custom controller in every model that runs controllers.

    The built-in controller invariants apply to it: it converges, misses no change, is idempotent,
    leaks no objects, and deletes only objects that it owns.

    - ``periodic``: it is meant to write at least once a minute forever, for example a heartbeat.
    - ``singleton``: users never create a second object of its kind.
    """
    place = caller_location()
    check_controller(controller, place)
    try:
        register_controller(controller, place)
    except ValueError as error:
        raise BadInput(f"{place}: {error}") from None
    for module in STOCK_CHECKS:
        import_module(module)
    track_controller(controller, periodic=periodic, singleton=singleton)
    for name in world_names():
        layer_named(name)


def add_plugin(plugin: Plugin) -> None:
    """Add a custom plugin to every scheduler. A profile can list it in ``disabled``."""
    place = caller_location()
    built = scheduler(plugins=(validate_plugin(plugin, place),))
    try:
        register_controller(
            evolve(built, name=ProcessName(f"scheduler plugin {plugin.name}")), place
        )
    except ValueError as error:
        raise BadInput(f"{place}: {error}") from None


def add_defect(defect: Defect) -> None:
    """Add a custom defect to the bug catalogue, to hunt, replay and benchmark by its id.

    It may replace functions of the model or of your own modules. Without a ``config``, it is hunted
    in all variants of its model.
    """
    place = caller_location()
    try:
        if not isinstance(defect, Defect):
            raise ValueError(f"expected a Defect, found {type(defect).__name__}")
        layer = layer_named(defect.layer)
        if defect.config is not None and not isinstance(defect.config, layer.config):
            raise ValueError(f"config: expected a {layer.config.__name__}, or None")
        for name in defect.breaks:
            invariant_named(layer, name)
        register_defect(defect, place)
    except (ValueError, BadInput) as error:
        raise BadInput(f"{place}: {error}") from None


def add_world(
    layer: Layer[Any], *, scene: str | Scene = "", invariants: tuple[str, ...] = ()
) -> None:
    """Register a custom model, to hunt, replay and show under the name ``layer.name``.

    - ``scene``: how states are displayed, or a module that defines ``SCENE``. By default, each
      field of the state is one line.
    - ``invariants``: modules that declare its invariants. Those in the calling file need not be
      listed.
    """
    place = caller_location()
    check_layer(layer, place)
    check_scene_and_invariants(scene, invariants, place)
    try:
        register_world(World(layer.name, lambda _: layer, invariants, scene), place)
    except ValueError as error:
        raise BadInput(f"{place}: {error}") from None
    for rule in layer.rules:
        check_rule(layer.name, rule, place)
        exercise_rule(layer, rule, place)
