"""What Kubernetes 1.37 adds is accepted for a stated cluster, and anything newer in a dump."""

import json

import pytest

from tests.checks.small_inputs import container, obj, workload
from tests.manifests.test_dump_gaps import dump, start
from tests.manifests.test_patterns_and_gates import make_object, read
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.manifests.dump import read_dump_with_gaps
from wavetank.manifests.repository import ReadOptions
from wavetank.manifests.unread import UnreadReason
from wavetank.model.api.next_release import new_fields
from wavetank.model.api.schema.openapi import struct_fields
from wavetank.model.api.schema.tables import TABLES
from wavetank.stateful import requests_succeed

QUEUE = {"metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "30"}}
CONDITION = {"type": "AbleToScale", "status": "True", "observedGeneration": 1}
EXPORTED = {"name": "web", "uid": "u", "resourceVersion": "7"}
TEMPLATE = "spec.template.spec"
MISSPELT = {"fieldPath": "metadata.nam"}


def for_cluster(version="1.37", gates=""):
    return ReadOptions(kube_version=version, feature_gates=gates).in_effect()


def autoscaler(minimum=0, maximum=4, metrics=({"type": "External", "external": QUEUE},), **more):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "minReplicas": minimum, "maxReplicas": maximum}
    spec["metrics"] = list(metrics)
    return make_object("autoscaling/v2", "HorizontalPodAutoscaler", spec=spec, **more)


def with_volume(**source):
    return workload(container(), pod={"volumes": [{"name": "v", **source}]})


def projected(**source):
    return with_volume(projected={"sources": [source]})


ON_BY_DEFAULT = {
    "scale to zero": autoscaler(),
    "condition": autoscaler(1, status={"desiredReplicas": 1, "conditions": [CONDITION]}),
    "trust bundle": projected(clusterTrustBundle={"name": "ca", "path": "ca.pem"}),
    "certificate": projected(
        podCertificate={"signerName": "a.io/b", "keyType": "ED25519", "credentialBundlePath": "c"}
    ),
    "mount option": workload(
        container(), pod={"securityContext": {"seLinuxChangePolicy": "MountOption"}}
    ),
    "driver": make_object(
        "storage.k8s.io/v1", "CSIDriver", spec={"preventPodSchedulingIfMissing": True}
    ),
    "node": make_object("v1", "Node", status={"nodeInfo": {"runningInUserNamespace": True}}),
    "taint rule": make_object("resource.k8s.io/v1", "DeviceTaintRule", spec={}),
    "request": make_object("certificates.k8s.io/v1", "PodCertificateRequest", spec={}),
}


@pytest.mark.parametrize("name", ON_BY_DEFAULT)
def test_a_default_of_the_next_release_needs_that_version(name):
    for version in ("", "1.30", "v1.36.9"):
        with for_cluster(version), pytest.raises(BadInput, match=r"pass --kube-version 1\.37"):
            read(ON_BY_DEFAULT[name])
    for version in ("1.37", "v1.38.0-alpha.2"):
        with for_cluster(version):
            found = read(ON_BY_DEFAULT[name])
        assert (found.objects or found.skipped) and not found.may_make_more_pods
        assert all(each.obstacle is UnreadReason.EXCLUDED for each in found.unread)


def test_new_fields_belong_to_structs_that_lack_them():
    structs = [line.partition(" ")[0] for line in TABLES.splitlines()]
    for struct, field in (each.split(".") for each in new_fields()):
        named = [each for each in structs if each.endswith(f"/{struct}")]
        assert named and not any(field in struct_fields(each) for each in named)


def test_an_autoscaler_from_zero_is_simulated_from_one_and_needs_a_metric_without_pods():
    with for_cluster("", "HPAScaleToZero=true"):
        found = read(autoscaler())
        with pytest.raises(BadInput, match=r"spec\.metrics: .* Object or External"):
            read(autoscaler(metrics=()))
    assert found.objects[0].spec.min_replicas == 1
    assert "0 is simulated as 1" in found.unread[0].describe()
    with for_cluster("1.37", "HPAScaleToZero=false"), pytest.raises(BadInput, match=r"is off$"):
        read(autoscaler())


