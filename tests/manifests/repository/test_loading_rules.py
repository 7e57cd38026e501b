"""Files are found, or refused, as Flux, Argo CD and kustomize do."""

from pathlib import Path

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
from wavetank.checks.rules.deployers import check_deployers


def flux(path="web", more=""):
    return {"sync.yaml": gitops_object("Kustomization", f"path: {path}, {OWN_SOURCE}, {more}")}


def argo(more=""):
    source = f"source: {{repoURL: '{URL}', path: web, {more}}}"
    return {"sync.yaml": gitops_object("Application", source)}


def helm_release(spec="chart: chart", more=""):
    text = gitops_object("HelmRelease", f"chart: {{spec: {{{spec}, {OWN_SOURCE}}}}}, {more}")
    return chart() | {"sync.yaml": text}


def reasons(files):
    return " ".join(each.reason for each in read(files).unread)


@pytest.mark.slow
@pytest.mark.parametrize(
    "files",
    [BASE | flux("../base"), helm_release("chart: ../chart, valuesFiles: [/chart/values.yaml]")],
)
def test_flux_paths_stop_at_the_root_of_the_source(kustomize, helm, files):
    assert reasons(files) == ""


@pytest.mark.slow
@pytest.mark.parametrize("target", ["base", "base/shop.yaml"])
def test_flux_artifact_has_no_symbolic_links(kustomize, target):
    Path("link").symlink_to(target)
    assert reasons(BASE | {"web/kustomization.yaml": "resources: [../link]"}) == ""
    assert "link needs a symbolic link" in reasons(flux())


@pytest.mark.slow
def test_ignored_chart_is_not_in_the_artifact(helm):
    assert reasons(helm_release() | {".sourceignore": "/*\n!/chart/"}) == ""
    assert "leaves chart/Chart.yaml out" in reasons({".sourceignore": "chart/"})


@pytest.mark.slow
def test_helm_release_can_disable_schema_validation(helm):
    off = "{disableSchemaValidation: true}"
    schema = {"chart/values.schema.json": '{"required": ["absent"]}'}
    assert "schema" in reasons(schema | helm_release(more=f"install: {off}"))
    assert reasons(helm_release(more=f"install: {off}, upgrade: {off}")) == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "text", "is_refused"),
    [
        (argo(), "resources:", True),
        (argo(), "resources: []", False),
        (argo("kustomize: {namespace: a}"), "resources:", False),
        (flux(), "resources:", False),
        ({"top/kustomization.yaml": "resources: [../web]"}, "resources:", True),
    ],
)
def test_empty_kustomization(kustomize, files, text, is_refused):
    assert ("is empty" in reasons(files | {"web/kustomization.yaml": text})) == is_refused


@pytest.mark.slow
def test_deprecation_warnings_do_not_hide_the_cause(kustomize):
    found = reasons(BASE | {"web/kustomization.yaml": "bases: [../base]\nreplicas: [{name: a}]"})
    assert "does not match" in found and "deprecated" not in found


@pytest.mark.parametrize("recurse", [True, False])
def test_directory_source_with_only_subdirectories(recurse):
    found = read(argo(f"directory: {{recurse: {recurse}}}") | {"web/a/shop.yaml": shop()})
    ids = [each.type.id for each in check_deployers(found.environments, ["."])]
    assert ids == ["argocd-matches-nothing"] * (not recurse)


def test_two_selectors_that_match_nothing_have_different_triggers():
    entry = "{list: {elements: [{a: b}]}, selector: {matchLabels: {a: %s}}}"
    spec = f"generators: [{entry % 'c'}, {entry % 'd'}], template: {{spec: {{project: default}}}}"
    found = read({"set.yaml": gitops_object("ApplicationSet", spec)})
    assert len({each.identity for each in check_deployers(found.environments, ["."])}) == 2


WEB = {"web/shop.yaml": shop()}


@pytest.mark.parametrize("files", [flux(), argo()])
def test_directory_without_files_does_not_exist_in_git(kustomize, files):
    Path("web/old").mkdir(parents=True)
    assert "its path web has no files" in reasons(files)
    assert reasons({"web/.gitkeep": ""}) == ""


def test_path_must_be_a_directory():
    assert "is a file" in reasons(WEB | flux("web/shop.yaml"))


