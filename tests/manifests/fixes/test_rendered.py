"""A fix and a cause name the file that sets a field: in an overlay, or in a chart's values."""

import os
import subprocess
from pathlib import Path

import pytest
import yaml

from wavetank.checks.findings import ManifestFinding
from wavetank.checks.locations import object_index
from wavetank.core.errors import BadInput
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.merging import MergedFixes, pop_fixes, record_fix
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.fixes.workload_edits import new_budget_edit, spread_edits
from wavetank.manifests.inventory.machine_cluster import load_machine_cluster
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.origins import format_location, origin_of
from wavetank.manifests.overlay import reading_through

pytestmark = pytest.mark.slow

needs_kustomize = pytest.mark.usefixtures("kustomize")

WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: web:1
"""

HEADER = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n"
PATCH = f"{HEADER}spec:\n  replicas: 1\n"
OPERATION = "- op: replace\n  path: /spec/replicas\n  value: 1\n"
TARGET = "target: {kind: Deployment, name: web}"
SIDECAR = f"{HEADER}spec:\n  template:\n    spec:\n      containers:\n      - name: proxy\n"
CONTAINERS = "spec.template.spec.containers"
PROBE = {"tcpSocket": {"port": 80}}


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(text.encode())


def inline(text):
    return "- patch: |-\n" + "".join(f"    {line}\n" for line in text.splitlines())


def overlay(fields, **files):
    write({"base/web.yaml": WEB, "base/kustomization.yaml": "resources: [web.yaml]\n"})
    write({"prod/kustomization.yaml": f"resources:\n- ../base\n{fields}"})
    write({f"prod/{name}.yaml": text for name, text in files.items()})


class Project:
    def __init__(self, folder="prod", *values):
        self.read = lambda: load_machine_cluster([folder], [("", each) for each in values])
        self.loaded = self.read()
        self.workload = all_pod_sources(self.loaded.manifests)[-1]

    def edit(self, path, value):
        return Edit(self.workload.kind_and_key, path, value)

    def cause(self, path):
        objects = self.loaded.config.objects
        web = next(each for each in objects if each.metadata.name == self.workload.name)
        return format_location(origin_of(web, path))

    def patch(self, *edits):
        return build_patch([(self.loaded.manifests, self.workload.kind_and_key, edits)])

    def apply(self, patch, command=("patch", "-p0")):
        """Return the changed files. The patch must give the objects that its overlay does."""
        with reading_through(patch.overlay()):
            tried = self.read().manifests.objects
        subprocess.run(command, input="\n".join([*patch.lines(), ""]).encode(), check=True)
        assert not patch.objects and self.read().manifests.objects == tried
        assert tried != self.loaded.manifests.objects
        return sorted(map(os.path.relpath, patch.texts))


@pytest.mark.costly
@needs_kustomize
@pytest.mark.parametrize(
    ("fields", "patch", "location"),
    [
        ("", "", "base/web.yaml:6"),
        ("replicas:\n- name: web\n  count: 1\n", "", "prod/kustomization.yaml:5"),
        ("namePrefix: a-\npatches:\n- path: web.yaml\n", PATCH, "prod/web.yaml:5"),
        ("patchesStrategicMerge: [web.yaml]\n", PATCH.replace("\n", "\r\n"), "prod/web.yaml:5"),
        (f"patches:\n- {{path: web.yaml, {TARGET}}}\n", OPERATION, "prod/web.yaml:3"),
        (f"patches:\n{inline(PATCH)}", "", "prod/kustomization.yaml:9"),
        (f"patches:\n{inline(OPERATION)}  {TARGET}\n", "", "prod/kustomization.yaml:7"),
        (
            "replicas: [{name: web, count: 1}]\npatches: [{path: web.yaml}]\n",
            PATCH,
            "prod/kustomization.yaml:3",
        ),
    ],
    ids=["base", "replicas", "patch", "CRLF", "JSON patch", "inline", "inline JSON", "both"],
)
def test_the_cause_and_the_patch_name_the_file_that_sets_the_field(fields, patch, location):
    overlay(fields, web=patch)
    project, (file, line) = Project(), location.split(":")
    assert project.cause("spec.replicas") == location
    finding = ManifestFinding("drain-outage", (), "", about=project.workload.kind_and_key)
    assert format_location(object_index(project.loaded.manifests).locate(finding)) == location
    before = Path(file).read_bytes().split(b"\n")
    assert project.apply(project.patch(project.edit("spec.replicas", 2))) == [file]
    after = Path(file).read_bytes().split(b"\n")
    assert [n for n, each in enumerate(after, 1) if each != before[n - 1]] == [int(line)]


@pytest.mark.costly
@needs_kustomize
def test_a_new_field_goes_where_its_container_is_defined_without_the_overlays_labels():
    fields = "commonLabels: {env: prod}\npatches: [{path: proxy.yaml}]\n"
    overlay(fields, proxy=f"{SIDECAR}        image: proxy:1\n")
    project = Project()
    probes = (project.edit(f"{CONTAINERS}[{n}].readinessProbe", PROBE) for n in (0, 1))
    patch = project.patch(*probes, *spread_edits(project.workload, "kubernetes.io/hostname"))
    assert project.apply(patch) == ["base/web.yaml", "prod/proxy.yaml"]
    base = Path("base/web.yaml").read_text()
    assert base.count("readinessProbe") == 1 and "maxSkew" in base and "env" not in base


@needs_kustomize
@pytest.mark.parametrize("command", [("patch", "-p0"), ("git", "apply")], ids=["patch", "git"])
def test_a_new_object_gets_a_file_that_the_overlay_lists(command):
    overlay("namespace: shop\nnamePrefix: prod-\n")
    project, new = Project(), "web-pods-poddisruptionbudget.yaml"
    changed = project.apply(project.patch(new_budget_edit(project.workload)), command)
    assert changed == ["prod/kustomization.yaml", f"prod/{new}"]
    assert f"- ../base\n- {new}\n" in Path("prod/kustomization.yaml").read_text()
    assert yaml.safe_load(Path("prod", new).read_text())["metadata"] == {"name": "web-pods"}


@needs_kustomize
def test_a_field_that_cannot_be_changed_where_it_is_set_gets_a_new_patch():
    removal = inline("- {op: remove, path: /spec/replicas}")
    overlay(f"patches:\n{removal}  {TARGET}\n")
    project = Project()
    changed = project.apply(project.patch(project.edit("spec.replicas", 2)))
    assert changed == ["prod/kustomization.yaml", "prod/web-replicas.yaml"]


@needs_kustomize
def test_the_fixes_of_two_tests_are_merged_in_the_overlay():
    overlay("replicas: [{name: web, count: 1}]\n")
    project, merged = Project(), MergedFixes()
    for edit in project.edit("spec.replicas", 2), new_budget_edit(project.workload):
        record_fix(project.patch(edit))
    record_fix(project.patch(project.edit("spec.replicas", 3)))
    *accepted, conflict = map(merged.add, pop_fixes())
    assert accepted == [None, None] and "differently" in conflict
    assert len(project.apply(merged.patch)) == 2
    assert Project().workload.replicas == 2


TEMPLATE = WEB.replace("replicas: 3", "replicas: {{ .Values.web.instances }}") + (
    "        {{- with .Values.web.lifecycleHooks }}\n"
    "        lifecycle: {{ toJson . }}\n"
    "        {{- end }}\n"
)
BUDGET = """\
{{- if .Values.pdb.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  {{- range $key := list "minAvailable" "maxUnavailable" }}
  {{- with get $.Values.pdb $key }}
  {{ $key }}: {{ . }}
  {{- end }}
  {{- end }}
{{- end }}
"""
VALUES = """\
# The defaults.
replicaCount: 1
password: hunter2
web:
  instances: 1  # enough for a trial
pdb:
  create: false
  minAvailable: 2
"""
SLEEP = {"sleep": {"seconds": 5}}


def chart(template=TEMPLATE, other="{{ .Values.replicaCount }}"):
    database = WEB.replace("web", "db").replace("replicas: 3", f"replicas: {other}")
    write({"chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}"})
    write({"chart/values.yaml": VALUES, "chart/templates/web.yaml": template})
    write({"chart/templates/db.yaml": database, "chart/templates/pdb.yaml": BUDGET})


def test_a_charts_values_are_changed_and_no_password_is_shown(helm):
    chart()
    project = Project("chart")
    assert project.cause("spec.replicas") == "chart/values.yaml:5"
    patch = project.patch(
        project.edit("spec.replicas", 2),
        project.edit(f"{CONTAINERS}[0].lifecycle.preStop", SLEEP),
        new_budget_edit(project.workload),
    )
    assert "hunter2" not in "".join(patch.lines())
    assert project.apply(patch) == ["chart/values.yaml"]
    values = yaml.safe_load(Path("chart/values.yaml").read_text())
    assert values["web"] == {"instances": 2, "lifecycleHooks": {"preStop": SLEEP}}
    assert values["pdb"] == {"create": True, "minAvailable": "", "maxUnavailable": 1}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("first", "cause", "changed"),
    [
        ("\ufeff# Ours.\r\nweb:\r\n  instances: '4'\r\n", "a.yaml:3", "a.yaml"),
        ("{}", "chart/values.yaml:5", "b.yaml"),
    ],
)
def test_the_users_values_file_is_changed(helm, first, cause, changed):
    chart()
    write({"a.yaml": first, "b.yaml": "# Production.\n"})
    project = Project("chart", "a.yaml", "b.yaml")
    assert project.cause("spec.replicas") == cause
    assert project.apply(project.patch(project.edit("spec.replicas", 2))) == [changed]


def test_a_value_that_another_workload_shares_is_not_changed(helm):
    chart(other="{{ .Values.web.instances }}")
    project = Project("chart")
    patch = project.patch(project.edit("spec.replicas", 2))
    assert not patch.texts and next(patch.lines()) == "Make shop/templates/web.yaml render this:"


def test_an_edit_without_a_value_is_given_as_an_object_beside_the_diff(helm):
    chart()
    project = Project("chart")
    probe = project.edit(f"{CONTAINERS}[0].readinessProbe", PROBE)
    patch = project.patch(probe, project.edit("spec.replicas", 2))
    assert [each.edit.path for each in patch.edits] == ["spec.replicas"]
    with reading_through(patch.overlay()):
        tried = Project("chart").workload
    assert tried.replicas == 2 and tried.spec.containers[0].readiness_probe


def test_a_machine_renders_its_values(helm, tank_simulation, tmp_path):
    chart()
    write({"prod.yaml": "web: {instances: 2}", "web.yaml": WEB})
    values = f"{tmp_path / 'chart'}={tmp_path / 'prod.yaml'}"
    assert len(tank_simulation("chart", values=[values]).state.ready_pods("web")) == 2
    with pytest.raises(BadInput, match=r"values: absent\.yaml: no such file"):
        tank_simulation("chart", values="absent.yaml")
