"""Ordinary manifests are read; a mistake is one message that says where and what would be right."""

from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.paths import ROOT
from wavetank.core.errors import BadInput
from wavetank.manifests import read_manifests
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.object_codec import decode_object, encode_object

PORT = (ROOT / "examples/port/harbour.yaml").read_text()

NODE = """
apiVersion: v1
kind: Node
metadata: {name: n1}
status:
  allocatable: {cpu: 4, memory: 8Gi, pods: "110"}
  conditions: [{type: Ready, status: "False", lastHeartbeatTime: 2026-01-01T00:00:00Z}]
"""


def read(text: str):
    return read_manifests_text([("test.yaml", text)])


def test_port_example_is_read() -> None:
    port = read_manifests([str(ROOT / "examples/port")])
    kinds = [obj.kind for obj in port.objects]
    assert sorted(kinds) == [
        "ConfigMap",
        "Deployment",
        "Node",
        "Node",
        "Node",
        "PodDisruptionBudget",
        "Service",
    ]
    (harbour,) = port.of_kind("Deployment")
    assert harbour.spec.replicas == 3
    (container,) = harbour.spec.template.spec.containers
    assert dict(container.requests.items()) == {"cpu": 500, "memory": 256 * 2**20}


def test_node_from_kubectl_output_is_read() -> None:
    (node,) = read(NODE).objects
    assert dict(node.status.allocatable.items()) == {"cpu": 4000, "memory": 8 * 2**30, "pods": 110}
    assert node.status.ready == "False"
    assert node.metadata.namespace == ""


def test_json_list_object_is_read() -> None:
    text = (
        '{"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "v1", "kind": "ConfigMap", '
        '"metadata": {"name": "a", "managedFields": []}, "data": {"key": "value"}}]}'
    )
    (config,) = read(text).objects
    assert config.data["key"] == "value"


def test_unmodelled_fields_are_counted() -> None:
    found = read("apiVersion: example.com/v1\nkind: Website\nmetadata: {name: a}\n---\n" + NODE)
    assert found.skipped == {"Website.example.com": 1}
    assert len(found.objects) == 1
    image = "image: harbour/office:v1"
    unread = read(PORT.replace(image, f"{image}\n          workingDir: /srv")).ignored
    assert unread == {"spec.template.spec.containers.workingDir": 1}


def test_requests_default_to_limits() -> None:
    text = PORT.replace("requests: {cpu: 500m, memory: 256Mi}", "limits: {cpu: 1}")
    (harbour,) = read(text).of_kind("Deployment")
    assert harbour.spec.template.spec.containers[0].requests["cpu"] == 1000


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("replicas: 3", "replicas: three", "line 16: spec.replicas: expected a whole number"),
        ("replicas: 3", "replica: 3", "spec.replica: unknown field; did you mean 'replicas'"),
        ("replicas: 3", "replicas: -1", "spec.replicas: expected at least 0, found -1"),
        (
            "cpu: 500m",
            "cpu: lots",
            "requests.cpu: 'lots' is not a valid quantity; expected a value like 500m",
        ),
        ("minAvailable: 2", "minAvailable: two", "expected a whole number or a percentage"),
        (
            "matchLabels: {app: harbour}\n  template",
            "matchLabels: {app: port}\n  template",
            "Deployment harbour), line 21: spec.template.metadata.labels: the selector selects "
            "app=port, but the template's",
        ),
        ("kind: Service", "kind: Route", "unknown kind 'Route' in v1; a kind that is not built"),
        ("kind: Service", "kind: Servise", "unknown kind 'Servise' in v1; did you mean 'Service'"),
        (
            "  name: harbour-settings",
            "  nam: x",
            "metadata.nam: unknown field; did you mean 'name'",
        ),
        ("image: harbour/office:v1", "image: 5", "expected a string, found 5; quote it"),
        ("      containers:", "      containres:", "unknown field; did you mean 'containers'"),
        ("  minAvailable: 2", "  minAvailable: 2\n  maxUnavailable: 1", "are both given"),
    ],
)
def test_error_gives_the_location_and_the_expected_form(old: str, new: str, message: str) -> None:
    assert old in PORT
    with pytest.raises(BadInput) as caught:
        read(PORT.replace(old, new, 1))
    assert message in str(caught.value)
    assert str(caught.value).startswith("test.yaml: document ")


def test_duplicate_object_is_rejected() -> None:
    with pytest.raises(
        BadInput, match=r"duplicate Node 'n1'; first defined in test.yaml, document 1"
    ):
        read(NODE + "---" + NODE)


def test_broken_yaml_names_the_line() -> None:
    with pytest.raises(BadInput, match=r"test.yaml: line 3: invalid YAML"):
        read("a: 1\nb: [1, 2\nc: 3\n")


def test_alias_bomb_is_rejected() -> None:
    bomb = "a: &a [x, x, x, x, x, x, x, x, x]\n" + "".join(
        f"{n}: &{n} [{', '.join(['*' + p] * 9)}]\n"
        for p, n in zip("abcdefghi", "bcdefghij", strict=True)
    )
    with pytest.raises(BadInput, match=r"aliases expand to more than 100,000 values"):
        read(bomb)