@pytest.mark.slow
def test_packaged_chart_in_git_is_not_refused(helm):
    found = read(helm_release("chart: web-1.0.0.tgz") | {"web-1.0.0.tgz": ""})
    assert [each.reason for each in found.unread] == ["its chart web-1.0.0.tgz is packaged"]
    assert found.unread[0].obstacle.value == "unavailable"


@pytest.mark.slow
def test_missing_values_file_is_named(helm):
    files = helm_release("chart: chart, valuesFiles: [values.yaml]")
    (found,) = read(files).unread
    assert "entry values.yaml does not exist" in found.reason and "root of the source" in found.fix


@pytest.mark.parametrize(
    ("patterns", "is_refused"),
    [("/web/", True), ("/*\n!/other", True), ("/*\n!/web/shop.yaml", False), ("/web/*", False)],
)
def test_ignored_path_is_not_in_the_artifact(kustomize, patterns, is_refused):
    found = reasons(WEB | flux() | {".sourceignore": patterns})
    assert found == "Flux leaves web out of the source's artifact" * is_refused


@pytest.mark.slow
@pytest.mark.parametrize(
    ("listed", "reason"),
    [
        ("./web, base", ""),
        ("'${APP}', base", ""),
        ("base", "Flux leaves web out of"),
        ("web", "Flux leaves base/kustomization.yaml out of"),
        ("web, base, gone", "lists gone, which does not exist"),
    ],
)
def test_sparse_checkout(kustomize, listed, reason):
    source = gitops_object("HelmRepository", f"sparseCheckout: [{listed}]", "flux-system")
    files = {
        "source.yaml": source.replace("HelmRepository", "GitRepository"),
        "web/kustomization.yaml": "resources: [../base]",
    }
    found = reasons(BASE | flux() | files)
    assert reason in found and bool(found) == bool(reason)


@pytest.mark.slow
def test_flux_does_not_deploy_a_link_in_a_path_without_a_kustomization(kustomize):
    Path("web").mkdir()
    Path("web/link.yaml").symlink_to("../shared/far.yaml")
    found = read(WEB | flux() | {"shared/far.yaml": shop().replace("shop", "far")})
    assert replicas(found) == [{"default/shop": 2}]
    assert unread(found) == {"Kustomization ops/web": "excluded"}
    Path("link").symlink_to("web")
    assert "link needs a symbolic link" in reasons(flux("link"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "other", "is_refused"),
    [
        ("", "", True),
        ("decryption: {provider: sops}", "", False),
        ("", "patches:\n- patch: |\n    spec:\n      decryption:\n        provider: sops", False),
        ("", "spec:\n  decryption:\n    provider: sops", False),
        ("", "spec:\n  sourceRef: {}\n  decryption:\n    provider: sops", True),
    ],
)
def test_encrypted_secret_needs_decryption(kustomize, more, other, is_refused):
    secret = config_object("Secret", "stringData: {a: 'ENC[AES256_GCM]'}\nsops: {version: '3'}")
    files = flux(more=more) | {"web/secret.yaml": secret, "cluster/parent.yaml": other}
    found = " ".join(each.reason for each in read(files, "sync.yaml").unread)
    assert ("Secret settings is encrypted with SOPS" in found) == is_refused


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "other", "result"),
    [
        ("postBuild: {substitute: {}}", "", {"Deployment default/shop": "failed"}),
        ("postBuild: {substituteStrategy: Always}", "", {}),
        ("", "path: /spec/postBuild", {"Deployment default/shop": "unavailable"}),
    ],
)
def test_default_is_not_substituted_without_variables(kustomize, more, other, result):
    files = {"web/shop.yaml": shop("replicas: '${COUNT:=3}'"), "cluster/parent.yaml": other}
    assert unread(read(files | flux(more=more), "sync.yaml")) == result


