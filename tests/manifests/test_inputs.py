"""What users met: small manifests, each with the right answer."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.core.errors import BadInput
from wavetank.manifests.read import read_manifests, read_manifests_text

INPUTS = Path(__file__).parent / "inputs"
FOUND = SHARED / "found" / "manifests"

REFUSED = {
    "01_empty.yaml": "no manifests: the input contains only comments or whitespace",
    "02_only_comments.yaml": "no manifests: the input contains only comments or whitespace",
    "04_utf16.yaml": "line 1: expected an object with apiVersion",
    "05_deep_nesting.yaml": "line 4: nested more than 100 levels deep",
    "07_yaml_bomb.yaml": "line 9: YAML aliases expand to more than 100,000 values",
    "08_self_alias.yaml": "line 3: a YAML alias refers to itself",
    "10_replicas_string.yaml": "line 5: spec.replicas: expected a whole number, found '3'",
    "11_replicas_float.yaml": "line 5: spec.replicas: expected a whole number, found 3.5",
    "12_replicas_nan.yaml": "line 5: spec.replicas: expected a valid JSON number, found .nan",
    "13_replicas_inf.yaml": "line 5: spec.replicas: expected a valid JSON number, found .inf",
    "14_replicas_negative.yaml": "line 5: spec.replicas: expected at least 0, found -1",
    "15c_replicas_int32_overflow.yaml": "line 5: spec.replicas: expected at most 2147483647",
    "16_replicas_bool.yaml": "line 5: spec.replicas: expected a whole number, found true",
    "17_cpu_nan.yaml": "resources.requests.cpu: expected a valid JSON number, found .nan",
    "18_cpu_words.yaml": (
        "resources.requests.cpu: 'lots' is not a valid quantity; expected a value like 500m"
    ),
    "19_cpu_negative.yaml": "resources.requests[cpu]: expected at least 0, found -1",
    "21_image_number.yaml": "containers[0].image: expected a string, found 1; quote it",
    "22_unknown_kind.yaml": "line 2: kind: unknown kind 'Deploiment' in apps/v1; did you mean",
    "25_no_kind.yaml": "the field kind is missing; expected a kind such as Deployment",
    "26_no_metadata.yaml": "(ConfigMap), line 1: metadata: the field is missing",
    "27_no_name.yaml": "line 3: metadata.name: name or generateName is required",
    "28_list_at_top.yaml": "line 1: expected an object with apiVersion, kind and metadata",
    "29_scalar_at_top.yaml": "line 1: expected an object with apiVersion, kind and metadata",
    "30_tabs.yaml": "line 2: invalid YAML: found a tab character",
    "32_python_tag.yaml": "line 1: expected an object with apiVersion, kind and metadata",
    "33_unicode.yaml": "line 6: spec.selector.matchLabels: the label 'app', 'вэб🚢': a valid",
    "34_control_chars.yaml": "line 2: kind: unknown kind 'Deploy\\x1b[31mment'",
    "35_selector_mismatch.yaml": "line 8: spec.template.metadata.labels: the selector selects app=",
    "36_given_twice.yaml": "line 15: metadata.name: duplicate Deployment 'web'; first defined in",
    "38_helm_template.yaml": "line 4: expected a string as the field name; if this is a template",
    "39_name_empty_string.yaml": "line 3: metadata.name: name or generateName is required",
    "40_name_bad.yaml": "line 3: metadata.name: 'UPPER case/../..': a lowercase RFC 1123",
    "41_container_none.yaml": (
        "line 11: spec.template.spec.containers[0].name: the field is missing"
    ),
    "42_max_surge_and_unavailable_zero.yaml": (
        "line 6: spec.strategy.rollingUpdate.maxUnavailable: may not be 0 when `maxSurge` is 0"
    ),
    "43_pdb_percent_odd.yaml": "line 18: spec.minAvailable: must not be greater than 100%",
    "44_pdb_huge_percent.yaml": "line 18: spec.minAvailable: must not be greater than 100%",
    "45_int_5000_digits.yaml": "line 5: spec.replicas: expected a whole number, found '999",
    "48_list_of_null.yaml": "line 3: items[0]: expected an object",
    "49_nested_list.yaml": "no manifests",
    "50_trailing_garbage.json": "line 1: invalid YAML",
    "51_markup.yaml": "line 3: metadata.name: '[red]web[/blue]': a lowercase RFC 1123 subdomain",
    "54_terminating_pod.yaml": "line 4: spec.containers[0].image: the field is missing",
    "55_key_not_string.yaml": "line 4: expected a string as the field name",
    "57_many_unavailable_percent_float.yaml": "maxSurge: expected a whole number or a percentage",
    "accepted-api-version-that-is-gone.yaml": (
        "line 1: apiVersion: Deployment is no longer served in extensions/v1beta1; use apps/v1"
    ),
}
TAKEN = {
    "15_replicas_huge.yaml": "Deployment",
    "15b_replicas_huge_pdb.yaml": "Deployment PodDisruptionBudget",
    "20_cpu_huge.yaml": "Deployment",
    "23_service_account.yaml": "ServiceAccount",
    "24_knative_service.yaml": "",
    "31_merge_key.yaml": "Deployment",
    "47_node_no_status.yaml": "Node Deployment",
    "53_only_configmap.yaml": "ConfigMap",
    "56_init_time_octal.yaml": "Deployment",
    "58_only_statefulset_and_daemonset.yaml": "StatefulSet DaemonSet",
    "refused-custom-kind-that-ends-in-list.yaml": "",
    "refused-event-in-a-kubectl-list.yaml": "Event",
    "refused-knative-service.yaml": "",
    "refused-service-account.yaml": "ServiceAccount Deployment",
    "refused-yaml-merge-key.yaml": "Pod",
}


def test_each_input_has_an_expected_result() -> None:
    assert sorted(path.name for path in INPUTS.iterdir()) == sorted({**REFUSED, **TAKEN})


@pytest.mark.parametrize("name", REFUSED)
def test_invalid_manifest_is_rejected_quickly_in_one_line(name: str) -> None:
    start = time.process_time()
    with pytest.raises(BadInput) as caught:
        read_manifests([str(INPUTS / name)])
    assert REFUSED[name] in str(caught.value)
    assert str(caught.value).startswith(str(INPUTS / name))
    assert "\n" not in str(caught.value) and "\x1b" not in str(caught.value)
    assert len(str(caught.value)) < 600
    assert time.process_time() - start < 5, "CPU time, which a busy machine does not add to"


@pytest.mark.parametrize("name", TAKEN)
def test_manifest_valid_for_the_api_server_is_accepted(name: str) -> None:
    found = read_manifests([str(INPUTS / name)])
    assert [obj.kind for obj in found.objects] == TAKEN[name].split()


def test_a_kind_of_another_group_is_never_taken_for_a_core_kind() -> None:
    found = read_manifests([str(INPUTS / "24_knative_service.yaml")])
    assert found.objects == ()
    assert found.skipped == {"Service.serving.knative.dev": 1}


def test_stored_but_unsimulated_kinds_are_counted() -> None:
    found = read_manifests([str(INPUTS / "23_service_account.yaml")])
    assert found.not_acted_on == {"ServiceAccount": 1}


def test_claim_is_simulated_if_a_storage_class_is_given() -> None:
    claim = (
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: "
        "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"
    )
    fast = (
        "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, "
        "provisioner: disks.example.com}"
    )
    alone = read_manifests_text([("claim.yaml", claim)])
    assert alone.not_acted_on == {"PersistentVolumeClaim": 1}
    assert not read_manifests_text([("both.yaml", f"{claim}\n---\n{fast}")]).not_acted_on


def test_an_octal_number_of_yaml_1_1_is_read_as_kubectl_reads_it() -> None:
    (web,) = read_manifests([str(INPUTS / "56_init_time_octal.yaml")]).objects
    assert web.spec.replicas == 8  # type: ignore[attr-defined]


@skip_unless_exists(FOUND)
@pytest.mark.parametrize(
    "path", sorted(FOUND.glob("*.yaml")) if FOUND.is_dir() else (), ids=lambda path: path.stem
)
def test_every_valid_user_manifest_is_accepted(path: Path) -> None:
    if path.stem.startswith("accepted-"):
        with pytest.raises(BadInput, match="no server has"):
            read_manifests([str(path)])
    else:
        found = read_manifests([str(path)])
        assert found.objects or found.skipped


def test_field_set_only_by_defaults_is_not_counted_as_ignored() -> None:
    pod = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {%s containers: [{name: a, image: a}]}}"  # noqa: E501
    assert read_manifests_text([("a.yaml", pod % "")]).ignored == {}
    said = read_manifests_text([("a.yaml", pod % "enableServiceLinks: false,")])
    assert said.ignored == {"spec.enableServiceLinks": 1}
