"""Suggestions for fields that a model value does not have."""

import pytest

from wavetank import KUBE, CustomKind, KubeConfig, ObjectMeta, Pod
from wavetank.model.api.field_hints import add_field_hint
from wavetank.model.cluster.config import web_deployment

VALUES = {
    "pod": Pod(ObjectMeta("web")),
    "web": web_deployment(),
    "site": CustomKind("example.com/v1", "Website").new("docs", {"replicaCount": 1}),
    "cluster": KUBE.start(KubeConfig()),
}


@pytest.mark.parametrize(
    ("expression", "hint"),
    [
        ("pod.spec.nodeName", "did you mean 'node_name'?"),
        ("pod.status.podIP", "did you mean 'pod_ip'?"),
        ("web.spec.replicaCount", "did you mean 'replicas'?"),
        ("web.status.readyReplica", "did you mean 'ready_replicas'"),
        ("pod.name", "did you mean 'metadata.name'?"),
        ("pod.nodeName", "did you mean 'spec.node_name'?"),
        ("pod.ready", "did you mean 'status.ready'?"),
        ("pod.spec.service_account_name", "use .rest.get('serviceAccountName')"),
        ("pod.volumes", "use .spec.rest.get('volumes')"),
        ("pod.spec.hostNetwrk", """did you mean 'rest.get("hostNetwork")'"""),
        ("web.spec.template.spec.containers[0].env", "use .rest.get('env')"),
        ("pod.metadata.resourceVersion", "did you mean 'resource_version'"),
        ("pod.zzz", "its fields are: metadata, spec, status, rest"),
        ("site.spec.replica_count", "use ['replicaCount']"),
        ("web.metadata.labels.app", "use ['app']"),
        ("cluster.list", "did you mean 'objects'?"),
        ("cluster.deployments", "use objects(Deployment)"),
        ("cluster.nodes[0].metadata", "'n1' is a name"),
    ],
)
def test_the_hint_is_added_once(expression, hint):
    with pytest.raises(AttributeError) as raised:
        eval(expression, dict(VALUES))
    add_field_hint(raised.value)
    message = str(raised.value)
    add_field_hint(raised.value)
    assert hint in message
    assert str(raised.value) == message


def test_other_errors_are_unchanged():
    with pytest.raises(AttributeError) as raised:
        _ = [].size
    for error in (raised.value, AttributeError("mine"), KeyError("x")):
        message = str(error)
        add_field_hint(error)
        assert str(error) == message
