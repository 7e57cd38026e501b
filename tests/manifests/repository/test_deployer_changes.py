"""``check --base`` judges a change to a Flux or Argo CD object by what it deploys."""

import json

import pytest

from tests.checks.pairs import shop
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.manifests.repository.layouts import (
    OWN_SOURCE,
    URL,
    chart,
    config_object,
    gitops_object,
    read,
    replicas,
    unread,
    write,
)
from tests.manifests.repository.test_deployer_findings import (
    CHART,
    MISSING,
    OCI,
    check,
    check_change,
    commit_base,
    depends,
    layout,
    release,
    source,
    sync,
    variables,
)
from wavetank.cli import main


def run_against_base(capsys, base, change):
    commit_base(base)
    write(change)
    code = main(["check", ".", "--base=HEAD", "--steps=1", "--jobs=1", "--no-save"])
    return code, " ".join("".join(capsys.readouterr()).split())


def post_rendered(path, value):
    operations = json.dumps([{"op": "add", "path": path, "value": value}])
    patch = f"{{target: {{kind: Deployment}}, patch: '{operations}'}}"
    spec = f"chart: {{spec: {{chart: chart, {OWN_SOURCE}}}}}"
    return {"web.yaml": release(f"{spec}, postRenderers: [{{kustomize: {{patches: [{patch}]}}}}]")}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("path", "status", "text"),
    [("/spec/replicas", 0, "edited: Deployment"), ("/spec/a/b", 2, "breaks HelmRelease ops/cache")],
)
def test_change_to_only_a_post_renderer_is_rendered(helm, kustomize, capsys, path, status, text):
    base = chart() | post_rendered("/spec/replicas", 3)
    code, out = run_against_base(capsys, base, post_rendered(path, 4))
    assert code == status and text in out


@pytest.mark.costly
def test_clusters_that_exchange_their_values_are_rendered(helm, capsys):
    def applications(**counts):
        helm = "helm: {releaseName: web, valuesObject: {replicas: %d}}"
        spec = f"destination: {{name: %s}}, source: {{repoURL: '{URL}', path: chart, {helm}}}"
        texts = (gitops_object("Application", spec % each, each[0]) for each in counts.items())
        return {"argo/all.yaml": "".join(texts)}

    base = chart() | applications(east=3, west=4)
    assert "edited: Deployment" in run_against_base(capsys, base, applications(east=4, west=3))[1]


OWN = {"web/own.yaml": config_object("ConfigMap", "data: {A: b}", "own")}
ROOT = sync(name="cluster")
NEEDS_OWN = layout(sync(f"targetNamespace: ops, {variables('own')}")) | OWN


@pytest.mark.slow
@pytest.mark.parametrize(
    ("base", "more", "severity"),
    [
        (layout(""), {}, "error"),
        (layout(sync().replace("./web", "./infra")), {}, "error"),
        (layout(ROOT + sync(depends("cluster"))), {"cluster/root.yaml": ROOT}, "error"),
        (layout(sync()), {}, "warning"),
        (layout("") | OWN, {}, "warning"),
        (layout(sync()) | OWN, {}, ""),
        (layout(sync(variables("own"))), {}, ""),
        (layout(""), {"infra/own.yaml": OWN["web/own.yaml"]}, ""),
        (layout(""), {"setup.sh": "kubectl create configmap own"}, ""),
    ],
)
def test_new_variables_in_the_path_that_needs_them(kustomize, base, more, severity):
    found = check_change(base, NEEDS_OWN | more)
    assert found == [(MISSING, severity)] * bool(severity)


@pytest.mark.costly
def test_new_kustomization_that_needs_its_own_variables_fails(kustomize, capsys):
    code, out = run_against_base(capsys, layout(""), NEEDS_OWN)
    assert code == 1 and "needs ConfigMap ops/own (substituteFrom), but only it applies" in out


@pytest.mark.slow
def test_kustomization_that_deploys_itself_can_add_its_variables(kustomize):
    own = {"cluster/own.yaml": OWN["web/own.yaml"]}
    assert check_change(layout(ROOT), layout(sync(variables("own"), "cluster")) | own) == []


