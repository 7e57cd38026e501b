"""What a resize may change in a pod, and what the pod holds while the resize is pending."""

import pytest
from attrs import evolve

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.resizes import spec_with_max_resources
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.pod_requests import effective_requests
from wavetank.model.api.quota import LimitRange
from wavetank.model.api.resize_resources import allocated_spec, effective_resource_spec
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import Apply
from wavetank.model.frozen_map import FrozenMap

SMALL = ResourceRequirements(FrozenMap({"cpu": 100}))
SPEC = PodSpec(
    (Container("web", "web:1", resources=SMALL), Container("log", "log:1")), node_name="n1"
)
DEFAULTS = {"limits": [{"type": "Container", "defaultRequest": {"cpu": "20m"}}]}
LIMITS = LimitRange(ObjectMeta("limits"), UntypedStruct(freeze(DEFAULTS)))
HUGE = {"requests": {"memory": "900Gi"}}


def resize(body, spec=SPEC, *, has_limit_range=False):
    """Return the run in which a running pod is resized, up to the end of the recovery phase."""
    config = KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(Pod(ObjectMeta("a"), spec),),
        edits=(LIMITS,) if has_limit_range else (),
        patches=(ObjectPatch("Pod", "*", {"spec": body}, "strategic", "resize"),),
        warm_up=3,
    )
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE)))
    run.follow((Apply("LimitRange default/limits"), CatchUp("kubectl")))
    run.step(next(each for each in KUBE.enabled(run.state) if isinstance(each, PatchObject)))
    if not run.findings:
        run.settle()
    return run


def pod_of(run):
    assert not run.findings
    return run.recovery.state.object("Pod", "default/a")


def resize_sidecar():
    sidecar = Container("proxy", "proxy:1", resources=SMALL, restart_policy="Always")
    body = {"initContainers": [{"name": "proxy", "resources": {"requests": {"cpu": "200m"}}}]}
    return resize(body, evolve(SPEC, init_containers=(sidecar,)), has_limit_range=True)


def test_a_limit_range_may_add_defaults_to_containers_that_the_resize_does_not_name():
    assert [each.requests["cpu"] for each in pod_of(resize_sidecar()).spec.containers] == [100, 20]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (" if name not in present", " if not prefix or name not in present"),
        ("present.update(missing)", "present.update(missing).set('memory', 1)"),
    ],
    ids=["overwrites a request", "adds a request without a default"],
)
def test_a_limit_range_excuses_no_other_change(old, new):
    with apply_edits(
        [
            SourceEdit(
                "wavetank.model.apiserver.admission.limit_ranger",
                "_default_container_resources",
                old,
                new,
            )
        ]
    ):
        findings = resize_sidecar().findings
    assert any("spec.containers changed" in each.evidence[0] for each in findings)


@pytest.mark.parametrize(
    "body",
    [
        {"containers": [{"name": "web", "resources": HUGE}]},
        {"containers": [{"name": "log", "resources": HUGE}]},
        {"resources": HUGE},
    ],
    ids=["beside another request", "as the first request", "at the pod level"],
)
def test_a_request_that_an_infeasible_resize_adds_is_not_held(body):
    pod = pod_of(resize(body))
    assert "memory" in effective_requests(pod.spec)
    for spec in (allocated_spec(pod), effective_resource_spec(pod), spec_with_max_resources(pod)):
        assert "memory" not in effective_requests(spec)
        assert effective_requests(spec)["cpu"] == 100


@pytest.mark.slow
def test_kubelet_rejecting_a_pod_for_an_infeasible_resize_is_detected():
    def reboot():
        resized = resize({"containers": [{"name": "log", "resources": HUGE}]})
        run = Run(KUBE, resized.config, resized.checker)
        run.follow((*resized.actions, *resized.recovery.actions))
        return run.step(CrashNode("n1")) or run.settle()

    assert not reboot()
    fault = (
        "_spec_with_max_resources",
        "with_desired or ACTUAL not in rest",
        "with_desired or not held",
    )
    with apply_edits([SourceEdit("wavetank.model.api.resize_resources", *fault)]):
        assert "OutOfmemory" in reboot()[0].evidence[0]
