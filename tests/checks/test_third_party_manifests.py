"""Dumps, charts and bundles as they are in the wild: none is refused, and reasons are true."""

import pytest

from tests.checks.pairs import SERVICE, budget, doing, job, nodes, shop
from tests.checks.small_inputs import suspected as all_suspected
from tests.checks.test_reproduced_findings import LIMIT, small
from wavetank.checks.isolated_trials import plan_trials
from wavetank.checks.operation_findings import merge_findings
from wavetank.checks.routine_operations import simulate_operations
from wavetank.checks.runner import run_static_checks
from wavetank.cli import main
from wavetank.core.support.errors import BadInput
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.initial_objects import as_installed
from wavetank.manifests.read import read_manifests, read_manifests_text
from wavetank.model.assembled.kube import KUBE
from wavetank.model.evolve import evolve


def read(text: str):
    return as_installed(read_manifests_text([("all.yaml", text)]))


def put_up(text: str):
    return KUBE.start(evolve(build_kube_config(read(text))[0], warm_up=3))


def day(text: str) -> list[str]:
    manifests = read(text)
    config, _ = build_kube_config(manifests)
    days = simulate_operations(config, None, lambda progress: None, plan_trials(manifests, config))
    return [f"{each.name}: {'; '.join(each.story)}" for each in merge_findings((), days.outcomes)]


def test_a_job_of_a_dump_runs_under_its_new_uid() -> None:
    labels = "{controller-uid: u1, job-name: load}"
    dumped = job("selector: {matchLabels: {controller-uid: u1}},").replace(
        "load}", "load, uid: u1}"
    )
    plane = put_up(dumped.replace("template: {", f"template: {{metadata: {{labels: {labels}}}, "))
    assert plane.objects("Job")[0].status.succeeded == 1


def test_what_an_operator_has_made_runs_without_it() -> None:
    owner = "{apiVersion: a.org/v1, kind: Shop, name: s, uid: u0, controller: true}"
    text = shop().replace("{name: shop}", f"{{name: shop, uid: u1, ownerReferences: [{owner}]}}")
    assert not read(text).objects[0].metadata.owner_references
    assert len(put_up(text).objects("Pod")) == 2


def test_a_volume_of_a_dump_is_kept_for_its_claim() -> None:
    modes = "accessModes: [ReadWriteOnce]"
    claim = f"spec: {{{modes}, resources: {{requests: {{storage: 1Gi}}}}}}"
    volume = f"""spec: {{{modes}, capacity: {{storage: 1Gi}}, hostPath: {{path: /data}},
      claimRef: {{namespace: default, name: b, uid: u2}}}}"""
    claims = "".join(small("PersistentVolumeClaim", name, claim) for name in "ab")
    plane = put_up(small("PersistentVolume", "v, uid: u1", volume) + claims)
    assert plane.object("PersistentVolumeClaim", "default/b").spec.rest["volumeName"] == "v"


def test_what_only_configures_is_read_and_hides_no_pods() -> None:
    found = read(
        small("Namespace", "shop") * 2
        + small("MutatingAdmissionPolicy", "p", version="admissionregistration.k8s.io/v1")
        + small("CSIDriver", "d", "spec: {}", "storage.k8s.io/v1")
        + small("ServiceMonitor", "m", version="monitoring.coreos.com/v1")
        + small("Event", "e, uid: u, resourceVersion: '1'", "eventTime: null", "events.k8s.io/v1")
        + job().replace("load}", "load, annotations: {helm.sh/hook: test}}")
    )
    assert [obj.kind for obj in found.objects] == ["Namespace", "CSIDriver", "Event"]
    assert not found.may_make_more_pods


def test_a_chart_is_to_be_rendered(tmp_path) -> None:
    (tmp_path / "Chart.yaml").write_text("name: shop")
    with pytest.raises(BadInput, match="helm template"):
        read_manifests([str(tmp_path)])


def test_a_node_port_is_for_one_service() -> None:
    service = SERVICE.replace("80}]", "80, nodePort: 30080}], type: NodePort")
    with pytest.raises(BadInput, match="30080 is already allocated to Service default/shop"):
        read(service + service.replace("shop", "other"))


def test_a_behaviour_that_there_is_not_is_bad_input() -> None:
    with pytest.raises(BadInput, match=r"line 2.*'opens'; choose from: opens_after"):
        list(all_suspected(read(doing("opens=3"))))


def test_who_is_refused_is_told_in_the_words_of_the_api_server() -> None:
    (told,) = day(nodes(4) + shop(container="resources: {limits: {cpu: 1}}") + LIMIT)
    assert told.startswith("pods are refused") and "maximum cpu usage per Container is 50m" in told


def test_the_address_of_one_member_is_no_outage_while_that_is_replaced() -> None:
    its = SERVICE.replace("app: shop", "statefulset.kubernetes.io/pod-name: shop-0")
    assert not day(nodes(4, 4) + shop("replicas: 1", kind="StatefulSet") + its)


def test_pods_that_fail_have_their_nodes() -> None:
    told = day(shop(pod="hostNetwork: true") + budget("maxUnavailable: 1"))
    assert "the budget is waiting for 2 pods to become ready" in told[-1]


def weights(text: str) -> dict[str, str]:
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
    service = small("Service", name, f"spec: {{selector: {{{selector}}}, ports: [{{port: 80}}]}}")
    assert weights(shop() + service).get("a service selects nobody") == weight


@pytest.mark.parametrize(("url", "is_told"), [("http://auth:81", True), ("http://+:81", False)])
def test_the_port_of_another_host_is_not_open_here(url: str, is_told: bool) -> None:
    text = shop(container=f"env: [{{name: URL, value: '{url}'}}]") + SERVICE.replace("80", "81")
    assert ("a service names a port that nobody has" in weights(text)) == is_told


def test_a_hook_cannot_use_what_is_installed_after_it() -> None:
    first, waits = (
        ", annotations: {helm.sh/hook: pre-install}",
        "an installation waits for its own hook",
    )
    hook = job().replace("load}", f"load{first}}}", 1)
    hook = hook.replace("containers:", "serviceAccountName: a, containers:")
    assert waits in weights(hook + small("ServiceAccount", "a"))
    assert waits not in weights(hook + small("ServiceAccount", f"a{first}"))


@pytest.mark.slow
def test_a_finding_can_be_accepted(tmp_path, capsys) -> None:
    (tmp_path / "a.yaml").write_text(shop() + SERVICE.replace("app: shop", "app: shoe"))
    command = ["check", str(tmp_path), "--budget", "1", "--no-save", "--accept"]
    assert main([*command, "a service selects nobody=Service default/shop"]) == 0
    assert main([*command, "a service selects nobody=Service shop"]) == 1
    assert "0 findings" in capsys.readouterr().err


@pytest.mark.slow
def test_pods_that_end_while_the_cluster_warms_up_are_no_false_count(tmp_path) -> None:
    (tmp_path / "a.yaml").write_text(job("completions: 6,"))
    assert main(["check", str(tmp_path), "--warm-up", "2", "--budget", "200", "--no-save"]) == 0
