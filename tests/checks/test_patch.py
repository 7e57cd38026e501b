"""``check`` prints and saves one patch, with the remedies that a test gets."""

import subprocess

import pytest
import yaml

from tests.checks import small_inputs as small
from tests.checks.shared_simulations import report_of as report_of
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from wavetank.checks.entry_point import check
from wavetank.checks.patch import TrialBudget, plan_patch
from wavetank.checks.patch_gate import PatchGate
from wavetank.manifests import read_manifests
from wavetank.manifests.repository import Renderer

pytestmark = pytest.mark.slow

SERVER = small.container(ports=[{"containerPort": 80}])


def as_yaml(objects):
    return yaml.safe_dump_all(yaml.safe_load_all(small.as_text(objects)))


@pytest.fixture
def run(report_of, tmp_path):
    def check(objects, *options):
        if objects:
            (tmp_path / "app.yaml").write_text(as_yaml(objects))
        return report_of("app.yaml", *options)

    return check


def patched(folder):
    subprocess.run(["patch", "-p0", "-i", "traces/fixes.patch"], cwd=folder, check=True)
    manifests = read_manifests([str(folder / "app.yaml")])
    return {each.metadata.name: each for each in manifests.of_kind("Deployment")}


@pytest.mark.costly
def test_one_patch_repairs_the_stateless_and_names_the_data_store(run, tmp_path):
    store = small.workload(small.container("postgres"), name="ledger")
    services = small.service(), small.service("ledger", {"app": "ledger"})
    output = run([small.workload(SERVER), store, *services], "--jobs=2")
    assert "left over: Deployment ledger" in output and "+  replicas: 2" in output
    assert "tried: no Service fares worse" in output and "not tried against" not in output
    fixed = patched(tmp_path)
    assert (fixed["web"].spec.replicas, fixed["ledger"].spec.replicas) == (2, 1)
    assert "namespace" not in (tmp_path / "app.yaml").read_text()
    output = run([])
    assert "patch for" not in output and not (tmp_path / "traces/fixes.patch").exists()
    (row,) = (each for each in output.splitlines() if each.startswith("web "))
    assert row.split()[1:5] == ["survives"] * 4
    assert "topology.kubernetes.io/zone" not in (tmp_path / "app.yaml").read_text()


@pytest.mark.costly
def test_a_check_without_questions_says_that_the_patch_for_notes_is_untried(run):
    output = run([small.workload(SERVER), small.service()], "--no-questions")
    assert "not tried against the default questions" in output and "+  replicas: 2" in output


@pytest.mark.costly
def test_the_notes_of_a_data_store_do_not_restart_it(run):
    store = small.workload(small.container("postgres", ports=[{"containerPort": 80}]))
    assert "patch for" not in run([store, small.service()], "--verbose")


@pytest.mark.costly
def test_a_budget_that_cannot_be_read_is_not_doubled(run):
    old = small.budget(maxUnavailable=1) | {"apiVersion": "policy/v1beta1"}
    output = run(
        [small.workload(SERVER, replicas=2), small.service(), old],
        "--no-questions",
        "--no-timelines",
    )
    assert "patch for" in output and "+kind: PodDisruptionBudget" not in output


def test_a_job_is_not_left_over_as_a_data_store(run):
    assert "holds state" not in run([small.job(small.container("postgres"))])


