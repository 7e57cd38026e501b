"""What Flux and kustomize refuse to build is skipped, and what they build is rendered alike."""

import pytest

from tests.checks.pairs import shop
from tests.manifests.repository.layouts import (
    BASE,
    OWN_SOURCE,
    URL,
    chart,
    config_object,
    gitops_object,
    read,
    replicas,
    unread,
)
from wavetank.manifests.repository.substitution import find_malformed_variable, substitute_variables
from wavetank.manifests.unread import UnreadReason

APPS = {"apps/shop.yaml": shop()}
SOURCE = (
    "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\n"
    f"metadata: {{name: flux-system, namespace: ops}}\nspec: {{url: '{URL}', ignore: '%s'}}"
)


def sync(more="", path="apps"):
    return {"sync.yaml": gitops_object("Kustomization", f"{OWN_SOURCE}, path: ./{path}, {more}")}


def failures(repository):
    return [each.reason for each in repository.unread if each.obstacle is UnreadReason.FAILED]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "cause"),
    [
        ({"apps/values.yaml": "size: 2"}, "apps/values.yaml as Kubernetes YAML: it has no kind"),
        ({"apps/a/list.yml": "- a"}, "apps/a/list.yml as Kubernetes YAML: it has no kind"),
        ({"apps/a.yaml": "a: [b"}, "not valid YAML"),
        ({"apps/a.yaml": "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4"}, "no metadata.name"),
        (chart("apps/chart"), "apps/chart/Chart.yaml as Kubernetes YAML"),
        ({"apps/a.yaml": "# nothing\n---\n", "apps/a.json": "{}", "apps/.sops.yaml": "a: b"}, ""),
        ({"apps/.sops.yaml": "a: b", ".sourceignore": "docs/"}, "apps/.sops.yaml"),
        ({"apps/values.yaml": "size: 2", ".sourceignore": "# values\r\nvalues.yaml\r\n"}, ""),
        ({"apps/a/values.yaml": "size: 2", "apps/.sourceignore": "/*\n!/shop.yaml"}, ""),
        ({"apps/a/values.yaml": "size: 2", ".sourceignore": "/*\n!/apps"}, "apps/a/values.yaml"),
        ({"apps/a/values.yaml": "size: 2", "source.yaml": SOURCE % "apps/**/val*"}, ""),
    ],
)
def test_a_path_without_a_kustomization_holds_only_manifests(kustomize, files, cause):
    found = read(APPS | sync() | files)
    assert [cause in each for each in failures(found) if "Flux" in each] == [True] * bool(cause)
    assert {"default/shop": 2} in replicas(found)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "files", "cause"),
    [
        ("postBuild: {substitute: {a-b: c}}", {}, "variable name a-b"),
        ("postBuild: {substitute: {a_b: c}}", {}, ""),
        (
            "postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}]}",
            {"settings.yaml": config_object("ConfigMap", "data: {1st: a}")},
            "variable name 1st",
        ),
        ("components: ['https://example.com/a']", {}, "local, relative path"),
        ("", {".sourceignore": "shop.yaml"}, "leaves base/shop.yaml out"),
        ("", {"base/kustomization.yml": "resources: []"}, "both kustomization.yaml and"),
        (
            "",
            {"base/kustomization.yaml": "helmCharts: [{name: a, repo: 'https://example.com'}]"},
            "does not run the helmCharts",
        ),
    ],
)
def test_a_build_that_flux_refuses_is_skipped(kustomize, more, files, cause):
    found = failures(read(BASE | sync(more, "base") | files))
    assert [cause in each for each in found] == [True] * bool(cause)


def test_a_path_on_another_branch_is_remote():
    source = SOURCE.replace("flux-system", "team").replace("ignore: '%s'", "ref: {branch: team}")
    text = gitops_object("Kustomization", "sourceRef: {kind: GitRepository, name: team}, path: a")
    found = read({"sync.yaml": text + source}, skip_remote=True)
    assert unread(found) == {"Kustomization ops/web": "excluded"}


@pytest.mark.slow
def test_two_kustomization_files_are_one_release(kustomize):
    found = read(BASE | {"base/Kustomization": "resources: [shop.yaml]"})
    assert len(found.environments) == len(failures(found)) == 1


@pytest.mark.parametrize("text", ["${A:}", "${A/b}", "${A%}", "${#A[@]}", "${A,b}", "${A:=${B"])
def test_malformed_expressions_are_found(text):
    assert find_malformed_variable(text)


def test_expressions_can_be_nested():
    values = {"A": "a/b/c", "N": "2"}
    text = r"${A:${N}} ${A//\//${N}} ${B:=${C:=x${N}}y} ${A:0:-x} ${A#*}"
    found = substitute_variables(text, lambda name, _: values.get(name, ""))
    assert found == "b/c a2b2c x2y a/b/c /b/c"


SETTINGS = config_object(
    "ConfigMap", "data: {values.yaml: 'replicas: 4', six: '6', list: '{7,8}', big: '2000000'}"
)
FILE = "{kind: ConfigMap, name: settings}"


def target(path, key="six"):
    return f"{{kind: ConfigMap, name: settings, valuesKey: {key}, targetPath: '{path}'}}"


