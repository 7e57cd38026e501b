"""Admission."""

from itertools import product

from tests.conformance_list.objects import (
    container,
    labels_patch,
    manifest,
    pod,
    with_metadata,
    workload,
)
from tests.conformance_list.results import warns
from wavetank import ControlPlaneConfig

GROUP = "admissionregistration.k8s.io"
CONFIG_MAP = manifest("ConfigMap", "settings")


def rule(group, resource, *operations):
    return {
        "apiGroups": [group],
        "apiVersions": ["v1"],
        "resources": [resource],
        "operations": list(operations),
    }


def webhook(name, response, matches=None, kind="ValidatingWebhookConfiguration"):
    """Return a configuration with one simulated webhook, by default for new ConfigMaps."""
    hook = {
        "name": "gate.example.com",
        "rules": [matches or rule("", "configmaps", "CREATE")],
        "clientConfig": {"service": {"namespace": "default", "name": "gate"}},
        "failurePolicy": "Fail",
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    annotations = {"webhook.wavetank/gate.example.com": response} if response else {}
    metadata = {"labels": {"set": "gates"}, "annotations": annotations}
    return manifest(kind, name, f"{GROUP}/v1", metadata, webhooks=[hook])


def apply_policy(cluster, kind, binding, **spec):
    spec["matchConstraints"] = {"resourceRules": [rule("apps", "deployments", "CREATE")]}
    cluster.apply(manifest(kind, "policy", f"{GROUP}/v1", spec=spec))
    cluster.apply(
        manifest(
            f"{kind}Binding", "policy", f"{GROUP}/v1", spec={"policyName": "policy", **binding}
        )
    )
    cluster.run_for(1)


def apply_mutation(cluster, expression):
    mutation = {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}
    apply_policy(
        cluster, "MutatingAdmissionPolicy", {}, mutations=[mutation], reinvocationPolicy="Never"
    )


def runtime_class(**fields):
    return manifest("RuntimeClass", "sandbox", "node.k8s.io/v1", handler="runc", **fields)


def test_003_admission_webhook_list_validating_webhooks(cluster):
    """Webhooks are listed by label, and deny requests until they are deleted."""
    names = [f"gate-{number}" for number in range(10)]
    cluster.apply(*(webhook(name, "deny") for name in names))
    cluster.run_for(1)
    assert cluster.names("ValidatingWebhookConfiguration", set="gates") == names
    cluster.assert_rejected(CONFIG_MAP, "denied")
    for name in names:
        cluster.delete(f"ValidatingWebhookConfiguration/{name}")
    cluster.run_for(1)
    cluster.apply(CONFIG_MAP)


def test_005_admission_webhook_update_validating_webhook(cluster):
    """A change of a webhook's operations decides whether it sees a creation."""
    cluster.apply(webhook("gate", "deny"))
    cluster.run_for(1)
    cluster.assert_rejected(CONFIG_MAP, "denied")
    cluster.apply(webhook("gate", "deny", rule("", "configmaps", "UPDATE")))
    cluster.run_for(1)
    cluster.apply(CONFIG_MAP)
    restore = {"op": "replace", "path": "/webhooks/0/rules/0/operations", "value": ["CREATE"]}
    cluster.patch("ValidatingWebhookConfiguration/gate", [restore], type="json")
    cluster.run_for(1)
    cluster.assert_rejected(manifest("ConfigMap", "second"), "denied")


def test_009_admission_webhook_deny_custom_resource_create_and_delete(cluster):
    """A webhook denies each kind of write to a custom resource."""
    version = {
        "name": "v1",
        "served": True,
        "storage": True,
        "schema": {"openAPIV3Schema": {"type": "object"}},
    }
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [version],
    }
    cluster.apply(
        manifest(
            "CustomResourceDefinition", "widgets.example.com", "apiextensions.k8s.io/v1", spec=spec
        )
    )
    cluster.run_for(1)
    cluster.apply(manifest("Widget", "old", "example.com/v1"))
    cluster.apply(
        webhook("gate", "deny", rule("example.com", "widgets", "CREATE", "UPDATE", "DELETE"))
    )
    cluster.run_for(1)
    cluster.assert_rejected(manifest("Widget", "new", "example.com/v1"), "denied")
    with cluster.kubectl.expect_rejection("denied"):
        cluster.kubectl.patch("widget/old", labels_patch(changed="yes"))
    with cluster.kubectl.expect_rejection("denied"):
        cluster.kubectl.delete("widget/old")
    assert cluster.names("Widget.example.com") == ["old"]


