"""Device claims (DRA) in the scheduler, ``check``, ``feasible``, ``whatif`` and ``serve``."""

import json

import pytest

from tests.checks.whatif.dumps import cluster, decode_items, node, object_json, pods, run_whatif
from wavetank.checks.rules.device_claims import check_device_claims
from wavetank.cli import main
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.invariants.checker import Checker
from wavetank.manifests import Manifests
from wavetank.model.api.json_mapping import freeze
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.recovery import recovery_round
from wavetank.model.cluster.users import DeleteObject, Scale
from wavetank.model.scheduler import devices
from wavetank.model.scheduler.device_selectors import selects_device
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

GROUP, DRIVER = "resource.k8s.io", "gpu.example.com"
OWN = [{"name": "gpu", "resourceClaimTemplateName": "gpu"}]
SHARED = [{"name": "gpu", "resourceClaimName": "gpu"}]
LARGE = f'device.attributes["{DRIVER}"].model == "large"'


def cel(expression):
    return [{"cel": {"expression": expression}}]


GPU = object_json(
    "DeviceClass", "gpu", GROUP, space="", spec={"selectors": cel(f"device.driver == '{DRIVER}'")}
)


def gpu_resource_slice(on, *models, driver=DRIVER):
    spec = {"driver": driver, "nodeName": on}
    spec["pool"] = {"name": on, "generation": 1, "resourceSliceCount": 1}
    spec["devices"] = [
        {"name": f"gpu-{at}", "attributes": {"model": {"string": each}}}
        for at, each in enumerate(models)
    ]
    return object_json("ResourceSlice", f"{on}-{driver}", GROUP, space="", spec=spec)


def claim(*requests, kind="ResourceClaimTemplate"):
    exact = [{"deviceClassName": "gpu", **each} for each in requests or [{}]]
    spec = {"devices": {"requests": [{"name": f"r{n}", "exactly": e} for n, e in enumerate(exact)]}}
    return object_json(kind, "gpu", GROUP, spec=spec if kind == "ResourceClaim" else {"spec": spec})


def trainer(replicas, claims=OWN):
    labels = {"app": "train"}
    pod = {"containers": [{"name": "main", "image": "train:1"}], "resourceClaims": claims}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}}
    spec["template"] = {"metadata": {"labels": labels}, "spec": pod}
    return object_json("Deployment", "train", "apps", spec=spec)


def schedule(*objects, **config):
    run = Run(
        KUBE,
        KubeConfig(objects=decode_items(*objects), **config),
        Checker.of(KUBE, invariants_for(KUBE)),
    )
    for _ in range(4):
        if run.follow(recovery_round(run.state)):
            break
    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objects", "nodes"),
    [
        ((claim(), trainer(2), gpu_resource_slice("n2", "small")), ["", "n2"]),
        ((claim(), trainer(1), gpu_resource_slice("n2", "small", driver="nic.example.com")), [""]),
        (
            (
                claim({"count": 2}),
                trainer(1),
                gpu_resource_slice("n1", "a"),
                gpu_resource_slice("n2", "a"),
            ),
            [""],
        ),
        (
            (
                claim({}, {"selectors": cel(LARGE)}),
                trainer(1),
                gpu_resource_slice("n3", "large", "a"),
            ),
            ["n3"],
        ),
        (
            (claim({"allocationMode": "All"}), trainer(2), gpu_resource_slice("n1", "a", "b")),
            ["", "n1"],
        ),
        (
            (
                claim(kind="ResourceClaim"),
                trainer(3, SHARED),
                gpu_resource_slice("n1", "a"),
                gpu_resource_slice("n2", "a"),
            ),
            ["n1"] * 3,
        ),
        ((trainer(1), gpu_resource_slice("n1", "a")), [""]),
    ],
)
def test_the_scheduler_counts_devices(objects, nodes):
    run = schedule(GPU, *objects)
    assert sorted(pod.spec.node_name for pod in run.state.objects("Pod")) == nodes
    assert not run.findings


def test_a_shared_claim_keeps_its_node_when_the_slice_is_deleted():
    run = schedule(
        GPU, claim(kind="ResourceClaim"), trainer(1, SHARED), gpu_resource_slice("n2", "a")
    )
    assert run.try_step(DeleteObject(f"ResourceSlice n2-{DRIVER}"))
    assert run.try_step(Scale("default/train", 2))
    for _ in range(4):
        assert not run.follow(recovery_round(run.state))
    assert not run.state.objects("ResourceSlice")
    assert [pod.spec.node_name for pod in run.state.objects("Pod")] == ["n2", "n2"]


