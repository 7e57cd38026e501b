"""Bring your own: a custom kind and a controller that is one function."""

from __future__ import annotations

from wavetank.model.api.config import ConfigMap
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.apiserver.requests import Create
from wavetank.model.assembled.kube import kube_model
from wavetank.model.client.controller import controller
from wavetank.model.client.effects import Reconciling
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.users import Apply, DeleteObject
from wavetank.model.controllers.garbage_collector import GARBAGE_COLLECTOR
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Uid

SITE = CustomResource("Website", ObjectMeta("docs"), FrozenMap({"title": "Tides"}))


def reconcile(view: View, key: str) -> Reconciling:
    """A Website has a ConfigMap of its name with its title."""
    site = view.get("Website", key)
    if site is None or view.get(ConfigMap, key) is not None:
        return
    owner = OwnerReference("Website", site.metadata.name, site.metadata.uid)
    metadata = ObjectMeta(site.metadata.name, owner_references=(owner,))
    yield Create(ConfigMap(metadata, FrozenMap({"title": site.spec["title"]})))


MODEL = kube_model(
    (controller("website-controller", "Website", reconcile, owns=("ConfigMap",)),), stock=()
)


def run_recovery_rounds(state, rounds=2):
    for _ in range(rounds):
        for action in MODEL.recovery(state):
            if MODEL.why_not(state, action) is None:
                state = MODEL.step(state, action).state
    return state


def test_custom_controller_reconciles_its_resource() -> None:
    state = run_recovery_rounds(MODEL.start(KubeConfig(objects=(SITE,))))
    assert state.object("ConfigMap", "default/docs").data["title"] == "Tides"


def test_users_can_apply_and_delete_custom_resources() -> None:
    state = MODEL.start(KubeConfig(objects=(), edits=(SITE,)))
    state = MODEL.step(state, Apply("Website default/docs")).state
    state = MODEL.step(state, DeleteObject("Website default/docs")).state
    assert state.object("Website", "default/docs") is None


def test_deleted_owned_object_is_recreated() -> None:
    state = run_recovery_rounds(
        MODEL.start(KubeConfig(objects=(SITE, ConfigMap(ObjectMeta("other")))))
    )
    config_map = state.object("ConfigMap", "default/docs")
    state = MODEL.start(KubeConfig(objects=(SITE,), edits=(ConfigMap(ObjectMeta("docs")),)))
    state = run_recovery_rounds(state)
    state = MODEL.step(state, DeleteObject("ConfigMap default/docs")).state
    assert state.object("ConfigMap", "default/docs") is None
    assert run_recovery_rounds(state).object("ConfigMap", "default/docs").data == config_map.data


def never_converging_reconcile(view: View, key: str) -> Reconciling:
    """Never content with what it has made."""
    yield from (view.delete(config_map) for config_map in view.list(ConfigMap))
    owner = OwnerReference("Website", "docs", Uid("gone"))
    yield Create(ConfigMap(ObjectMeta(owner_references=(owner,), generate_name="docs-")))


def test_livelocked_run_has_a_repeating_shape() -> None:
    model = kube_model(
        (controller("restless", "Website", never_converging_reconcile, owns=("ConfigMap",)),), ()
    )
    state = model.start(KubeConfig(objects=(SITE,)))
    names, shapes = [], []
    for _ in range(4):
        for action in model.recovery(state):
            if model.why_not(state, action) is None:
                state = model.step(state, action).state
        names.append(tuple(each.metadata.name for each in state.objects("ConfigMap")))
        shapes.append(model.shape(state))
    assert len(set(names)) == 4
    assert len(set(shapes)) < 4


def test_owned_objects_are_deleted_with_their_owner() -> None:
    websites = controller("website-controller", "Website", reconcile, owns=("ConfigMap",))
    model = kube_model((websites,), stock=(GARBAGE_COLLECTOR,))

    def at_rest(state: ControlPlane) -> ControlPlane:
        for _ in range(2):
            for action in model.recovery(state):
                if model.why_not(state, action) is None:
                    state = model.step(state, action).state
        return state

    state = at_rest(model.start(KubeConfig(objects=(SITE,))))
    assert state.object("ConfigMap", "default/docs") is not None
    state = model.step(state, DeleteObject("Website default/docs")).state
    assert at_rest(state).object("ConfigMap", "default/docs") is None
