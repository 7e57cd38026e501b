"""Advice is valid for the kind of its workload, and leaves out no step."""

from math import inf

import pytest

from tests.checks import small_inputs as small
from tests.checks.test_fixes import SCALER
from tests.checks.test_regressions import compared, table_of
from tests.checks.zone_inputs import application, in_values, with_claim
from wavetank.checks.answer_table import AnswerTable
from wavetank.checks.comparison.regressions import downgrade_if_unblocked
from wavetank.checks.entry_point import check
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.rules.host_paths import check_host_paths
from wavetank.checks.rules.network_policies import check_network_policies
from wavetank.checks.rules.operations import DRAIN_BLOCKED, DRAIN_UNSCHEDULABLE, no_surge_advice
from wavetank.checks.scope import describe_unmodelled_input
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.engine.answers import Question
from wavetank.manifests.read import read_manifests_text

HOST = "kubernetes.io/hostname"
DATA = {"hostPath": {"path": "/srv/db"}}
SURGE = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}


def read(*objects):
    return read_manifests_text([("app.yaml", small.as_text(objects))])


@pytest.fixture
def run(tmp_path):
    def run(objects, **options):
        (path := tmp_path / "app.yaml").write_text(small.as_text(objects))
        return check([str(path)], budget="1", all_traces=False, **options)

    return run


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"replicas": 2}, ["set maxUnavailable: 1"]),
        ({"strategy": {"type": "Recreate"}}, []),
        ({"kind": "StatefulSet"}, []),
        ({"kind": "DaemonSet"}, []),
        ({"kind": "DaemonSet", "updateStrategy": SURGE}, ["set maxSurge: 0 and maxUnavailable: 1"]),
    ],
)
def test_only_a_workload_that_surges_is_advised_not_to(spec, expected):
    assert no_surge_advice(read(small.workload(**spec)).objects[0]) == expected


@pytest.mark.costly
def test_stateful_sets_are_not_advised_to_surge(run):
    members = [small.workload(kind="StatefulSet", name=name) for name in "ab"]
    for each in members:
        each["spec"]["template"]["metadata"]["labels"]["tier"] = "hub"
    found = run([*members, small.service(selector={"tier": "hub"})], questions=False).causes
    advice = " ".join(each.suggestion for each in found)
    assert "let each operation finish" in advice and "maxUnavailable: 0" not in advice


@pytest.mark.costly
def test_a_daemon_set_behind_a_local_load_balancer_gets_advice(run):
    server = small.container(ports=[{"containerPort": 80}])
    balancer = small.service(type="LoadBalancer", externalTrafficPolicy="Local")
    found = run(
        [small.workload(server, kind="DaemonSet"), balancer], questions=False, timelines=False
    ).causes
    assert any("preStop" in each.suggestion for each in found)


@pytest.mark.costly
def test_a_fix_that_needs_a_step_in_the_cluster_names_it_and_is_not_verified(run):
    objects = with_claim()
    objects[0]["metadata"]["labels"] = {"helm.sh/chart": "web"}
    blocked = small.findings(*objects)["rollout-blocked-by-volume"]
    assert "kubectl patch" in blocked.suggestion and not blocked.verified
    web = small.workload(small.container(cpu="100m"), replicas=2)
    found = run([web, SCALER], timelines=False).causes
    (conflict,) = (each for each in found if each.type.id == "hpa-replicas-conflict")
    assert "edit-last-applied" in conflict.suggestion and not conflict.verified


@pytest.mark.parametrize("question", [Question.ROLLOUT, Question.DRAIN])
@pytest.mark.parametrize(
    ("old", "new", "seconds", "is_worse"),
    [(1, 1, 40, False), (2, 2, 40, True), (1, 2, 40, True), (2, 1, 40, True), (1, 1, inf, True)],
)
def test_an_outage_in_place_of_a_stuck_operation_is_worse_if_avoidable(
    question, old, new, seconds, is_worse
):
    stuck = compared({}, {"unfinished": "stuck"}, question)
    down = compared({}, {"down_seconds": seconds}, question)
    base = table_of(stuck._replace(manifests=read(*application(replicas=old))))
    head = table_of(down._replace(manifests=read(*application(replicas=new))))
    assert head.compared_with(base, {}).rows[0].cells[0].is_regression == is_worse


@pytest.mark.parametrize("pod", [{}, {"nodeSelector": {HOST: "a"}}])
def test_a_repaired_budget_does_not_excuse_new_constraints(pod):
    blocked, pending = (
        ManifestFinding(each, ("",), "", Severity.WARNING, about="Deployment default/web")
        for each in (DRAIN_BLOCKED, DRAIN_UNSCHEDULABLE)
    )
    versions = read(small.workload()), read(small.workload(pod=pod))
    graded = downgrade_if_unblocked(pending, AnswerTable(), [blocked], versions)
    assert graded.weight is (Severity.WARNING if pod else Severity.NOTE)


@pytest.mark.parametrize("sides", [["Egress"], ["Egress", "Ingress"]])
def test_each_side_that_blocks_a_call_is_named(sides):
    spec = {
        "podSelector": {},
        "policyTypes": sides,
        "egress": [{"ports": [{"port": 53, "protocol": "UDP"}]}],
        "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}],
    }
    policy = small.obj("NetworkPolicy", "a", spec=spec, apiVersion="networking.k8s.io/v1")
    caller = small.container(env=[{"name": "WEB_HOST", "value": "web:80"}])
    (found,) = check_network_policies(
        read(policy, small.workload(caller, name="b"), *application())
    )
    assert "an egress rule" in found.suggestion
    assert ("an ingress rule" in found.suggestion) == ("Ingress" in sides)


def with_volume(source, kind="StatefulSet", **pod):
    pod |= small.claim_volumes() | {"volumes": [{"name": "data", **source}]}
    return [small.workload(kind=kind, pod=pod)]


def with_host_volume(**spec):
    spec |= DATA | {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}}
    return with_claim(small.obj("PersistentVolume", "v", spec=spec), volumeName="v")


@pytest.mark.parametrize(
    ("objects", "count"),
    [
        (with_volume(DATA), 1),
        (with_volume(DATA, "DaemonSet"), 0),
        (with_volume(DATA, nodeSelector={HOST: "a"}), 0),
        (with_volume({"hostPath": {"path": "/var/run/docker.sock"}}), 0),
        ([*with_volume(DATA), small.node("a")], 0),
        (with_host_volume(), 1),
        (with_host_volume(nodeAffinity={"required": in_values(HOST, "a")}), 0),
    ],
)
def test_host_path_data_is_noted_if_its_pod_can_move(objects, count):
    assert len(list(check_host_paths(read(*objects)))) == count


@pytest.mark.slow
@pytest.mark.parametrize("output", ["text", "junit", "markdown"])
def test_the_note_on_host_path_data_fails_no_gate(wavetank, tmp_path, output):
    (tmp_path / "app.yaml").write_text(small.as_text(with_volume(DATA, "Deployment")))
    done = wavetank("check", "app.yaml", "--quick", "--fail-on", "note", "--format", output)
    assert done.returncode == 0, done.stdout
    assert "hostPath" in done.stdout
    assert "failed" not in done.stdout
    assert "<failure" not in done.stdout


@pytest.mark.costly
def test_the_printed_storage_is_that_of_the_table(run):
    checked = run(application(small.claim(), pod=small.claim_volumes(), kind="StatefulSet"))
    assert "one node at a time" in dict(describe_unmodelled_input(checked))["simulated storage"]