@pytest.mark.slow
def test_broken_release_is_reported_with_its_fix(kustomize, capsys):
    code, out = run_against_base(capsys, layout(sync()), {".sourceignore": "/web/"})
    assert code == 2 and "out of the source's artifact; include it with a ! pattern" in out


def including(entry, path="web"):
    """Return a Kustomization whose source includes another."""
    far = source("far").replace(URL, "https://example.invalid/far.git")
    own = source("app", more=f"include: [{entry}]" * bool(entry))
    user = sync("targetNamespace: a", ref="kind: GitRepository, name: app")
    return layout(far + own + user.replace("./web", path))


KUSTOMIZATION = "web/kustomization.yaml"
FAR = "{repository: {name: far}, toPath: %s}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "workloads"),
    [
        (including(FAR % "lib", "lib/prod"), 0),
        (including("{repository: {name: far}}", "far"), 0),
        (including(FAR % "lib/prod", "lib"), 0),
        (including(FAR % "web/lib"), 1),
        (including(FAR % "lib") | {KUSTOMIZATION: "resources: [shop.yaml, ../lib]"}, 1),
        (including(FAR % "lib") | {KUSTOMIZATION: "resources: [shop.yaml]\ncrds: [../lib/a]"}, 0),
    ],
)
def test_included_source_is_undecided_and_not_missing(kustomize, files, workloads):
    commit_base(files)
    found = read({})
    assert unread(found) == {"Kustomization ops/web": "unavailable"}
    assert "of far, which is not read" in found.unread[0].reason
    assert sum("a/shop" in each for each in replicas(found)) == workloads


def test_included_chart_is_undecided():
    spec = "chart: {spec: {chart: lib/db, sourceRef: {kind: GitRepository, name: app}}}"
    commit_base({"all.yaml": source("app", more=f"include: [{FAR % 'lib'}]") + release(spec)})
    assert unread(read({})) == {"HelmRelease ops/cache": "unavailable"}


@pytest.mark.slow
def test_untracked_copy_of_an_included_source_is_read(kustomize):
    commit_base(including(FAR % "lib", "lib"))
    found = read({"lib/shop.yaml": shop("replicas: 4")})
    assert not found.unread and replicas(found)[0]["a/shop"] == 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entry", "status", "text"),
    [
        ("{repository: {name: platform}, fromPath: infra, toPath: lib}", 0, "no new errors"),
        ("{repository: {name: platform}, fromPath: gone}", 2, "gone of platform, which does not"),
        (FAR % "infra", 2, "as infra, which is a directory already"),
        (FAR % "web/lib", 3, "of far, which is not read"),
        ("{repository: {name: absent}}", 1, "needs GitRepository ops/absent (include)"),
    ],
)
def test_change_that_adds_an_include(kustomize, capsys, entry, status, text):
    code, out = run_against_base(capsys, including(""), including(entry))
    assert code == status and text in out


def argo_application(path, name="web"):
    return gitops_object("Application", f"source: {{repoURL: '{URL}', path: {path}}}", name)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("is_deployed", "file", "text"),
    [
        (False, "argo/a.yaml", "new assumption: the definitions of Application ops/web in argo/a"),
        (True, "argo/a/web.yaml", "argo/m.yaml:1 defines Application ops/web too, and Argo CD"),
        (True, "argo/z.yaml", "argo/z.yaml:1 defines Application ops/web too, and Argo CD"),
    ],
)
def test_second_definition_of_an_application_is_shown(capsys, is_deployed, file, text):
    root = {"root/a.yaml": argo_application("argo, directory: {recurse: true}", "root")}
    base = {"argo/m.yaml": argo_application("web"), "web/shop.yaml": shop()}
    change = {file: argo_application("far"), "far/shop.yaml": shop().replace("shop", "far")}
    code, out = run_against_base(capsys, base | (root if is_deployed else {}), change)
    assert code == 0 and text in out
    assert "new assumption" not in run_against_base(capsys, {}, {"notes.txt": ""})[1]