@pytest.mark.slow
def test_errors_after_substitution_name_their_cause(kustomize):
    files = {"web/settings.yaml": config_object("ConfigMap", 'data: {a: "${A}"}')}
    (environment,) = read(files | flux(more="postBuild: {substitute: {A: '1'}}")).environments
    assert "kustomize drops the quotes" in environment.manifests().unread[0].message
    found = reasons(flux(more="postBuild: {substitute: {A: '*.example.com'}}"))
    assert found.startswith("ConfigMap settings does not parse once built")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("own", "options", "reason"),
    [
        ("commonAnnotations: {a: b}", "commonAnnotations: {a: b}", "commonAnnotations set a"),
        ("commonLabels: {a: b}", "commonLabels: {a: c}", "commonLabels set a"),
        ("commonLabels: {a: b}", "commonLabels: {a: c}, forceCommonLabels: true", ""),
        ("commonLabels: {a: b}", "commonLabels: {a: c}, labelWithoutSelector: true", ""),
        ("labels: [{pairs: {a: b}}]", "commonLabels: {a: c}", ""),
        ("labels: [{pairs: {a: b}}]", "commonLabels: {a: c}, labelWithoutSelector: true", "set a"),
        ("", "commonLabels: {a: c}, labelIncludeTemplates: true", "needs labelWithoutSelector"),
    ],
)
def test_argo_cd_adds_labels_as_kustomize_edit_does(kustomize, own, options, reason):
    files = WEB | {"web/kustomization.yaml": f"resources: [shop.yaml]\n{own}"}
    found = reasons(files | argo(f"kustomize: {{{options}}}"))
    assert reason in found and bool(found) == bool(reason)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "is_refused"),
    [
        ("", False),
        ("metadata:\n  name: argocd-cm", True),
        ("kustomize.buildOptions: --enable-exec", True),
        ("kustomize.buildOptions: --enable-helm", False),
    ],
)
def test_argo_cd_needs_an_option_for_helm_charts(kustomize, helm, config, is_refused):
    files = {"web/kustomization.yaml": "helmCharts: [{name: db}]", "argocd.yaml": config}
    found = reasons(chart("web/charts/db") | argo() | files)
    assert found == "Argo CD does not run the helmCharts of web/kustomization.yaml" * is_refused


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text", "is_refused"),
    [
        ("operator.yaml", "kustomizeBuildOptions: --enable-helm", False),
        ("settings.env", "kustomize.buildOptions=--enable-helm", False),
        ("plugin.yaml", "discover: {}\ngenerate: kustomize build --enable-helm", False),
        ("Makefile", "all:\n\tkustomize build --enable-helm", True),
    ],
)
def test_helm_is_enabled_outside_argocd_cm(kustomize, helm, file, text, is_refused):
    files = {"web/kustomization.yaml": "helmCharts: [{name: db}]", file: text}
    files["argocd.yaml"] = "metadata:\n  name: argocd-cm"
    assert bool(reasons(chart("web/charts/db") | argo() | files)) == is_refused


@pytest.mark.slow
@pytest.mark.parametrize(
    ("metadata", "flux_path", "argo_reason"),
    [
        ("name: My_App", "metadata.name", "not a DNS subdomain"),
        ("name: web, labels: {a: b c}", "metadata.labels", "a valid label"),
        ("name: web, labels: {a: 1}", "", "a is not a string"),
        ("name: web, annotations: {a: 1}", "", "a is not a string"),
        ("name: '${APP}', labels: {a: '${A}'}", "", ""),
    ],
)
def test_metadata_of_flux_and_argo_cd_objects(kustomize, metadata, flux_path, argo_reason):
    def edited(files):
        return WEB | {"sync.yaml": files["sync.yaml"].replace("name: web", metadata, 1)}

    findings = check_deployers(read(edited(flux())).environments, ["."])
    assert "".join(each.subject for each in findings) == flux_path
    found = reasons(edited(argo()))
    assert argo_reason in found and bool(found) == bool(argo_reason)


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ("suspend: true", "spec.chart"),
        ("valuesFrom: [{kind: Secret, name: a, targetPath: a b}]", "spec.valuesFrom.targetPath"),
        ("valuesFrom: [{kind: Secret, name: a, valuesKey: a/b}]", "spec.valuesFrom.valuesKey"),
    ],
)
def test_helm_release_that_the_api_server_rejects(spec, path):
    found = read({"sync.yaml": gitops_object("HelmRelease", spec)}, skip_remote=True)
    assert path in [each.subject for each in check_deployers(found.environments, ["."])]


@pytest.mark.parametrize(
    ("old", "new", "fixes"),
    [
        ("Application", "Applicaton", ["write Application"]),
        ("Application", "applicationset", ["write ApplicationSet"]),
        ("v1alpha1", "v1", ["write argoproj.io/v1alpha1"]),
        ("Application", "AppProject", []),
        ("Application", "ApplicationList", []),
    ],
)
def test_misspelt_kind_or_version_of_an_application(old, new, fixes):
    found = read(WEB | {"sync.yaml": argo()["sync.yaml"].replace(old, new)})
    assert [each.fix for each in found.unread] == fixes