def test_an_alpha_field_of_the_next_release_also_needs_its_gate():
    manifest = with_volume(emptyDir={"mode": 0o700})
    with pytest.raises(BadInput, match=r"unknown field; .*1\.37.* gate EmptyDirVolumeMode"):
        read(manifest)
    with for_cluster(), pytest.raises(BadInput, match="EmptyDirVolumeMode, which is off"):
        read(manifest)
    with for_cluster(gates="EmptyDirVolumeMode=true"):
        assert [each.newer_field for each in read(manifest).unread] == [
            "spec.volumes.emptyDir.mode"
        ]
        with pytest.raises(BadInput, match="unknown field"):
            read(with_volume(hostPath={"path": "/", "mode": 0o700}))


def check(tmp_path, capsys, objects, *flags):
    (path := tmp_path / "app.json").write_text("\n".join(map(json.dumps, objects)))
    code = main(["check", str(path), "--quick", "--no-save", "--no-questions", *flags])
    return code, " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
def test_an_autoscaler_from_zero_to_one_is_not_fixed(tmp_path, capsys):
    objects = workload(container(cpu="100m"), replicas=1), autoscaler(maximum=1)
    code, output = check(tmp_path, capsys, objects, "--kube-version=1.37")
    assert code == 0 and "cannot scale" not in output
    assert output.count("the simulation follows 1.36") == 1


@pytest.mark.slow
def test_an_upgrade_may_lower_the_minimum_to_zero(tmp_path, capsys):
    web = workload(container(cpu="100m"), replicas=1)
    (old := tmp_path / "old.json").write_text(json.dumps(web) + json.dumps(autoscaler(2)))
    flags = "--kube-version=1.37", f"--from={old}", "--no-timelines"
    assert check(tmp_path, capsys, (web, autoscaler()), *flags)[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("version", "policy", "code"),
    [("1.37", "latest", 0), ("1.37", "v1.36", 1), ("1.36", "latest", 1)],
)
def test_pod_security_allows_the_new_sysctls(tmp_path, capsys, version, policy, code):
    namespace = make_object("v1", "Namespace", "default")
    label = "pod-security.kubernetes.io/enforce"
    namespace["metadata"]["labels"] = {label: "baseline", f"{label}-version": policy}
    sysctls = [{"name": "net.ipv4.tcp_notsent_lowat", "value": "1"}]
    web = workload(container(), pod={"securityContext": {"sysctls": sysctls}})
    assert check(tmp_path, capsys, (namespace, web), f"--kube-version={version}")[0] == code


def write(folder, *changes, more=()):
    """Write a dump in which web runs on the nodes a and b, and other on c."""
    data = dump(*changes)
    data["items"] += more
    for each in data["items"]:
        if "uid" in each["metadata"]:
            each["metadata"]["resourceVersion"] = "7"
    (path := folder / "dump.json").write_text(json.dumps(data, indent=1))
    return str(path)


def in_pods_of(name, path, value):
    return (f"{name} deployment", f"{TEMPLATE}.{path}", value), (
        f"{name} pod 0",
        f"spec.{path}",
        value,
    )


SPREAD = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "Rebalance"}
HARMLESS = {
    "defaultUser": ("volumes", [{"name": "v", "secret": {"secretName": "s", "defaultUser": 1}}]),
    "evictionResponders": ("evictionResponders", [{"name": "a.io/b", "priority": 1}]),
    "imagePullPolicyV2": ("containers.0.imagePullPolicyV2", "Lazy"),
    "quic": ("containers.0.livenessProbe", {"quic": {"port": 80}}),
    "sandboxProfile": ("sandboxProfile", {"level": 2}),
    "nodeBudget": ("nodeBudget", False),
    "dnsPolicy": ("dnsPolicy", "Mesh"),
}
CONSTRAINTS = {
    "rackAffinity": ("affinity", {"rackAffinity": {"required": True}}),
    "operator": ("tolerations", [{"key": "sla", "operator": "Gt", "value": "9"}]),
    "whenUnsatisfiable": ("topologySpreadConstraints", [SPREAD, SPREAD | {"topologyKey": "a"}]),
    "schedulingGroup": ("schedulingGroup", {"podGroupName": "gang"}),
    "nodePool": ("nodePool", "gpu"),
}


