"""``check`` says what it read, and does not pass on what it did not."""

import json
import re
import subprocess
from pathlib import Path
from xml.etree import ElementTree as Xml

import pytest

from tests.checks.pairs import budget, shop
from tests.manifests.repository.layouts import (
    URL,
    chart,
    config_object,
    gitops_object,
    read,
    replicas,
    unread,
    write,
)
from wavetank.cli import main

REMOTE = gitops_object(
    "HelmRelease", "chart: {spec: {chart: db, sourceRef: {kind: HelmRepository}}}"
)
PARTLY_REMOTE = {
    "k8s/shop.yaml": shop(),
    "k8s/db/release.yaml": REMOTE,
    "app.yaml": gitops_object("Application", f"source: {{repoURL: '{URL}', path: k8s}}"),
}
VERDICT = "undecided: no errors in 1 workload.*; 1 remote release was not read"
SCOPE = "checked 1 workload, skipped 1 release"


@pytest.fixture
def check(capsys):
    def run(files, *options):
        write(files)
        code = main(["check", ".", "--steps=1", "--jobs=1", "--no-save", *options])
        return code, *capsys.readouterr()

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("form", "scope_of", "pattern"),
    [
        ("text", lambda out: out.splitlines()[-3], VERDICT),
        ("markdown", lambda out: out.splitlines()[0], VERDICT),
        ("json", lambda out: json.loads(out)["summary"], VERDICT),
        ("sarif", lambda out: json.loads(out)["runs"][0]["properties"]["scope"], SCOPE),
        ("junit", lambda out: Xml.fromstring(out).findtext("system-out"), SCOPE),
    ],
)
def test_a_skipped_release_is_undecided_in_every_format(check, form, scope_of, pattern):
    code, out, _ = check(PARTLY_REMOTE, "--format", form)
    assert code == 3 and re.search(pattern, scope_of(out))
    assert "k8s/db/release.yaml" in out and "--skip-remote" in out


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--skip-remote", "--exclude=db", "--exclude=HelmRelease ops/*"])
def test_an_explicit_choice_passes_unless_nothing_is_left(check, option):
    code, out, _ = check(PARTLY_REMOTE, option)
    assert code == 0 and re.search("\nno errors in 1 workload.*; left out 1 ", out)
    assert check({}, option, "--exclude=**/shop.yaml")[0] == 3


@pytest.mark.slow
def test_paths_in_the_configuration_are_relative_to_it(check, monkeypatch):
    write(PARTLY_REMOTE | {".wavetank.yaml": "version: 2\nexclude: [k8s/db/]"})
    monkeypatch.chdir("k8s")
    assert check({})[0] == 0


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("exclude: [a]", "line 1: exclude needs the line `version: 2`"),
        ("version: 5\nnew: 1", "needs a newer wavetank"),
        ("version: 2\ndownload: true", "line 2: unknown key 'download'"),
        ("version: 2\nvalues: {.: gone.yaml}", "line 2: gone.yaml: no such file"),
    ],
)
def test_invalid_configuration_is_rejected(check, text, message):
    code, _, err = check({".wavetank.yaml": text})
    assert code == 2 and message in err


@pytest.mark.slow
def test_every_invalid_document_is_reported_and_the_rest_is_checked(check):
    text = budget("minAvailable: 1").replace("policy/", "policies/") + "\nkind: [\n---"
    code, out, err = check(
        {"a.yaml": text + shop("paused: true"), "b.yaml": config_object("Secret", "a: 1")}
    )
    assert code == 2 and "use policy/v1" in err and "invalid YAML" in err and "b.yaml" in err
    assert "3 invalid documents" in out and "[deployment-paused]" in out


@pytest.mark.costly
def test_a_finding_names_its_environments_and_is_accepted_in_one(check):
    paused = shop("paused: true")
    accepted = paused.replace("name: shop", "name: shop, annotations: {wavetank.dev/accept: ID}")
    files = {"a/shop.yaml": paused, "b/shop.yaml": accepted.replace("ID", "deployment-paused")}
    code, out, _ = check(files, "--strict")
    assert code == 1 and "found in a\n" in out and "1 accepted" in out
    assert "no errors in 2 workloads in 2 environments" in out


@pytest.mark.costly
def test_equal_workloads_are_simulated_once(check):
    once = json.loads(check({"a/shop.yaml": shop()}, "--format=json")[1])
    twice = json.loads(check({"b/shop.yaml": shop()}, "--format=json")[1])
    assert twice["workloads"] == 2 and twice["tried"] == once["tried"] != []


def test_other_files_are_distinguished_from_unread_manifests():
    Path("gone.yaml").symlink_to("nowhere")
    files = {
        "shop.yaml": shop(),
        ".vscode/settings.json": '{// a comment\n"a": 1,}',
        "play.yaml": "- k8s:\n    apiVersion: v1\n    kind: Pod",
        "skaffold.yaml": "apiVersion: skaffold/v4\nkind: Config",
        "kind.yaml": "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster",
        "t/jinja.yaml": shop("replicas: {{ size }}"),
        "t/shop.yaml.j2": shop(),
        "t/helmfile.yaml": "releases: []",
    }
    found = read(files)
    skipped = {f"file {name}": "unavailable" for name in files if name.startswith("t/")}
    assert unread(found) == skipped | {"file gone.yaml": "invalid"}
    assert replicas(found) == [{"default/shop": 2}] and len(found.passed_over) == 4


