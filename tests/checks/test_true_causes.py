"""Inputs that resemble a fault but have none, and faults that resemble another."""

import json
import subprocess

import pytest

from tests.checks import call_inputs as calls
from tests.checks.small_inputs import (
    as_text,
    budget,
    claim,
    claim_volumes,
    container,
    findings,
    obj,
    service,
    severity,
    workload,
)
from wavetank.cli import main
from wavetank.manifests.inventory.nodes import get_or_generate_nodes
from wavetank.manifests.read import read_manifests_text
from wavetank.manifests.unmodelled_kinds import may_create_pods

ZONE = "topology.kubernetes.io/zone"


def check(path, capsys, *options):
    """The exit code and the output, on one line."""
    code = main(
        ["check", str(path), "--steps", "1", "--jobs", "1", "--no-save", "--no-patch", *options]
    )
    return code, " ".join("".join(capsys.readouterr()).split())


def write(path, *objects):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(as_text(objects))
    return path


# -- a Service with the name of its namespace ----------------------------------------------------

CACHE = (calls.app("cache"), calls.service("cache", ports=[{"port": 6379}]))
WRONG_PORT = "wrong called-port-missing"


@pytest.mark.parametrize(
    ("address", "others", "expected"),
    [
        ("cache.shop:6379", CACHE, []),
        ("cache.shop.svc:6379", CACHE, []),
        ("cache.shop:80", CACHE, [WRONG_PORT]),
        ("cache.shop:6379", (), ["note called-service-external"]),
        ("cache-1.shop:6379", (), ["note called-service-external"]),
        ("cache-1.shop:80", (calls.app("cache-1"), calls.service("cache-1")), []),
        ("shop.shop:80", (), []),
        ("shop.shop:6379", (), [WRONG_PORT]),
        ("shop-0.shop:80", (), []),
        ("shop-7.shop:80", (), ["warning called-service-missing"]),
    ],
)
def test_second_label_is_a_namespace_unless_the_first_is_a_pod(tmp_path, address, others, expected):
    namesake = calls.app("shop", kind="StatefulSet"), calls.service("shop")
    caller = calls.app("web", env={"PEER_ADDRESS": address})
    assert calls.verdicts(tmp_path, *namesake, *others, caller) == expected


def test_service_in_an_unknown_namespace_is_not_a_local_pod(tmp_path):
    caller = calls.app("web", env={"DB_ADDRESS": "db.orders:5432"})
    assert calls.verdicts(tmp_path, *calls.ORDERS, caller) == []


def test_socat_listener_is_not_a_call(tmp_path):
    relay = calls.app("relay", args=["TCP-LISTEN:9000,fork", "unix-connect:/run/a.sock"])
    assert calls.verdicts(tmp_path, relay) == []


def test_a_protocol_before_a_port_is_not_a_host(tmp_path):
    proxy = calls.app("proxy", args=["-instances=$(NAME)=tcp:5432"])
    assert calls.verdicts(tmp_path, proxy) == []


# -- replicas that are not pods ------------------------------------------------------------------


def custom(kind, name="web", **spec):
    return obj(kind, name, spec=spec) | {"apiVersion": "data.example.com/v1"}


def test_an_image_updater_has_no_pods():
    assert not may_create_pods("ImageUpdater.argocd-image-updater.argoproj.io")
    assert may_create_pods("Workflow.argoproj.io")


def budget_for(name, labels):
    selector = {"matchLabels": labels}
    return obj("PodDisruptionBudget", name, spec={"selector": selector, "maxUnavailable": 1})


def definition(kind, **subresources):
    version = {"name": "v1", "served": True, "storage": True, "subresources": subresources}
    version["schema"] = {
        "openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    }
    plural = f"{kind.lower()}s"
    spec = {"group": "data.example.com", "scope": "Namespaced", "versions": [version]}
    spec["names"] = {"kind": kind, "plural": plural}
    found = obj("CustomResourceDefinition", f"{plural}.data.example.com", spec=spec)
    return found | {"apiVersion": "apiextensions.k8s.io/v1"}


def weights(*objects):
    found = findings(workload(replicas=2), *objects)
    ids = ("pdb-selects-no-pods", "custom-kind-has-pods")
    return tuple(found[each].weight.value if each in found else None for each in ids)


DATA = [
    custom("Topic", partitions=6, replicas=3),
    custom("Stream", "events", storage="file", replicas=3),
    custom("BlockPool", "fast", replicated={"size": 3}),
]
SCALE = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}