def test_020_admission_webhook_not_allowed_on_webhook_configuration_objects(cluster):
    """No webhook is called for a webhook configuration.

    The mutating webhook denies, since a simulated one cannot mutate.
    """
    kinds = ("ValidatingWebhookConfiguration", "MutatingWebhookConfiguration")
    cluster.apply(*(webhook("guard", "deny", rule(GROUP, "*", "*"), kind) for kind in kinds))
    cluster.run_for(1)
    for kind in kinds:
        cluster.apply(webhook("second", "allow", kind=kind))
        cluster.delete(f"{kind}/second")
        assert cluster.names(kind) == ["guard"]


def test_023_admission_webhook_fail_closed(cluster):
    """An unreachable webhook with `failurePolicy: Fail` blocks the request."""
    cluster.apply(webhook("gate", response=None))
    cluster.run_for(1)
    cluster.assert_rejected(CONFIG_MAP, "failed calling webhook")


@warns("MutatingAdmissionPolicy")
def test_063_mutatingadmissionpolicy_deployment(cluster):
    """A mutating policy sets a new Deployment's replicas.

    MutatingAdmissionPolicy is not simulated.
    """
    apply_mutation(cluster, "Object{spec: Object.spec{replicas: 3}}")
    cluster.apply(workload("Deployment", replicas=1))
    assert cluster.get("Deployment/web")["spec.replicas"] == 3


@warns("MutatingAdmissionPolicy")
def test_064_mutatingadmissionpolicy_annotations(cluster):
    """A mutating policy annotates a new Deployment.

    MutatingAdmissionPolicy is not simulated.
    """
    apply_mutation(cluster, 'Object{metadata: Object.metadata{annotations: {"seen": "yes"}}}')
    cluster.apply(workload("Deployment"))
    assert cluster.get("Deployment/web")["metadata.annotations.seen"] == "yes"


def test_092_validatingadmissionpolicy(cluster):
    """A validating policy rejects only the Deployments that break its expressions."""
    validations = [
        {
            "expression": "object.spec.replicas > 1",
            "messageExpression": "'too few: ' + string(object.spec.replicas)",
        },
        {"expression": "namespaceObject.metadata.name == 'default'", "message": "wrong namespace"},
    ]
    apply_policy(
        cluster,
        "ValidatingAdmissionPolicy",
        {"validationActions": ["Deny"]},
        validations=validations,
    )
    cluster.assert_rejected(workload("Deployment", replicas=1), "too few: 1")
    allowed = workload("Deployment", replicas=2)
    cluster.assert_rejected(with_metadata(allowed, namespace="other"), "wrong namespace")
    cluster.apply(allowed, workload("ReplicaSet", "single", app="single", replicas=1))


def test_162_service_account_tokens_auto_mount_optionally(cluster):
    """A token is mounted unless the pod, or else its ServiceAccount, opts out."""
    field = "automountServiceAccountToken"
    settings = {"default": {}, "on": {field: True}, "off": {field: False}}
    cluster.apply(*(manifest("ServiceAccount", name, **settings[name]) for name in ("on", "off")))
    for own, account in product(settings, repeat=2):
        cluster.apply(pod(f"{own}-{account}", serviceAccountName=account, **settings[own]))
    path = "/var/run/secrets/kubernetes.io/serviceaccount"
    mounting = {
        each.name
        for each in cluster.list("Pod")
        if each["spec.containers.0.volumeMounts.0.mountPath"] == path
    }
    assert mounting == {"default-default", "default-on", "on-default", "on-on", "on-off"}


