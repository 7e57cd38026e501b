"""What a repository holds besides its releases: scripts, libraries, plugins and named nodes."""

import pytest

from tests.checks.small_inputs import (
    as_text,
    claim,
    claim_volumes,
    container,
    job,
    node,
    obj,
    service,
    severity,
    workload,
)
from tests.checks.test_partial_input import MAY_CREATE, SECRET, container_with_secret_env
from tests.manifests.repository.layouts import (
    BASE,
    URL,
    gitops_object,
    read,
    replicas,
    unread,
    write,
)
from wavetank.checks.comparison.baseline import may_be_replaced
from wavetank.checks.entry_point import check
from wavetank.checks.runner import run_static_checks
from wavetank.manifests.inventory.addresses import addresses_in_command, split_commands
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.initial_objects import without_finished_and_hooks
from wavetank.manifests.inventory.prepared_input import prepare_manifests
from wavetank.manifests.repository.setup_steps import objects_created_by_script

HOST = "kubernetes.io/hostname"
ON_NAS = {
    "nodeSelectorTerms": [
        {"matchExpressions": [{"key": HOST, "operator": "In", "values": ["nas"]}]}
    ]
}


def as_files(files):
    return {k: v if isinstance(v, str) else "---\n" + as_text(v) for k, v in files.items()}


def verdicts(files, path="."):
    return [
        f"{each.weight.label} {each.type.id}"
        for manifests in map(prepare_manifests, read(as_files(files), path).environments)
        for each in run_static_checks(manifests, build_kube_config(manifests)[0])
        if each.type.id != "drain-outage"
    ]


@pytest.mark.parametrize(
    ("text", "created"),
    [
        ("$ kubectl create secret -n a generic \\\n db --from-file x", [("Secret", "db")]),
        ('SA="app"\nkubectl --namespace $NS create sa "$SA"', [("ServiceAccount", "app")]),
        ('resource "kubernetes_config_map" "x" {\n metadata {\n name = "a"', [("ConfigMap", "a")]),
        ("helm upgrade --install -f v.yaml db charts/redis", [("helm", "db")]),
        ("helm install a team/own; helm install b ./x; kubectl get secret db", []),
    ],
)
def test_setup_commands_are_understood(text, created):
    assert list(objects_created_by_script(text, ["own"])) == created


@pytest.mark.parametrize(
    ("step", "weight"),
    [
        ("kubectl create secret generic db-auth", "note"),
        ("helm install db public/redis", "note"),
        ("kubectl create secret generic other", "warning"),
    ],
)
def test_an_object_from_a_setup_step_is_not_missing(step, weight):
    files = {
        "k8s/README.md": step,
        "k8s/web.yaml": [workload(container_with_secret_env("db-auth"))],
    }
    assert verdicts(files, "k8s") == [f"{weight} missing-dependency"]


def test_vendored_libraries_are_left_out_and_counted():
    files = as_files({"web.yaml": [workload()], "vendor/lib/node.yaml": [node("a")]})
    assert read(files).environments[0].manifests().of_kind("Node")
    found = read({"vendor/modules.txt": ""})
    assert not found.environments[0].manifests().of_kind("Node")
    assert unread(found) == {"path vendor": "excluded"}


def test_a_directory_joins_only_the_nearest_alternative():
    names = {"a/app": "web", "b/app": "web", "b/extra": "own", "shared": "all"}
    found = read(as_files({f"{k}/x.yaml": [workload(name=v)] for k, v in names.items()}))
    both = {"default/web", "default/all"}
    assert list(map(set, replicas(found))) == [both, both | {"default/own"}]


@pytest.mark.parametrize(("more", "is_read"), [("", True), (" | envsubst", False)])
def test_a_plugin_that_only_runs_kustomize_is_not_needed(kustomize, more, is_read):
    command = f"{{command: [sh, -c], args: ['kustomize build --enable-helm{more}']}}"
    source = f"source: {{repoURL: '{URL}', path: base, plugin: {{name: own}}}}"
    files = {
        "values.yaml": f"own: {{generate: {command}}}",
        "a.yaml": gitops_object("Application", source),
    }
    found = read(BASE | files)
    assert (bool(replicas(found)), not unread(found)) == (is_read, is_read)


def test_an_unread_limit_range_may_satisfy_a_quota():
    files = {"a.yaml": [workload(), obj("ResourceQuota", "all", spec={"hard": {"cpu": "1"}})]}
    assert verdicts(files) == ["error quota-rejects-pods"]
    assert verdicts({"b.yaml": [obj("LimitRange", "a", spec=1)]}) == ["note quota-rejects-pods"]


@pytest.mark.parametrize(("script", "hangs"), [("pkill envoy", False), ("# pkill envoy", True)])
def test_a_mounted_script_may_stop_a_sidecar(script, hangs):
    pod = {"volumes": [{"name": "s", "configMap": {"name": "s"}}]}
    main = container(command=["/s/run.sh"], volumeMounts=[{"name": "s", "mountPath": "/s"}])
    objects = job(main, container("envoy"), pod=pod), obj("ConfigMap", "s", data={"run.sh": script})
    assert bool(severity("job-sidecar-never-exits", *objects)) == hangs


