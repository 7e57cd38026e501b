"""``check`` reports what keeps Flux from reconciling, also if no rendered object changes."""

import json
import shutil
import subprocess

import pytest

from tests.checks.pairs import shop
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
from wavetank.checks.comparison.pairing import EnvironmentPair
from wavetank.checks.rules.deployers import check_changed_deployers, check_deployers
from wavetank.cli import main
from wavetank.manifests.documents import split_documents
from wavetank.manifests.repository.flux_fields import find_field_problems

MISSING = "flux-reference-missing"


def source(name="platform", kind="GitRepository", more=""):
    head = f"apiVersion: source.toolkit.fluxcd.io/v1\nkind: {kind}"
    url = "oci://example.com/redis" if kind == "OCIRepository" else URL
    spec = f"interval: 1m, url: '{url}', {more}"
    return f"{head}\nmetadata: {{name: {name}, namespace: ops}}\nspec: {{{spec}}}\n---\n"


def sync(more="", name="web", ref="kind: GitRepository, name: platform"):
    return gitops_object("Kustomization", f"sourceRef: {{{ref}}}, path: ./{name}, {more}", name)


def depends(name, more=""):
    return f"dependsOn: [{{name: {name}, {more}}}]"


def variables(name, kind="ConfigMap", more=""):
    return f"postBuild: {{substituteFrom: [{{kind: {kind}, name: {name}, {more}}}]}}"


def release(spec):
    return gitops_object("HelmRelease", spec, "cache")


def layout(text):
    common = source() + sync(name="infra") + config_object("ConfigMap", "data: {A: b}")
    files = {"cluster/common.yaml": common, "cluster/web.yaml": text}
    return files | {"web/shop.yaml": shop(), "infra/empty.yaml": ""}


def summary(findings):
    return [(each.type.id, each.weight.label) for each in findings]


def check(files):
    return summary(check_deployers(read(files, skip_remote=True).environments, ["."]))


def check_change(old, new):
    (before,), (after,) = (read(each, skip_remote=True).environments for each in (old, new))
    return summary(check_changed_deployers([EnvironmentPair(before, after)], ["."])[0])


def commit_base(files):
    shutil.rmtree(".git")
    write(files)
    who = "-c user.name=t -c user.email=t@example.com -c commit.gpgsign=false"
    for command in ("init", f"remote add origin {URL}", "add -A", f"{who} commit -m base"):
        subprocess.run(["git", *command.split()], check=True, capture_output=True)


EXTERNAL_SECRET = (
    "apiVersion: external-secrets.io/v1\nkind: ExternalSecret\n"
    "metadata: {name: login, namespace: ops}\nspec: {}\n---\n"
)
CHART = "chartRef: {kind: OCIRepository, name: redis}"
OCI = source("redis", "OCIRepository")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (sync(f"{depends('infra')}, {variables('settings')}, targetNamespace: a"), []),
        (sync(ref="kind: GitRepository, name: flux-system"), []),
        (sync(variables("login", "Secret")) + EXTERNAL_SECRET, []),
        (sync(variables("absent", more="optional: true")), []),
        (sync(f"{depends('absent')}, suspend: true"), []),
        (sync(depends("absent")), [(MISSING, "warning")]),
        (sync(depends("infar")), [(MISSING, "error")]),
        (sync(depends("infra", "namespace: other")), [(MISSING, "error")]),
        (sync(ref="kind: GitRepository, name: platfrom"), [(MISSING, "error")]),
        (sync(ref="kind: Bucket, name: platform"), [(MISSING, "error")]),
        (sync(variables("setings")), [(MISSING, "error")]),
        (sync(variables("terraform-outputs")), [(MISSING, "note")]),
        (release(CHART) + OCI, []),
        (release(CHART), [(MISSING, "warning")]),
        (release(f"{CHART}, {depends('infra')}") + OCI, [(MISSING, "warning")]),
        (
            release(f"{CHART}, valuesFrom: [{{kind: ConfigMap, name: sizes}}]")
            + OCI
            + config_object("ConfigMap", "data: {}", "sizes-7g2kc5m9bd"),
            [(MISSING, "error")],
        ),
        (sync(depends("web")), [("flux-dependency-cycle", "error")]),
        (sync(depends("b")) + sync(depends("web"), "b"), [("flux-dependency-cycle", "error")]),
        (sync(depends("b")) + sync(depends("web", "readyExpr: 'true'"), "b"), []),
        (sync("targetNamspace: a"), [("flux-field-invalid", "error")]),
        (sync("substitute: {A: b}"), [("flux-field-invalid", "error")]),
        (sync("postBuild: {substitute: {A: 1}}"), [("flux-field-invalid", "error")]),
        (sync().replace("Kustomization", "Kustomisation"), [("flux-field-invalid", "error")]),
        (sync("futureOption: true"), [("flux-field-invalid", "warning")]),
        (source("b", more="include: [{repository: {name: platform}}]"), []),
        (source("b", more="include: [{repository: {name: platfrom}}]"), [(MISSING, "error")]),
        (source("b", more="include: [{toPath: a}]"), [("gitops-field-missing", "warning")]),
        (source("b", more="ref: {brnach: a}"), [("flux-field-invalid", "error")]),
        (release(f"{CHART}, values: {{any: {{thing: 1}}}}") + OCI, []),
    ],
)
def test_references_and_fields_are_checked(kustomize, text, expected):
    assert check(layout(text)) == expected