def drain(capsys, path, node="a"):
    code = main(["whatif", "drain", node, path, "--plan-only", "--no-save"])
    return code, " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
@pytest.mark.parametrize("name", HARMLESS)
def test_a_harmless_field_of_a_dump_gets_one_note(tmp_path, capsys, name):
    code, output = drain(capsys, write(tmp_path, *in_pods_of("web", *HARMLESS[name])))
    assert (code, output.count(f"{name} of Deployment default/web and 1 more")) == (0, 1)
    assert output.count("not read") == 1


@pytest.mark.slow
@pytest.mark.parametrize("name", CONSTRAINTS)
def test_an_unknown_constraint_leaves_only_what_it_concerns_undecided(tmp_path, capsys, name):
    path = write(tmp_path, *in_pods_of("other", *CONSTRAINTS[name]))
    assert drain(capsys, path, "a")[0] == 0
    code, output = drain(capsys, path, "c")
    assert code == 3 and name in output.partition("it depends on field")[2]
    assert main(["feasible", path]) == 3
    for large in (0, 10**9):
        found = read_dump_with_gaps([path], large)
        assert len(found.objects) == len(dump()["items"])
        assert {each.obstacle for each in found.unread} == {UnreadReason.UNAVAILABLE}


@pytest.mark.slow
def test_a_failure_that_an_unknown_value_may_prevent_is_undecided(tmp_path, capsys):
    taints = [
        (e, "spec.taints", [{"key": "sla", "value": "10", "effect": "NoSchedule"}]) for e in "ab"
    ]
    assert drain(capsys, write(tmp_path, *taints), "c")[0] == 1
    tolerant = in_pods_of("other", *CONSTRAINTS["operator"])
    assert drain(capsys, write(tmp_path, *taints, *tolerant), "c")[0] == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "code"),
    [
        (("b", "spec.podPreemptionPolicy", {"disableResizePreemption": ["a"]}), 0),
        (("b", "spec.taints", [{"key": "a", "effect": "NoAdmit"}]), 3),
        (("web budget", "spec.maxUnavailablePerZone", 1), 3),
        (("other budget", "spec.maxUnavailablePerZone", 1), 0),
        (("other pod 0", "spec.affinity", {"podAntiAffinity": {"always": [1]}}), 3),
        (("web deployment", "spec.strategy", {"type": "InPlace"}), 0),
    ],
)
def test_a_drain_depends_on_nodes_budgets_and_pods_that_repel(tmp_path, capsys, change, code):
    assert drain(capsys, write(tmp_path, change))[0] == code


@pytest.mark.slow
def test_a_dump_may_have_all_that_the_next_release_adds(tmp_path, capsys):
    more = [
        each | {"metadata": {"name": name.replace(" ", "-"), "uid": name}}
        for name, each in ON_BY_DEFAULT.items()
        if each["kind"] not in ("Node", "Deployment")
    ]
    assert drain(capsys, write(tmp_path, more=more))[0] == 0


@pytest.mark.costly
@pytest.mark.parametrize("has_volume", [False, True])
def test_a_field_of_a_driver_matters_only_with_volumes(tmp_path, has_volume):
    driver = ON_BY_DEFAULT["driver"] | {"metadata": {"name": "ebs", "uid": "ebs"}}
    volumes = [{"name": "v", "csi": {"driver": "ebs"}}] if has_volume else []
    path = write(tmp_path, *in_pods_of("web", "volumes", volumes), more=[driver])
    code = 3 if has_volume else 0
    assert main(["feasible", path]) == code
    assert main(["check", path, "--quick", "--no-save", "--no-questions"]) == code