def test_314_pod_with_the_deleted_runtimeclass_is_rejected(cluster):
    """A pod cannot name a RuntimeClass that has been deleted."""
    cluster.apply(runtime_class())
    cluster.delete("RuntimeClass/sandbox")
    cluster.run_for(1)
    cluster.assert_rejected(pod("web", runtimeClassName="sandbox"), "Forbidden")


def test_315_pod_with_the_non_existing_runtimeclass_is_rejected(cluster):
    """A pod cannot name a RuntimeClass that never existed."""
    cluster.assert_rejected(pod("web", runtimeClassName="sandbox"), "Forbidden")


def test_316_runtimeclass_overhead_field_must_be_respected(cluster):
    """A pod gets the overhead of its RuntimeClass, and is scheduled."""
    overhead = {"cpu": "10m", "memory": "1Mi"}
    cluster.apply(
        runtime_class(overhead={"podFixed": overhead}), pod("web", runtimeClassName="sandbox")
    )
    cluster.wait(lambda: cluster.get("Pod/web").is_true("PodScheduled"))
    assert cluster.get("Pod/web")["spec.overhead"] == overhead


def test_317_can_schedule_a_pod_requesting_existing_runtimeclass(cluster):
    """A RuntimeClass without an overhead adds none."""
    cluster.apply(runtime_class(), pod("web", runtimeClassName="sandbox"))
    cluster.wait(lambda: cluster.get("Pod/web").is_true("PodScheduled"))
    assert cluster.get("Pod/web")["spec.runtimeClassName"] == "sandbox"
    assert cluster.get("Pod/web")["spec.overhead"] is None


def limit_range(minimum):
    limits = {
        "type": "Container",
        "min": {"cpu": minimum},
        "max": {"cpu": "500m"},
        "default": {"cpu": "500m", "memory": "500Mi"},
        "defaultRequest": {"cpu": "100m", "memory": "200Mi"},
    }
    return manifest("LimitRange", "limits", spec={"limits": [limits]})


def test_344_limitrange_resources(cluster):
    """A LimitRange fills in resources, and enforces its present bounds."""
    cluster.apply(
        limit_range("50m"),
        pod("empty"),
        pod("partial", container(resources={"limits": {"cpu": "300m"}})),
    )
    assert cluster.get("Pod/empty")["spec.containers.0.resources"] == {
        "requests": {"cpu": "100m", "memory": "200Mi"},
        "limits": {"cpu": "500m", "memory": "500Mi"},
    }
    assert cluster.get("Pod/partial")["spec.containers.0.resources"] == {
        "requests": {"cpu": "300m", "memory": "200Mi"},
        "limits": {"cpu": "300m", "memory": "500Mi"},
    }
    small = pod("small", container(resources={"requests": {"cpu": "10m"}}))
    large = pod("large", container(resources={"limits": {"cpu": "600m"}}))
    cluster.assert_rejected(small, "minimum cpu")
    cluster.apply(limit_range("9m"), small)
    cluster.assert_rejected(large, "maximum cpu")
    cluster.delete("LimitRange/limits")
    cluster.apply(large)


