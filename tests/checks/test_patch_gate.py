"""The patch of ``check`` passes the gate, and has no hunk that does harm or gains nothing."""

import subprocess
from pathlib import Path

import pytest
import yaml

from tests.checks import small_inputs as small
from tests.checks.shared_simulations import report_of as report_of
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.test_patch import as_yaml
from tests.manifests.fixes.test_rendered import write
from wavetank.checks.options import CheckOptions
from wavetank.checks.patch import TrialBudget
from wavetank.checks.patch_gate import PatchGate
from wavetank.cli import main
from wavetank.engine.fixes.proposals import Proposal
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.generated_files import is_generated_file
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.fixes.workload_edits import spread_edits
from wavetank.manifests.inventory.prepared_input import read_like_check
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.repository import ReadOptions, Renderer
from wavetank.manifests.repository.discovery import read_repository
from wavetank.model.api.node import ZONE_LABEL

PROBED = small.container(ports=[{"containerPort": 80}], readinessProbe={"tcpSocket": {"port": 80}})
SERVICE = small.service()
NEW_VALUES = Path("chart/values-availability.yaml")
GIT = ("git", "-c", "user.name=a", "-c", "user.email=a@example.com")


@pytest.fixture(autouse=True)
def in_repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    subprocess.run([*GIT, "init", "-q"], check=True)


def write_chart(values, replicas=1, container=PROBED, others=(SERVICE,)):
    """Write a chart in which a string such as ``=name`` stands for a value."""
    web = small.workload(container, replicas=replicas, pod={"affinity": "=affinity"})
    template = as_yaml([web, *others])
    for name in values:
        template = template.replace(f"={name}", f"{{{{ toJson .Values.{name} }}}}")
    write({"chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}"})
    write({"chart/values.yaml": yaml.safe_dump(values), "chart/templates/web.yaml": template})


def apply_patch():
    return subprocess.run(["patch", "-p0", "-N", "-i", "traces/fixes.patch"], check=False)


@pytest.mark.costly
def test_a_chart_gets_a_new_values_file_that_passes_the_gate(report_of, helm):
    write_chart({"replicas": 1, "affinity": {}}, replicas="=replicas")
    subprocess.run([*GIT, "add", "."], check=True)
    subprocess.run([*GIT, "commit", "-qm", "Add a chart"], check=True)
    summary, manual = report_of(".").split("not in the diff")
    assert f"-f {NEW_VALUES}" in summary and f"check chart --values {NEW_VALUES}" in summary
    assert "a PodDisruptionBudget" in manual
    assert apply_patch().returncode == 0
    assert apply_patch().returncode == 1
    values = yaml.safe_load(NEW_VALUES.read_text())
    assert values["replicas"] == 2 and "podAntiAffinity" in values["affinity"]
    assert "a spread over nodes" not in manual
    assert "replicas: 1" in Path("chart/values.yaml").read_text()
    assert (
        main(["check", ".", "--base=HEAD", "--strict", "--steps=1", "--jobs=1", "--no-patch"]) == 0
    )
    assert all_pod_sources(read_like_check(["."], ReadOptions()))[0].replicas == 1


@pytest.mark.costly
def test_the_only_pod_of_a_chart_gets_only_a_sleep(report_of, helm):
    write_chart({"lifecycle": {}, "affinity": {}}, container=PROBED | {"lifecycle": "=lifecycle"})
    report_of("chart")
    apply_patch()
    assert yaml.safe_load(NEW_VALUES.read_text()).keys() == {"lifecycle"}


@pytest.mark.costly
def test_a_values_file_that_conflicts_with_the_new_one_is_named(report_of, helm):
    write_chart({"lifecycle": {}, "affinity": {}}, container=PROBED | {"lifecycle": "=lifecycle"})
    guard = '{{ if and .Values.drain .Values.lifecycle }}{{ fail "choose one" }}{{ end }}'
    write({"chart/templates/guard.yaml": guard, "chart/ci/other-values.yaml": "other: true"})
    write({"chart/ci/drain-values.yaml": "drain: true"})
    output = report_of("chart")
    assert "does not render if you combine it with: chart/ci/drain-values.yaml\n" in output


@pytest.mark.costly
def test_a_chart_with_an_unread_dependency_is_left_out_of_the_patch(report_of, helm):
    write_chart({"lifecycle": {}, "affinity": {}}, container=PROBED | {"lifecycle": "=lifecycle"})
    remote = "dependencies: [{name: db, version: 1.0.0, repository: 'https://example.com'}]"
    write({"chart/Chart.yaml": f"{{apiVersion: v2, name: shop, version: 1.0.0, {remote}}}"})
    api = [small.workload(PROBED, name="api"), small.service("api", {"app": "api"})]
    write({"k8s/api.yaml": as_yaml(api)})
    output = report_of(".", "--no-timelines", "--accept=drain-outage")
    assert "cannot be tried, because chart chart was not read completely" in output
    diff = Path("traces/fixes.patch").read_text()
    assert "k8s/api.yaml" in diff and NEW_VALUES.name not in diff
    report_of("chart", "--no-timelines", "--skip-remote")
    assert NEW_VALUES.name in Path("traces/fixes.patch").read_text()


