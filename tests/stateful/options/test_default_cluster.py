"""Machines, plain tests and ``check`` run a default cluster, whatever unused objects it has."""

import re
from itertools import cycle

import pytest
from attrs import evolve
from hypothesis.stateful import invariant, rule

from tests.checks.small_inputs import (
    as_text,
    claim,
    claim_volumes,
    container,
    job,
    node,
    obj,
    service,
    workload,
)
from tests.stateful.apps import counterexample, run_test
from tests.stateful.unused_objects import UNUSED, WITHOUT_UNUSED_FORM
from wavetank.cli import main
from wavetank.model.api.kind_table import KIND_TABLE
from wavetank.stateful import within_seconds
from wavetank.stateful.passes.plain_summary import describe_plain_run

OUT_OF_SERVICE = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start(*objects, **options):
        path = tmp_path / f"{len(list(tmp_path.iterdir()))}.yaml"
        path.write_text(as_text(objects))
        return tank_simulation(str(path), **{"check_model": False, "fix_seconds": 0} | options)

    return start


def web_with_claim(name="data", **spec):
    return workload(pod=claim_volumes(name), strategy={"type": "Recreate"}, **spec)


def database(**claim_fields):
    template = {"metadata": {"name": "data"}, "spec": claim(**claim_fields)["spec"]}
    main = container(volumeMounts=[{"name": "data", "mountPath": "/data"}])
    fields = {"serviceName": "web", "volumeClaimTemplates": [template]}
    return workload(main, kind="StatefulSet", **fields)


def nodes_of(cluster, name="web"):
    return sorted(pod.spec.node_name for pod in cluster.state.serving_pods(name))


def minutes_to_recover(cluster, after_crash=lambda name: None):
    """Crash the node of the one pod. Return when another serves, or None if none does."""
    [lost] = nodes_of(cluster)
    began = cluster.state.clock
    cluster.inject("crash_node", lost)
    cluster.run_for(70)
    after_crash(lost)
    is_back = cluster.run_until(lambda state: state.serving_pods("web"), within=750)
    return (cluster.state.clock - began) // 60 if is_back else None


def taint_out_of_service(cluster, name):
    patch = [{"op": "add", "path": "/spec/taints/-", "value": OUT_OF_SERVICE}]
    cluster.kubectl.patch(f"node/{name}", patch, type="json")


# Scenarios. Each takes the function that starts its cluster, and returns its verdict.


def system_priority(start):
    dns = workload(
        container(cpu="1"), name="dns", pod={"priorityClassName": "system-node-critical"}
    )
    cluster = start(node("a"), workload(container(cpu="1")), dns)
    cluster.kubectl.scale("dns", 2)
    cluster.run_for(60)
    return nodes_of(cluster), nodes_of(cluster, "dns")


def missing_priority_class(start):
    cluster = start(workload())
    cluster.kubectl.apply(workload(name="api", pod={"priorityClassName": "absent"}))
    cluster.run_for(10)
    return len(cluster.state.pods_of("api"))


def deleted_service_account(start):
    api = workload(name="api", pod={"serviceAccountName": "assumed"})
    cluster = start(obj("ServiceAccount", "web"), workload(pod={"serviceAccountName": "web"}), api)
    cluster.kubectl.delete("serviceaccount/web")
    for name in ("web", "api"):
        cluster.kubectl.scale(name, 2)
    cluster.run_for(10)
    return len(nodes_of(cluster)), len(nodes_of(cluster, "api"))


def default_spreading(start):
    return nodes_of(start(node("a", cpu="64"), node("b"), workload(container(cpu="1"), replicas=2)))


def job_behind_a_service(start):
    run = job(container(cpu="1"), app="web", parallelism=2, completions=2)
    cluster = start(node("a", cpu="64"), node("b"), service(), run)
    return sorted(pod.spec.node_name for pod in cluster.state.objects("Pod"))


def claim_without_class(start):
    return minutes_to_recover(start(claim(), web_with_claim()))


def claim_of_missing_class(start):
    objects = (node("a"), node("b"), claim(storageClassName="fast"), web_with_claim())
    return minutes_to_recover(start(*objects))


def claim_of_file_system(start):
    return minutes_to_recover(start(claim(storageClassName="nfs-client"), web_with_claim()))


def claim_of_missing_volume(start):
    return minutes_to_recover(start(claim(storageClassName="", volumeName="pv"), web_with_claim()))


def missing_claim(start):
    return len(nodes_of(start(web_with_claim(replicas=2))))