@pytest.mark.parametrize(("text", "severity"), [(OCI, "note"), ("# redis", "warning")])
def test_an_unchecked_directory_may_have_the_source(text, severity):
    found = read({"apps/a.yaml": release(CHART), "infra/a.yaml": text}, "apps")
    assert summary(check_deployers(found.environments, ["apps"])) == [(MISSING, severity)]


def test_the_repositorys_crd_can_add_a_field(kustomize):
    schema = "{openAPIV3Schema: {properties: {spec: {properties: {futureOption: {}}}}}}"
    crd = (
        "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: k}\n"
        "spec: {group: kustomize.toolkit.fluxcd.io, names: {kind: Kustomization}, "
        f"versions: [{{name: v1, schema: {schema}}}]}}"
    )
    assert check(layout(sync("futureOption: true") + crd)) == []


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (sync(), sync(depends("absent")), [(MISSING, "error")]),
        (sync(depends("absent")), sync(f"{depends('absent')}, prune: true"), []),
        (sync(variables("outputs")), sync(variables("ouputs")), [(MISSING, "error")]),
        (
            sync(variables("outputs")),
            sync(variables("outputs")) + sync(variables("outputs"), "b"),
            [],
        ),
        (release(CHART) + OCI, release(CHART), [(MISSING, "error")]),
        (
            sync(variables("login", "Secret")) + config_object("Secret", "data: {}", "login"),
            sync(variables("login", "Secret")) + EXTERNAL_SECRET,
            [],
        ),
    ],
)
def test_a_change_must_not_break_a_reference(kustomize, old, new, expected):
    assert check_change(layout(old), layout(new)) == expected


def test_a_source_that_is_no_longer_deployed_is_missing(kustomize):
    old = layout(sync()) | {
        "web/cache.yaml": release(CHART),
        "infra/kustomization.yaml": "resources: [redis]",
        "infra/redis/kustomization.yaml": "resources: [source.yaml]",
        "infra/redis/source.yaml": OCI,
    }
    assert check_change(old, {"infra/kustomization.yaml": "resources: []"}) == [(MISSING, "error")]


@pytest.mark.slow
@pytest.mark.parametrize(("value", "is_found"), [("${B}", True), ("${A} ${B:=c} $${B}", False)])
def test_an_undefined_variable_is_reported(kustomize, value, is_found):
    old = layout(sync(variables("settings")))
    new = old | {"web/a.yaml": config_object("ConfigMap", f"data: {{a: 'x{value}'}}", "a")}
    assert check_change(old, new) == [("flux-variable-undefined", "error")] * is_found
    assert check({}) == [("flux-variable-undefined", "note")] * is_found


OPTION = "--load-restrictor LoadRestrictionsNone"
APPLICATION = gitops_object("Application", f"source: {{repoURL: '{URL}', path: web}}")
ARGO_SETTINGS = config_object("ConfigMap", f"data: {{kustomize.buildOptions: {OPTION}}}")


@pytest.mark.parametrize(
    ("files", "is_refused"),
    [
        ({}, True),
        ({"Makefile": f"all:\n\tkustomize build {OPTION} web"}, False),
        ({"sync.yaml": source() + sync()}, False),
        ({"app.yaml": APPLICATION, "Makefile": f"kustomize build {OPTION}"}, True),
        ({"app.yaml": APPLICATION + ARGO_SETTINGS}, False),
    ],
)
def test_load_restrictions_depend_on_the_deployer(kustomize, files, is_refused):
    outside = {"web/kustomization.yaml": "resources: [../shared/a.yaml]", "shared/a.yaml": shop()}
    assert check(outside | files) == [("kustomize-load-restricted", "warning")] * is_refused