def test_invariant_catches_a_device_allocated_twice(monkeypatch):
    monkeypatch.setattr(devices, "filter_dynamic_resources", lambda *_: None)
    run = schedule(
        GPU, claim(), trainer(2), gpu_resource_slice("n1", "a"), nodes=KubeConfig().nodes[:1]
    )
    assert run.findings[0].invariant.name == "scheduler_never_overcommits_devices"


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (f"{LARGE} && device.driver.startsWith('gpu.')", True),
        (f"!({LARGE}) || device.attributes['{DRIVER}'].model in ['a && b']", False),
        (f"device.capacity['{DRIVER}'].memory.compareTo(quantity('80Gi')) >= 0", False),
        (f"device.capacity['{DRIVER}'].memory.isGreaterThan(quantity('1Gi'))", True),
        ("has(device.attributes['other.example.com'].model)", False),
        ("cel.bind(d, device.driver, d == 'x')", None),
        ("(" * 5000, None),
    ],
    ids=range(7),
)
def test_cel_selectors_match_devices(expression, expected):
    device = {
        "attributes": {"model": {"string": "large"}},
        "capacity": {"memory": {"value": "40Gi"}},
    }
    assert selects_device(expression, DRIVER, freeze(device)) is expected


NODES = (
    node("n1"),
    node("n2"),
    GPU,
    gpu_resource_slice("n1", "small"),
    gpu_resource_slice("n2", "large"),
)


def run_command(tmp_path, capsys, command, *objects):
    (tmp_path / "app.yaml").write_text("\n---\n".join(map(json.dumps, objects)))
    options = ["--steps", "20", "--no-save"] * (command == "check")
    return main([command, str(tmp_path / "app.yaml"), *options]), capsys.readouterr().out


@pytest.mark.parametrize(
    ("objects", "code"),
    [
        ((claim(), trainer(2)), 0),
        ((claim(), trainer(3)), 1),
        ((claim({"selectors": cel(LARGE)}), trainer(2)), 1),
        ((claim({"count": 2}, kind="ResourceClaim"), trainer(2, SHARED)), 1),
        ((trainer(1),), 3),
    ],
)
def test_feasible_counts_device_claims(tmp_path, capsys, objects, code):
    assert run_command(tmp_path, capsys, "feasible", *NODES, *objects)[0] == code


@pytest.mark.slow
def test_check_names_the_claim(tmp_path, capsys):
    code, text = run_command(tmp_path, capsys, "check", *NODES, claim({"count": 2}), trainer(1))
    assert code == 1
    assert "ResourceClaimTemplate default/gpu" in text


@pytest.mark.slow
def test_generated_nodes_have_the_claimed_devices(tmp_path, capsys):
    wanted = claim({"count": 4, "selectors": cel(LARGE)})
    assert run_command(tmp_path, capsys, "check", wanted, trainer(2))[0] == 0


def test_a_claim_of_the_wrong_kind_is_an_error():
    (found,) = check_device_claims(Manifests(decode_items(claim(), trainer(1, SHARED))))
    assert found.weight.value == "wrong"
    assert found.suggestion == "did you mean ResourceClaimTemplate default/gpu?"


@pytest.mark.parametrize(
    ("question", "on", "verdict"),
    [("drain n1", "n1", "works"), ("drain n1", "n1 n2", "fails"), ("lose 1", "n1 n2", "fails")],
)
def test_whatif_counts_device_claims(question, on, verdict):
    base = cluster(*NODES, claim(), *pods("train", on, resourceClaims=OWN))
    assert run_whatif(question, base).verdict == verdict


def test_a_surge_node_has_the_devices_of_its_original():
    base = cluster(*NODES, claim(), *pods("train", "n1 n2", resourceClaims=OWN))
    assert run_whatif("upgrade", base, surge="1").verdict == "works"


@pytest.mark.slow
def test_serve_stores_the_kinds_and_schedules_when_a_device_appears():
    session, api = Session(empty_cluster_config()), f"/apis/{GROUP}/v1"

    def send(path, obj=None):
        body = json.dumps(obj).encode() if obj else b""
        headers = {"content-type": "application/json"}
        answer = handle_request(
            session, IncomingRequest("POST" if obj else "GET", path, headers, body)
        )
        session.settle()
        assert answer.code < 300, answer.content
        return json.loads(answer.content)

    def placed():
        return sorted(each["spec"].get("nodeName", "") for each in send("/api/v1/pods")["items"])

    send(f"{api}/deviceclasses", GPU)
    send(f"{api}/namespaces/default/resourceclaimtemplates", claim())
    send("/apis/apps/v1/namespaces/default/deployments", trainer(2))
    assert placed() == ["", ""]
    send(f"{api}/resourceslices", gpu_resource_slice("n2", "small"))
    assert placed() == ["", "n2"]
    (stored,) = send(f"{api}/resourceclaimtemplates")["items"]
    exactly = stored["spec"]["spec"]["devices"]["requests"][0]["exactly"]
    assert (exactly["allocationMode"], exactly["count"]) == ("ExactCount", 1)