def applied_claim(start):
    cluster = start(workload(name="other"))
    cluster.kubectl.apply(web_with_claim())
    cluster.run_for(10)
    waiting = nodes_of(cluster)
    cluster.kubectl.apply(claim())
    cluster.run_for(10)
    return waiting, minutes_to_recover(cluster)


def out_of_service_node(start):
    cluster = start(database())
    return minutes_to_recover(cluster, lambda name: taint_out_of_service(cluster, name))


def deleted_node(start):
    cluster = start(database())
    return minutes_to_recover(cluster, lambda name: cluster.kubectl.delete(f"node/{name}"))


VERDICTS = {
    system_priority: ([], ["a", "a"]),
    missing_priority_class: 0,
    deleted_service_account: (1, 2),
    default_spreading: ["a", "b"],
    job_behind_a_service: ["a", "b"],
    claim_without_class: None,  # the terminating pod on the lost node keeps the volume
    claim_of_missing_class: None,
    claim_of_file_system: 6,
    claim_of_missing_volume: 6,
    missing_claim: 2,
    applied_claim: ([], None),
    out_of_service_node: 1,
    deleted_node: 8,
}


@pytest.mark.costly
@pytest.mark.parametrize("scenario", VERDICTS)
def test_a_default_cluster_has_its_parts(start, scenario):
    assert scenario(start) == VERDICTS[scenario]


@pytest.mark.costly
@pytest.mark.parametrize("scenario", VERDICTS)
def test_a_default_cluster_satisfies_the_built_in_invariants(start, scenario):
    assert scenario(lambda *objects: start(*objects, check_model=True)) == VERDICTS[scenario]


def test_every_kind_has_an_unused_object():
    kinds = {each["kind"] for each in UNUSED}
    assert {each.kind for each in KIND_TABLE} - kinds == WITHOUT_UNUSED_FORM


@pytest.mark.costly
@pytest.mark.parametrize("scenario", VERDICTS)
def test_unused_objects_of_all_kinds_change_no_verdict(start, scenario):
    assert scenario(lambda *objects: start(*objects, *UNUSED)) == VERDICTS[scenario]


@pytest.mark.slow
@pytest.mark.parametrize(
    "unused, scenario", list(zip(UNUSED, cycle(VERDICTS))), ids=[each["kind"] for each in UNUSED]
)
def test_applying_an_unused_object_changes_no_verdict(start, scenario, unused):
    def start_and_apply(*objects):
        cluster = start(*objects)
        assert cluster.kubectl.apply(unused)
        return cluster

    assert scenario(start_and_apply) == VERDICTS[scenario]


@pytest.mark.costly
@pytest.mark.parametrize(
    "objects",
    [
        (web_with_claim(), service()),
        (claim(), web_with_claim(), workload(name="api", pod=claim_volumes())),
        (claim(), workload(pod=claim_volumes(), replicas=2), service()),
    ],
    ids=["missing claim", "two workloads", "two replicas"],
)
def test_unused_classes_change_no_finding_of_check(objects, tmp_path, capsys):
    def verdict(*objects):
        (path := tmp_path / "app.yaml").write_text(as_text(objects))
        status = main(["check", str(path), "--no-save", "--no-timelines", "--no-patch", "--jobs=1"])
        return status, re.findall(r"^(\w+): .*\[([\w-]+)\]$", capsys.readouterr().out, re.MULTILINE)

    classes = [each for each in UNUSED if each["kind"] in ("StorageClass", "PriorityClass")]
    status, findings = verdict(*objects)
    assert (status, findings) == verdict(*objects, *classes)
    assert "pods-never-ready" not in dict(findings).values()


@pytest.mark.costly
def test_an_upgrade_that_adds_storage_passes_and_states_its_assumption(tmp_path, capsys):
    (old := tmp_path / "old.yaml").write_text(as_text([workload(strategy={"type": "Recreate"})]))
    (new := tmp_path / "new.yaml").write_text(as_text([claim(), web_with_claim()]))
    options = ["--no-save", "--no-timelines", "--jobs", "1", "-v"]
    assert main(["check", str(new), "--from", str(old), *options]) == 0
    printed = " ".join(capsys.readouterr().out.split())
    assert "simulated storage: not in the manifests, and assumed: the default Storage" in printed