@pytest.mark.parametrize(
    ("change", "code", "text"),
    [
        ({"cluster/web.yaml": sync(depends("absent"))}, 1, "cluster/web.yaml"),
        ({"cluster/web.yaml": sync(depends("infra"))}, 0, "alters no rendered object"),
        ({"web/values.yaml": "size: 2"}, 2, "cannot decode web/values.yaml"),
        ({"cluster/web.yaml": sync("postBuild: {substitute: {a-b: c}}")}, 2, "variable name a-b"),
    ],
)
def test_a_change_without_rendered_effect_can_fail(kustomize, capsys, change, code, text):
    commit_base(layout(sync()))
    write(change)
    command = ["check", ".", "--base=HEAD", "--steps=1", "--no-save", "--jobs=1"]
    assert main(command) == code
    output = " ".join("".join(capsys.readouterr()).split())
    assert text in output and ("alters no" in output) == (code == 0)


CHECK = ["check", ".", "--strict", "--steps=1", "--no-save", "--jobs=1"]


def accepting(text, finding_id):
    annotations = f"annotations: {{wavetank.dev/accept: {finding_id}}}"
    return text.replace("metadata: {", f"metadata: {{{annotations}, ")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sound", "faulty", "finding_id"),
    [
        (sync(), sync(depends("absent")), MISSING),
        (
            APPLICATION,
            APPLICATION.replace("source:", "projcet: a, source:"),
            "argocd-unknown-field",
        ),
    ],
)
def test_annotation_of_a_deployer_counts_once_merged(kustomize, capsys, sound, faulty, finding_id):
    commit_base(layout(sound))
    write({"cluster/web.yaml": accepting(faulty, finding_id)})
    assert main([*CHECK, "--base=HEAD"]) == 1
    assert f"not in effect: wavetank.dev/accept: {finding_id}=" in capsys.readouterr().out
    assert main(CHECK) == 0
    commit_base(layout(accepting(sound, finding_id)))
    write({"cluster/web.yaml": accepting(faulty, finding_id)})
    assert main([*CHECK, "--base=HEAD"]) == 0


def test_file_with_an_accepted_finding_counts_as_checked(kustomize, capsys):
    commit_base(layout(sync()))
    write({"cluster/web.yaml": sync(depends("absent"))})
    assert main([*CHECK, "--base=HEAD", f"--accept={MISSING}"]) == 0
    output = " ".join(capsys.readouterr().out.split())
    assert "1 accepted" in output and "was not checked" not in output


@pytest.mark.parametrize(
    ("text", "wrong", "right", "path"),
    [
        (sync("interval: @"), "1d", "1h30m", "spec.interval"),
        (sync("interval: @"), "60", "'${INTERVAL}'", "spec.interval"),
        (sync("prune: @"), "'true'", "false", "spec.prune"),
        (sync("dependsOn: [@]"), "infra", "{name: infra}", "spec.dependsOn[0]"),
        (sync("dependsOn: @"), "{name: infra}", "[]", "spec.dependsOn"),
        (sync(ref="name: a, kind: @"), "HelmRepository", "Bucket", "spec.sourceRef.kind"),
        (sync().replace("/v1", "/@"), "v2", "v1beta2", "apiVersion"),
        (release("upgrade: {crds: @}"), "Replace", "CreateReplace", "spec.upgrade.crds"),
        (release("values: @"), "'a: 1'", "{interval: 1}", "spec.values"),
        (release("releaseName: @"), "a" * 54, "a" * 53, "spec.releaseName"),
        (release("chart: {spec: {version: @}}"), "1.2", "1.2.0", "spec.chart.spec.version"),
        ("@: {a: 1}\n" + release(CHART), "values", "status", "values"),
        (source().replace(URL, "@"), "example.com:a/b", "ssh://example.com/a/b", "spec.url"),
    ],
)
def test_values_that_the_crd_rejects_are_reported(text, wrong, right, path):
    for value, expected in ((wrong, [(path, True)]), (right, [])):
        (document,) = split_documents("a.yaml", text.replace("@", value))
        assert [(e.path, e.is_certain) for e in find_field_problems(document, ())] == expected