@pytest.mark.costly
def test_a_change_that_gains_nothing_is_left_out(report_of, monkeypatch):
    write({"app.yaml": as_yaml([small.workload(PROBED), small.service()])})
    useless = Edit("Deployment default/web", "spec.revisionHistoryLimit", 3)
    proposal = Proposal("a shorter history", (useless,))
    monkeypatch.setattr(
        "wavetank.engine.fixes.candidates.Workloads._proposals",
        lambda self, change: [(self.source_of(change.workload), proposal)],
    )
    output = report_of("app.yaml", "--no-questions")
    assert "no patch: Deployment web has no remedy that improves a cell" in output
    assert not Path("traces/fixes.patch").exists()


@pytest.mark.slow
def test_a_generated_file_gets_no_patch_and_one_line(report_of):
    text = as_yaml([small.workload(PROBED), small.service()])
    write({"app.yaml": f"# Made by a script. DO NOT EDIT.\n{text}"})
    output = report_of("app.yaml", "--no-questions")
    assert "\nno patch: Deployment web is in a generated or vendored file" in output
    assert not Path("traces/fixes.patch").exists()


@pytest.mark.costly
def test_a_new_budget_follows_the_namespace_of_the_command(report_of):
    write({"app.yaml": as_yaml([small.workload(PROBED, replicas=2), small.service()])})
    report_of("app.yaml", "-n", "shop", "--no-timelines", "--no-questions")
    diff = Path("traces/fixes.patch").read_text()
    assert "PodDisruptionBudget" in diff and "namespace" not in diff


@pytest.mark.parametrize(
    ("name", "text", "is_generated"),
    [
        ("a.yaml", "---\n# This manifest was generated by flux. DO NOT EDIT.\nkind: A\n", True),
        ("a.yaml", "---\n# Source: shop/templates/web.yaml\nkind: A\n", True),
        ("flux-system/gotk-components.yaml", "kind: A\n", True),
        ("third_party/redis/values.yaml", "", True),
        ("a.yaml", "kind: A\n# do not edit\n", False),
        ("a.yaml", "# The password is generated at the first start.\nkind: A\n", False),
        ("vendor-portal/a.yaml", "kind: A\n", False),
    ],
)
def test_generated_files_are_recognised(name, text, is_generated):
    write({name: text})
    assert is_generated_file(name) == is_generated


def harms(path, edits_of):
    manifests = read_repository([path]).environments[0].manifests()
    (workload,) = all_pod_sources(manifests)
    patch = build_patch([(manifests, workload.kind_and_key, edits_of(workload))])
    checked = CheckOptions((path,)).empty_result()
    gate = PatchGate(checked, Renderer(), TrialBudget(10**6, lambda text: None))
    return {name: verdict.harm for (name, _), verdict in gate.judge(patch, False)}


def write_overlays(prod, dev):
    base = as_yaml([small.workload(PROBED, replicas=2)])
    write({"base/web.yaml": base, "base/kustomization.yaml": "resources: [web.yaml]\n"})
    for name, obj in ("prod", prod), ("dev", dev):
        write({f"{name}/kustomization.yaml": f"namespace: {name}\nresources: [../base, a.yaml]\n"})
        write({f"{name}/a.yaml": as_yaml([obj])})


@pytest.mark.costly
def test_an_overlay_that_was_not_checked_is_tried_too(kustomize):
    quota = small.obj("ResourceQuota", "pods", spec={"hard": {"pods": "3"}})
    write_overlays(small.obj("ConfigMap", "settings"), quota)
    found = harms("prod", lambda web: [Edit(web.kind_and_key, "spec.replicas", 3)])
    assert not found["Deployment prod/web"] and "rollout-stuck" in found["Deployment dev/web"]


@pytest.mark.costly
def test_a_spread_over_zones_must_not_reach_an_overlay_without_any(kustomize):
    balancer = small.service("public", {"app": "web"})
    balancer["metadata"]["annotations"] = {"networking.gke.io/load-balancer-type": "Internal"}
    write_overlays(balancer, small.obj("ConfigMap", "settings"))
    found = harms("prod", lambda web: spread_edits(web, ZONE_LABEL))
    assert found["Deployment dev/web"] == "dev may have no zones"


@pytest.mark.costly
def test_changed_defaults_are_tried_with_the_charts_test_values(helm):
    write_chart({"replicas": 1, "affinity": {}}, replicas="=replicas", others=())
    quota = as_yaml([small.obj("ResourceQuota", "pods", spec={"hard": {"pods": "2"}})])
    write({"chart/templates/quota.yaml": "{{ if .Values.quota }}\n" + quota + "{{ end }}"})
    write({"chart/ci/quota-values.yaml": "quota: true\n"})
    found = harms("chart", lambda web: [Edit(web.kind_and_key, "spec.replicas", 2)])
    assert "rollout-stuck" in found["Deployment default/web"]


@pytest.mark.costly
def test_a_job_with_a_services_labels_withdraws_only_that_budget(report_of):
    api = small.workload(PROBED, name="api", replicas=2), small.service("api", {"app": "api"})
    web = small.workload(PROBED, replicas=2), SERVICE, small.job(app="web")
    write({"app.yaml": as_yaml([*api, *web])})
    report = report_of("app.yaml", "--no-timelines")
    assert "api: a preStop sleep of 5 s, a PodDisruptionBudget, a spread over nodes\n" in report
    assert "web: a preStop sleep of 5 s, a spread over nodes\n" in report
    assert "need a guess: a PodDisruptionBudget" not in report
