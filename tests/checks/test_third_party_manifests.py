"""Dumps, charts and bundles as they are in the wild: none is refused, and reasons are true."""

import pytest

from tests.checks.pairs import SERVICE, budget, job, nodes, shop, shop_with_behaviour
from tests.checks.small_inputs import suspected_findings as all_suspected
from tests.checks.test_reproduced_findings import LIMIT, minimal_manifest
from wavetank.checks.isolated_trials import plan_trials
from wavetank.checks.operation_findings import merge_findings
from wavetank.checks.routine_operations import simulate_operations
from wavetank.checks.runner import run_static_checks
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.initial_objects import without_finished_and_hooks
from wavetank.manifests.read import read_manifests, read_manifests_text
from wavetank.model.assembled.kube import KUBE
from wavetank.model.evolve import evolve


def read(text: str):
    return without_finished_and_hooks(read_manifests_text([("all.yaml", text)]))


def start_cluster(text: str):
    return KUBE.start(evolve(build_kube_config(read(text))[0], warm_up=3))


def operation_outcomes(text: str) -> list[str]:
    manifests = read(text)
    config, _ = build_kube_config(manifests)
    days = simulate_operations(config, None, lambda progress: None, plan_trials(manifests, config))
    return [f"{each.name}: {'; '.join(each.story)}" for each in merge_findings((), days.outcomes)]


def test_a_job_of_a_dump_runs_under_its_new_uid() -> None:
    labels = "{controller-uid: u1, job-name: load}"
    dumped = job("selector: {matchLabels: {controller-uid: u1}},").replace(
        "load}", "load, uid: u1}"
    )
    plane = start_cluster(
        dumped.replace("template: {", f"template: {{metadata: {{labels: {labels}}}, ")
    )
    assert plane.objects("Job")[0].status.succeeded == 1


def test_operator_owned_workload_runs_without_the_operator() -> None:
    owner = "{apiVersion: a.org/v1, kind: Shop, name: s, uid: u0, controller: true}"
    text = shop().replace("{name: shop}", f"{{name: shop, uid: u1, ownerReferences: [{owner}]}}")
    assert not read(text).objects[0].metadata.owner_references
    assert len(start_cluster(text).objects("Pod")) == 2


def test_dumped_volume_stays_bound_to_its_claim() -> None:
    modes = "accessModes: [ReadWriteOnce]"
    claim = f"spec: {{{modes}, resources: {{requests: {{storage: 1Gi}}}}}}"
    volume = f"""spec: {{{modes}, capacity: {{storage: 1Gi}}, hostPath: {{path: /data}},
      claimRef: {{namespace: default, name: b, uid: u2}}}}"""
    claims = "".join(minimal_manifest("PersistentVolumeClaim", name, claim) for name in "ab")
    plane = start_cluster(minimal_manifest("PersistentVolume", "v, uid: u1", volume) + claims)
    assert plane.object("PersistentVolumeClaim", "default/b").spec.rest["volumeName"] == "v"


def test_configuration_only_kinds_imply_no_extra_pods() -> None:
    found = read(
        minimal_manifest("Namespace", "shop") * 2
        + minimal_manifest(
            "MutatingAdmissionPolicy", "p", version="admissionregistration.k8s.io/v1"
        )
        + minimal_manifest("CSIDriver", "d", "spec: {}", "storage.k8s.io/v1")
        + minimal_manifest("ServiceMonitor", "m", version="monitoring.coreos.com/v1")
        + minimal_manifest(
            "Event", "e, uid: u, resourceVersion: '1'", "eventTime: null", "events.k8s.io/v1"
        )
        + job().replace("load}", "load, annotations: {helm.sh/hook: test}}")
    )
    assert [obj.kind for obj in found.objects] == ["Namespace", "CSIDriver", "Event"]
    assert not found.may_make_more_pods


def test_unrendered_chart_is_rejected_with_a_helm_hint(tmp_path) -> None:
    (tmp_path / "Chart.yaml").write_text("name: shop")
    with pytest.raises(BadInput, match="helm template"):
        read_manifests([str(tmp_path)])