APPLICATION_SET = gitops_object(
    "ApplicationSet",
    f"generators: [{{git: {{revision: HEAD, repoURL: '{URL}', directories: [{{path: web}}]}}}}], "
    "template: {metadata: {name: web}, spec: {project: default, destination: {name: in-cluster}, "
    f"source: {{repoURL: '{URL}', path: web}}}}}}",
)


@pytest.mark.parametrize(
    ("text", "field"),
    [
        (source() + sync(), "prune: true, "),
        (source() + sync(variables("a", more="optional: true")), "kind: ConfigMap, "),
        (APPLICATION, "project: default, "),
        (APPLICATION, "name: in-cluster"),
        (APPLICATION_SET, "revision: HEAD, "),
        (APPLICATION_SET, "project: default, "),
    ],
)
def test_a_required_field_must_be_set(kustomize, text, field):
    old, new = {"a.yaml": text, "web/a.yaml": shop()}, {"a.yaml": text.replace(field, "")}
    assert check_change(old, new) == [("gitops-field-missing", "error")]
    assert check({}) == [("gitops-field-missing", "warning")]


@pytest.mark.parametrize(("namespace", "is_lost"), [("", True), ("namespace: a", False)])
def test_flux_has_no_default_namespace(kustomize, namespace, is_lost):
    old = {"a.yaml": source() + sync("targetNamespace: a"), "web/a.yaml": shop()}
    old["web/kustomization.yaml"] = f"resources: [a.yaml]\n{namespace}"
    found = check_change(old, {"a.yaml": source() + sync()})
    assert found == [("gitops-field-missing", "error")] * is_lost


@pytest.mark.parametrize(
    ("used", "defined", "is_missing"),
    [("retial", "retail", True), ("retail", "sales", True), ("external", "retail", False)],
)
def test_a_project_must_not_be_misspelt_or_removed(used, defined, is_missing):
    def files(used, defined):
        text = APPLICATION.replace("default", used) + gitops_object("AppProject", "", defined)
        return {"a.yaml": text, "web/a.yaml": shop()}

    found = check_change(files("retail", "retail"), files(used, defined))
    assert found == [("argocd-project-missing", "error")] * is_missing


def test_ignoring_a_file_breaks_a_partly_read_release(kustomize, capsys):
    resources = "resources: [shop.yaml, 'https://example.invalid/a.yaml']"
    commit_base(layout(sync()) | {"web/kustomization.yaml": resources})
    write({".sourceignore": "shop.yaml"})
    assert main([*CHECK, "--base=HEAD", "--skip-remote"]) == 2
    assert "leaves web/shop.yaml out" in capsys.readouterr().err


def test_a_cluster_that_only_deploys_to_another_is_checked(kustomize):
    def files(more):
        spec = f"kubeConfig: {{secretRef: {{name: east}}}}, {more}"
        text = sync(spec, ref="kind: GitRepository, name: flux-system")
        return {"hub/a.yaml": text, "web/a.yaml": shop()}

    assert check(files("")) == []
    assert check_change({}, files(depends("absent"))) == [(MISSING, "error")]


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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "status", "text"),
    [("/spec/replicas", 0, "edited: Deployment"), ("/spec/a/b", 2, "breaks HelmRelease ops/cache")],
)
def test_change_to_only_a_post_renderer_is_rendered(helm, kustomize, capsys, path, status, text):
    base = chart() | post_rendered("/spec/replicas", 3)
    code, out = run_against_base(capsys, base, post_rendered(path, 4))
    assert code == status and text in out


@pytest.mark.slow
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


@pytest.mark.slow
def test_new_kustomization_that_needs_its_own_variables_fails(kustomize, capsys):
    code, out = run_against_base(capsys, layout(""), NEEDS_OWN)
    assert code == 1 and "needs ConfigMap ops/own (substituteFrom), but only it applies" in out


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


@pytest.mark.slow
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


@pytest.mark.parametrize(("other", "expected"), [("cache", 0), ("queue", 1)])
def test_unused_patch_beside_used_files_need_not_be_complete(kustomize, other, expected):
    patch = release("values: {}").replace("name: cache", f"name: {other}")
    files = {"cache/release.yaml": release(CHART) + OCI, "cache/test.yaml": patch}
    found = check(files | {"prod/kustomization.yaml": "resources: [../cache/release.yaml]"})
    assert found.count(("gitops-field-missing", "warning")) == expected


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


@pytest.mark.slow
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
