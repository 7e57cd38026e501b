"""A test's requests get the admission, allocation and conflicts of an HTTP client."""

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import run_test
from tests.stateful.traffic_apps import app, manifest, write
from wavetank import encode_object, is_condition_true
from wavetank.model.api.batch import JobSpec, PodFailurePolicy
from wavetank.model.cluster.config import batch_job
from wavetank.stateful import FullMachine, KubeMachine, WeakPassWarning, procedure
from wavetank.stateful.passes.plain_summary import describe_plain_run

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*nothing reads the cluster")]

ADMISSION = "admissionregistration.k8s.io/v1"
DEPLOYMENT, SERVICE = app(replicas=1, sleep=0)


@pytest.fixture(params=[KubeMachine, FullMachine], ids=["atomic", "replicated"])
def start_on_either_store(request, tank_simulation, tmp_path):
    return lambda *objects: tank_simulation(write(tmp_path, objects), machine=request.param)


@pytest.fixture
def start(tank_simulation, tmp_path):
    return lambda *objects: tank_simulation(write(tmp_path, [DEPLOYMENT, *objects]))


def named(kind, name, **metadata):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, **metadata}}


def pod(name="p", resources=None, **spec):
    container = {"name": "main", "image": "app:1", "resources": resources or {}}
    return manifest("v1", "Pod", name, {"containers": [container], **spec})


def service(name, node_port=None, **spec):
    ports = [{"port": 80, "nodePort": node_port} if node_port else {"port": 80}]
    return manifest("v1", "Service", name, {"type": "NodePort", "ports": ports, **spec})


def quota(**hard):
    return manifest("v1", "ResourceQuota", "q", {"hard": hard})


def rules_for(resource):
    operations = ["CREATE", "UPDATE"]
    return [
        {
            "apiGroups": ["*"],
            "apiVersions": ["*"],
            "operations": operations,
            "resources": [resource],
        }
    ]


def policy(resource, expression):
    spec = {
        "matchConstraints": {"resourceRules": rules_for(resource)},
        "validations": [{"expression": expression}],
    }
    binding = {"policyName": "p", "validationActions": ["Deny"]}
    return (
        manifest(ADMISSION, "ValidatingAdmissionPolicy", "p", spec),
        manifest(ADMISSION, "ValidatingAdmissionPolicyBinding", "p", binding),
    )


def spec_of(cluster, kind, name):
    return encode_object(cluster.state.get(kind, name))["spec"]


def assert_rejected(cluster, document, message):
    with cluster.kubectl.expect_rejection(message):
        assert cluster.kubectl.apply(document) is False


def test_a_job_can_ignore_a_drain(tank_simulation, tmp_path):
    ignore = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}
    template = {"spec": pod(restartPolicy="Never")["spec"]}
    spec = {"backoffLimit": 0, "podFailurePolicy": {"rules": [ignore]}, "template": template}
    cluster = tank_simulation(write(tmp_path, [DEPLOYMENT]), durations={"run": 40})
    cluster.kubectl.apply(manifest("batch/v1", "Job", "report", spec))
    cluster.run_for(10)
    cluster.kubectl.drain(cluster.state.pods_of("report")[0].spec.node_name)
    cluster.run_for(120)
    assert is_condition_true(cluster.state.get("Job", "report").status.conditions, "Complete")


def test_a_job_built_in_python_needs_no_replacement_policy_for_its_failure_policy(start):
    cluster = start()
    assert cluster.kubectl.apply(batch_job(JobSpec(pod_failure_policy=PodFailurePolicy())))
    assert cluster.kubectl.patch("job/work", {"spec": {"parallelism": 2}})


def test_services_get_distinct_addresses_and_ports_and_keep_the_stated_ones(start_on_either_store):
    stated = service("b", 31613, clusterIP="10.0.0.17"), service("c", 8443, clusterIP="10.96.0.10")
    cluster = start_on_either_store(DEPLOYMENT, service("a"), *stated)
    assert cluster.kubectl.apply(service("d")) is True
    specs = [spec_of(cluster, "Service", name) for name in "abcd"]
    assert [(each["clusterIP"], each["ports"][0]["nodePort"]) for each in specs] == [
        ("10.0.0.18", 31614),
        ("10.0.0.17", 31613),
        ("10.96.0.10", 8443),
        ("10.0.0.19", 31615),
    ]
    assert_rejected(cluster, service("e", 31614), "already allocated")
    assert_rejected(cluster, service("e", clusterIP="10.96.0.10"), "it is taken")
    assert cluster.kubectl.delete("service/a")
    assert cluster.kubectl.apply(service("e", 31614, clusterIP="10.96.0.11"))


