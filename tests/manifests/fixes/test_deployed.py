"""A patch follows Argo CD and Flux, uses a chart's values, and says what else it changes."""

import os
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.manifests.fixes.test_rendered import WEB, needs_kustomize, write
from tests.support.real_programs import require_program
from wavetank.checks.finding_causes import remedy_targets
from wavetank.engine.fixes import remedies
from wavetank.engine.fixes.candidates import Change
from wavetank.engine.fixes.question_trials import QuestionTrials
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.merging import MergedFixes, pop_fixes, record_fix
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.fixes.side_effects import describe_side_effects
from wavetank.manifests.fixes.workload_edits import new_budget_edit
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.repository.discovery import read_repository

pytestmark = [pytest.mark.slow, needs_kustomize]

URL = "https://example.com/shop.git"
TEMPLATE = WEB.replace("replicas: 3", "replicas: {{ .Values.web.replicaCount }}")
AFFINITY = """\
      {{- with .Values.web }}
      affinity: {{ toJson .affinity }}
      {{- end }}
"""
BUDGET = """\
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
"""
AUTOSCALER = """\
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 1
  maxReplicas: 2
"""


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(require_program("helm")).parent), prepend=os.pathsep)
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "-q"], check=True)
    subprocess.run(["git", "remote", "add", "origin", URL], check=True)


def dump(api_version, kind, name, **spec):
    header = {"apiVersion": api_version, "kind": kind}
    return yaml.safe_dump(header | {"metadata": {"name": name, "namespace": "shop"}, "spec": spec})


def application(name="web", **spec):
    destination = {"name": "in-cluster", "namespace": name}
    return dump("argoproj.io/v1alpha1", "Application", name, destination=destination, **spec)


def source(path, **fields):
    return {"repoURL": URL, "path": path, **fields}


def chart(template=TEMPLATE, values="web: {replicaCount: 1}\n"):
    write({"chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}"})
    write({"chart/values.yaml": values, "chart/templates/web.yaml": template})


class Project:
    def __init__(self, path="."):
        self.path = path
        self.manifests = read_repository([path]).environments[0].manifests()
        self.workload = all_pod_sources(self.manifests)[0]
        self.name = self.workload.kind_and_key
        self.targets = remedy_targets(self.manifests, build_kube_config(self.manifests)[0])

    def change(self, path, value):
        return self.manifests, self.name, [Edit(self.name, path, value)]

    def candidate(self, *chosen):
        return frozenset(Change(each, self.name) for each in chosen)

    def apply(self, patch):
        """Return the changed files, and the project that they give."""
        assert not patch.objects
        diff = "\n".join([*patch.diff(Path.cwd()), ""])
        subprocess.run(["git", "apply"], input=diff.encode(), check=True)
        return sorted(map(os.path.relpath, patch.texts)), Project(self.path)