def validating_webhook(name, behaviour, resources, group="", **fields):
    rule = {"apiGroups": [group], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"]}
    hook = {
        "name": f"{name}.example.com",
        "rules": [rule | {"resources": resources}],
        "clientConfig": {"service": {"namespace": "default", "name": "hook"}},
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        **fields,
    }
    metadata = {"annotations": {f"webhook.wavetank/{name}.example.com": behaviour}}
    return manifest(
        "ValidatingWebhookConfiguration",
        name,
        "admissionregistration.k8s.io/v1",
        metadata,
        webhooks=[hook],
    )


def test_010_admission_webhook_deny_create(start):
    """A webhook denies creations and updates, except in a namespace that it does not select.

    A label marks the objects to deny, since a simulated webhook does not read them.
    """
    cluster = start(control_plane=ControlPlaneConfig())
    selectors = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}},
        "objectSelector": {"matchLabels": {"app": "bad"}},
    }
    cluster.apply(validating_webhook("deny", "deny: unwanted", ["pods", "configmaps"], **selectors))
    cluster.assert_rejected(pod("a", app="bad"), "unwanted")
    good = manifest("ConfigMap", "settings")
    bad = with_metadata(good, labels={"app": "bad"})
    cluster.assert_rejected(bad, "unwanted")
    cluster.apply(good, with_metadata(bad, namespace="other"))
    cluster.assert_rejected(bad, "unwanted")
    with cluster.kubectl.expect_rejection("unwanted"):
        cluster.kubectl.patch("configmap/settings", labels_patch(app="bad"), "default")
    cluster.apply(validating_webhook("hang", "slow 600", ["pods"]))
    cluster.assert_rejected(pod("b"), "deadline")
    assert not cluster.get("Pod/b")


def test_011_admission_webhook_deny_custom_resource_definition(cluster):
    """A webhook can deny the creation of a CustomResourceDefinition."""
    group = "apiextensions.k8s.io"
    cluster.apply(
        validating_webhook("deny", "deny: unwanted", ["customresourcedefinitions"], group)
    )
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "toys", "kind": "Toy"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    cluster.assert_rejected(
        manifest("CustomResourceDefinition", "toys.example.com", f"{group}/v1", spec=spec),
        "unwanted",
    )
    assert not cluster.list("CustomResourceDefinition")


def test_012_admission_webhook_honor_timeout(start):
    """A slow webhook fails a request only with a shorter timeout and the policy Fail."""
    cluster = start(control_plane=ControlPlaneConfig())
    cluster.apply(validating_webhook("slow", "slow 5", ["configmaps"], timeoutSeconds=1))
    cluster.assert_rejected(manifest("ConfigMap", "late"), "deadline")
    tolerant = ({"timeoutSeconds": 1, "failurePolicy": "Ignore"}, {"timeoutSeconds": 10}, {})
    for index, fields in enumerate(tolerant):
        cluster.delete("ValidatingWebhookConfiguration/slow")
        cluster.apply(validating_webhook("slow", "slow 5", ["configmaps"], **fields))
        cluster.apply(manifest("ConfigMap", f"settings-{index}"))


def test_089_validatingadmissionpolicy_variables(cluster):
    """A policy's expressions can use its variables, and one variable can use another."""
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"]}
    spec = {
        "matchConstraints": {"resourceRules": [rule | {"resources": ["deployments"]}]},
        "variables": [
            {"name": "count", "expression": "object.spec.replicas"},
            {"name": "odd", "expression": "variables.count % 2 == 1"},
        ],
        "validations": [{"expression": "variables.count > 1"}, {"expression": "variables.odd"}],
    }
    version = "admissionregistration.k8s.io/v1"
    bound = {"policyName": "odd", "validationActions": ["Deny"]}
    cluster.apply(manifest("ValidatingAdmissionPolicy", "odd", version, spec=spec))
    cluster.apply(manifest("ValidatingAdmissionPolicyBinding", "odd", version, spec=bound))
    cluster.run_for(2)  # a real API server needs a moment to load the policy
    cluster.assert_rejected(workload("Deployment", replicas=1), "variables.count > 1")
    cluster.assert_rejected(workload("Deployment", replicas=2), "variables.odd")
    cluster.apply(workload("Deployment", replicas=3), workload("ReplicaSet", app="db", replicas=1))