@pytest.mark.slow
@pytest.mark.parametrize(("other", "expected"), [("cache", 0), ("queue", 1)])
def test_unused_patch_beside_used_files_need_not_be_complete(kustomize, other, expected):
    patch = release("values: {}").replace("name: cache", f"name: {other}")
    files = {"cache/release.yaml": release(CHART) + OCI, "cache/test.yaml": patch}
    found = check(files | {"prod/kustomization.yaml": "resources: [../cache/release.yaml]"})
    assert found.count(("gitops-field-missing", "warning")) == expected


@pytest.mark.slow
@pytest.mark.parametrize("more", ["", "B: '${B:=b}'"])
def test_bootstrap_that_substitutes_its_own_files(kustomize, more):
    files = {
        "cluster/kustomization.yaml": "resources: [all.yaml]",
        "cluster/all.yaml": source()
        + sync("targetNamespace: a", "app").replace("./app", "'./${APP}'")
        + sync(f"postBuild: {{substitute: {{APP: web, {more}}}}}", "cluster"),
        "web/shop.yaml": shop(),
    }
    commit_base(files)
    assert not unread(found := read({})) and replicas(found) == [{"a/shop": 2}]


def generating(*paths):
    directories = ", ".join(f"{{path: {each}}}" for each in ("web", *paths))
    generator = f"{{git: {{repoURL: '{URL}', revision: HEAD, directories: [{directories}]}}}}"
    source = f"source: {{repoURL: '{URL}', path: '{{{{path}}}}'}}"
    spec = f"{{project: default, {source}, destination: {{name: in-cluster, namespace: web}}}}"
    template = f"{{metadata: {{name: '{{{{path.basename}}}}'}}, spec: {spec}}}"
    return gitops_object("ApplicationSet", f"generators: [{generator}], template: {template}")


def application(more):
    source = f"source: {{repoURL: '{URL}', path: web}}, destination: {{name: in-cluster}}"
    return gitops_object("Application", f"project: default, {source}, {more}")


def cycle_through(*names):
    entries = ", ".join(f"{{name: {each}}}" for each in names)
    return sync(f"dependsOn: [{entries}]") + "".join(sync(depends("web"), e) for e in names)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("type_id", "old", "new"),
    [
        (MISSING, sync(depends("one")), sync("dependsOn: [{name: one}, {name: second}]")),
        ("flux-field-invalid", sync("first: 1"), sync("first: 1, second: 1")),
        ("flux-dependency-cycle", cycle_through("first"), cycle_through("first", "second")),
        ("argocd-unknown-field", application("first: 1"), application("first: 1, second: 1")),
        ("argocd-matches-nothing", generating("first"), generating("first", "second")),
    ],
)
def test_second_cause_is_neither_accepted_nor_in_the_base(kustomize, capsys, type_id, old, new):
    def stable_ids(*flags):
        main(["check", ".", "--format=json", "--strict", "--steps=1", "--no-timelines", *flags])
        causes = json.loads(capsys.readouterr().out)["causes"]
        return [each["stable_id"] for each in causes if each["id"] == type_id]

    empty = {"first/empty.yaml": "", "second/empty.yaml": ""} if "cycle" in type_id else {}
    commit_base(layout(old) | empty)
    (known,) = stable_ids()
    write(layout(new))
    (added,) = stable_ids(f"--accept={known}")
    assert "second" in added
    assert stable_ids("--base=HEAD") == [added]


@pytest.mark.slow
@pytest.mark.parametrize("is_in_base", [False, True])
def test_a_new_patch_that_lifts_a_refusal_is_shown(kustomize, capsys, is_in_base):
    secret = config_object("Secret", "stringData: {a: 'ENC[AES256_GCM]'}\nsops: {version: '3'}")
    patch = {"parent/patch.yaml": "spec:\n  decryption:\n    provider: sops"}
    base = layout(sync()) | (patch if is_in_base else {})
    code, out = run_against_base(capsys, base, patch | {"web/secret.yaml": secret})
    assert code == 0
    assert ("new assumption: parent/patch.yaml adds decryption to" in out) != is_in_base