def test_allocated_node_ports_leave_the_commonly_stated_ones_free(start):
    cluster = start(*map(service, "abcd"))
    assert cluster.kubectl.apply(service("e"))
    for port in (30088, 30090):
        assert cluster.kubectl.apply(service(f"port-{port}", port))


@pytest.mark.filterwarnings("ignore:.*outside the default range")
def test_a_node_port_outside_the_default_range_warns_and_is_allocated(start):
    cluster = start()
    with pytest.warns(WeakPassWarning, match="node port 8443 is outside"):
        assert cluster.kubectl.apply(service("a", 8443))
    assert_rejected(cluster, service("b", 8443), "already allocated")
    with cluster.kubectl.expect_rejection("nodePort: 70000"):
        cluster.kubectl.patch("service/a", service("a", 70000))


def test_a_service_may_state_the_values_that_a_deleted_namespace_has_freed(start):
    """The built-in invariants do not take the release for a write of the namespace controller."""
    first = service("a") | {"metadata": {"name": "a", "namespace": "team"}}
    second = service("b", 31613, clusterIP="10.0.0.17")
    cluster = start(named("Namespace", "team"), first)
    assert_rejected(cluster, second, "it is taken")
    assert cluster.kubectl.delete("namespace/team")
    cluster.run_for(10)
    assert cluster.kubectl.apply(second) is True


@pytest.mark.parametrize(
    "obj",
    [
        pod(tolerations=[{"key": "spot", "operator": "Exists"}]),
        service("a", clusterIP=None, ports=[{"port": 80, "nodePort": None}]),
        manifest("v1", "Namespace", "a", {"finalizers": ["example.com/keep"]}),
        named("ServiceAccount", "a") | {"secrets": [{"name": "key", "namespace": "other"}]},
    ],
    ids=lambda obj: obj["kind"],
)
def test_an_apply_that_the_api_server_undoes_changes_nothing(start, obj):
    cluster = start()
    assert cluster.kubectl.apply(obj) is True
    assert cluster.kubectl.apply(obj) is False
    assert cluster.kubectl.last_error is None


@pytest.mark.parametrize("names", [("pvc/data", "pv/disk"), ("pv/disk", "pvc/data")])
def test_a_deleted_volume_goes_as_soon_as_its_claim_has_gone(start, names):
    size = {"storage": "1Gi"}
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
    disk = {"capacity": size, "nfs": {"server": "nfs", "path": "/data"}}
    cluster = start(
        manifest("v1", "PersistentVolume", "disk", spec | disk),
        manifest("v1", "PersistentVolumeClaim", "data", spec | {"resources": {"requests": size}}),
    )
    for name in names:
        assert cluster.state.objects("PersistentVolume")
        assert cluster.kubectl.delete(name)
    assert not cluster.state.objects("PersistentVolume")


def test_a_service_keeps_its_address_until_its_type_needs_none(start):
    cluster = start(SERVICE)
    address = spec_of(cluster, "Service", "web")["clusterIP"]
    assert_rejected(cluster, app(clusterIP="None")[1], "clusterIP")
    assert cluster.kubectl.apply(app(type="NodePort")[1])
    assert spec_of(cluster, "Service", "web")["clusterIP"] == address
    assert cluster.kubectl.apply(app(type="ExternalName", externalName="example.com")[1])
    assert "clusterIP" not in spec_of(cluster, "Service", "web")


def test_a_new_limit_range_applies_to_the_next_call(start_on_either_store):
    cluster = start_on_either_store(DEPLOYMENT)
    limits = [{"type": "Container", "max": {"cpu": "500m"}}]
    cluster.kubectl.apply(manifest("v1", "LimitRange", "l", {"limits": limits}))
    assert_rejected(cluster, pod(resources={"limits": {"cpu": "2"}}), "maximum cpu")


def test_a_call_under_a_quota_returns_with_its_response(start_on_either_store):
    cluster = start_on_either_store(DEPLOYMENT)
    cluster.kubectl.apply(quota(secrets="1", resourcequotas="1"))
    assert cluster.kubectl.apply(named("Secret", "a")) is True
    assert cluster.state.get("Secret", "a") is not None
    assert_rejected(cluster, named("Secret", "b"), "exceeded quota")
    used = encode_object(cluster.state.get("ResourceQuota", "q"))["status"]["used"]
    assert used == {"secrets": "1", "resourcequotas": "1"}


