"""What users met with their manifests: each file with the answer that is right for it."""

from pathlib import Path

import pytest

from tests.support.paths import ROOT, TESTS
from wavetank.checks.entry_point import check
from wavetank.checks.runner import run_static_checks
from wavetank.cli import main
from wavetank.core.interrupts.deadlines import DeadlineExceeded, deadline
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.engine.placement import place
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config

FOUND = TESTS / "cli" / "regressions" / "manifests"


def static_findings_of(name: str) -> dict[str, list[str]]:
    """What is said of a file without running anything: name of the cause -> its stories."""
    manifests = read_manifests([str(FOUND / f"{name}.yaml")])
    config, _ = build_kube_config(manifests)
    found: dict[str, list[str]] = {}
    for cause in run_static_checks(manifests, config):
        assert cause.suggestion
        found.setdefault(cause.name, []).append("\n".join(cause.story))
    return found


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("daemonset-left-out", "free cpu: 4 in total on 2 nodes, at most 2 on one node"),
        ("host-port", "host port 443/TCP of Deployment edge allows one pod per node"),
        ("init-container", "1 pod of Deployment shop, requesting cpu 6, memory 1Gi"),
        ("namespace-selector", "anti-affinity of Deployment b"),
        ("pod-level-resources", "1 pod of Deployment shop, requesting cpu 6, memory 1Gi"),
        ("required-pod-affinity", "affinity of Deployment worker"),
        ("same-name-in-two-namespaces", "1 pod of ReplicaSet dev/web-1, requesting cpu 40"),
        ("statefulset-left-out", "3 pods of StatefulSet db, requesting cpu 6, memory 1Gi each"),
        ("topology-spread", "topology spread of Deployment shop: maxSkew 1 over"),
    ],
)
def test_former_false_feasible_is_infeasible(name: str, reason: str) -> None:
    placement = place([str(FOUND / f"wrong-feasible-{name}.yaml")])
    assert placement.verdict == "infeasible"
    assert reason in "\n".join(placement.answer.reasons)  # type: ignore[union-attr]


@pytest.mark.parametrize(
    "name",
    [
        "budget-over-two-deployments",
        "made-up-nodes-lack-the-os-label",
        "replicas-left-to-the-autoscaler",
    ],
)
def test_former_false_alarm_has_no_finding(name: str) -> None:
    assert not static_findings_of(f"false-alarm-{name}")


@pytest.mark.parametrize(
    ("name", "cause", "words"),
    [
        ("autoscaler-targets-nothing", "an autoscaler scales nothing", "shop-v2"),
        ("budget-blocks-bare-replicaset", "a budget blocks every drain", "ReplicaSet db"),
        ("budget-blocks-statefulset", "a budget blocks every drain", "StatefulSet db"),
        ("budget-selects-nothing", "a budget guards nobody", "PodDisruptionBudget shop"),
        ("config-map-is-missing", "a pod needs what is not there", "ConfigMap shop-config"),
        ("liveness-probe-on-a-closed-port", "a probe asks a port that nobody lists", "9999"),
        ("outage-on-drain-of-one-replica", "a drain is an outage", "Service shop"),
        ("outage-on-rollout", "a rollout takes all pods at once", "maxUnavailable 100%"),
        ("quota", "a quota refuses pods", "caps pods at 2, but Deployment shop needs 3"),
        ("service-selects-nothing", "a service selects nobody", "app=shop, tier=web"),
    ],
)
def test_formerly_missed_problem_is_reported(name: str, cause: str, words: str) -> None:
    found = static_findings_of(f"missed-{name}")
    assert words in "\n".join(found[cause])