@pytest.mark.parametrize("resource", DATA, ids=lambda each: each["kind"])
def test_copies_of_data_do_not_hide_a_wrong_selector(resource):
    assert weights(resource, budget_for("web", {"app": "shop-web"})) == ("warning", None)
    assert weights(resource, budget_for("other", {"tier": "back"})) == ("warning", None)
    assert weights(resource, budget(maxUnavailable=1)) == (None, None)


@pytest.mark.parametrize(
    "objects",
    [
        [custom("Ledger", "books", replicas=3, resources={"requests": {"cpu": 1}})],
        [custom("Ledger", "books", replicas=3, storage={"size": "1Gi"})],
        [custom("Ledger", "books", image="ledger:1")],
        [custom("LedgerCluster", "books", replicas=3)],
        [custom("Ledger", "books", replicas=3), definition("Ledger", scale=SCALE)],
    ],
)
def test_evidence_of_pods(objects):
    assert weights(*objects) == (None, "note")
    assert weights(*objects, budget_for("other", {"tier": "back"})) == (None, "undecided")
    assert weights(*objects, budget_for("web", {"app": "wbe"})) == ("warning", "note")


@pytest.mark.parametrize(
    "labels", [{"app": "books"}, {"app": "ledger"}, {"data.example.com/role": "primary"}]
)
def test_selector_that_refers_to_the_resource_shows_that_it_has_pods(labels):
    ledger = custom("Ledger", "books", replicas=3)
    assert weights(ledger, budget_for("web", labels)) == (None, "undecided")


def test_resource_without_any_count_makes_an_unrelated_selector_a_note():
    mesh = custom("Mesh", "main", profile="default")
    assert weights(mesh, budget_for("other", {"tier": "back"})) == ("note", None)
    assert weights(mesh, budget_for("web", {"app": "wbe"})) == ("warning", None)


# -- allowedTopologies ---------------------------------------------------------------------------


def storage_class(*terms, name="near"):
    allowed = [
        {"matchLabelExpressions": [{"key": key, "values": values} for key, values in each.items()]}
        for each in terms
    ]
    fields = {"provisioner": "disk.example.com", "volumeBindingMode": "WaitForFirstConsumer"}
    return obj("StorageClass", name, **fields, **({"allowedTopologies": allowed} if terms else {}))


def archive(**pod):
    writer = workload(pod=claim_volumes() | pod, strategy={"type": "Recreate"})
    return writer, claim(storageClassName="near")


def generated_nodes(*objects):
    return get_or_generate_nodes(read_manifests_text([("input.yaml", as_text(objects))]))


IMMEDIATE = {"volumeBindingMode": "Immediate"}
TEMPLATE = {"metadata": {"name": "data"}, "spec": claim(storageClassName="near")["spec"]}


@pytest.mark.costly
@pytest.mark.parametrize(
    "objects",
    [
        (storage_class({ZONE: ["north-2"]}), *archive()),
        (storage_class({"disk.example.com/zone": ["x", "y"]}), *archive()),
        (storage_class({ZONE: ["${ZONE}", "x"]}), *archive()),
        (storage_class({ZONE: ["x"]}) | IMMEDIATE, *archive()),
        (storage_class({"kubernetes.io/hostname": ["big"]}), *archive()),
        (storage_class({ZONE: ["x"]}, {ZONE: ["y"]}), *archive(nodeSelector={ZONE: "y"})),
        (
            storage_class({ZONE: ["north-2"]}),
            workload(kind="StatefulSet", volumeClaimTemplates=[TEMPLATE]),
        ),
    ],
)
def test_generated_nodes_are_in_the_allowed_topology(tmp_path, capsys, objects):
    code, output = check(write(tmp_path / "app.yaml", *objects), capsys, "--strict")
    assert code == 0, output


@pytest.mark.slow
def test_pod_that_rejects_the_allowed_topology_does_not_pass(tmp_path, capsys):
    objects = storage_class({ZONE: ["x"]}), *archive(nodeSelector={ZONE: "y"})
    assert check(write(tmp_path / "app.yaml", *objects), capsys)[0] != 0