@pytest.mark.parametrize("has_kustomization", [False, True])
@pytest.mark.parametrize("tool", ["argo", "flux"])
def test_a_deployed_directory_is_patched(tool, has_kustomization):
    ref = {"kind": "GitRepository", "name": "shop"}
    flux = dump("source.toolkit.fluxcd.io/v1", "GitRepository", "shop", url=URL) + "---\n"
    spec = {"path": "web", "sourceRef": ref, "targetNamespace": "web"}
    flux += dump("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "web", **spec)
    write({"deploy/web.yaml": flux if tool == "flux" else application(source=source("web"))})
    write({"web/web.yaml": WEB})
    if has_kustomization:
        write({"web/kustomization.yaml": "resources: [web.yaml]\n"})
    project = Project()
    budget = project.manifests, project.name, [new_budget_edit(project.workload)]
    patch = build_patch([project.change("spec.replicas", 4), budget])
    assert not list(describe_side_effects(patch))
    files, fixed = project.apply(patch)
    assert len(files) == (3 if has_kustomization else 1)
    assert fixed.workload.replicas == 4
    assert [e.metadata.namespace for e in fixed.manifests.of_kind("PodDisruptionBudget")] == ["web"]
    assert not any("namespace" in Path(each).read_text() for each in files)


@pytest.mark.parametrize(
    ("helm", "changed"),
    [
        ({}, "chart/values.yaml"),
        ({"valueFiles": ["/prod.yml"]}, "prod.yml"),
        ({"valueFiles": ["/prod.yml"], "valuesObject": {"other": 1}}, "prod.yml"),
        ({"valuesObject": {"other": 1}}, "argo/web.yaml"),
        ({"values": "web:\n  replicaCount: 1\n"}, "argo/web.yaml"),
        ({"parameters": [{"name": "web.replicaCount", "value": "1"}]}, "argo/web.yaml"),
    ],
    ids=["defaults", "file", "file and inline", "object", "text", "parameter"],
)
def test_an_applications_value_is_changed_where_it_is_set(helm, changed):
    chart()
    sources = [{"repoURL": URL, "ref": "values"}, source("chart", helm=helm)]
    write({"argo/web.yaml": application(sources=sources), "prod.yml": "web: {replicaCount: 1}\n"})
    project = Project("argo")
    files, fixed = project.apply(build_patch([project.change("spec.replicas", 2)]))
    assert files == [changed]
    assert fixed.workload.replicas == 2


@pytest.mark.costly
def test_a_helm_release_in_a_base_gets_inline_values_and_the_other_overlay_is_named():
    chart()
    spec = {"chart": "chart", "sourceRef": {"kind": "GitRepository", "name": "shop"}}
    release = dump("source.toolkit.fluxcd.io/v1", "GitRepository", "shop", url=URL) + "---\n"
    release += dump("helm.toolkit.fluxcd.io/v2", "HelmRelease", "web", chart={"spec": spec})
    write({"base/web.yaml": release, "base/kustomization.yaml": "resources: [web.yaml]\n"})
    write({f"{each}/kustomization.yaml": "resources: [../base]\n" for each in ("dev", "prod")})
    project, merged = Project("prod"), MergedFixes()
    patch = build_patch([project.change("spec.replicas", 2)])
    assert list(describe_side_effects(patch)) == ["also changes, and was not tried there: dev"]
    record_fix(patch)
    assert list(map(merged.add, pop_fixes())) == [None]
    files, fixed = project.apply(merged.patch)
    assert files == ["base/web.yaml"]
    assert fixed.workload.replicas == 2


@pytest.mark.costly
def test_another_application_with_the_same_values_file_is_named():
    chart()
    shared = source("chart", helm={"valueFiles": ["/shared.yml"]})
    write({f"argo/{each}.yaml": application(each, source=shared) for each in ("a", "b")})
    write({"shared.yml": "web: {replicaCount: 1}\n"})
    patch = build_patch([Project("argo").change("spec.replicas", 2)])
    (line,) = describe_side_effects(patch)
    assert line.endswith(": Application shop/b")


def overlays(base):
    write({"base/web.yaml": base, "base/kustomization.yaml": "resources: [web.yaml]\n"})
    for name in "dev", "prod":
        write({f"{name}/kustomization.yaml": f"namespace: {name}\nresources: [../base]\n"})


def test_the_summary_names_each_change_and_only_the_overlays_that_it_reaches():
    overlays(WEB.replace("  replicas: 3\n", "") + "---\n" + AUTOSCALER)
    write({"other/kustomization.yaml": "resources: []\n"})
    project = Project("prod")
    spreads = remedies.NODE_SPREAD, remedies.ZONE_SPREAD
    candidate = project.candidate(*spreads, remedies.MORE_REPLICAS)
    assert project.targets.describe(candidate)[0].endswith("minReplicas: 2 and maxReplicas: 3")
    patch = project.targets.patch(candidate)
    assert list(describe_side_effects(patch)) == ["also changes, and was not tried there: dev"]
    assert project.apply(patch)[0] == ["base/web.yaml"]
    assert "&" not in Path("base/web.yaml").read_text()


def test_two_overlays_keep_their_own_values_of_one_field():
    overlays(WEB)
    dev, prod = Project("dev"), Project("prod")
    patch = build_patch([prod.change("spec.replicas", 5), dev.change("spec.replicas", 4)])
    assert prod.apply(patch)[1].workload.replicas == 5
    assert Project("dev").workload.replicas == 4


def test_a_variable_is_not_overwritten():
    overlays(WEB.replace("image: web:1", "image: web:${TAG}"))
    patch = build_patch([Project("prod").change("spec.template.spec.containers[0].image", "a:1")])
    assert patch.objects and not patch.texts


def test_a_selector_in_the_values_omits_the_assumed_release():
    labels = "{app: web, app.kubernetes.io/instance: {{ .Release.Name }} }"
    others = "".join(f"a{number}: {{affinity: {{}}}}\n" for number in range(8))
    chart(TEMPLATE.replace("{app: web}", labels) + AFFINITY, others + "web: {replicaCount: 1}\n")
    project = Project("chart")
    candidate = project.candidate(remedies.MORE_REPLICAS, remedies.ANTI_AFFINITY)
    patch = project.targets.patch(candidate)
    (tried,) = patch.effects_on(project.manifests)
    _, fixed = project.apply(patch)
    assert tried.value == fixed.manifests.places[0].data()["spec"]
    values = Path("chart/values.yaml").read_text()
    assert values.startswith(others) and "podAntiAffinity" in values and "instance" not in values


@pytest.mark.parametrize(
    ("template", "values"),
    [
        ("{{ if gt (int .Values.web.replicaCount) 1 }}\n%s  minAvailable: 1\n{{ end }}", ""),
        ("{{ with .Values.pdb }}\n%s{{ toYaml . | indent 2 }}\n{{ end }}", "pdb: {}\n"),
        (
            "{{ if .Values.pdb.enabled }}\n%s"
            "  minAvailable: {{ .Values.pdb.minAvailable }}\n{{ end }}",
            "pdb: {enabled: false, minAvailable: 2}\n",
        ),
        ("{{/* %s */}}{{ range .Values.extraObjects }}{{ toYaml . }}{{ end }}", "extraObjects: []"),
    ],
    ids=["with a replica", "mapping", "minAvailable", "extraObjects"],
)
def test_a_charts_budget_is_used(template, values):
    chart(values="web: {replicaCount: 1}\n" + values)
    write({"chart/templates/budget.yaml": template % BUDGET})
    project = Project("chart")
    patch = project.targets.patch(project.candidate(remedies.BUDGET, remedies.MORE_REPLICAS))
    (budget,) = project.apply(patch)[1].manifests.of_kind("PodDisruptionBudget")
    assert {budget.spec.min_available, budget.spec.max_unavailable} == {None, 1}
    assert "namespace" not in Path("chart/values.yaml").read_text()


def test_the_limit_of_a_charts_budget_is_changed():
    chart(values="web: {replicaCount: 2}\npdb: {maxUnavailable: 0}\n")
    write({"chart/templates/budget.yaml": BUDGET + "{{ toYaml .Values.pdb | indent 2 }}"})
    project = Project("chart")
    _, fixed = project.apply(project.targets.patch(project.candidate(remedies.BUDGET)))
    assert fixed.manifests.of_kind("PodDisruptionBudget")[0].spec.max_unavailable == 1


@pytest.mark.parametrize(
    ("field", "default", "changed"),
    [
        ("  strategy: {{ toJson .Values.strategy }}\n", "{rollingUpdate: {maxSurge: 1}}", "a.yml"),
        ("  strategy:\n    type: {{ .Values.strategy }}\n", "RollingUpdate", "a.yml"),
        ("", "{}", "chart/templates/web.yaml"),
    ],
    ids=["mapping", "type", "no value"],
)
def test_a_strategy_is_set(field, default, changed):
    template = TEMPLATE.replace("  selector:", f"{field}  selector:")
    chart(template, f"web: {{replicaCount: 1}}\nstrategy: {default}\n")
    write({"argo/web.yaml": application(source=source("chart", helm={"valueFiles": ["/a.yml"]}))})
    write({"a.yml": "other: 1\n"})
    project = Project("argo")
    patch = build_patch([project.change("spec.strategy", {"type": "Recreate"})])
    files, fixed = project.apply(patch)
    assert files == [changed]
    assert fixed.workload.template_of.spec.strategy.type == "Recreate"


@pytest.mark.costly
def test_the_defaults_are_not_changed_if_that_breaks_other_values():
    guard = (
        '{{ if and .Values.solo (gt (int .Values.web.replicaCount) 1) }}{{ fail "no" }}{{ end }}'
    )
    chart(TEMPLATE + guard)
    project = Project("chart")
    assert build_patch([project.change("spec.replicas", 2)]).texts
    write({"tests/chart/solo-values.yaml": "solo: true\n"})
    project = Project("chart")
    assert not build_patch([project.change("spec.replicas", 2)]).texts


@pytest.mark.costly
def test_the_change_for_an_error_is_kept_if_another_change_is_harmful():
    overlays(WEB.replace("replicas: 3", "replicas: 1"))
    project = Project("prod")
    essential = project.candidate(remedies.READINESS_PROBE)
    seed = essential | {Change(remedies.NO_SURGE, project.name, 2)}

    class WithoutAdditions(QuestionTrials):
        def feasible(self, candidate):
            return candidate & seed

    trials = WithoutAdditions(project.targets, 10**6)
    assert trials.repair(seed, may_scale=False, essential=essential) == (essential, {})