def test_directory_without_manifests_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="no manifests in this directory"):
        read_manifests([str(tmp_path)])
    with pytest.raises(BadInput, match="no such file or directory"):
        read_manifests([str(tmp_path / "nothing.yaml")])


@pytest.mark.costly
@settings(max_examples=150, deadline=None)
@given(st.integers(0, len(PORT)), st.integers(0, 12), st.text(max_size=8))
def test_mutated_manifest_raises_only_bad_input(at: int, cut: int, put: str) -> None:
    import contextlib

    with contextlib.suppress(BadInput):
        read(PORT[:at] + put + PORT[at + cut :])


CONFIG = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n"


def test_json_objects_may_follow_each_other() -> None:
    one = '{"apiVersion": "v1", "kind": "ConfigMap",\n\t"metadata": {"name": "%s"}}'
    found = read(f"{one % 'a'}\n{one % 'b'}")
    assert [obj.metadata.name for obj in found.objects] == ["a", "b"]
    with pytest.raises(BadInput, match=r"line 4: metadata\.name: 'B'"):
        read(f"{one % 'a'}\n{one % 'B'}")


def test_list_is_recognized_by_its_items() -> None:
    listed = "apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: a}\n"
    (config,) = read(listed).objects
    assert (config.kind, config.metadata.name) == ("ConfigMap", "a")
    lonely = "apiVersion: security.example.org/v1\nkind: AllowList\nmetadata: {name: a}\n"
    assert read(lonely).skipped == {"AllowList.security.example.org": 1}
    assert read(f"{lonely}items: [10.0.0.0/8]\n").skipped == read(lonely).skipped


def test_non_manifest_file_in_a_directory_is_skipped_and_reported(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(CONFIG % "a")
    (tmp_path / "values.yaml").write_text("replicas: 3\n")
    (tmp_path / "templated.yaml").write_text("name: {{ .Values.name }}\n")
    found = read_manifests([str(tmp_path)])
    assert [obj.metadata.name for obj in found.objects] == ["a"]
    assert [line.rpartition("/")[2] for line in found.passed_over] == [
        "templated.yaml: an unrendered template, not a manifest",
        "values.yaml: not a manifest: no document has a kind",
    ]
    (tmp_path / "b.yaml").write_text("kind: ConfigMap\nmetadata: {name: b}\n")
    with pytest.raises(BadInput, match=r"b.yaml: .*apiVersion is missing"):
        read_manifests([str(tmp_path)])


def test_alias_may_be_used_many_times() -> None:
    labels = "\n".join(f"---\n{CONFIG % f'c{n}'}" for n in range(300))
    assert len(read(labels).objects) == 300
    shared = "x: &x {a: b}\n" + "".join(f"k{n}: *x\n" for n in range(2000))
    with pytest.raises(BadInput, match="the field kind is missing"):
        read(shared)


def test_explicit_and_earlier_merged_keys_take_precedence() -> None:
    text = (
        CONFIG % "a"
        + "data:\n  <<: [{one: first, two: first}, {two: second, three: second}]\n  three: said\n"
    )
    (config,) = read(text).objects
    assert dict(config.data) == {"one": "first", "two": "first", "three": "said"}


WEBSITES = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: websites.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {kind: Website, plural: websites}
  versions:
  - {name: v1, served: true, storage: true, subresources: {status: {}},
     schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
apiVersion: example.com/v1
kind: Website
metadata: {name: docs}
spec: {pages: [{path: /, weight: 0.5}]}
"""


def test_a_custom_resource_is_read_where_its_definition_is_given() -> None:
    definition, site = read(WEBSITES).objects
    assert (definition.kind, site.kind) == ("CustomResourceDefinition", "Website.example.com")
    assert site.metadata.namespace == ""
    assert encode_object(site)["spec"] == {"pages": [{"path": "/", "weight": 0.5}]}


def test_omitted_namespace_is_default_or_cluster_scoped() -> None:
    (config,) = read(CONFIG % "a").objects
    assert config.metadata.namespace == "default"
    (node,) = read(NODE.replace("{name: n1}", "{name: n1, namespace: x}")).objects
    assert node.metadata.namespace == ""


def test_a_secret_is_base64() -> None:
    secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\ndata: {key: %s}\n"
    (good,) = read(secret % "YQ==").objects
    assert good.data["key"] == "YQ=="
    with pytest.raises(BadInput, match=r"line 4: data\.key: expected base64; encode the value"):
        read(secret % "a")


def test_manifest_text_in_errors_is_escaped_and_truncated() -> None:
    for name in ('"\\e[31mred"', "x" * 5000):
        with pytest.raises(BadInput) as caught:
            read(CONFIG % name)
        message = str(caught.value)
        assert message.isprintable() and len(message) < 800


def test_an_empty_namespace_is_as_good_as_none() -> None:
    (config,) = read(
        'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: ""}\n'
    ).objects
    assert config.metadata.namespace == "default"
    assert decode_object(encode_object(config)) == config


def test_manifest_gets_the_same_validation_as_http_requests() -> None:
    text = """\
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  maxReplicas: 3
  scaleTargetRef: {apiVersion: v1, kind: Deployment, name: web}
"""
    with pytest.raises(BadInput, match=r"scaleTargetRef\.apiVersion.*as in apps/v1"):
        read_manifests_text([("web.yaml", text)])
