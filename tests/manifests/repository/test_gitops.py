"""Flux and Argo CD objects are followed to the paths that they deploy."""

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
from wavetank.manifests.repository.substitution import substitute_variables

SIZED = {"apps/deep/shop.yaml": shop("replicas: ${SIZE}")}
SETTINGS = "postBuild: {substituteFrom: [{kind: Secret, name: settings}]}"
GROW = """{target: {kind: Deployment}, patch: '[{"op":"add","path":"/spec/replicas","value":9}]'}"""


def flux_kustomization(path, more="", name="web"):
    return gitops_object("Kustomization", f"{OWN_SOURCE}, path: ./{path}, {more}", name)


def argo_source(path, more="", namespace="web"):
    own = f"repoURL: '{URL}', path: '{path}', {more}"
    return f"destination: {{namespace: '{namespace}'}}, source: {{{own}}}"


@pytest.mark.slow
def test_each_flux_cluster_has_its_own_settings(kustomize):
    files = SIZED | {
        "clusters/a/apps.yaml": flux_kustomization("apps", SETTINGS)
        + flux_kustomization("vars", name="vars"),
        "clusters/a/flux-system/sync.yaml": flux_kustomization("clusters/a", name="flux-system"),
        "clusters/b/apps.yaml": flux_kustomization(
            "apps", f"targetNamespace: b, patches: [{GROW}]"
        ),
        "vars/settings.yaml": config_object("Secret", "data: {SIZE: NA==}"),
    }
    found = read(files)
    assert replicas(found) == [{"default/shop": 4}, {"b/shop": 9}] and not unread(found)
    assert replicas(read({}, "clusters/a")) == [{"default/shop": 4}]


@pytest.mark.slow
def test_an_encrypted_variable_is_unknown_until_it_is_given(kustomize):
    secret = config_object(
        "Secret", "stringData: {SIZE: 'ENC[AES256_GCM,data:x]'}\nsops: {version: 3}"
    )
    found = read(SIZED | {"sync.yaml": flux_kustomization("apps", SETTINGS) + secret})
    assert unread(found) == dict.fromkeys(
        ("variable SIZE", "Deployment default/shop"), "unavailable"
    )
    assert replicas(read({}, variables={"SIZE": "3"})) == [{"default/shop": 3}]


def test_substitution_has_the_string_functions_of_the_shell():
    text = "$A $${A} ${B}|${B:=${A}} ${A/./-} ${A//./-} ${A:2:1} ${A%.*} ${A##*.} ${A^^} ${#A}"
    found = substitute_variables(text, lambda name, _: {"A": "a.b.c"}.get(name, ""))
    assert found == "$A ${A} |a.b.c a-b.c a-b-c b a.b c A.B.C 5"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "size"),
    [
        ("", 3),
        ("valuesFrom: [{kind: ConfigMap, name: settings, valuesKey: b, optional: true}]", 3),
        ("valuesFrom: [{kind: ConfigMap, name: settings}]", 4),
        ("valuesFrom: [{kind: ConfigMap, name: settings}], values: {replicas: 5}", 5),
        ("valuesFrom: [{kind: ConfigMap, name: settings, valuesKey: a, targetPath: replicas}]", 6),
        (f"postRenderers: [{{kustomize: {{patches: [{GROW}]}}}}]", 9),
    ],
)
def test_helm_release_values_are_applied(helm, kustomize, spec, size):
    own = f"chart: {{spec: {{chart: chart, {OWN_SOURCE}, valuesFiles: [three.yaml]}}}}"
    text = gitops_object("HelmRelease", f"{own}, targetNamespace: a, {spec}")
    text += config_object("ConfigMap", "data: {values.yaml: 'replicas: 4', a: '6'}")
    found = read(chart() | {"release.yaml": text, "three.yaml": "replicas: 3"})
    assert replicas(found) == [{"a/a-web-chart": size}] and not unread(found)


@pytest.mark.slow
def test_app_of_apps_is_followed(helm, kustomize):
    own = f"repoURL: '{URL}'"
    several = (
        f"sources: [{{{own}, ref: v}}, {{{own}, path: chart, helm: {{valueFiles: [$v/v.yaml]}}}}]"
    )
    parameters = "helm: {values: 'replicas: 1', parameters: [{name: replicas, value: '4'}]}"
    options = "kustomize: {namePrefix: c-, replicas: [{name: shop, count: 5}], images: ['shop:2']}"
    files = {
        "z/root.yaml": gitops_object(
            "Application", argo_source("apps", "directory: {recurse: true}")
        ),
        "apps/a.yaml": gitops_object("Application", several, "a"),
        "apps/b.yaml": gitops_object("Application", argo_source("chart", parameters), "b"),
        "apps/more/c.yaml": gitops_object("Application", argo_source("base", options), "c"),
        "apps/d.yaml": gitops_object("Application", argo_source("base", "plugin: {}"), "d"),
        "v.yaml": "replicas: 3",
    }
    found = read(BASE | chart() | files)
    assert replicas(found) == [{"default/a-chart": 3, "web/b-chart": 4, "web/c-shop": 5}]
    assert unread(found) == {"Application ops/d": "unavailable"}
    assert any('"shop:2"' in each.text for each in found.environments[0].documents)


