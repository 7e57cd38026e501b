"""``check`` reports what keeps Flux from reconciling, also if no rendered object changes."""

import shutil
import subprocess

import pytest

from tests.checks.pairs import shop
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.manifests.repository.layouts import (
    URL,
    config_object,
    gitops_object,
    read,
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


@pytest.mark.costly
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


@pytest.mark.slow
def test_the_repositorys_crd_can_add_a_field(kustomize):
    schema = "{openAPIV3Schema: {properties: {spec: {properties: {futureOption: {}}}}}}"
    crd = (
        "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: k}\n"
        "spec: {group: kustomize.toolkit.fluxcd.io, names: {kind: Kustomization}, "
        f"versions: [{{name: v1, schema: {schema}}}]}}"
    )
    assert check(layout(sync("futureOption: true") + crd)) == []


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.costly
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


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
def test_ignoring_a_file_breaks_a_partly_read_release(kustomize, capsys):
    resources = "resources: [shop.yaml, 'https://example.invalid/a.yaml']"
    commit_base(layout(sync()) | {"web/kustomization.yaml": resources})
    write({".sourceignore": "shop.yaml"})
    assert main([*CHECK, "--base=HEAD", "--skip-remote"]) == 2
    assert "leaves web/shop.yaml out" in capsys.readouterr().err


@pytest.mark.slow
def test_a_cluster_that_only_deploys_to_another_is_checked(kustomize):
    def files(more):
        spec = f"kubeConfig: {{secretRef: {{name: east}}}}, {more}"
        text = sync(spec, ref="kind: GitRepository, name: flux-system")
        return {"hub/a.yaml": text, "web/a.yaml": shop()}

    assert check(files("")) == []
    assert check_change({}, files(depends("absent"))) == [(MISSING, "error")]