def test_duplicate_node_port_is_rejected() -> None:
    service = SERVICE.replace("80}]", "80, nodePort: 30080}], type: NodePort")
    with pytest.raises(BadInput, match="30080 is already allocated to Service default/shop"):
        read(service + service.replace("shop", "other"))


def test_unknown_behaviour_annotation_is_bad_input() -> None:
    with pytest.raises(BadInput, match=r"line 2.*'opens'; choose from: opens_after"):
        list(all_suspected(read(shop_with_behaviour("opens=3"))))


@pytest.mark.slow
def test_rejected_pods_are_reported_with_the_api_server_message() -> None:
    (output,) = operation_outcomes(
        nodes(4) + shop(container="resources: {limits: {cpu: 1}}") + LIMIT
    )
    assert (
        output.startswith("pods are refused") and "maximum cpu usage per Container is 50m" in output
    )


@pytest.mark.slow
def test_replacing_the_pod_of_a_per_pod_service_is_no_outage() -> None:
    its = SERVICE.replace("app: shop", "statefulset.kubernetes.io/pod-name: shop-0")
    assert not operation_outcomes(nodes(4, 4) + shop("replicas: 1", kind="StatefulSet") + its)


@pytest.mark.slow
def test_drain_reports_pdb_waiting_for_unready_host_network_pods() -> None:
    output = operation_outcomes(shop(pod="hostNetwork: true") + budget("maxUnavailable: 1"))
    assert "the budget is waiting for 2 pods to become ready" in output[-1]


def severities_by_finding(text: str) -> dict[str, str]:
    manifests = read(text)
    return {
        c.name: c.weight.value
        for c in run_static_checks(manifests, build_kube_config(manifests)[0])
    }


@pytest.mark.parametrize(
    ("name", "selector", "weight"),
    [
        ("dns, namespace: kube-system", "k8s-app: kube-dns", None),
        ("shop", "app: shop, role: primary", "warning"),
        ("shop", "app: shop, tier: web", "wrong"),
    ],
)
def test_a_service_may_get_its_pods_in_other_ways(name: str, selector: str, weight: str) -> None:
    service = minimal_manifest(
        "Service", name, f"spec: {{selector: {{{selector}}}, ports: [{{port: 80}}]}}"
    )
    assert severities_by_finding(shop() + service).get("a service selects nobody") == weight


@pytest.mark.parametrize(("url", "is_reported"), [("http://auth:81", True), ("http://+:81", False)])
def test_port_of_another_host_is_not_a_container_port(url: str, is_reported: bool) -> None:
    text = shop(container=f"env: [{{name: URL, value: '{url}'}}]") + SERVICE.replace("80", "81")
    assert ("a service names a port that nobody has" in severities_by_finding(text)) == is_reported


def test_hook_cannot_use_objects_installed_after_it() -> None:
    first, waits = (
        ", annotations: {helm.sh/hook: pre-install}",
        "an installation waits for its own hook",
    )
    hook = job().replace("load}", f"load{first}}}", 1)
    hook = hook.replace("containers:", "serviceAccountName: a, containers:")
    assert waits in severities_by_finding(hook + minimal_manifest("ServiceAccount", "a"))
    assert waits not in severities_by_finding(
        hook + minimal_manifest("ServiceAccount", f"a{first}")
    )


@pytest.mark.costly
def test_a_finding_can_be_accepted(tmp_path, capsys) -> None:
    (tmp_path / "a.yaml").write_text(shop() + SERVICE.replace("app: shop", "app: shoe"))
    command = ["check", str(tmp_path), "--steps", "1", "--no-save", "--accept"]
    assert main([*command, "a service selects nobody=Service default/shop"]) == 0
    assert main([*command, "a service selects nobody=Service shop"]) == 1
    assert "0 findings" in capsys.readouterr().err


@pytest.mark.costly
def test_pods_that_end_while_the_cluster_warms_up_are_no_false_count(tmp_path) -> None:
    (tmp_path / "a.yaml").write_text(job("completions: 6,"))
    assert main(["check", str(tmp_path), "--start-converged", "--steps", "200", "--no-save"]) == 0