def test_a_run_without_claims_or_garbage_has_no_processes_for_them(start):
    cluster = start(workload())
    cluster.kubectl.set_image("web", "web:2")
    cluster.run_for(60)
    found = [name for name in cluster.state.names if re.search("volume|attach|pod-garb", name)]
    assert all("protection" in name for name in found)  # a plain test always has those


def test_a_claim_without_an_ordinal_is_assumed_beside_those_of_a_stateful_set(start):
    cluster = start(database(), workload(name="backup", pod=claim_volumes("data-web")))
    assert nodes_of(cluster, "backup")


def test_an_applied_object_replaces_the_assumed_one(start):
    cluster = start(database(storageClassName="fast"))
    fast = obj("StorageClass", "fast", provisioner="efs.csi.aws.com")
    assert cluster.kubectl.apply(fast)
    assert cluster.state.get("StorageClass", "fast").provisioner == "efs.csi.aws.com"


@pytest.mark.slow
def test_an_applied_default_class_provisions_later_claims(start):
    cluster = start(database())
    own = obj("StorageClass", "own", provisioner="ebs.csi.aws.com")
    own["metadata"]["annotations"] = {"storageclass.kubernetes.io/is-default-class": "true"}
    cluster.kubectl.apply(own)
    cluster.kubectl.scale("web", 2)
    assert cluster.converge()
    classes = {each.spec.storage_class_name for each in cluster.state.objects("PersistentVolume")}
    assert classes == {"default-of-the-cluster", "own"}


def test_assuming_a_class_for_an_applied_claim_keeps_the_existing_pods(start):
    cluster = start(workload())
    before = cluster.state.pods_of("web")
    cluster.kubectl.apply(claim(storageClassName="fast"))
    assert cluster.state.pods_of("web") == before
    assert "assumed: StorageClass fast (Immediate binding" in describe_plain_run("test", cluster)


def test_a_later_version_of_a_service_gets_zone_hints(start):
    cluster = start(workload(), service())
    cluster.kubectl.apply(service(trafficDistribution="PreferSameZone"))
    assert "endpointslice-controller/Node" in cluster.state.streams


@pytest.mark.slow
def test_an_applied_spread_that_honours_taints_ignores_a_cordoned_node(start):
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "nodeTaintsPolicy": "Honor"}
    spread |= {"whenUnsatisfiable": "DoNotSchedule"}
    spread |= {"labelSelector": {"matchLabels": {"app": "web"}}}
    cluster = start(node("a"), node("b"), workload(replicas=0))
    cluster.kubectl.cordon("b")
    cluster.kubectl.apply(workload(replicas=2, pod={"topologySpreadConstraints": [spread]}))
    cluster.run_for(30)
    assert nodes_of(cluster) == ["a", "a"]


@pytest.mark.costly
def test_a_pass_states_what_is_assumed(app):
    web = web_with_claim()
    web["spec"]["template"]["spec"]["priorityClassName"] = "high"

    class Scaled(app(as_text([claim(), web]))):
        vary = ()

        @rule()
        def add_claim(self):
            self.kubectl.apply(claim("more", storageClassName="nfs"))

    summary = run_test(Scaled)
    assert "assumed: PriorityClass high (value 0)" in summary
    assert (
        "assumed: the default StorageClass (Immediate binding, any access mode, not zonal; a "
        "ReadWriteOnce volume attaches to one node at a time)"
    ) in summary
    assert re.search(r"StorageClass nfs \(.*all nodes can mount", summary)


@pytest.mark.costly
def test_a_failure_names_the_assumed_attachment_and_needs_a_default_cluster(app):
    class Crashed(app(as_text([claim(), web_with_claim()]))):
        faults, vary, fix_seconds = {"crash_node": 1}, (), 0

        @invariant()
        @within_seconds(600)
        def serves(self):
            assert self.state.serving_pods("web")

    trace = counterexample(Crashed)
    assert "still holds it (assumed: its storage attaches" in " ".join(trace.explanation[0].lines)
    assert Crashed.replay_trace(trace).outcome == "same"
    earlier = evolve(trace.config, default_cluster=False, assumed_objects=())
    assert Crashed.replay_trace(evolve(trace, config=earlier)).outcome == "holds"


@pytest.mark.slow
def test_a_node_can_be_switched_off(app):
    class SwitchedOff(app(as_text([workload()]))):
        user_operations, vary, fix_seconds = ["switch_off_node"], (), 0

        @invariant()
        def serves(self):
            assert self.state.serving_pods("web")

    assert "SwitchOff" in [type(each).__name__ for each in counterexample(SwitchedOff).actions]
