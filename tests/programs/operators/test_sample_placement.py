"""Samples get the namespace, node and StorageClass that they or their operator expect."""

import pytest

from tests.programs.operators.support import CASES, write_operator_file
from wavetank.programs.operators.installation import load_operator_cluster

SITE = (CASES / "site.yaml").read_text()
MANAGER = """---
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: system}
spec:
  selector: {matchLabels: {control-plane: controller-manager}}
  template:
    metadata: {labels: {control-plane: controller-manager}}
    spec: {containers: [{name: operator, image: operator}]}
"""


def _cluster_for(folder, spec, more=""):
    text = SITE.replace("required: [size]", "x-kubernetes-preserve-unknown-fields: true")
    (path := folder / "site.yaml").write_text(text.replace("{size: 1}", spec) + more)
    return load_operator_cluster([str(path)])


def test_a_generated_node_has_the_name_that_a_sample_gives(tmp_path):
    node = _cluster_for(tmp_path, "{nodeName: edge}").nodes[0]
    assert node.metadata.name == node.metadata.labels["kubernetes.io/hostname"] == "edge"
    own = "---\n{apiVersion: v1, kind: Node, metadata: {name: mine}}"
    (node,) = _cluster_for(tmp_path, "{nodeName: edge}", own).nodes
    assert node.metadata.name == "mine"


def test_a_named_storage_class_is_generated_unless_the_manifests_have_one(tmp_path):
    def classes(more):
        spec = "{disks: [{storageClass: fast}, {storageClassName: ''}, {storageClass: '-'}], "
        spec += "storage: {volumes: [{class: slow}]}, ingress: {class: nginx}}"
        objects = _cluster_for(tmp_path, spec, more).objects
        return {each.metadata.name for each in objects if each.kind == "StorageClass"}

    own = "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: a}, provisioner: a}"
    assert classes("") == {"wavetank", "fast", "slow"}
    assert classes(f"---\n{own}") == {"wavetank", "a"}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("watched", "namespace", "code", "message"),
    [
        ("system", "", 1, "creates Site system/home"),
        ("system", ", namespace: default", 2, "only namespace system, but the samples are in def"),
        ("other", "", 2, "pass --namespace other"),
    ],
)
@pytest.mark.usefixtures("no_nodes")
def test_a_namespace_that_only_the_code_names(
    wavetank, tmp_path, watched, namespace, code, message
):
    source = f"""
    SITES = "/apis/example.com/v1/namespaces/{watched}/sites"
    def reconcile(site):
        ask("POST", MAPS, dict(metadata=dict(name="Not Valid")))
    """
    (path := tmp_path / "site.yaml").write_text(
        SITE.replace(", namespace: default", namespace) + MANAGER
    )
    operator = write_operator_file(tmp_path, source)
    done = wavetank("hunt", "--operator", str(operator), str(path), "--steps", "1", "--no-save")
    assert done.returncode == code
    assert message in done.stdout + done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    "asked",
    [
        "pods: [{limits: {a.io/gpu: 1}}]",
        "requests: {a.io/gpu: 1}",
        "accelerator: {resourceName: a.io/gpu, nodeSelector: {a.io/model: x}}",
        "devices: [{name: a.io/gpu}]",
    ],
)
def test_generated_nodes_have_the_extended_resources_that_a_sample_names(tmp_path, asked):
    node = _cluster_for(tmp_path, f"{{image: a.io/web, {asked}}}").nodes[0]
    assert [each for each in node.status.allocatable if "/" in each] == ["a.io/gpu"]
