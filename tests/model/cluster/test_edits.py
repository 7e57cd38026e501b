"""Configured patches, deletions and applies reach any object through the API server."""

import json
from operator import attrgetter

import pytest
from attrs import evolve

from tests.model.assembled.contract.test_contract import all_actions_of
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.core.variants.restrictions import Restrictions
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import DeploymentStrategy
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.full import FULL
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.edit_operations import DeleteMatching, PatchObject
from wavetank.model.cluster.edits import ObjectDeletion, ObjectPatch
from wavetank.model.cluster.process_actions import Send
from wavetank.model.cluster.users import Apply
from wavetank.model.digest import digest
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.generation.clusters import build_cluster

POD, REPLICA_SET = "default/web-1-1", "default/web-1"
GATES = FrozenMap({"schedulingGates": (FrozenMap({"name": "example.com/wait"}),)})
GATED = Pod(ObjectMeta("gated"), PodSpec((Container("app", "app:1"),), rest=GATES))
BUDGET = PodDisruptionBudget(
    ObjectMeta("web"),
    PodDisruptionBudgetSpec(selector=LabelSelector(FrozenMap({"app": "web"})), min_available=1),
)
CONFIG = KubeConfig(
    nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(1), GATED, BUDGET), warm_up=4
)


@pytest.fixture(scope="module")
def running():
    return KUBE.start(CONFIG)


def with_config(plane, **fields):
    return evolve(plane, config=evolve(plane.config, **fields))


def apply_patch(plane, kind, key, body, *options):
    """Return the state after one patch, and the API server's response."""
    plane = with_config(plane, patches=(ObjectPatch(kind, key[:-1] + "*", body, *options),))
    moved = KUBE.step(plane, PatchObject(0, key))
    return moved.state, next(e.response for e in moved.observed if isinstance(e, Answered))