def test_each_destination_is_an_environment():
    specs = {n: argo_source("k8s").replace("{namespace", f"{{name: {n}, namespace") for n in "ab"}
    text = "".join(gitops_object("Application", spec, name) for name, spec in specs.items())
    assert replicas(read({"apps.yaml": text, "k8s/shop.yaml": shop()})) == [{"web/shop": 2}] * 2


LIST = "{list: {elements: [{env: a}, {env: b}]}}"
FOLDERS = (
    f"{{git: {{repoURL: '{URL}', directories: [{{path: e/*}}, {{path: e/c, exclude: true}}]}}}}"
)
FILES = f"{{git: {{repoURL: '{URL}', files: [{{path: 'e/**/config.json'}}]}}}}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("generator", "name", "expected"),
    [
        (LIST, "{{env}}", "a b"),
        (LIST[:-1] + ", selector: {matchLabels: {env: b}}}", "{{ .env }}", "b"),
        (FOLDERS, "{{path.basename}}", "a b"),
        (FOLDERS, "{{ index .path.segments 1 | repeat 2 }}", "aa bb"),
        (FILES, "{{team.name}}-{{path[1]}}", "x-a x-b x-c"),
        (f"{{matrix: {{generators: [{LIST}, {FOLDERS}]}}}}", "{{env}}{{path[1]}}", "aa ab ba bb"),
        (
            f"{{merge: {{mergeKeys: [env], generators: [{LIST}, {FILES}]}}}}",
            "{{env}}{{path[1]}}",
            "aa bb",
        ),
    ],
)
def test_application_sets_are_expanded(helm, generator, name, expected):
    template = (
        f"template: {{metadata: {{name: '{name}'}}, spec: {{{argo_source('k8s', '', name)}}}}}"
    )
    spec = f"goTemplate: {' .' in name}, generators: [{generator}], {template}"
    files = {f"e/{n}/config.json": f'{{"env": "{n}", "team": {{"name": "x"}}}}' for n in "abc"}
    found = read(
        files | {"set.yaml": gitops_object("ApplicationSet", spec), "k8s/shop.yaml": shop()}
    )
    assert replicas(found) == [{f"{each}/shop": 2 for each in expected.split()}]
    assert not unread(found)


@pytest.mark.parametrize(
    ("kind", "spec"),
    [
        ("ApplicationSet", "generators: [{pullRequest: {}}]"),
        ("ApplicationSet", "generators: [{clusters: {selector: {matchLabels: {a: b}}}}]"),
        ("ApplicationSet", "generators: 1"),
        ("Application", "source: [1]"),
        ("Application", argo_source("gone")),
        ("Kustomization", f"{OWN_SOURCE}, path: gone"),
        ("Kustomization", "sourceRef: 1, path: [a]"),
        ("HelmRelease", "chart: a, valuesFrom: [1, {}]"),
    ],
)
def test_unresolvable_source_is_skipped(kind, spec):
    found = unread(read({"app.yaml": gitops_object(kind, spec)}))
    assert found[f"{kind} ops/web"] in ("failed", "unavailable")


def test_values_files_replace_the_defaults_of_a_chart(helm):
    spec = f"chart: {{spec: {{chart: chart, {OWN_SOURCE}, valuesFiles: [v.yaml]}}}}"
    files = {"release.yaml": gitops_object("HelmRelease", spec), "v.yaml": "other: 1"}
    found = read(chart(replicas=".Values.replicas | default 7") | files)
    assert replicas(found) == [{"ops/web-chart": 7}]


@pytest.mark.slow
def test_a_flux_image_keeps_the_name_that_the_kustomization_sets(kustomize):
    files = BASE | {"sync.yaml": flux_kustomization("base", "images: [{name: shop, newTag: '2'}]")}
    files["base/kustomization.yaml"] += "\nimages: [{name: shop, newName: mirror/shop}]"
    assert '"mirror/shop:2"' in read(files).environments[0].documents[0].text


@pytest.mark.slow
@pytest.mark.parametrize(("text", "fails"), [("${a.b}", True), ("$${a.b} ${1} ${a:=b.c}", False)])
def test_expression_that_flux_rejects_fails_the_read(kustomize, text, fails):
    files = {"apps/a.yaml": config_object("ConfigMap", f"data: {{a: '{text}'}}")}
    found = read(
        files | {"sync.yaml": flux_kustomization("apps", "postBuild: {substituteStrategy: Always}")}
    )
    assert list(unread(found).values()) == ["failed"] * fails


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "size"),
    [
        ("directory: {recurse: false}", 2),
        ("helm: {valueFiles: [/v/$ARGOCD_APP_NAME.yaml]}", 4),
        ("helm: {valueFiles: [/v/*.yaml]}", 4),
        ("helm: {valueFiles: [/v/web.yaml, /v/*.yaml]}", 3),
    ],
)
def test_application_helm_values_are_applied(helm, options, size):
    files = chart() | {"v/all.yaml": "replicas: 3", "v/web.yaml": "replicas: 4"}
    found = read(files | {"app.yaml": gitops_object("Application", argo_source("chart", options))})
    assert replicas(found) == [{"web/web-chart": size}] and not unread(found)