@pytest.mark.slow
@pytest.mark.parametrize("has_volume", [False, True])
def test_a_field_of_the_old_cluster_matters_if_a_new_workload_needs_it(tmp_path, has_volume):
    driver = ON_BY_DEFAULT["driver"] | {"metadata": {"name": "ebs", "uid": "ebs"}}
    volumes = [{"name": "v", "csi": {"driver": "ebs"}}] if has_volume else []
    labels, spec = {"app": "db"}, {"containers": [{"name": "db", "image": "db:1"}]}
    template = {"metadata": {"labels": labels}, "spec": spec | {"volumes": volumes}}
    added = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "db"}}
    added["spec"] = {"selector": {"matchLabels": labels}, "template": template}
    new = tmp_path / "new.json"
    new.write_text(json.dumps(added))
    flags = f"--from={write(tmp_path, more=[driver])}", "--quick", "--no-save", "--no-questions"
    assert main(["check", str(new), *flags]) == (3 if has_volume else 0)


@pytest.mark.slow
def test_a_claim_is_an_error_only_if_a_field_can_change_it(tmp_path):
    unknown_strategy = "other deployment", "spec.strategy", {"type": "InPlace"}
    path = write(tmp_path, *in_pods_of("web", *HARMLESS["defaultUser"]), unknown_strategy)
    notes = start(path, web=requests_succeed("web"))._wavetank.setup.notes
    assert sum("defaultUser" in each for each in notes) == 1
    with pytest.raises(BadInput, match=r"spec\.strategy\.type of Deployment default/other"):
        start(path, other=requests_succeed("other"))


@pytest.mark.slow
@pytest.mark.parametrize(("kubelet", "code"), [("v1.37.2-eks-1", 0), ("v1.36.4", 1)])
def test_the_nodes_of_a_dump_say_whether_the_new_sysctls_are_safe(tmp_path, capsys, kubelet, code):
    namespace = make_object("v1", "Namespace", "default")
    namespace["metadata"]["labels"] = {"pod-security.kubernetes.io/enforce": "baseline"}
    sysctls = [{"name": "net.ipv4.tcp_notsent_lowat", "value": "1"}]
    changes = in_pods_of("web", "securityContext.sysctls", sysctls)
    version = ("a", "status.nodeInfo.kubeletVersion", kubelet)
    assert drain(capsys, write(tmp_path, *changes, version, more=[namespace]))[0] == code


def test_a_manifest_beside_a_dump_keeps_its_errors(tmp_path):
    written = obj("ConfigMap", "settings", extra=1)
    (tmp_path / "app.json").write_text(json.dumps(written))
    write(tmp_path)
    with pytest.raises(BadInput, match="extra: unknown field"):
        read_dump_with_gaps([str(tmp_path)])


def test_an_export_without_its_cluster_is_trusted_apart_from_typos():
    exported = with_volume(secret={"secretName": "s", "defaultUser": 1}) | {"metadata": EXPORTED}
    assert len(read(exported).unread) == 1
    exported["spec"]["minReadySecond"] = 3
    with pytest.raises(BadInput, match="did you mean 'minReadySeconds'"):
        read(exported)


@pytest.mark.parametrize(
    "pod",
    [
        {"dnsPolicy": "ClusterFrist"},
        {"restartPolicy": "Never"},
        {"containers": [container(imagePullPolicy="always")]},
        {"containers": [container(env=[{"name": "A", "valueFrom": {"fieldRef": MISSPELT}}])]},
    ],
)
def test_a_wrong_value_in_an_edited_export_stays_an_error(pod):
    with pytest.raises(BadInput, match=next(iter(pod))):
        read(workload(container(), pod=pod) | {"metadata": EXPORTED})


def test_an_export_may_have_a_value_that_is_like_no_known_one():
    exported = workload(container(), pod={"dnsPolicy": "Mesh"}) | {"metadata": EXPORTED}
    assert [each.newer_field for each in read(exported).unread] == ["spec.dnsPolicy"]