IMAGE = {"spec": {"containers": [{"name": "web", "image": "web:2"}]}}
TOLERATE = [{"op": "add", "path": "/spec/tolerations/-", "value": {"operator": "Exists"}}]
TAINT = {"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}], "unschedulable": True}}
EDITS = {
    "label": ("Pod", POD, {"metadata": {"labels": {"app": None}}}, (), "metadata.labels"),
    "owner": ("Pod", POD, {"metadata": {"ownerReferences": None}}, (), "metadata.owner_references"),
    "finalizer": ("Pod", POD, {"metadata": {"finalizers": ["a.io/b"]}}, (), "metadata.finalizers"),
    "image": ("Pod", POD, IMAGE, ("strategic",), "spec.containers"),
    "applied image": ("Pod", POD, IMAGE, ("apply",), "spec.containers"),
    "toleration": ("Pod", POD, TOLERATE, ("json",), "spec.tolerations"),
    "deadline": ("Pod", POD, {"spec": {"activeDeadlineSeconds": 5}}, (), "spec"),
    "gate": ("Pod", "default/gated", {"spec": {"schedulingGates": None}}, (), "spec"),
    "status": ("Pod", POD, {"status": {"phase": "Failed"}}, ("merge", "status"), "status.phase"),
    "taint": ("Node", "n1", TAINT, (), "spec.taints"),
    "node label": ("Node", "n1", {"metadata": {"labels": {"a": "b"}}}, (), "metadata.labels"),
    "replicas": ("ReplicaSet", REPLICA_SET, {"spec": {"replicas": 3}}, (), "spec.replicas"),
    **{
        f"scale by {how}": (
            *("Deployment", "default/web", {"spec": {"replicas": 0}}),
            *((how, "scale"), "spec.replicas"),
        )
        for how in ("merge", "apply")
    },
}


@pytest.mark.parametrize(("kind", "key", "body", "options", "path"), EDITS.values(), ids=EDITS)
def test_a_patch_changes_its_field_and_no_other_part(running, kind, key, body, options, path):
    plane, response = apply_patch(running, kind, key, body, *options)
    assert response.ok, response.message
    before, after = running.object(kind, key), plane.object(kind, key)
    assert attrgetter(path)(after) != attrgetter(path)(before)
    for other in {"spec", "status"} - {path.partition(".")[0]}:
        assert getattr(after, other) == getattr(before, other)
    assert digest(plane) != digest(running)


@pytest.mark.parametrize(
    ("body", "options", "code"),
    [
        ({"spec": {"nodeName": "n2"}}, (), 422),
        ({"spec": {"containers": 3}}, (), 422),
        ({"metadata": {"resourceVersion": "1"}}, (), 409),
        ({"metadata": {"name": "other"}}, (), 400),
        ([{"op": "remove", "path": "/spec/affinity"}], ("json",), 422),
        ({"spec": {"replicas": 1}}, ("merge", "scale"), 404),
    ],
)
def test_the_api_server_rejects_an_invalid_patch(running, body, options, code):
    plane, response = apply_patch(running, "Pod", POD, body, *options)
    assert (response.code, plane.store) == (code, running.store)


def test_an_owner_reference_gets_the_uid_of_its_owner(running):
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-1"}
    plane, _ = apply_patch(
        running, "Pod", "default/gated", {"metadata": {"ownerReferences": [owner]}}
    )
    (reference,) = plane.object("Pod", "default/gated").metadata.owner_references
    assert reference.uid == plane.object("ReplicaSet", REPLICA_SET).metadata.uid


def test_removing_the_last_finalizer_removes_a_deleted_object(running):
    plane, _ = apply_patch(running, "Pod", POD, {"metadata": {"finalizers": ["a.io/b"]}})
    plane = with_config(plane, deletions=(ObjectDeletion("Pod", "default/web-*", grace=0),))
    plane = KUBE.step(plane, DeleteMatching(0, POD)).state
    assert plane.object("Pod", POD) is not None
    assert KUBE.why_not(plane, DeleteMatching(0, POD)) is not None
    plane, _ = apply_patch(plane, "Pod", POD, {"metadata": {"finalizers": None}})
    assert plane.object("Pod", POD) is None


EDITED = {
    "patches": (ObjectPatch("Pod", "default/*", {"metadata": {"labels": {"app": None}}}),),
    "deletions": (
        ObjectDeletion("ReplicaSet", "default/*", "Orphan"),
        ObjectDeletion("Pod", "default/web-*", evict=True),
    ),
}


def test_edits_are_enabled_only_for_matching_objects_they_change(running):
    plane = with_config(running, **EDITED)
    rules = [rule for rule in KUBE.rules if rule.action in (PatchObject, DeleteMatching)]
    enabled = [action for rule in rules for action in rule.enabled(plane)]
    assert [action.sentence() for action in enabled] == [
        f"a user patches Pod {POD}: removes metadata.labels.app",
        f"a user deletes ReplicaSet {REPLICA_SET} with propagationPolicy=Orphan",
        f"a user evicts pod {POD}",
    ]
    assert enabled == [
        a for r in rules for a in all_actions_of(r, plane) if not r.why_not(plane, a)
    ]
    assert not any(rule.allowed(running) for rule in rules)
    only = Restrictions(user_operations=["patch"]).apply(KUBE, plane.config)
    assert [rule.allowed(evolve(plane, config=only)) for rule in rules] == [True, False]


def test_deletions_use_their_policy_and_evictions_their_budget(running):
    plane = with_config(running, **EDITED)
    assert KUBE.step(plane, DeleteMatching(1, POD)).state.store == plane.store
    plane = KUBE.step(plane, DeleteMatching(0, REPLICA_SET)).state
    assert plane.object("ReplicaSet", REPLICA_SET).metadata.finalizers == ("orphan",)


def test_edits_survive_the_trace_codec():
    config = evolve(CONFIG, apply_with="apply", **EDITED)
    config = evolve(config, patches=(*config.patches, ObjectPatch("Pod", POD, TOLERATE, "json")))
    read = from_json_data(KubeConfig, json.loads(json.dumps(to_json_data(config))), "trace", "$")
    assert (read.patches, read.deletions) == (config.patches, config.deletions)
    assert read.apply_with == "apply"


def test_a_patch_goes_through_replicated_etcd():
    patch = ObjectPatch("Node", "*", TAINT)
    state = FULL.start(
        FullConfig(KubeConfig(CONFIG.nodes, objects=(), patches=(patch,), warm_up=1))
    )
    state = run_fair_round(FULL, FULL.step(state, PatchObject(0, "n1")).state)
    assert state.plane.object("Node", "n1").spec.unschedulable


@pytest.mark.parametrize("how", ["merge", "strategic", "apply"])
def test_applying_the_first_manifest_undoes_an_edit(how):
    first = web_deployment(1)
    template = first.spec.template
    spec = evolve(
        template.spec,
        node_selector=FrozenMap({"pool": "web"}),
        containers=(*template.spec.containers, Container("log", "log:1")),
    )
    second = evolve(first, spec=evolve(first.spec, template=evolve(template, spec=spec)))
    first = evolve(first, spec=evolve(first.spec, strategy=DeploymentStrategy("Recreate")))
    label = ObjectPatch("Deployment", "*", {"metadata": {"labels": {"team": "a"}}})
    config = KubeConfig((), objects=(first,), edits=(second,), apply_with=how, patches=(label,))
    plane = start = KUBE.start(config)
    assert KUBE.why_not(plane, Apply("Deployment default/web")) is not None
    for action in (PatchObject(0, "default/web"), Apply("Deployment default/web#2")):
        plane = KUBE.step(plane, action).state
    edited = plane.object("Deployment", "default/web").spec.template.spec
    assert (edited.node_selector, len(edited.containers)) == (spec.node_selector, 2)
    plane = KUBE.step(plane, Apply("Deployment default/web")).state
    restored = plane.object("Deployment", "default/web")
    assert restored.spec == start.object("Deployment", "default/web").spec
    assert restored.metadata.labels["team"] == "a"


@pytest.mark.parametrize("how", ["merge", "strategic", "apply"])
def test_an_apply_creates_a_missing_object(how):
    plane = KUBE.start(KubeConfig((), objects=(), edits=(GATED,), apply_with=how))
    plane = KUBE.step(plane, Apply("Pod default/gated")).state
    assert plane.object("Pod", "default/gated").spec.containers[0].image == "app:1"
    assert KUBE.why_not(plane, Apply("Pod default/gated")) is not None


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: ObjectPatch("Pod", "*-1", {}), "prefix followed by"),
        (lambda: ObjectPatch("Pod", "*", {}, "json"), "list of operations"),
        (lambda: ObjectPatch("Pod", "*", {"a": 0.5}), "whole numbers"),
        (lambda: ObjectDeletion("Node", "*", evict=True), "expected kind Pod"),
        (lambda: KubeConfig(apply_with="json"), "expected one of 'update'"),
    ],
)
def test_a_malformed_edit_is_refused(make, message):
    with pytest.raises(ValueError, match=message):
        make()


@pytest.mark.parametrize("how", ["update", "merge", "apply"])
def test_field_explicitly_set_to_zero_can_be_changed(how):
    recipe = {"subject": "stateful_set", "plane.applyWith": how}
    config = build_cluster(recipe).config
    old = next(each for each in config.objects if each.kind == "StatefulSet")
    zero = evolve(old.spec, min_ready_seconds=0, rest=FrozenMap({"minReadySeconds": 0}))
    ten = evolve(old.spec, min_ready_seconds=10, rest=FrozenMap())
    plane = KUBE.start(
        evolve(config, objects=(evolve(old, spec=zero),), edits=(evolve(old, spec=ten),))
    )
    plane = KUBE.step(plane, Apply("StatefulSet default/web#2")).state
    while plane.processes[KUBECTL].running:
        plane = KUBE.step(plane, Send(KUBECTL)).state
    spec = plane.object("StatefulSet", "default/web").spec
    assert (spec.min_ready_seconds, spec.rest) == (10, FrozenMap())
