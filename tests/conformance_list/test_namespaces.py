"""Namespaces."""

from tests.conformance_list.objects import (
    manifest,
    pod,
    service,
    with_metadata,
)


def test_071_namespace_deletion_removes_services(cluster):
    """A namespace that is deleted and created again has lost its Services."""
    cluster.apply(with_metadata(service(), namespace="other"))
    assert cluster.get("Service/other/web")
    cluster.delete("Namespace/other")
    cluster.wait(lambda: not cluster.get("Namespace/other"))
    cluster.apply(manifest("Namespace", "other"))
    assert not cluster.get("Service/other/web")


def test_073_ordered_namespace_deletion(cluster):
    """A terminating namespace keeps its other objects until its pods are gone."""
    cluster.apply(with_metadata(pod("a"), namespace="other", finalizers=["example.com/keep"]))
    cluster.apply(with_metadata(manifest("ConfigMap", "settings"), namespace="other"))
    cluster.wait_for_ready(1)
    cluster.delete("Namespace/other")
    cluster.run_for(60)
    assert cluster.get("Pod/other/a")["metadata.deletionTimestamp"]
    assert cluster.get("ConfigMap/other/settings")
    assert cluster.get("Namespace/other")["status.phase"] == "Terminating"
    assert cluster.get("Namespace/other").condition("NamespaceDeletionContentFailure")
    cluster.patch("Pod/a", {"metadata": {"finalizers": None}}, namespace="other")
    cluster.wait(lambda: not cluster.get("Namespace/other"))
    assert not cluster.get("ConfigMap/other/settings")


def test_164_root_ca_configmap(cluster):
    """Each namespace has `kube-root-ca.crt`, which is restored after a deletion or a change."""
    reference = "ConfigMap/other/kube-root-ca.crt"
    cluster.wait(lambda: cluster.get(reference))
    first = cluster.get(reference)
    assert first["data"]["ca.crt"]
    cluster.delete("ConfigMap/kube-root-ca.crt", namespace="other")
    cluster.wait(lambda: cluster.get(reference).uid not in (None, first.uid))
    cluster.patch("ConfigMap/kube-root-ca.crt", {"data": {"ca.crt": ""}}, namespace="other")
    cluster.wait_for(reference, "data", first["data"])