@pytest.mark.costly
@pytest.mark.parametrize(
    "pod",
    [
        {"nodeName": "gpu"},
        {"nodeSelector": {HOST: "gpu", "disk": "ssd"}},
        {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": ON_NAS}}},
        claim_volumes(),
    ],
)
def test_a_named_node_is_generated(pod):
    spec = {"local": {"path": "/d"}, "nodeAffinity": {"required": ON_NAS}}
    spec |= {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}
    storage = [obj("PersistentVolume", "d", spec=spec), claim(storageClassName="")]
    write(as_files({"a.yaml": [workload(pod=pod), service(), *storage * ("volumes" in pod)]}))
    found = check(["."], budget="20", questions=False, all_traces=False)
    assert found.days.is_at_rest and not found.is_undecided
    assert {each.weight.label for each in found.causes} == {"note"}


@pytest.mark.parametrize(("verb", "is_written"), [("update", True), ("get", False)])
def test_a_job_may_add_the_key_that_a_pod_needs(verb, is_written):
    rule = {"apiGroups": [""], "resources": ["secrets"], "resourceNames": ["store"]}
    rbac = obj("Role", "maker", rules=[rule | {"verbs": [verb]}]), MAY_CREATE[1]
    files = {"a.yaml": [workload(container_with_secret_env(key="id")), SECRET, job(), *rbac]}
    assert verdicts(files) == ["error missing-key"] * (not is_written)
    (secret,) = without_finished_and_hooks(prepare_manifests(read({}).environments[0])).of_kind(
        "Secret"
    )
    assert ("id" in secret.data) == is_written


def test_a_setup_step_does_not_excuse_a_removed_object():
    files = {
        "README.md": "kubectl create secret generic store",
        "a.yaml": [workload(container_with_secret_env())],
    }
    manifests = prepare_manifests(read(as_files(files)).environments[0])
    assert not may_be_replaced("Secret default/store", manifests, ())


@pytest.mark.parametrize(
    "command",
    ['curl -H "Authorization: Bearer $(cat t)" api', "wget api -O out", "curl api -X POST"],
)
def test_the_value_of_an_option_is_no_host(command):
    assert [a.host for words in split_commands(command) for a in addresses_in_command(words)] == [
        "api"
    ]


def test_files_may_repeat_an_object():
    space = obj("Namespace", "shop")
    files = {
        "k8s/a.yaml": [workload(), SECRET, space],
        "k8s/b.yaml": [SECRET, space | {"spec": {}}],
    }
    assert not unread(read(as_files(files)))
    assert unread(read(as_files({"k8s/b.yaml": [SECRET, SECRET | {"type": "a"}]}))) == {
        "Secret default/store": "invalid"
    }


def test_projects_stand_alone_once_two_conflict():
    files = {f"{n}/README.md": "" for n in "abc"}
    files |= {f"{n}/k8s/x.yaml": [workload(name=n)] for n in "abc"}
    assert list(map(len, replicas(read(as_files(files))))) == [3]
    assert (
        list(map(len, replicas(read(as_files({"c/k8s/x.yaml": [workload(name="a")]}))))) == [1] * 3
    )


def test_an_account_without_a_namespace_may_be_applied_to_that_of_its_binding():
    role, binding = MAY_CREATE
    binding = binding | {"subjects": [{"kind": "ServiceAccount", "name": "a", "namespace": "ops"}]}
    assert verdicts({"a.yaml": [role, binding, obj("ServiceAccount", "a")]}) == [
        "note rbac-missing-account"
    ]


@pytest.mark.parametrize(("command", "weight"), [("worker", "note"), ("api", "warning")])
def test_ports_copied_from_another_subcommand_prove_nothing(command, weight):
    own, other = (container(args=[e], ports=[{"containerPort": 90}]) for e in ("api", command))
    found = verdicts(
        {"a.yaml": [workload(own), workload(other, name="other"), service()]}, "a.yaml"
    )
    assert found == [f"{weight} service-target-port-missing"]


def test_bundles_at_the_top_are_alternatives_but_one_duplicate_is_a_mistake():
    small, large = ([workload(name=each, replicas=n) for each in "ab"] for n in (1, 2))
    found = read(as_files({"all.yaml": large, "quick.yaml": small}))
    assert len(replicas(found)) == 2 and not unread(found)
    assert unread(read(as_files({"quick.yaml": small[:1]}))) == {"Deployment default/a": "failed"}
    given = read(as_files({"k8s/all.yaml": large, "k8s/quick.yaml": small[:1]}), "k8s")
    assert unread(given) == {"Deployment default/a": "invalid"}


@pytest.mark.parametrize("key", ["shard", "rack"])
def test_a_pod_may_label_itself_for_a_service(key):
    web = workload(container(command=["sh", "-c", f"kubectl label pod $POD {key}=0; exec serve"]))
    found = verdicts({"a.yaml": [web, service(selector={"app": "web", "shard": "0"})]})
    assert found == ["error service-selects-no-pods"] * (key == "rack")


def test_a_service_may_select_a_workload_that_is_checked_separately():
    extra = [workload(name="outside"), service("outside", type="NodePort")]
    assert verdicts({"examples/a.yaml": extra}) == ["error service-selects-no-pods"]
    assert verdicts({"k8s/a.yaml": [workload()]}) == ["note service-selects-no-pods"]
