"""Pairs of repositories that differ in one piece of evidence for or against a finding."""

import pytest

from tests.checks.small_inputs import claim, claim_volumes, container, job, obj, service, workload
from tests.checks.test_partial_input import (
    MAY_CREATE,
    SECRET,
    container_with_secret_env,
    with_metadata,
)
from tests.manifests.repository.layouts import OWN_SOURCE, URL, gitops_object, read, write
from tests.manifests.repository.test_surroundings import ON_NAS, as_files, verdicts
from wavetank.checks.entry_point import check

ROLE, BINDING = MAY_CREATE
SERVER = workload(container(ports=[{"containerPort": 80}]))
CONFIGURED = workload(container(envFrom=[{"configMapRef": {"name": "settings"}}]))
SETTINGS = obj("ConfigMap", "settings")
NETWORKING = {"apiVersion": "networking.k8s.io/v1"}
SOURCE = f"source: {{repoURL: '{URL}', path: web}}"
DEPLOYED = {"app.yaml": gitops_object("Application", SOURCE)}


def reported_ids(objects, files=None):
    found = verdicts({"web/a.yaml": objects, **(files or {})})
    return [each.split()[1] for each in found if not each.startswith("note")]


def with_suspended_cron_job(value):
    return [SERVER, service(), job(app="web", cron={"suspend": value})]


def with_relabelling_role(verb):
    member = workload()
    member["spec"]["template"]["metadata"]["labels"]["role"] = "candidate"
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": [verb]}]
    return [member, service(selector={"app": "web", "role": "leader"}), ROLE | {"rules": rules}]


def with_shared_heap_setting(name):
    def limited(own, memory, variable):
        env = [{"name": variable, "value": "-Xmx1g"}]
        return container(own, env=env, resources={"limits": {"memory": memory}})

    return [workload(limited("app", "2Gi", "JAVA_OPTS"), limited("proxy", "64Mi", name))]


def with_node_selector(label):
    key, _, value = label.partition("=")
    pod = claim_volumes() | {"nodeSelector": {key: value or "true"}}
    return [workload(pod=pod), claim(storageClassName="ceph-block")]


def with_volume(**spec):
    spec |= {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}
    spec["csi"] = {"driver": "disk.example.com", "volumeHandle": "a"}
    return [
        workload(pod=claim_volumes()),
        claim(volumeName="a"),
        obj("PersistentVolume", "a", spec=spec),
    ]


def with_ingress_class(name):
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    ingress = obj("Ingress", "web", spec={"ingressClassName": name, "defaultBackend": backend})
    return [SERVER, service(ports=[{"port": 90, "targetPort": 80}]), ingress | NETWORKING]


def with_deny_policy(image):
    policy = obj("NetworkPolicy", "deny", spec={"podSelector": {}}) | NETWORKING
    objects = workload(container(image)), service(), policy
    return [with_metadata(each, namespace="shop") for each in objects]


def with_target_port(name):
    return [SERVER, service(ports=[{"port": 80, "targetPort": name}])]


def with_backend_kind(kind):
    other = workload(name="db") | {"apiVersion": "apps.openshift.io/v1", "kind": kind}
    return [SERVER, service(), service("db", {"app": "webs"}), other]


def with_init_program(program):
    init = container("init", command=[program, "--host", "web.default.svc"])
    return [workload(pod={"initContainers": [init]}), service()]


def with_neighbour_workload(name):
    other = workload(container_with_secret_env("loader"), name=name)
    return [
        workload(container_with_secret_env("leader"), name="leader"),
        other,
        with_metadata(SECRET, name="loader"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("finding", "build", "faulty", "legitimate"),
    [
        ("service-selects-wrong-pods", with_suspended_cron_job, False, True),
        ("service-selects-no-pods", with_relabelling_role, "get", "patch"),
        ("service-selects-no-pods", with_backend_kind, "BuildConfig", "DeploymentConfig"),
        ("init-containers-deadlock", with_init_program, "wget", "/bin/create-cert"),
        ("init-containers-deadlock", with_init_program, "wait-for", "register"),
        ("heap-exceeds-memory-limit", with_shared_heap_setting, "JVM_OPTS", "JAVA_OPTS"),
        ("rollout-blocked-by-volume", with_node_selector, "worker", "zigbee"),
        ("rollout-blocked-by-volume", with_node_selector, "shared", "dedicated"),
        ("rollout-blocked-by-volume", with_node_selector, "dedicated=false", "dedicated=cache"),
        ("rollout-blocked-by-volume", with_node_selector, "example.com/ssd", "example.com/web"),
        ("ingress-backend-missing", with_ingress_class, "traefik", "nginx"),
        ("service-unreachable", with_deny_policy, "postgres", "dashboard"),
        ("service-target-port-missing", with_target_port, "admin", "linkerd-admin"),
        ("missing-dependency", with_neighbour_workload, "web", "loader"),
    ],
)
def test_one_detail_separates_a_fault_from_valid_input(finding, build, faulty, legitimate):
    assert reported_ids(build(faulty)) == [finding]
    assert not reported_ids(build(legitimate))


def test_a_volume_of_one_node_keeps_its_pods_together():
    assert reported_ids(with_volume()) == ["rollout-blocked-by-volume"]
    assert not reported_ids(with_volume(nodeAffinity={"required": ON_NAS}))


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.tf", 'resource "kubernetes_config_map" "a" {\n metadata {\n name = "settings"'),
        (".github/workflows/a.yml", "run: kubectl create configmap settings"),
        ("Makefile", "$(KUBECTL) create cm settings"),
        ("a.sh", "kubectl apply -f - <<END\nkind: ConfigMap\nmetadata:\n  name: settings\nEND"),
    ],
)
def test_a_script_may_create_what_another_namespace_declares(name, text):
    objects = [CONFIGURED, with_metadata(SETTINGS, namespace="local")]
    assert reported_ids(objects, DEPLOYED) == ["missing-dependency"]
    assert not reported_ids(objects, {name: text})