def test_services_and_budgets_may_select_pods_that_an_operator_makes(tmp_path: Path) -> None:
    definition = (
        "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: "
        "{name: shops.example.com}, spec: {group: example.com, scope: Namespaced, names: "
        "{kind: Shop, plural: shops}, versions: [{name: v1, served: true, storage: true, "
        "schema: {openAPIV3Schema: {type: object}}}]}}"
    )
    shop = "{apiVersion: example.com/v1, kind: Shop, metadata: {name: shop}}"
    service = (
        "{apiVersion: v1, kind: Service, metadata: {name: shop}, "
        "spec: {selector: {app: shop}, ports: [{port: 80}]}}"
    )
    path = tmp_path / "shop.yaml"
    for text, expected in (
        (service, [("a service selects nobody", Severity.WRONG)]),
        ("\n---\n".join((definition, shop, service)), []),
    ):
        path.write_text(text)
        manifests = read_manifests([str(path)])
        causes = run_static_checks(manifests, build_kube_config(manifests)[0])
        assert [(cause.name, cause.weight) for cause in causes] == expected
    budget = (
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: shop}, "
        "spec: {selector: {matchLabels: {app: shop}}, maxUnavailable: 1}}"
    )
    path.write_text("\n---\n".join((definition, shop, budget)))
    manifests = read_manifests([str(path)])
    assert not list(run_static_checks(manifests, build_kube_config(manifests)[0]))


def test_a_rollout_that_needs_a_host_port_twice_never_completes() -> None:
    found = static_findings_of("report-host-port-and-rolling-update")
    assert "host port 443/TCP" in found["a rollout never completes"][0]


CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: db
        image: example.org/db:1
        ports: [{name: sql, containerPort: 5432}]
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 5432, targetPort: psql}]
"""


def test_volume_deadlock_and_missing_target_port_are_reported(tmp_path: Path) -> None:
    path = tmp_path / "db.yaml"
    path.write_text(CLAIM)
    manifests = read_manifests([str(path)])
    found = {
        cause.name: cause for cause in run_static_checks(manifests, build_kube_config(manifests)[0])
    }
    assert "share PersistentVolumeClaim data" in found["a rollout waits for a volume"].story[0]
    assert "'psql'" in found["a service names a port that nobody has"].story[0]
    assert "a pod needs what is not there" not in found


def test_all_infeasibility_reasons_are_reported() -> None:
    output = static_findings_of("one-reason-of-three-is-reported")["not everything can be placed"]
    assert [story.split(" needs")[0] for story in output] == [
        "1 pod of Deployment a",
        "1 pod of Deployment b",
        "1 pod of Deployment c",
    ]


# -- what was not looked at is not called good ------------------------------------------------


@pytest.mark.parametrize("name", ["01_empty", "02_only_comments"])
@pytest.mark.parametrize("command", ["check", "feasible"])
def test_empty_input_is_bad_input(command: str, name: str) -> None:
    assert main([command, str(FOUND / f"{name}.yaml")]) == 2


@pytest.mark.costly
def test_statefulset_and_daemonset_pods_are_checked(capsys) -> None:
    path = str(FOUND / "58_only_statefulset_and_daemonset.yaml")
    nodes = str(ROOT / "examples" / "port" / "ships.yaml")
    assert main(["feasible", path, nodes]) == 1
    output = capsys.readouterr().out
    assert "pods of DaemonSet ds" in output
    assert "StatefulSet db" in output
    assert main(["check", path, nodes, "--steps", "100", "--no-save"]) == 1
    assert main(["check", path, "--steps", "100", "--no-save"]) == 3, "on nodes that are made up"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("refused-event-in-a-kubectl-list", "Event (1)"),
        ("refused-knative-service", "Service.serving.knative.dev (1)"),
        ("refused-custom-kind-that-ends-in-list", "AllowList.security.example.org (1)"),
        ("53_only_configmap", "ConfigMap (1)"),
        ("23_service_account", "ServiceAccount (1)"),
    ],
)
def test_only_unsimulated_kinds_is_not_a_pass(capsys, name, kind) -> None:
    path = str(FOUND / f"{name}.yaml")
    assert main(["check", path, "--steps", "100", "--no-save"]) == 3
    output = capsys.readouterr().out
    assert f"only kinds that are neither simulated nor checked: {kind}" in output
    assert output.splitlines()[-1].startswith("undecided, the check is incomplete")
    assert "; nothing was simulated" in output.splitlines()[-1]
    assert main(["hunt", "--model", path, "--steps", "50", "--no-save"]) == 3
    assert f"only kinds that are not simulated: {kind}" in capsys.readouterr().err


@pytest.mark.costly
def test_unknown_custom_resource_leaves_the_check_undecided(capsys) -> None:
    path = str(FOUND / "report-custom-resource-and-operator.yaml")
    assert main(["check", path, "--steps", "100", "--no-save"]) == 3
    output = capsys.readouterr().out
    assert "not modelled): SearchCluster.search.example.org (1)" in output
    assert "SearchCluster default/logs has pods (spec.nodes) that are not simulated" in output
    assert output.splitlines()[-1].startswith("undecided")
    assert main(["hunt", "--model", path, "--steps", "50", "--no-save"]) == 3
    assert "(unknown kinds): SearchCluster.search.example.org (1)" in capsys.readouterr().err


# -- one number too large ---------------------------------------------------------------------


@pytest.mark.parametrize("name", ["15_replicas_huge", "15b_replicas_huge_pdb"])
def test_billion_replicas_are_undecided_without_simulation(name: str) -> None:
    stepped = small_steps_checked()
    checked = check([str(FOUND / f"{name}.yaml")], budget="1h")
    assert small_steps_checked() == stepped
    assert checked.result.steps == 0
    assert "the limit is 3,000" in checked.not_hunted
    (cause,) = checked.causes
    assert cause.name == "not everything can be placed, on the nodes that were made up"
    assert cause.weight is Severity.UNDECIDED, "somebody may have a billion nodes"
    assert checked.is_undecided


def test_too_many_replicas_are_reported_as_undecided(capsys, tmp_path) -> None:
    huge = (FOUND / "15_replicas_huge.yaml").read_text().replace("1000000000", "100000")
    huge = huge.replace("resources: {requests: {cpu: 100m, memory: 64Mi}}", "")
    path = tmp_path / "huge.yaml"
    path.write_text(huge)
    assert main(["check", str(path), "--no-save"]) == 3
    output = capsys.readouterr().out
    assert "100,000 pods of Deployment web need to run at once" in output
    assert (
        output.splitlines()[-1]
        == "undecided, the check is incomplete; checked 1 workload; nothing was simulated, seed 0"
    )


OLD = """{apiVersion: apps.openshift.io/v1, kind: DeploymentConfig, metadata: {name: old},
  spec: {template: {spec: {containers: [{name: web, image: web}]}}}}"""


@pytest.mark.costly
def test_hunt_refuses_a_billion_pods_and_reports_generated_nodes(tmp_path: Path, capsys) -> None:
    assert main(["hunt", "--model", str(FOUND / "15_replicas_huge.yaml")]) == 2
    assert "the limit is 3,000" in capsys.readouterr().err
    few = str(FOUND / "false-alarm-replicas-left-to-the-autoscaler.yaml")
    assert main(["hunt", "--model", few, "--steps", "50", "--no-save"]) == 0
    assert "generated 3 nodes, n1 to n3" in capsys.readouterr().err
    left_out = tmp_path / "old.yaml"
    left_out.write_text(f"{Path(few).read_text()}\n---\n{OLD}")
    assert main(["hunt", "--model", str(left_out), "--steps", "50", "--no-save"]) == 3
    output = capsys.readouterr()
    assert "(unknown kinds): DeploymentConfig.apps.openshift.io (1)" in output.err
    assert "Some manifests were not simulated" in output.out


@pytest.mark.costly
def test_time_budget_bounds_the_whole_check(tmp_path: Path, timed_steps) -> None:
    large = (FOUND / "15_replicas_huge.yaml").read_text().replace("1000000000", "900")
    path = tmp_path / "large.yaml"
    path.write_text(large)
    checked = check([str(path)], budget="2s")
    assert 2 <= timed_steps.now() < 2.5
    assert not checked.result.interrupted
    assert checked.result.episodes or "did not complete a run" in checked.not_hunted


def test_deadline_interrupts_slow_work(clock) -> None:
    with pytest.raises(DeadlineExceeded), deadline(5) as end:
        clock.compute(6)
    assert end.passed
    with deadline(None) as never:
        pass
    assert not never.passed


def test_replicas_beyond_the_api_maximum_are_rejected(capsys) -> None:
    assert main(["check", str(FOUND / "15c_replicas_int32_overflow.yaml")]) == 2
    assert "replicas" in capsys.readouterr().err