@pytest.mark.slow
@pytest.mark.parametrize(("mode", "nodes"), [({}, 6), (IMMEDIATE, 3)])
def test_machine_gets_more_nodes_only_if_it_needs_them(tank_simulation, tmp_path, mode, nodes):
    path = write(tmp_path / "app.yaml", storage_class({ZONE: ["x"]}) | mode, *archive())
    cluster = tank_simulation(str(path))
    assert cluster.converge()
    assert (len(cluster.state.nodes), len(cluster.state.ready_pods("web"))) == (nodes, 1)


def test_nodes_stay_the_same_if_they_suit_or_the_class_is_unused():
    usual = generated_nodes(storage_class(), *archive())
    assert generated_nodes(storage_class({ZONE: ["zone-b"]}), *archive()) == usual
    unused = storage_class({ZONE: ["north-2"]}, name="far")
    assert generated_nodes(storage_class(), unused, *archive()) == usual


# -- a claim that no container mounts ------------------------------------------------------------

DISK = obj(
    "PersistentVolume",
    "disk",
    spec={
        "capacity": {"storage": "1Gi"},
        "accessModes": ["ReadWriteOnce"],
        "storageClassName": "near",
        "csi": {"driver": "disk.example.com", "volumeHandle": "disk"},
    },
)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("used_as", "mode", "storage", "is_blocked"),
    [
        (None, "ReadWriteOnce", storage_class(), False),
        (None, "ReadWriteOnce", DISK, False),
        (None, "ReadWriteOncePod", storage_class(), True),
        ("volumeMounts", "ReadWriteOnce", storage_class(), True),
        ("volumeDevices", "ReadWriteOnce", storage_class(), True),
    ],
)
def test_only_a_used_volume_blocks_a_rollout(tmp_path, capsys, used_as, mode, storage, is_blocked):
    objects = (
        workload(pod=claim_volumes(used_as=used_as)),
        claim(mode=mode, storageClassName="near"),
    )
    code, output = check(write(tmp_path / "app.yaml", *objects, storage), capsys, "--strict")
    assert (code, "rollout-blocked-by-volume" in output) == (is_blocked, is_blocked), output


# -- an object that is in the input, but invalid -------------------------------------------------


def test_invalid_workload_is_not_its_own_supplier(tmp_path, capsys):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    autoscaler = obj("HorizontalPodAutoscaler", "web", spec={"scaleTargetRef": target})
    autoscaler["apiVersion"], autoscaler["spec"]["maxReplicas"] = "autoscaling/v2", 3
    objects = workload(replicas="two"), autoscaler, budget(maxUnavailable=1)
    code, output = check(write(tmp_path / "app.yaml", *objects), capsys, "--verbose")
    assert code == 2
    assert "needs Deployment default/web, which could not be read" in output
    assert "needs the pods of Deployment default/web, which could not be read" in output
    assert "may supply" not in output


def may_create(resource):
    rules = [{"apiGroups": [""], "resources": [resource], "verbs": ["create"]}]
    subjects = [{"kind": "ServiceAccount", "name": "default"}]
    binding = obj("RoleBinding", "a", roleRef={"kind": "Role", "name": "a"}, subjects=subjects)
    version = {"apiVersion": "rbac.authorization.k8s.io/v1"}
    return obj("Role", "a", rules=rules) | version, binding | version


@pytest.mark.slow
def test_workloads_that_need_one_secret_do_not_supply_each_other(tmp_path, capsys):
    needs = {"name": "main", "image": "web:1", "envFrom": [{"secretRef": {"name": "db"}}]}
    users = (workload(needs, name=name) for name in ("web", "api"))
    path = write(tmp_path / "app.yaml", *users, *may_create("secrets"))
    code, output = check(path, capsys, "--strict")
    assert code == 1 and "missing-dependency" in output and "may supply" not in output


@pytest.mark.slow
def test_note_says_how_a_workload_may_create_its_own_service(tmp_path, capsys):
    user = workload(kind="StatefulSet", serviceName="peers")
    path = write(tmp_path / "app.yaml", user, *may_create("services"))
    assert "its ServiceAccount may create Services" in check(path, capsys, "--verbose")[1]


# -- samples -------------------------------------------------------------------------------------

UNDRAINABLE = workload(name="demo"), budget("demo", minAvailable=1)


