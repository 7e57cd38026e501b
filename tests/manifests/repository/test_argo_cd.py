"""``check`` renders what Argo CD renders, and does not pass what Argo CD refuses."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.checks.pairs import shop
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.manifests.repository.layouts import URL, chart, read, replicas, unread, write
from wavetank.checks.rules.deployers import check_deployers
from wavetank.cli import main

STRICT = {"goTemplate": True, "goTemplateOptions": ["missingkey=error"]}
IDLE = shop("replicas: 0")
FILES = {"apps/a/shop.yaml": IDLE, "apps/b/shop.yaml": IDLE}
REMOTE_CHART = {"repoURL": "https://charts.example.com", "chart": "db", "targetRevision": "1.0.0"}
CHECKOUT = {"repoURL": URL, "revision": "HEAD"}


def argo_object(kind, spec, name="web"):
    head = {"apiVersion": "argoproj.io/v1alpha1", "kind": kind}
    return yaml.safe_dump(head | {"metadata": {"name": name, "namespace": "ops"}, "spec": spec})


def source(path="chart", **options):
    return {"repoURL": URL, "path": path, **options}


def target(namespace):
    return {"project": "default", "destination": {"name": "in-cluster", "namespace": namespace}}


def application(**spec):
    spec = {**target("web"), **spec}
    return {"argo/web.yaml": argo_object("Application", spec)}


def application_set(*generators, name="{{env}}", note="", **options):
    spec = {**target(name), "source": source("apps/a")}
    template = {"metadata": {"name": name}, "spec": spec | {"info": [{"value": note}]}}
    spec = {"generators": list(generators), "template": template, **options}
    return {"argo/set.yaml": argo_object("ApplicationSet", spec, "all")}


def elements(*given):
    return {"list": {"elements": [{"env": e} if isinstance(e, str) else e for e in given]}}


def directories(*patterns, **options):
    return {"git": {**CHECKOUT, "directories": [{"path": e} for e in patterns], **options}}


def git_files(pattern):
    return {"git": {**CHECKOUT, "files": [{"path": pattern}]}}


def matrix(*generators):
    return {"matrix": {"generators": list(generators)}}


def merge(keys, *generators):
    return {"merge": {"mergeKeys": keys, "generators": list(generators)}}


def cluster_secret(**labels):
    labels["argocd.argoproj.io/secret-type"] = "cluster"
    data = {"name": "east", "server": "https://east.example.com"}
    metadata = {"name": "east", "labels": labels}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data}
    return {"argo/east.yaml": yaml.safe_dump(secret)}


def generated(repository):
    owners = (r.owner for each in repository.environments for r in each.releases if r.owner)
    return {e.name: e.each("spec.info")[0].get("value") for e in owners if e.each("spec.info")}


def failure(files):
    (found,) = read(files).unread
    return f"{found.obstacle.value}: {found.title}: {found.reason}; {found.fix}"


def findings(files):
    return check_deployers(read(files).environments, ["."])


def commit(files):
    write(files)
    identity = "-c user.name=a -c user.email=a@b -c commit.gpgsign=false"
    for command in ("init -q", f"remote add origin {URL}", "add .", f"{identity} commit -qm base"):
        subprocess.run(["git", *command.split()], check=True)


@pytest.fixture
def check(capsys):
    def run(files, *options):
        write(files)
        code = main(["check", ".", "--steps=1", "--jobs=1", "--no-save", *options])
        return code, " ".join("".join(capsys.readouterr()).split())

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        "{{.tag}}",
        "{{ .tag | upper }}",
        '{{ .tag | default "1" }}',
        "{{ if .tag }}x{{ end }}",
        "{{ range until 1 }}{{ $.tag }}{{ end }}",
    ],
)
def test_a_missing_key_fails_a_strict_template_and_names_the_element(helm, text):
    complete = {"env": "a", "tag": "2"}
    both = elements(complete, {"env": "b", "tags": "2"})
    found = failure(FILES | application_set(both, name="{{.env}}", note=text, **STRICT))
    assert found.startswith("failed: ApplicationSet ops/all: its template uses .tag")
    assert "for 'b'" in found and "did you mean '.tags'" in found
    assert not unread(read(application_set(elements(complete), name="a", note=text, **STRICT)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (
            STRICT,
            {
                '{{ dig "tag" "1" . }}': "1",
                '{{ index . "tag" | default "2" }}': "2",
                '{{ if and (hasKey . "tag") .tag }}a{{ else }}b{{ end }}': "b",
                '{{ "}} .tag" }}{{/* .tag */}}': "}} .tag",
                "{{ with .team }}{{ .name }}{{ end }}": "A_b c",
                "{{ $t := .team }}{{ $t.name | normalize }}": "a-b-c",
                "{{ normalize .team.name }}": "a-b-c",
                "{{ if .off }}{{ .tag }}{{ end }}{{ .off }} {{ 1.5 }}": "false 1.5",
            },
        ),
        (
            {"goTemplate": True},
            {
                "{{ .tag }}": "<no value>",
                '{{ .image.tag | default "3" }}': "3",
                "{{ .size }}": "2e+06",
                '{{ $.team.name | replace " " "/" }}': "A_b/c",
            },
        ),
    ],
)
def test_go_templates_give_the_values_of_argo_cd(helm, options, expected):
    element = {"team": {"name": "A_b c"}, "off": False, "size": 2_000_000}
    files = application_set(elements(element), name="a", note="|".join(expected), **options)
    assert generated(read(FILES | files)) == {"a": "|".join(expected.values())}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "cause"),
    [
        (application_set(elements("a", "a")), "several Applications named 'a'"),
        (application_set(elements("a"), elements("a")), "several Applications named 'a'"),
        (application_set(elements("A_b")), "invalid Application name 'A_b'"),
        (application_set(elements("a"), name="{{.env}}"), "set goTemplate: true"),
        (application_set(elements("a"), name="{{evn}}"), "parameters that the generator sets"),
        (application_set(elements({"env": "a", "size": 2})), "size is not a string"),
        (application_set({"lists": {}}), "no generator 'lists'; did you mean 'list'"),
        (application_set({"git": {"repoURL": URL}}), "neither directories nor files"),
        (application_set(matrix(elements("a"), elements("b"))), "both generators of its matrix"),
        (application_set(matrix(elements("a") | directories("*"), elements())), "has both"),
        (application_set(merge([], elements("a"), elements("a"))), "needs mergeKeys"),
        (application_set(merge(["env"], elements("a"), elements("b", "b"))), "same mergeKeys"),
        (application_set({"list": {"elementsYaml": "env: a"}}), "a list of mappings"),
        (application_set(git_files("*.txt")) | {"a.txt": "words"}, "a.txt must hold a mapping"),
        (application_set(elements(), goTemplate=True, goTemplateOptions=["strict"]), "'strict'"),
        (application_set(elements("a"), name="{{ end }}", **STRICT), "does not parse"),
        (application_set(elements("a"), name='{{ required "" .env }}', **STRICT), "required"),
        (
            application_set(
                elements("a") | {"selector": {"matchExpressions": [{"operator": "in"}]}}
            ),
            "unknown operator 'in'",
        ),
    ],
)
def test_an_application_set_that_argo_cd_refuses_fails_with_its_cause(helm, files, cause):
    found = failure(FILES | files)
    assert found.startswith("failed: ApplicationSet ops/all") and cause in found


@pytest.mark.slow
def test_a_huge_matrix_is_refused_by_name():
    sides = (elements(*({key: str(n)} for n in range(300))) for key in "ab")
    found = failure(FILES | application_set(matrix(*sides), name="{{a}}-{{b}}"))
    assert found.startswith("unavailable: ApplicationSet ops/all: it generates 90,000 combinations")


def test_the_second_generator_of_a_matrix_uses_the_first_and_its_own_parameters():
    second = directories("{{.top}}/*", values={"id": "{{.top}}-{{.path.basename}}"})
    first = elements({"top": "apps"}, {"top": "none"})
    commit(FILES)
    files = application_set(matrix(first, second), name="{{.values.id}}", **STRICT)
    assert set(generated(read(files))) == {"apps-a", "apps-b"} and not findings({})


@pytest.mark.slow
def test_a_cluster_has_its_project_and_an_empty_string_for_a_missing_label(helm):
    note = '{{.project}}|{{ index .metadata.labels "zone" }}|{{.metadata.labels.tier}}'
    clusters = {"clusters": {"selector": {"matchLabels": {"tier": "prod"}}}}
    files = application_set(clusters, name="{{.name}}", note=note, **STRICT)
    assert generated(read(FILES | files | cluster_secret(tier="prod"))) == {"east": "||prod"}


def test_a_key_of_an_unknown_cluster_is_not_called_missing():
    files = application_set({"clusters": {}}, name="{{.metadata.labels.tier}}", **STRICT)
    assert failure(FILES | files).startswith("unavailable: ")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("generator", "cause"),
    [
        (directories("app/*"), "'app/*' matches no directory"),
        (directories("./apps/*"), "'./apps/*' matches no directory"),
        (directories("apps/a", "apps/c"), "'apps/c' matches no directory"),
        (git_files("apps/*/config.json"), "matches no file"),
        (matrix(elements("a"), directories("{{env}}/*")), "'a/*' matches no directory"),
        (directories("apps/*") | {"selector": {"matchLabels": {"path": "c"}}}, "no result of"),
        ({"clusters": {"selector": {"matchLabels": {"tier": "prd"}}}}, "cluster Secrets"),
    ],
)
def test_a_generator_that_matches_nothing_is_a_finding(generator, cause):
    commit(FILES | cluster_secret(tier="prod"))
    (found,) = findings(application_set(generator, name="{{path.basename}}"))
    assert (found.type.id, found.about) == ("argocd-matches-nothing", "ApplicationSet ops/all")
    assert cause in found.story[0]
    assert not findings(application_set(directories("apps/*"), elements(), name="{{path[1]}}"))


@pytest.mark.slow
@pytest.mark.parametrize("destination", [{}, {"name": "east"}])
def test_a_change_that_empties_a_generator_is_no_deletion(check, destination):
    def version(pattern):
        spec = {"source": source("{{path}}"), "destination": destination}
        template = {"metadata": {"name": "{{path.basename}}"}, "spec": spec}
        return application_set(directories(pattern), template=template)

    commit({"apps/a/shop.yaml": IDLE} | version("apps/*"))
    code, out = check(version("app/*"), "--base=HEAD")
    assert code == 1 and "[argocd-matches-nothing]" in out and "argo/set.yaml:" in out
    assert check({}, "--base=HEAD", "--accept=argocd-matches-nothing")[0] == 0
    assert check(version("apps/?"), "--base=HEAD")[0] == 0


@pytest.mark.slow
def test_a_new_generator_may_wait_for_its_first_application(check):
    commit(FILES)
    code, out = check(application_set(directories("later/*")), "--base=HEAD")
    assert code == 0 and "1 new warning" in out


@pytest.mark.slow
def test_a_change_that_breaks_an_application_set_removes_nothing(check):
    options = {"name": "{{.env}}", "note": "{{.tag}}", **STRICT}
    commit(FILES | application_set(elements({"env": "a", "tag": "1"}), **options))
    code, out = check(application_set(elements("a"), **options), "--base=HEAD")
    assert code == 2 and "the change breaks ApplicationSet ops/all" in out
    assert "removed:" not in out


@pytest.mark.slow
def test_an_unchanged_go_template_still_deploys_what_changes(helm, check):
    commit(FILES | application_set(elements("A"), name="{{ .env | lower }}", **STRICT))
    change = {"apps/a/shop.yaml": IDLE.replace("replicas: 0", "replicas: 0\n  minReadySeconds: 1")}
    out = check(change, "--base=HEAD", "--format=json")[1]
    assert json.loads(out)["change"]["releases"] == ["Application ops/a"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "field", "fix"),
    [
        (application(source=source(helm={"valueFile": []})), "helm.valueFile", "'valueFiles'"),
        (application(source=source(), syncOptions=[]), "spec.syncOptions", "'syncPolicy'"),
        (application_set(elements("a"), gotemplate=True), "spec.gotemplate", "'goTemplate'"),
        (application_set(directories("apps/a", value={}), name="a"), "git.value", "'values'"),
        (application_set(elements("a"), templatePatch="spec: {sorce: {}}"), "sorce", "'source'"),
    ],
)
def test_an_unknown_field_is_reported_once(helm, files, field, fix):
    (found,) = findings(FILES | chart() | files)
    assert found.type.id == "argocd-unknown-field" and found.weight.label == "warning"
    assert found.place.path.endswith(field) and fix in found.suggestion


@pytest.mark.slow
def test_an_unknown_field_fails_only_the_change_that_adds_it(check):
    commit(FILES | application(source=source("apps/a"), syncOptions=["a"]))
    assert check(application(source=source("apps/a"), syncOptions=["b"]), "--base=HEAD")[0] == 0
    code, out = check(application(source=source("apps/a"), syncPolcy={}), "--base=HEAD")
    assert code == 1 and "spec.syncPolcy" in out


def with_values(name, *others):
    return {"sources": [source(helm={"valueFiles": [name]}), *others]}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "cause"),
    [
        ({"source": source("chart/gone")}, "its path chart/gone does not exist"),
        ({"source": source("/chart")}, "its path /chart is absolute"),
        ({"source": {"repoURL": URL}}, "neither a path nor a chart"),
        ({"source": REMOTE_CHART | {"targetRevision": ""}}, "has no targetRevision"),
        (with_values("value.yaml"), "chart/value.yaml does not exist; did you mean 'values.yaml'"),
        (with_values("$v/a.yaml"), "needs a source with ref: v"),
        (with_values("$v/a.yaml", {"repoURL": URL, "ref": "v"}), "a.yaml does not exist"),
        (with_values("values.yaml", *[{"repoURL": URL, "ref": "v"}] * 2), "invalid or repeated"),
        (
            {"sources": [REMOTE_CHART | {"helm": {"valueFiles": ["$vals/a.yaml"]}}]},
            "needs a source with ref: vals",
        ),
        (
            {"source": source(helm={"releaseName": "a"}, directory={"recurse": True})},
            "options for both helm and directory",
        ),
        ({"source": source(helm={"values": {"replicas": 3}})}, "must be a string, not a mapping"),
        ({"source": source(helm={"valueFiles": "a.yaml"})}, "must be a list, not a string"),
        ({"source": source(helm={"values": "a:\n\tb: 1"})}, "cannot parse its helm.values"),
        ({"source": source(), "destination": {"name": "a", "server": "b"}}, "name and a server"),
    ],
)
def test_an_application_that_argo_cd_refuses_fails_with_its_cause(helm, spec, cause):
    commit(chart())
    found = failure(application(**spec))
    assert found.startswith("failed: Application ops/web") and cause in found


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("list.json", "[1]", "is not one JSON object"),
        (
            "kustomization.yaml",
            "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization",
            "as an object, not build it",
        ),
    ],
)
def test_a_directory_source_fails_on_a_file_that_it_cannot_apply(kustomize, name, text, cause):
    files = FILES | {f"apps/a/{name}": text}
    assert cause in failure(
        files | application(source=source("apps/a", directory={"recurse": True}))
    )
    options = {"recurse": True, "exclude": name}
    assert not unread(read(application(source=source("apps/a", directory=options))))


def test_a_directory_pattern_that_leaves_no_file_is_a_finding():
    files = FILES | application(source=source("apps/a", directory={"include": "*.yml"}))
    assert [each.type.id for each in findings(files)] == ["argocd-matches-nothing"]
    assert not findings(application(source=source("apps/a", directory={"include": "*.{yml,yaml}"})))


def test_a_directory_source_follows_no_link_to_a_directory():
    write(FILES | {"apps/c/notes.txt": ""})
    Path("apps/c/linked").symlink_to("../a")
    found = read(application(source=source("apps/c", directory={"recurse": True})))
    assert not any("web/shop" in each for each in replicas(found))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["prod.yaml", "values.yaml"])
@pytest.mark.parametrize(
    ("content", "cause"),
    [(b"a:\n\tb: 1\n", "line 2"), ("a: 1\nb: 2\n".encode("utf-16"), "save it as UTF-8")],
)
def test_a_broken_values_file_is_named_by_its_path(helm, name, content, cause):
    write(chart() | {"chart/prod.yaml": ""})
    Path("chart", name).write_bytes(content)
    found = failure(application(**with_values("prod.yaml")))
    assert f"Helm cannot parse chart/{name}: " in found and cause in found


@pytest.mark.slow
def test_plain_manifests_beside_a_remote_application_get_their_verdict(check):
    remote = application(source=REMOTE_CHART)
    assert check(remote)[0] == 3
    commit({"argo/shop.yaml": shop()})
    code, out = check({})
    assert code == 0 and "Application ops/web: chart db is remote, so it was not checked" in out
    assert "no errors in 1 workload; left out 1 release" in out
    newer = application(source=REMOTE_CHART | {"targetRevision": "2.0.0"})
    assert check(newer, "--base=HEAD")[0] == 3


@pytest.mark.slow
def test_a_remote_application_among_deployed_ones_stays_skipped(check):
    remote = {"argo/db.yaml": argo_object("Application", {"source": REMOTE_CHART}, "db")}
    assert check({"k8s/shop.yaml": IDLE} | application(source=source("k8s")) | remote)[0] == 3


@pytest.mark.slow
def test_a_finding_is_attributed_to_the_root_that_deploys_its_object(check):
    paused = shop("paused: true").replace("shop", "proxy")
    files = FILES | {"k8s/proxy.yaml": paused} | application(source=source("k8s"))
    out = check(files)[1]
    assert "[deployment-paused]" in out and "found in argo " in out and "found in apps" not in out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "slug"),
    [
        ("{{ slugify .branch }}", "feat-my-long-v1-2"),
        ("{{ .branch | slugify 12 | upper -}}", "FEAT-MY-LONG"),
        ("{{ .branch | slugify 11 }}", "feat-my"),
        ("{{ .branch | slugify 2 }}", "fe"),
        ('{{ print (slugify 11 false (print .branch ")")) "|slugify" }}', "feat-my-lo|slugify"),
    ],
)
def test_slugify(helm, text, slug):
    generator = elements({"branch": "Feat/my__long-v1.2"})
    found = read(FILES | application_set(generator, name="a", note=text, **STRICT))
    assert generated(found) == {"a": slug}


def with_typo(field, more=""):
    text = application_set(elements("a"), name="a")["argo/set.yaml"]
    text = text.replace(field, f"{field.split(':')[0]}: '{{{{typo}}}}'")
    return FILES | {"argo/set.yaml": text.replace("destination:", f"{more}destination:")}


@pytest.mark.parametrize("field", ["namespace: a", "name: in-cluster"])
def test_unset_parameter_in_the_destination_fails(field):
    files = with_typo(field, "syncPolicy: {syncOptions: [CreateNamespace=true]}\n      ")
    assert f"with destination.{field.split(':')[0]} '{{{{typo}}}}'" in failure(files)


def test_unset_namespace_matters_only_to_objects_without_one():
    assert unread(read(with_typo("namespace: a"))) == {"Deployment {{typo}}/shop": "unavailable"}
    placed = shop().replace("{name: shop}", "{name: shop, namespace: a}", 1)
    assert unread(read({"apps/a/shop.yaml": placed})) == {}