def test_a_stale_patch_conflicts(start_on_either_store):
    kubectl = start_on_either_store(DEPLOYMENT).kubectl
    stale = {"metadata": {"resourceVersion": "1"}, "spec": {"replicas": 3}}
    assert kubectl.patch("deployment/web", stale) is False
    assert (kubectl.last_error.code, kubectl.last_error.reason) == (409, "Conflict")
    assert kubectl.scale("web", 1) is False
    assert kubectl.last_error is None


def test_a_policy_judges_a_users_update_but_not_the_scale_subresource(start):
    cluster = start(*policy("deployments", "object.spec.replicas < 3"))
    assert_rejected(cluster, app(replicas=3)[0], "ValidatingAdmissionPolicy 'p'")
    assert cluster.kubectl.scale("web", 3)


def test_a_policy_judges_the_pods_of_a_controller(start):
    cluster = start(*policy("pods", "object.spec.containers[0].image != 'web:latest'"))
    cluster.kubectl.set_image("web", "web:latest")
    cluster.run_for(10)
    assert [each.spec.containers[0].image for each in cluster.state.pods_of("web")] == ["web:1"]


def webhook_in(namespace):
    hook = {
        "name": "gate.example.com",
        "rules": rules_for("configmaps"),
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"namespace": namespace, "name": "web", "port": 80}},
    }
    configuration = named("ValidatingWebhookConfiguration", "gate")
    return configuration | {"apiVersion": ADMISSION, "webhooks": [hook]}


def test_a_webhook_is_assumed_to_work_only_in_a_namespace_that_the_test_lacks(start):
    cluster = start()
    with pytest.warns(WeakPassWarning, match="assumed to allow every request"):
        cluster.kubectl.apply(webhook_in("policy"))
    assert cluster.kubectl.apply(named("ConfigMap", "x"))
    cluster.kubectl.apply(named("Namespace", "policy"))
    cluster.kubectl.apply(webhook_in("policy"))
    assert_rejected(cluster, named("ConfigMap", "other"), 'service "web" not found')


def test_an_applied_webhook_fails_closed_until_its_service_has_pods(start):
    cluster = start()
    cluster.kubectl.apply(webhook_in("default"))
    assert_rejected(cluster, named("ConfigMap", "x"), 'service "web" not found')
    cluster.kubectl.apply(SERVICE)
    cluster.run_for(5)
    assert cluster.kubectl.apply(named("ConfigMap", "x"))


REFERENCES = pytest.mark.parametrize(
    ("kind", "user"),
    [
        ("Namespace", lambda name: named("ConfigMap", name, namespace="shop")),
        ("ServiceAccount", lambda name: pod(name, serviceAccountName="shop")),
    ],
    ids=["namespace", "account"],
)


@REFERENCES
@pytest.mark.filterwarnings("error")
def test_what_the_manifests_name_is_assumed_without_a_warning(start, kind, user):
    cluster = start(user("a"))
    assert cluster.kubectl.apply(user("b"))
    assert len(cluster.state.objects(user("b")["kind"])) >= 2
    assert f"assumed to exist: {kind} " in describe_plain_run("test", cluster)


@REFERENCES
def test_what_only_a_call_names_is_assumed_with_a_warning(start, kind, user):
    cluster = start()
    with pytest.warns(WeakPassWarning, match=f"{kind} .*shop, which is not in the manifests"):
        assert cluster.kubectl.apply(user("a"))


@REFERENCES
def test_what_a_test_has_deleted_is_missing_until_it_is_applied_again(start, kind, user):
    cluster = start()
    cluster.kubectl.apply(named(kind, "shop"))
    cluster.kubectl.delete(f"{kind}/shop")
    cluster.run_for(30)
    assert_rejected(cluster, user("a"), '"shop" not found')
    cluster.kubectl.apply(named(kind, "shop"))
    assert cluster.kubectl.apply(user("a"))


def test_a_pod_gets_the_defaults_of_admission(start):
    cluster = start(named("ServiceAccount", "shop") | {"imagePullSecrets": [{"name": "key"}]})
    cluster.kubectl.apply(pod(serviceAccountName="shop"))
    spec = spec_of(cluster, "Pod", "p")
    assert spec["imagePullSecrets"] == [{"name": "key"}]
    assert [each["tolerationSeconds"] for each in spec["tolerations"]] == [300, 300]


def test_a_controllers_pod_gets_the_token_and_pull_secrets_of_the_default_account(start):
    cluster = start(named("ServiceAccount", "default") | {"imagePullSecrets": [{"name": "key"}]})
    spec = encode_object(cluster.state.pods_of("web")[0])["spec"]
    assert spec["imagePullSecrets"] == [{"name": "key"}]
    assert spec["volumes"][0]["name"].startswith("kube-api-access-")