def test_an_alternative_supplies_nothing():
    files = {"a/all.yaml": shop() + "\n" + config_object("Secret", "", "own"), "b/all.yaml": shop()}
    found = read(files | {"shared/all.yaml": config_object("Secret", "", "shared")})
    second = found.environments[1].manifests()
    assert second.unread_source("Secret", "ops", "shared")
    assert not second.unread_source("Secret", "ops", "own")


@pytest.mark.parametrize(
    "files",
    [
        {"a/kustomization.yaml": "resources: [../b]", "b/kustomization.yaml": "resources: [../a]"},
        {"a.yaml": config_object("App", "spec: {}").replace("v1", "kappctrl.k14s.io/v1alpha1")},
        {"a.yaml": REMOTE.replace("toolkit", "tolkit")},
        {"a.yaml": REMOTE.replace("name: web", "name: web, uid: a")},
        {"a.yaml": shop().replace("kind", "Kind").replace("apiVersion", "apiversion")},
        {
            "a.yaml": gitops_object("Application", f"source: {{repoURL: '{URL}', path: b}}"),
            "b/b.cue": "a",
        },
    ],
    ids=["cycle", "kapp", "misspelt group", "copied uid", "wrong case", "discovered plugin"],
)
def test_no_input_is_dropped_silently(kustomize, files):
    assert set(unread(read(files)).values()) - {"excluded"}


def test_a_file_that_kubectl_ignores_is_listed():
    assert unread(read({"shop.YAML": shop()})) == {"unused file shop.YAML": "excluded"}


@pytest.mark.slow
def test_a_manifest_may_be_named_like_values(helm):
    found = read(chart() | {"chart/values-api.yaml": shop()})
    assert replicas(found) == [{"default/chart-chart": 2}, {"default/shop": 2}]


@pytest.mark.slow
def test_a_chart_is_checked_if_only_a_config_map_takes_its_values(helm, kustomize):
    files = {
        "chart/values-prod.yaml": "replicas: 3",
        "a/Kustomization": "configMapGenerator: [{name: a, files: [../chart/values-prod.yaml]}]",
        "app.yaml": gitops_object("Application", f"source: {{repoURL: '{URL}', path: a}}"),
    }
    assert replicas(read(chart() | files)) == [{"default/chart-chart": 2}]


def test_a_plain_tree_is_one_input_unless_it_is_the_whole_project():
    files = {"k8s/shop.yaml": shop(), "k8s/examples/budget.yaml": budget("minAvailable: 2")}
    assert [len(read(files, path).environments) for path in ("k8s", ".")] == [1, 2]


@pytest.mark.slow
def test_a_test_hook_alone_does_not_pass(check):
    hook = shop().replace("name: shop", "name: shop, annotations: {helm.sh/hook: test}")
    assert check({"hook.yaml": hook})[0] == 3


@pytest.mark.slow
def test_a_taken_node_port_does_not_end_the_check(check):
    spec = "spec: {type: NodePort, ports: [{port: 80, nodePort: 30000}]}"
    services = "".join(config_object("Service", spec, name) for name in "abc")
    code, out, err = check({"a.yaml": services + shop("paused: true")})
    assert code == 2 and "already allocated" in err and "[deployment-paused]" in out
    assert "2 documents have this mistake" in err


@pytest.mark.parametrize(
    ("field", "status"),
    [
        ("tolerations: [{key: a, operator: Gt, value: '1'}]", "failed"),
        ("dnsPolicy: feature gate", "invalid"),
    ],
)
def test_only_a_feature_gate_excuses_a_deployed_object(field, status):
    text = shop().replace("terminationGracePeriodSeconds: 5", field)
    application = gitops_object("Application", f"source: {{repoURL: '{URL}', path: k8s}}")
    assert unread(read({"k8s/a.yaml": text, "a.yaml": application})) == {
        "Deployment default/shop": status
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("db.yaml", "size: v-1"),
        (
            "a.yaml",
            gitops_object(
                "Application", f"source: {{repoURL: '{URL}', path: k8s, targetRevision: v-1}}"
            ),
        ),
    ],
    ids=["values of a Helmfile", "pinned revision"],
)
def test_change_to_a_dependency_of_unread_input_is_undecided(check, file, text):
    write({"k8s/shop.yaml": shop(), "helmfile.yaml": "releases: [{values: [db.yaml]}]", file: text})
    for command in ("init -q", "add .", "-c user.name=a -c user.email=a@b commit -qm base"):
        subprocess.run(["git", *command.split()], check=True)
    assert check({"other.yaml": "a: 1"}, "--base=HEAD")[0] == 0
    assert check({file: text.replace("v-1", "v-2")}, "--base=HEAD")[0] == 3
