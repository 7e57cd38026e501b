"""Applying an initial manifest undoes nothing that the start has adapted, and shows no Secret."""

from base64 import b64encode

import pytest

from tests.core.traces.test_secret_copies import trace_of
from tests.fidelity.test_apply import as_text, deployment, manifest, pod_spec, read
from tests.fidelity.test_apply import start as start
from wavetank import BadInput
from wavetank.core.traces.trace_file import dump_trace

pytestmark = pytest.mark.slow

QUEUE = {"name": "example.com/queue"}
OPERATOR = {"apiVersion": "example.com/v1", "kind": "Site", "name": "web", "uid": "0a1b"}
DUMPED = {"uid": "2c3d", "resourceVersion": "4711", "ownerReferences": [OPERATOR]}
SECRET = manifest(
    "Secret", "db", metadata={"annotations": {"by": "alice"}}, stringData={"key": "first-value"}
)
INITIAL = {
    "gated": deployment(schedulingGates=[QUEUE]),
    "owned": deployment() | {"metadata": {"name": "web", "ownerReferences": [OPERATOR]}},
    "dumped": deployment() | {"metadata": {"name": "web", **DUMPED}},
    "bound": manifest("Pod", "web", spec=pod_spec(nodeName="n2")),
    "secret": SECRET,
    "dumped secret": SECRET | {"metadata": {"name": "db", **DUMPED}},
}


@pytest.mark.parametrize("obj", INITIAL.values(), ids=INITIAL)
def test_an_unchanged_manifest_changes_nothing(start, obj):
    def content():
        data = read(cluster, obj["kind"], obj["metadata"]["name"])
        metadata = data.pop("metadata")
        return data, metadata.get("ownerReferences"), metadata.get("annotations", {}).get("by")

    cluster = start(obj)
    before = content()
    cluster.kubectl.apply(obj)
    assert cluster.kubectl.last_error is None
    assert content() == before
    assert not cluster.kubectl.apply(obj)


def test_only_the_initial_gates_stay_lifted(start):
    cluster = start(INITIAL["gated"])
    hold = {"name": "example.com/hold"}
    assert cluster.kubectl.apply(deployment(schedulingGates=[QUEUE, hold]))
    assert read(cluster, "Deployment", "web")["spec"]["template"]["spec"]["schedulingGates"] == [
        hold
    ]
    assert any("gates of Deployment default/web" in e for e in cluster._wavetank.setup.notes)


def test_apply_and_patch_agree_on_a_secrets_values(start):
    cluster = start(SECRET)
    assert not cluster.kubectl.patch("secret/db", {"stringData": {"key": "first-value"}})
    assert cluster.kubectl.patch("secret/db", {"stringData": {"key": "second-value"}})
    rotated = cluster.state.get("Secret", "db")
    encoded = b64encode(b"second-value").decode()
    for same in (manifest("Secret", "db", data={"key": encoded}), rotated):
        cluster.kubectl.apply(same)
        assert cluster.state.get("Secret", "db").data == rotated.data
    assert rotated.data["key"] == encoded
    text = dump_trace(trace_of(cluster))
    assert not any(each in text for each in ("d-value", encoded))


def test_a_nodes_lease_is_left_to_its_kubelet(start):
    cluster = start(
        manifest("Lease", "n1", "coordination.k8s.io/v1", {"namespace": "kube-node-lease"})
    )
    assert read(cluster, "Lease", "kube-node-lease/n1")["spec"]["holderIdentity"] == "n1"


def test_a_duplicate_is_no_rejection(start):
    cluster = start()
    with pytest.raises(BadInput, match="duplicate"), cluster.kubectl.expect_rejection():
        cluster.kubectl.apply(as_text(deployment(1), deployment(2)))


@pytest.mark.parametrize(("path", "keys"), [("x", "a"), ("folder", "b"), ("folder/y", "b")])
def test_a_sub_path_selects_its_own_items(start, path, keys):
    items = [{"key": "a", "path": "x"}, {"key": "b", "path": "folder/y"}]
    volume = {"name": "v", "projected": {"sources": [{"configMap": {"name": "m", "items": items}}]}}
    mounts = {"volumeMounts": [{"name": "v", "mountPath": "/v", "subPath": path}]}
    data = {"a": "1", "b": "1"}
    cluster = start(
        manifest("ConfigMap", "m", data=data), deployment(container=mounts, volumes=[volume])
    )
    for key in data:
        assert cluster.kubectl.patch("configmap/m", {"data": data | {key: "2"}})
        assert bool(cluster.state.stale_containers("ConfigMap", "m")) == (key in keys)