def test_a_new_namespace_has_its_default_account_for_the_next_call(start):
    cluster = start()
    cluster.kubectl.apply(named("Namespace", "shop"))
    cluster.kubectl.apply(pod() | named("Pod", "p", namespace="shop"))
    assert spec_of(cluster, "Pod", "shop/p")["serviceAccountName"] == "default"


def test_an_applied_pod_keeps_its_node_and_its_scheduling_gates(start):
    cluster = start()
    cluster.kubectl.apply(pod("bound", nodeName="n3"))
    assert spec_of(cluster, "Pod", "bound")["nodeName"] == "n3"
    cluster.kubectl.apply(pod(schedulingGates=[{"name": "example.com/wait"}]))
    cluster.run_for(10)
    assert cluster.state.get("Pod", "p").status.phase == "Pending"
    cluster.kubectl.apply(pod())
    assert cluster.run_until(lambda state: state.get("Pod", "p").status.ready, within=30)


def test_a_deleted_definition_waits_for_the_finalizers_of_its_objects(start):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    kind = "CustomResourceDefinition"
    cluster = start()
    cluster.kubectl.apply(manifest("apiextensions.k8s.io/v1", kind, "widgets.example.com", spec))
    cluster.kubectl.apply(manifest("example.com/v1", "Widget", "a", {}))
    cluster.kubectl.patch("widget/a", {"metadata": {"finalizers": ["example.com/keep"]}})
    cluster.kubectl.delete("crd/widgets.example.com")
    assert cluster.state.objects(kind)
    cluster.kubectl.patch("widget/a", {"metadata": {"finalizers": None}})
    assert not cluster.state.objects(kind)


@pytest.mark.filterwarnings("error")
def test_a_table_may_name_a_namespace_that_is_created_later(start):
    kubectl = start().kubectl
    assert kubectl.get_pods("web") == "No resources found in web namespace."
    assert kubectl.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "web"}})


def test_a_job_with_a_failure_policy_cannot_be_patched_to_replace_terminating_pods(start):
    kubectl = start().kubectl
    spec = JobSpec(pod_failure_policy=PodFailurePolicy(), pod_replacement_policy="Failed")
    assert kubectl.apply(batch_job(spec))
    with kubectl.expect_rejection("podReplacementPolicy"):
        kubectl.patch("job/work", {"spec": {"podReplacementPolicy": "TerminatingOrFailed"}})


@pytest.mark.costly
def test_a_rule_can_update_its_records_after_a_call_of_several_steps(tmp_path):
    class Recorded(KubeMachine):
        manifests = write(tmp_path, [DEPLOYMENT, quota(secrets="1")])
        start_converged = True
        faults = {}
        user_operations = []
        max_disturbances = 1
        expected = 0

        @rule()
        def add(self):
            self.kubectl.apply(named("ServiceAccount", "shop"))
            self.expected = 1

        @invariant()
        def agrees(self):
            assert (self.state.get("ServiceAccount", "shop") is not None) == self.expected

    run_test(Recorded, max_examples=2)


@pytest.mark.filterwarnings("ignore:rejected")
def test_a_fault_can_come_between_the_charge_of_a_quota_and_the_write(tmp_path, no_margins):
    class Charged(KubeMachine):
        manifests = write(tmp_path, [DEPLOYMENT, quota(secrets="1")])
        start_converged = True
        faults = {"crash_api_server": 1}
        user_operations = []

        @procedure()
        def add(self):
            self.kubectl.apply(named("Secret", "a"))
            used = encode_object(self.state.get("ResourceQuota", "q"))["status"]["used"]
            assert int(used["secrets"]) == len(self.state.objects("Secret")), "charged in vain"

    with pytest.raises(AssertionError, match="charged in vain"):
        run_test(Charged)


@pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning")
@pytest.mark.parametrize("class_name", [None, "assumed", "fixed"])
def test_only_a_class_in_the_manifests_forbids_a_larger_claim(start, class_name):
    def sized(storage):
        return {"resources": {"requests": {"storage": storage}}}

    fixed = named("StorageClass", "fixed") | {"apiVersion": "storage.k8s.io/v1", "provisioner": "a"}
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": class_name, **sized("1Gi")}
    cluster = start(fixed, manifest("v1", "PersistentVolumeClaim", "data", spec))
    if class_name == "fixed":
        with cluster.kubectl.expect_rejection("must support resize"):
            cluster.kubectl.patch("pvc/data", {"spec": sized("2Gi")})
    else:
        assert cluster.kubectl.patch("pvc/data", {"spec": sized("2Gi")})
