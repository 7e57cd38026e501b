"""The wording of ``check``'s report: notes, their count, and fixes that match the cause."""

import json

import pytest

from tests.checks.small_inputs import (
    as_text,
    budget,
    container,
    findings,
    node,
    obj,
    service,
    workload,
)
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.notes import collect_notes, format_note
from wavetank.cli import main
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.manifests.read import read_manifests_text


@pytest.fixture
def check(tmp_path, capsys):
    def run(text, *options):
        (tmp_path / "app.yaml").write_text(text if isinstance(text, str) else as_text(text))
        quick = ("--steps=1", "--no-save", "--jobs=1", "--no-patch")
        main(["check", str(tmp_path), *quick, *map(str, options)])
        return capsys.readouterr()

    return run


def workload_with_service(name, *containers, **spec):
    return [workload(*containers, name=name, **spec), service(name, {"app": name})]


@pytest.mark.costly
def test_notes_name_their_workloads_and_agree_with_the_summary(check):
    init = {"initContainers": [container("init", image="example/main:1")]}
    database = workload_with_service("db", kind="StatefulSet", pod=init)
    out = check([*workload_with_service("api"), *database, budget("db", maxUnavailable=1)]).out
    findings = out.partition("\n\nService ")[0]
    notes = [" ".join(each.split()) for each in findings.split("note: ")[1:]]
    assert f"no errors in 2 workloads, {len(notes)} notes;" in out
    assert all(" would " in each and " fix: " in each and each.endswith("]") for each in notes)
    (one_pod,) = (each for each in notes if "one pod" in each)
    assert "(1 also in a rollout): api (stateless), db (stateful)" in one_pod
    assert one_pod.endswith("[drain-outage,rollout-outage]")
    assert any("db would block a drain if unready" in each for each in notes)


def note_lines(names, path="app.yaml"):
    manifests = read_manifests_text([(path, as_text(workload(name=name) for name in names))])
    found = [
        ManifestFinding("rollback-stuck", ("",), "", Severity.NOTE, about=f"Deployment default/{n}")
        for n in names
    ]
    (note,) = collect_notes(found, manifests)
    return format_note(note, manifests, 120)


def test_a_note_drops_its_path_before_its_name():
    assert note_lines(["storefront"])[0].startswith("note: app.yaml:1: storefront would")
    assert note_lines(["storefront"], "long/" * 30 + "a.yaml")[0].startswith(
        "note: storefront would"
    )


@pytest.mark.slow
def test_a_note_for_many_workloads_keeps_to_two_lines():
    parts = [f"component{n}" for n in range(12)]
    lines = note_lines([f"release-long-chart-name-{each}" for each in parts])
    assert len(lines) == 2
    assert all(each in " ".join(lines) for each in parts)
    lines = note_lines([f"service{n}" for n in range(300)])
    assert len(lines) == 2 and lines[0].startswith("note: 300 workloads") and " more" in lines[1]


@pytest.mark.slow
def test_invalid_pods_are_reported_by_their_cause_at_the_field(check):
    mounting = container(volumeMounts=[{"name": "certs", "mountPath": "/certs"}])
    objects = workload_with_service("db", mounting, kind="StatefulSet")
    assert "there is no volume or claim template 'certs'" in check(objects).err
    objects[0]["metadata"]["uid"] = "stored-by-an-older-release"
    text = "\n---\n".join(json.dumps(each, indent=1) for each in objects)
    (found,) = json.loads(check(text, "--format=json").out)["causes"]
    assert found["story"][0].startswith("the API server rejects the pods of StatefulSet default/db")
    assert found["suggestion"] == "add certs to the pod's volumes, or remove the mounts"
    assert '"certs"' in text.splitlines()[found["line"] - 1]
    assert any("no volume 'certs'" in step for step in found["shown_by"])


@pytest.mark.parametrize("form", ["text", "json", "sarif", "junit"])
def test_a_reader_warning_is_a_finding_in_every_format(check, form):
    text = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: c}\ndata:\n  a: x\n  a: z\n"
    out, err = check(text, "--format", form)
    lines = {"json": '"line": 6', "sarif": '"startLine": 6'}
    assert "duplicate-key" in out and lines.get(form, "app.yaml:6") in out
    assert "duplicate" not in err


def test_shortage_message_names_only_the_scarce_resource():
    large = container(resources={"requests": {"cpu": "1500m", "memory": "1Gi"}})
    found = findings(node("a"), node("b"), workload(large, replicas=3))["pods-unschedulable"]
    assert found.story == (
        "3 pods of Deployment web need 1500m cpu each, but the 2 nodes have 4 cpu free, at most 2 "
        "on one node",
    )


@pytest.mark.slow
def test_upgrade_steps_show_no_patch_directives(check, tmp_path_factory):
    def version(port):
        server = container(ports=[{"containerPort": port}])
        return [workload(server), service(ports=[{"port": 80, "targetPort": port}])]

    old = tmp_path_factory.mktemp("old") / "old.yaml"
    old.write_text(as_text(version(8080)))
    out = check(version(9090), "--from", old, "--apply-with=kubectl", "--no-questions").out
    assert "a user patches Service default/web: sets spec.ports=" in out and "$" not in out


@pytest.mark.parametrize(
    ("name", "value", "fix"),
    [
        ("JAVA_OPTS", "-Xmx4g", "-Xmx1536m"),
        ("NODE_OPTIONS", "--max-old-space-size=4096", "--max-old-space-size=1536"),
        ("GOMEMLIMIT", "4GiB", "GOMEMLIMIT=1536MiB"),
    ],
)
def test_a_heap_fix_can_be_pasted(name, value, fix):
    app = container(env=[{"name": name, "value": value}], resources={"limits": {"memory": "2Gi"}})
    assert f"set {fix}," in findings(workload(app))["heap-exceeds-memory-limit"].suggestion


def test_a_dns_rule_without_a_protocol_is_named():
    spec = {"podSelector": {}, "egress": [{"ports": [{"port": 53}]}]}
    policy = obj("NetworkPolicy", "out", spec=spec) | {"apiVersion": "networking.k8s.io/v1"}
    found = findings(workload(), policy)["network-policy-blocks-dns"]
    assert "only TCP" in found.story[0] and "protocol: UDP" in found.suggestion


@pytest.mark.slow
def test_a_namespace_selector_on_a_missing_label_is_named():
    hook = {
        "name": "pods.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"name": "web", "namespace": "default", "port": 80}},
        "rules": [
            {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["pods"]}
        ],
        "namespaceSelector": {"matchExpressions": [{"key": "skip", "operator": "DoesNotExist"}]},
    }
    hooks = obj("ValidatingWebhookConfiguration", "check", webhooks=[hook])
    hooks["apiVersion"] = "admissionregistration.k8s.io/v1"
    found = findings(*workload_with_service("web"), hooks)["webhook-deadlock"]
    assert found.suggestion.startswith("label namespace default with skip=true")