def test_a_secret_that_is_deployed_to_another_namespace_belongs_in_git():
    assert not reported_ids([workload(container_with_secret_env())], DEPLOYED)
    objects = [workload(container_with_secret_env()), with_metadata(SECRET, namespace="other")]
    assert reported_ids(objects) == ["missing-dependency"]


@pytest.mark.parametrize("is_respected", ["true", "false"])
def test_argo_cd_may_leave_replicas_to_an_autoscaler(is_respected):
    spec = (
        f"{SOURCE}, syncPolicy: {{syncOptions: [RespectIgnoreDifferences={is_respected}]}}, "
        "ignoreDifferences: [{kind: Deployment, jsonPointers: [/spec/replicas]}]"
    )
    files = {"app.yaml": gitops_object("Application", spec), "web/a.yaml": [workload(replicas=2)]}
    sized = read(as_files(files)).environments[0].manifests().sized
    assert bool(sized) == (is_respected == "false")


@pytest.mark.slow
def test_an_unlisted_file_shows_that_its_object_was_forgotten(kustomize):
    files = {"web/kustomization.yaml": "resources: [a.yaml]", "b/a.yaml": [workload(name="b")]}
    assert not reported_ids([CONFIGURED], files)
    assert reported_ids([CONFIGURED], {"web/b.yaml": [SETTINGS]}) == ["missing-dependency"]


@pytest.mark.slow
def test_flux_ignores_sync_waves(kustomize):
    late = with_metadata(SETTINGS, annotations={"argocd.argoproj.io/sync-wave": "1"})
    assert reported_ids([CONFIGURED, late], DEPLOYED) == ["install-waits-for-hook"]
    flux = {"app.yaml": gitops_object("Kustomization", f"path: web, {OWN_SOURCE}")}
    assert not reported_ids([CONFIGURED, late], flux)


@pytest.mark.costly
def test_replicas_are_spread_although_one_generated_node_is_emptier():
    large = workload(container(cpu="600m"), name="large", replicas=2)
    write(as_files({"a.yaml": [large, workload(container(cpu="10m"), replicas=2), service()]}))
    checked = check(["a.yaml"], budget="1", all_traces=False)
    assert not checked.warnings and checked.days.is_at_rest


def test_a_deployed_node_without_a_status_is_no_capacity():
    objects = [workload(container(cpu="1")), obj("Node", "a")]
    assert not verdicts(DEPLOYED | {"web/a.yaml": objects})


@pytest.mark.slow
def test_a_plugin_may_add_a_secret_with_a_similar_name(kustomize):
    objects = [
        workload(container_with_secret_env("shop-login")),
        with_metadata(SECRET, name="shop-login-tls"),
    ]
    assert reported_ids(objects, DEPLOYED) == ["missing-dependency"]
    files = {
        "web/kustomization.yaml": "{resources: [a.yaml], generators: [b.yaml]}",
        "web/b.yaml": "{apiVersion: viaduct.ai/v1, kind: ksops}",
    }
    assert not reported_ids(objects, files)


def test_one_exported_object_does_not_make_a_repository_a_dump():
    objects = [
        workload(container_with_secret_env()),
        with_metadata(SETTINGS, uid="1", resourceVersion="1"),
    ]
    assert verdicts({"web/a.yaml": objects}) == ["note missing-dependency"]


@pytest.mark.parametrize(("tier", "is_read"), [("control-plane", False), ("node", True)])
def test_a_static_pod_is_left_out(tier, is_read):
    pod = obj("Pod", "etcd", spec={"containers": [container()]})
    pod = with_metadata(pod, namespace="kube-system", labels={"tier": tier})
    found = read(as_files({"a.yaml": [pod]}))
    assert (bool(found.environments[0].documents), not found.unread) == (is_read, is_read)


@pytest.mark.parametrize(("folder", "found"), [("web/config", ["missing-dependency"]), ("db", [])])
def test_same_named_object_below_the_workload_is_the_intended_one(folder, found):
    files = {f"{folder}/a.yaml": [with_metadata(SETTINGS, namespace="other")]}
    unmanaged = [workload(container_with_secret_env(each), name=each) for each in "abc"]
    assert reported_ids([CONFIGURED, *unmanaged], DEPLOYED | files) == found