@pytest.mark.costly
@pytest.mark.parametrize(
    ("volume", "is_scaled"),
    [
        ({"hostPath": {"path": "/srv/ledger"}}, False),
        ({"persistentVolumeClaim": {"claimName": "elsewhere"}}, False),
        ({"hostPath": {"path": "/var/log/web"}}, True),
    ],
)
def test_a_workload_that_writes_to_its_own_volume_gets_no_replica(run, volume, is_scaled):
    server = SERVER | {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    web = small.workload(server, pod={"volumes": [{"name": "data", **volume}]})
    assert ("+  replicas: 2" in run([web, small.service()], "--no-questions")) == is_scaled


@pytest.mark.costly
def test_recreate_is_in_the_patch_if_a_volume_blocks_the_rollout(run):
    volumes = small.claim_volumes()
    probed = volumes["containers"][0] | {"readinessProbe": {"tcpSocket": {"port": 80}}}
    web = small.workload(probed, pod={"volumes": volumes["volumes"]})
    output = run([web, small.service(), small.claim()])
    assert "Deployment web: strategy Recreate" in output and "no patch" not in output


@pytest.mark.costly
def test_an_accepted_outage_gets_no_replica(run, tmp_path):
    run([small.workload(SERVER), small.service()], "--accept", "drain-outage")
    web = patched(tmp_path)["web"]
    assert web.spec.replicas == 1 and web.spec.template.spec.containers[0].readiness_probe


@pytest.mark.costly
def test_a_spread_that_would_leave_a_pod_pending_is_withdrawn_alone(run, tmp_path):
    spread = {
        "maxSkew": 1,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "web"}},
    }
    probed = small.container(readinessProbe={"tcpSocket": {"port": 80}})
    web = small.workload(probed, replicas=2, pod={"topologySpreadConstraints": [spread]})
    nodes = [small.node("a"), small.node("b")]
    for each in nodes:
        del each["metadata"]["labels"]["topology.kubernetes.io/zone"]
    output = run([*nodes, web, small.service()], "--no-timelines")
    assert "has no safe remedy: check --base would report" in output
    pod = patched(tmp_path)["web"].spec.template.spec
    assert pod.topology_spread_constraints[0].min_domains is None
    assert "preStop" in (tmp_path / "app.yaml").read_text()


@pytest.mark.costly
def test_a_budget_and_a_rules_own_edit_are_in_the_patch(run, tmp_path):
    paused = small.workload(name="api", paused=True)
    run([small.workload(SERVER, replicas=2), small.budget(minAvailable=2), paused])
    assert not patched(tmp_path)["api"].spec.paused
    assert "maxUnavailable: 1" in (tmp_path / "app.yaml").read_text()


def test_the_printed_report_is_a_patch(run, tmp_path):
    output = run([small.workload(SERVER), small.service()], "--no-save", "--no-questions")
    subprocess.run(["patch", "-p0"], input=output, text=True, cwd=tmp_path, check=True)
    assert "replicas: 2" in (tmp_path / "app.yaml").read_text()
    assert not (tmp_path / "traces").exists()


def similar_apps(count):
    for name in (f"part{number}" for number in range(count)):
        server = small.container(name, ports=[{"containerPort": 80}])
        yield small.workload(server, name=name)
        yield small.service(name, {"app": name})


def planned(tmp_path, objects, steps):
    (tmp_path / "app.yaml").write_text(as_yaml(objects))
    checked = check([str(tmp_path / "app.yaml")], budget="1", timelines=False, all_traces=False)
    activities = []
    budget = TrialBudget(steps, activities.append)
    gate = PatchGate(checked, Renderer(), budget)
    return plan_patch(checked.causes, True, gate), activities


@pytest.mark.costly
def test_all_workloads_share_one_trial(tmp_path):
    plan, activities = planned(tmp_path, list(similar_apps(3)), 10**6)
    assert len(plan.tried) == 3 and not plan.untried
    assert len(activities) == 1


@pytest.mark.costly
def test_changes_beyond_the_limit_are_left_out(tmp_path):
    plan, _ = planned(tmp_path, list(similar_apps(1)), 0)
    assert plan.is_cut_short and not plan.changes
    assert "step limit" in plan.left_over["Deployment default/part0"]


@pytest.mark.costly
def test_pods_that_an_anti_affinity_keeps_apart_get_no_spread_over_nodes(run):
    term = {
        "topologyKey": "kubernetes.io/hostname",
        "labelSelector": {"matchLabels": {"app": "web"}},
    }
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}
    web = small.workload(SERVER, pod={"affinity": apart}, strategy=strategy)
    output = run([web, small.service()], "--no-questions", "--accept", "rollout-outage")
    assert "+  replicas: 2" in output and "spread over nodes" not in output
