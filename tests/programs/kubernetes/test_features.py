"""Feature gates and other differences between the model and a release. No binaries are needed."""

from pathlib import Path

import pytest
from attrs import evolve

from wavetank.core.models import model_named
from wavetank.model.api.feature_gates import FEATURE_GATES
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.controllers.job.pod_counts import JOB_TRACKING_FINALIZER
from wavetank.programs.kubernetes.cluster import config_for_release, config_with_real_components
from wavetank.programs.kubernetes.component import LacksFeature
from wavetank.programs.kubernetes.features import FEATURES, gates_to_enable, missing_features
from wavetank.programs.kubernetes.invariants import real_component_checker
from wavetank.programs.kubernetes.programs import command_for
from wavetank.programs.kubernetes.releases import KubernetesRelease
from wavetank.programs.kubernetes.run import RealRun
from wavetank.search.generation.clusters import build_cluster

JOBS = "job-controller"


def cluster_config(subject, *components):
    return config_with_real_components(build_cluster({"subject": subject}).config, components)


def fake_release(version):
    return KubernetesRelease(Path("/absent"), version, Path("manager"), Path("scheduler"))


def test_gate_is_enabled_only_where_it_is_used_and_off_by_default():
    config = cluster_config("job_failure_policy", JOBS)
    command = command_for(JOBS, fake_release("1.25.3"), config, Path())
    assert [each for each in command if "gates" in each] == [
        "--feature-gates=JobPodFailurePolicy=true"
    ]
    assert gates_to_enable(JOBS, 26, config) == []
    assert gates_to_enable("scheduler", 25, config) == []
    assert gates_to_enable(JOBS, 25, cluster_config("job", JOBS)) == []


@pytest.mark.parametrize("is_on", [False, True])
def test_gate_that_a_generated_cluster_turns_on_is_enabled(is_on):
    gate = "MaxUnavailableStatefulSet"
    config = build_cluster({"subject": "stateful_set", f"plane.{gate}": is_on}).config
    assert (gate in gates_to_enable("statefulset-controller", 34, config)) == is_on


def test_run_is_skipped_if_the_release_lacks_a_feature():
    checker = real_component_checker(model_named("kube"))
    with pytest.raises(LacksFeature, match=r"Kubernetes 1\.24\.3 lacks JobPodFailurePolicy"):
        RealRun(checker, cluster_config("job_failure_policy", JOBS), fake_release("1.24.3"))


def test_feature_that_only_the_model_needs_skips_nothing():
    assert missing_features(24, cluster_config("job_failure_policy", "scheduler")) == []


def test_feature_in_a_patch_counts_as_used():
    assert missing_features(26, cluster_config("indexed_job", JOBS)) == ["ElasticIndexedJob"]


@pytest.mark.parametrize(
    ("subject", "component"),
    [("scheduled_resize", "scheduler"), ("quota_resize", "resourcequota-controller")],
)
def test_resizes_need_release_1_33(subject, component):
    config = cluster_config(subject, component)
    assert missing_features(32, config) == ["InPlacePodVerticalScaling"]
    assert missing_features(33, config) == []


@pytest.mark.parametrize(
    ("value", "gate", "first"),
    [
        ("PreferClose", "ServiceTrafficDistribution", 30),
        ("PreferSameZone", "PreferSameTrafficDistribution", 33),
        ("PreferSameNode", "PreferSameTrafficDistribution", 33),
    ],
)
def test_zone_hints_need_their_gate(value, gate, first):
    name = "endpointslice-controller"
    patch = ObjectPatch("Service", "default/*", {"spec": {"trafficDistribution": value}})
    config = evolve(cluster_config("workload_service", name), patches=(patch,))
    assert missing_features(first - 1, config) == [gate]
    assert gates_to_enable(name, first, config) == [gate]
    assert gates_to_enable(name, first + 1, config) == []


@pytest.mark.parametrize(
    ("recipe", "component", "gate", "first"),
    [
        (
            {"subject": "deployment", "vary.volumes": "image"},
            "deployment-controller",
            "ImageVolume",
            31,
        ),
        (
            {"subject": "node_capacity", "p1.rule": "sidecar, init"},
            "scheduler",
            "SidecarContainers",
            28,
        ),
        (
            {"subject": "node_capacity", "vary.rule": "gated"},
            "scheduler",
            "PodSchedulingReadiness",
            26,
        ),
    ],
)
def test_pod_field_needs_a_release_that_knows_it(recipe, component, gate, first):
    config = config_with_real_components(build_cluster(recipe).config, (component,))
    assert missing_features(first - 1, config) == [gate]
    assert missing_features(first, config) == []


def test_cluster_without_a_binder_disables_the_volume_limits_of_old_schedulers(tmp_path):
    config = cluster_config("node_selection", "scheduler")
    command_for("scheduler", fake_release("1.25.3"), config, tmp_path)
    assert '{"name": "EBSLimits"}' in (tmp_path / "scheduler.json").read_text()


def test_defaults_agree_with_the_gates_of_the_model():
    shared = [each for each in FEATURES if each.gate in FEATURE_GATES]
    assert shared
    assert [e.default for e in shared] == [FEATURE_GATES[e.gate].default_since for e in shared]


@pytest.mark.parametrize(("minor", "waits"), [(35, False), (36, True)])
def test_controllers_wait_for_their_writes_only_since_1_36(minor, waits):
    assert (
        config_for_release(cluster_config("job", JOBS), minor).stale_controller_consistency is waits
    )


@pytest.mark.parametrize(("minor", "is_marked"), [(26, True), (27, False)])
def test_jobs_of_old_releases_are_marked_for_tracking(minor, is_marked):
    objects = config_for_release(cluster_config("job", JOBS), minor).objects
    (job,) = (each for each in objects if each.kind == "Job")
    assert (JOB_TRACKING_FINALIZER in job.metadata.annotations) is is_marked


@pytest.mark.parametrize("component", ["scheduler", "resourceclaim-controller"])
def test_devices_need_both_components_and_release_1_34(component):
    config = cluster_config("device_allocation", component)
    assert sorted(config.real_components) == ["resourceclaim-controller", "scheduler"]
    assert missing_features(33, config) == ["DynamicResourceAllocation"]
    assert missing_features(34, config) == []


def test_pod_gc_of_1_25_marks_disruptions_if_a_pod_outlives_deletion():
    name, recipe = "pod-garbage-collector", {"subject": "pod_garbage_collection"}
    held = config_with_real_components(
        build_cluster(recipe | {"pods": 3, "b.finalizer": True}).config, (name,)
    )
    assert gates_to_enable(name, 25, held) == ["PodDisruptionConditions"]
    assert gates_to_enable(name, 26, held) == []
    assert missing_features(24, cluster_config(recipe["subject"], name)) == []