@pytest.fixture
def repository(tmp_path, monkeypatch):
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "examples/basic/app.yaml", *UNDRAINABLE)
    return tmp_path


@pytest.mark.costly
def test_sample_does_not_fail_a_repository(repository, capsys):
    write(repository / "deploy/app.yaml", workload(container()))
    ledger = custom("Ledger", "books", image="ledger:1"), budget("books", maxUnavailable=1)
    write(repository / "docs/samples/ledger.yaml", *ledger)
    code, output = check(".", capsys, "--strict")
    assert code == 0, output
    assert "assuming that this sample" in output
    assert check("examples/basic", capsys)[0] == 1


@pytest.mark.costly
def test_samples_are_judged_if_the_repository_has_nothing_else(repository, capsys):
    write(repository / "examples/other/app.yaml", workload())
    assert check(".", capsys)[0] == 1


@pytest.mark.costly
def test_sample_that_is_deployed_is_judged(repository, capsys):
    write(repository / "deploy/app.yaml", workload())
    for folder, resource in (("examples/basic", "app.yaml"), ("prod", "../examples/basic")):
        (repository / folder).mkdir(exist_ok=True)
        (repository / folder / "kustomization.yaml").write_text(
            json.dumps({"resources": [resource]})
        )
    assert check(".", capsys)[0] == 1


@pytest.mark.costly
def test_change_that_breaks_a_sample_fails(repository, capsys):
    write(repository / "deploy/app.yaml", workload())
    write(repository / "examples/basic/app.yaml", workload(name="demo"))
    git = ["git", "-c", "user.name=a", "-c", "user.email=a@example.com"]
    for command in (["init", "-q"], ["add", "."], ["commit", "-qm", "base"]):
        subprocess.run([*git, *command], check=True)
    write(repository / "examples/basic/app.yaml", *UNDRAINABLE)
    code, output = check(".", capsys, "--base", "HEAD")
    assert (code, "pdb-blocks-drain" in output) == (1, True), output


# -- findings that are only notes ----------------------------------------------------------------


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (["--url", "bus://bus:80/", "--url-tls", "bus://bus:7301/"], "note"),
        (["--a=https://bus:80", "--b=http://bus:7301"], "note"),
        (["--url=http://bus:80", "--admin=http://bus:7301"], "wrong"),
        (["--url=https://bus:7301"], "wrong"),
    ],
)
def test_the_tls_variant_of_a_working_address_may_be_unused(tmp_path, args, expected):
    objects = calls.app("bus"), calls.service("bus"), calls.app("setup", kind="Job", args=args)
    assert calls.verdicts(tmp_path, *objects) == [f"{expected} called-port-missing"]


@pytest.mark.parametrize(
    ("image", "port", "path", "expected"),
    [
        ("haproxytech/kubernetes-ingress", 1042, "/healthz", None),
        ("app", 10_901, "/healthz", "note"),
        ("app", 10_901, "/", "warning"),
        ("app", 3000, "/healthz", "warning"),
        ("app", 7310, "/healthz", "warning"),
    ],
)
def test_a_probe_on_an_unusual_health_port(image, port, path, expected):
    probe, ports = {"httpGet": {"port": port, "path": path}}, [{"containerPort": 7301}]
    probed = workload(container(image=image, ports=ports, livenessProbe=probe))
    assert severity("probe-port-undeclared", probed) == expected


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({"image": "a", "args": ["serve"]}, {"image": "a", "args": ["work"]}),
        ({"args": ["--listen=:80"]}, {"args": ["--listen=:81"]}),
    ],
    ids=["copied by a template", "one listens elsewhere"],
)
def test_a_port_that_is_only_declared_twice(first, second):
    ports = [{"containerPort": 80}]
    pod = workload(container("a", ports=ports, **first), container("b", ports=ports, **second))
    assert severity("container-port-conflict", pod) == "note"


@pytest.mark.costly
def test_a_scale_down_is_no_outage_of_a_service_for_one_pod(tmp_path, capsys):
    member = service(selector={"statefulset.kubernetes.io/pod-name": "web-1"})
    path = write(tmp_path / "app.yaml", workload(kind="StatefulSet", replicas=2), member)
    code, output = check(path, capsys, "--strict")
    assert code == 0
    assert "assuming that the workload is scaled down while this Service remains" in output