def release(spec, source=OWN_SOURCE):
    own = f"chart: {{spec: {{chart: chart, {source}}}}}"
    return gitops_object("HelmRelease", f"{own}, {spec}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entries", "inline", "expression", "size"),
    [
        (f"{target('replicas')}, {FILE}", "{}", ".Values.replicas", 4),
        (f"{FILE}, {target('replicas')}", "{}", ".Values.replicas", 6),
        (target("replicas"), "{replicas: 5}", ".Values.replicas", 5),
        (target("a.b"), "{a: {b: 5}}", ".Values.a.b", 6),
        (target("a[1].b"), "{a: [1, {b: 5}]}", "(index .Values.a 1).b", 6),
        (target(r"a\.b", "list"), "{}", 'index .Values "a.b" 1', 8),
        (target("a", "big"), "{}", ".Values.a | toString | len", 7),
    ],
)
def test_values_are_merged_as_flux_does(helm, entries, inline, expression, size):
    text = release(f"valuesFrom: [{entries}], values: {inline}") + SETTINGS
    found = read(chart(replicas=expression) | {"release.yaml": text})
    assert replicas(found) == [{"ops/web-chart": size}] and not unread(found)


@pytest.mark.parametrize(
    ("data", "entry", "cause"),
    [
        ("{six: 'a:1,b:2'}", target("hosts"), "cannot parse the value of ConfigMap settings"),
        ("{six: '6', values.yaml: 'a: 1'}", f"{FILE}, {target('a.b')}", "does not fit"),
        ("{other: a}", FILE, "has no key values.yaml"),
        ("{values.yaml: 'a: ['}", FILE, "values.yaml of ConfigMap settings"),
    ],
)
def test_bad_values_are_found_without_the_chart(data, entry, cause):
    text = release(f"valuesFrom: [{entry}]", "sourceRef: {kind: HelmRepository, name: a}")
    text += config_object("ConfigMap", f"data: {data}")
    (reason,) = failures(read({"release.yaml": text}, skip_remote=True))
    assert cause in reason


@pytest.mark.slow
@pytest.mark.parametrize(
    "kustomization",
    [
        "namespace: ops\nresources: [release.yaml]\ngeneratorOptions: {disableNameSuffixHash: true}"
        "\nconfigMapGenerator: [{name: settings, files: [values.yaml=prod.yaml]}]",
        "helmGlobals: {chartHome: .}\nhelmCharts: [{name: chart, valuesFile: prod.yaml}]",
    ],
)
def test_a_broken_values_file_is_named(helm, kustomize, kustomization):
    files = {"kustomization.yaml": kustomization, "prod.yaml": "a:\n\tb: 1\n"}
    files |= {"release.yaml": release(f"valuesFrom: [{FILE}]")} if "ops" in kustomization else {}
    (reason,) = failures(read(chart() | files))
    assert reason.startswith("prod.yaml")


PROXY_PATCH = (
    "{apiVersion: apps/v1, kind: Deployment, metadata: {name: proxy}, spec: {replicas: 1}}"
)
REPLACEMENT = (
    "{source: {kind: Service, name: proxy}, "
    "targets: [{select: {name: shop}, fieldPaths: [metadata.labels.a], options: {create: true}}]}"
)


@pytest.mark.slow
@pytest.mark.parametrize(
    "entry",
    [
        "replicas: [{name: proxy, count: 1}, {name: shop, count: 3}, {name: cache, count: 1}]",
        f"patches: [{{patch: '{PROXY_PATCH}'}}]\nimages: [{{name: proxy, newTag: '2'}}]",
        f"replacements: [{REPLACEMENT}]",
        "replacements: [{path: replacement.yaml}]",
        "configMapGenerator: [{name: a, behavior: merge}, {name: b, behavior: replace}]",
        "vars: [{name: A, objref: {apiVersion: v1, kind: Service, name: proxy}}]",
        "components: [part]",
    ],
)
def test_entries_for_a_remote_base_leave_the_rest_checked(kustomize, entry):
    files = {
        "kustomization.yaml": f"resources: [shop.yaml, 'https://example.invalid/a.yaml']\n{entry}",
        "shop.yaml": shop(),
        "replacement.yaml": f"[{REPLACEMENT}]",
        "part/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
        f"patches: [{{patch: '{PROXY_PATCH}'}}]\nreplicas: [{{name: proxy, count: 1}}]",
    }
    found = read(files, skip_remote=True)
    assert replicas(found) == [{"default/shop": 3 if "count: 3" in entry else 2}]
    assert set(unread(found).values()) == {"excluded"}


@pytest.mark.slow
def test_an_error_that_kubectl_logs_in_quotes_is_understood(tmp_path, monkeypatch):
    kubectl = tmp_path / "kubectl"
    logged = r'E1231 10:13:21.187418 7 run.go:72] "command failed" err="no \"a\" in C:\\b"'
    kubectl.write_text(f"#!/bin/sh\nprintf '%s\\n' '{logged}' >&2\nexit 1\n")
    kubectl.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    (failure,) = failures(read(BASE))
    assert failure.endswith(r'kubectl failed: no "a" in C:\b')


def test_replicas_of_an_absent_object_fail_without_a_remote_base(kustomize):
    text = "resources: [shop.yaml]\nreplicas: [{name: proxy, count: 1}]"
    assert failures(read(BASE | {"base/kustomization.yaml": text}, skip_remote=True))
