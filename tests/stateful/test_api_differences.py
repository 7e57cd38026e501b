"""A pass warns of a recorded difference in the runs that meet it, and in no others."""

# ruff: noqa: F811

import pytest

from tests.checks import small_inputs as small
from tests.stateful.test_kubectl_requests import policy, webhook_in
from tests.stateful.test_model_differences import is_met, workload  # noqa: F401
from tests.stateful.test_node_rules import start  # noqa: F401
from wavetank import Behaviour, FrozenMap, KubeConfig
from wavetank.model.cluster.suspension import SuspendHandler
from wavetank.stateful.api_differences import api_differences_met
from wavetank.stateful.weak_passes import note_gaps

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]


def warnings_of(cluster):
    gaps = {}
    note_gaps(cluster._wavetank, gaps)
    return " ".join(gaps.values())


def pod(image="web:1", **spec):
    return small.obj("Pod", "p", spec={"containers": [{"name": "c", "image": image}], **spec})


def definition(**size):
    root = {"type": "object", "properties": {"size": {"type": "integer", **size}}}
    versions = [
        {"name": name, "served": True, "storage": name == "v1", "schema": {"openAPIV3Schema": root}}
        for name in ("v1", "v2")
    ]
    names = {"kind": "Ship", "plural": "ships"}
    spec = {"group": "a.io", "scope": "Namespaced", "names": names, "versions": versions}
    version = "apiextensions.k8s.io/v1"
    return small.obj("CustomResourceDefinition", "ships.a.io", apiVersion=version, spec=spec)


def device_claim(**request):
    requests = [{"name": "a", "exactly": {"deviceClassName": "gpu", **request}}]
    spec = {"devices": {"requests": requests}}
    return small.obj("ResourceClaim", "c", apiVersion="resource.k8s.io/v1", spec=spec)


@pytest.mark.parametrize("expression", ["True", "true.", "/a", "object.a = 1", "object.a == 1"])
def test_an_expression_of_a_policy(start, expression):
    pytest.importorskip("cel")
    found = warnings_of(start(*policy("secrets", expression)))
    assert ("may not compile" in found) is (expression != "object.a == 1")


def test_a_valid_expression_that_is_not_evaluated(start, is_met):
    pytest.importorskip("cel")
    expressions = [
        'authorizer.group("a").resource("b").check("get").allowed()',
        'object.?spec.labels[?"a"].hasValue()',
        'cel.bind(a, url(object.a), a.getHost() == "a")',
    ]
    typo = ' && "a".startWith("a")' if is_met else ""
    webhook = webhook_in("other")
    webhook["webhooks"][0]["matchConditions"] = [
        {"name": f"a{number}", "expression": each + typo} for number, each in enumerate(expressions)
    ]
    assert warnings_of(start(webhook)).count("may not compile") == 3 * is_met


def test_the_expressions_of_other_kinds(start, is_met):
    expression = "TRUE" if is_met else "true"
    cluster = start(
        definition(**{"x-kubernetes-validations": [{"rule": expression}]}),
        device_claim(selectors=[{"cel": {"expression": expression}}]),
    )
    webhook = webhook_in("other")
    webhook["webhooks"][0]["matchConditions"] = [{"name": "a", "expression": expression}]
    assert cluster.kubectl.apply(webhook)
    assert warnings_of(cluster).count("may not compile") == 3 * is_met


def test_admin_access_in_the_manifests(start, is_met):
    namespace = small.obj("Namespace", "default")
    allowed = "false" if is_met else "true"
    namespace["metadata"]["labels"] = {"resource.kubernetes.io/admin-access": allowed}
    cluster = start(namespace, device_claim(adminAccess=True))
    assert ("requests adminAccess" in warnings_of(cluster)) is is_met


def test_an_owner_without_a_version(start, is_met):
    cluster = start(small.obj("ConfigMap", "a"))
    owner = {"apiVersion": "" if is_met else "v1", "kind": "Pod", "name": "p", "uid": "u"}
    assert cluster.kubectl.patch("configmap/a", {"metadata": {"ownerReferences": [owner]}})
    assert ("has an owner without an apiVersion" in warnings_of(cluster)) is is_met


def test_an_image_that_changes_the_pull_policy(start, is_met):
    cluster = start(pod())
    if is_met:
        container = "/spec/containers/0"
        patch = [
            {"op": "replace", "path": f"{container}/image", "value": "web"},
            {"op": "remove", "path": f"{container}/imagePullPolicy"},
        ]
        assert cluster.kubectl.patch("pod/p", patch, type="json")
    else:
        assert cluster.kubectl.apply(pod("web"))
    assert ("changed the default imagePullPolicy" in warnings_of(cluster)) is is_met


def test_a_changed_storage_schema(start, is_met):
    cluster = start(definition(default=1))
    changed = definition(default=2 if is_met else 1, maximum=9)
    changed["spec"]["names"]["shortNames"] = ["sh"]
    assert cluster.kubectl.apply(changed)
    assert ("may lose their defaults" in warnings_of(cluster)) is is_met


def test_a_patch_of_a_users_revision(start, is_met):
    cluster = start(workload("StatefulSet"))
    [built_in] = cluster.state.objects("ControllerRevision")
    own = small.obj("ControllerRevision", "r", apiVersion="apps/v1", revision=1, data={"a": 1})
    assert cluster.kubectl.apply(own)
    assert cluster.kubectl.patch("controllerrevision/r" if is_met else built_in, {"revision": 5})
    assert ("compact JSON" in warnings_of(cluster)) is is_met


def test_a_first_finalizer_if_requests_can_overlap(start, is_met):
    cluster = start(small.obj("ConfigMap", "a"))
    before = cluster.state
    assert cluster.kubectl.patch("configmap/a", {"metadata": {"finalizers": ["a.io/b"]}})
    assert cluster.kubectl.delete("configmap/a")
    actions = [SuspendHandler("kubectl", "")] if is_met else []
    found = " ".join(api_differences_met(before, cluster.state, actions))
    assert ("got its first finalizer" in found) is is_met


def test_a_first_finalizer_with_a_replicated_etcd(start, is_met):
    cluster = start(workload(), small.obj("ConfigMap", "a"), model="full")
    assert cluster.kubectl.patch("configmap/a", {"metadata": {"finalizers": ["a.io/b"]}})
    cluster.run_for(1 if is_met else 25)
    assert cluster.kubectl.delete("configmap/a")
    assert ("got its first finalizer" in warnings_of(cluster)) is is_met


def test_a_shortened_grace_period(start, is_met):
    cluster = start(pod())
    assert cluster.kubectl.delete("pod/p")
    if is_met:
        assert cluster.kubectl.delete("pod/p", force=True)
    cluster.run_for(5)
    assert ("shortened a pod's grace period" in warnings_of(cluster)) is is_met


def test_an_evicted_pod_that_runs_to_completion(start, is_met):
    node = small.node("n1")
    node["status"]["allocatable"]["memory"] = "1000Mi"
    behaviour = Behaviour(memory=880 * 2**20, leaks=2**20, ends_after=600)
    leaking = pod(restartPolicy="Never" if is_met else "Always")
    cluster = start(node, leaking, config=KubeConfig(behaviours=FrozenMap({"web:1": behaviour})))
    cluster.run_for(60)
    assert cluster.state.get("Pod", "p").status.reason == "Evicted"
    assert ("reports it as Succeeded" in warnings_of(cluster)) is is_met
