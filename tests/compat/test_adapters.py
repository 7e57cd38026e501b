"""Functions and attributes of release c07ea808 whose successors take or return something else."""

from importlib import import_module
from operator import attrgetter

import pytest
from attrs import evolve

from wavetank.cli import COMMANDS
from wavetank.core.extensions import invariants_for
from wavetank.invariants.dispatch import Dispatcher
from wavetank.invariants.invariant import Kind
from wavetank.invariants.step_diff import ComponentViews, StepDiff
from wavetank.manifests.inventory.admission import AdmissionPolicy
from wavetank.manifests.inventory.pod_index import PodIndex
from wavetank.manifests.read import read_manifests_text
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.scheduler.config import SchedulerConfig
from wavetank.model.stated_fields import setting_fields
from wavetank.search.generation.draft import build_manifest, manifest_to_object
from wavetank.search.hunts.request import HuntRequest

NODE = example_node("n1", "zone-a")

POLICIES = """
apiVersion: v1
kind: LimitRange
metadata: {name: limits}
spec: {limits: [{type: Container, defaultRequest: {cpu: 100m}}]}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: quota}
spec: {hard: {pods: "1"}}
"""


def pod(name, cpu="1", **spec):
    container = {"name": "c", "image": "c", "resources": {"requests": {"cpu": cpu}}}
    return manifest_to_object(build_manifest("Pod", name, spec={"containers": [container], **spec}))


def old(module, name):
    with pytest.deprecated_call():
        return getattr(import_module(f"wavetank.invariants.kube.{module}"), name)


def test_price_takes_the_nodes_and_the_placed_pods():
    price, nodes = old("preemption", "price"), {"n1": NODE}
    placed = [(pod("low", priority=1), "n1"), (pod("mid", priority=5), "n1")]
    assert price(pod("new", priority=9), NODE, nodes, placed, ())[:4] == (0, 1, 2**31 + 1, 1)
    assert price(pod("new", "2", priority=3), NODE, nodes, placed, ()) is None


def test_the_attach_limit_takes_a_lookup_function():
    def mounting(claim, **spec):
        volume = {"name": "v", "persistentVolumeClaim": {"claimName": claim}}
        return pod(claim, volumes=[volume], **spec)

    drivers = [{"name": "disk", "nodeID": "n1", "allocatable": {"count": 1}}]
    objects = {
        ("CSINode", "n1"): build_manifest("CSINode", "n1", spec={"drivers": drivers}),
        ("StorageClass", "fast"): build_manifest("StorageClass", "fast", provisioner="disk"),
    }
    for name in "ab":
        claim = build_manifest("PersistentVolumeClaim", name, spec={"storageClassName": "fast"})
        objects["PersistentVolumeClaim", f"default/{name}"] = claim

    def get(*key):
        return manifest_to_object(objects[key]) if key in objects else None

    over_limit = old("claims", "_over_limit")
    assert over_limit(get, mounting("a"), NODE, [mounting("b", nodeName="n1")]) == "disk"
    assert over_limit(get, mounting("a"), NODE, [mounting("b", nodeName="n2")]) == ""


def test_limit_range_defaults_and_quota_excess_are_still_attributes():
    admission = AdmissionPolicy(read_manifests_text([("policies.yaml", POLICIES)]))
    with pytest.deprecated_call():
        assert admission.defaults == {"default": [{"cpu": 100}]}
    index = PodIndex(SchedulerConfig(), {}, {}, admission)
    index.creator.quotas.charge([pod(name) for name in "abc"])
    with pytest.deprecated_call():
        assert [each[1:] for each in index.excess["default"]] == [("pods", 2)]


def test_a_branch_needs_no_spare_index():
    views = ((1, attrgetter("metadata")), (2, attrgetter("spec")), (3, attrgetter("status")))
    branch = ComponentViews(lambda state: state, 0, views)
    first = StepDiff([branch], None, [None] * 4, NODE)
    assert first.now == [NODE, NODE.metadata, NODE.spec, NODE.status]
    renamed = evolve(NODE, metadata=evolve(NODE.metadata, name="n2"))
    assert StepDiff([branch], NODE, first.now, renamed).changed == 0b0011


def test_the_dispatcher_lists_all_coverage_targets():
    request = HuntRequest.of(model="raft")
    targets = {each for each in invariants_for(request.layer) if each.kind is Kind.SOMETIMES}
    parts = {part.name: part.of for part in request.layer.components}
    sought = Dispatcher(parts, tuple(targets)).sought
    assert {each for group in sought(-1) for each in (*group.whole, *group.each)} == targets
    assert targets and sought(0) == ()


def test_quota_excess_is_still_an_argument():
    admission = AdmissionPolicy(read_manifests_text([("policies.yaml", POLICIES)]))
    excess = {"shop": [(None, "pods", 1)]}
    required = SchedulerConfig(), {}, {}, admission
    for index in PodIndex(*required, excess=excess), PodIndex(*required, *[{}] * 13, excess):
        with pytest.deprecated_call():
            assert index.excess == {"default": [], **excess}


def test_the_fields_of_a_configuration_subclass_keep_their_positions():
    positional = [each for each in setting_fields(KubeConfig) if not each.kw_only]
    released = [each.default for each in positional[:29] if each.name != "warm_up"]
    assert NetworkConfig(*released, 7) == NetworkConfig(warm_up=7)


def test_a_command_unpacks_into_its_module_and_help():
    module, text = COMMANDS["models"]
    assert (module, text) == ("lists", COMMANDS["models"].help)
