"""A repository cannot make ``check`` read outside it, and a change cannot exempt itself."""

import json
import shutil
from pathlib import Path

import pytest

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.pairs import shop
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.docs.output import assert_documented
from tests.manifests.repository.layouts import OWN_SOURCE, URL, chart, gitops_object
from wavetank.cli import main

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git")
needs_helm = pytest.mark.usefixtures("helm")

MARK = "outsider"
OUTSIDE = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {MARK}}}\n{MARK}: 1\n"
IDLE = shop("replicas: 0")
LOST = """apiVersion: v1
kind: Service
metadata: {name: lost}
spec: {type: NodePort, selector: {app: shpo}, ports: [{port: 80}]}
"""
FINDING = "service-selects-no-pods"
ANNOTATED = LOST.replace("lost}", f"lost, annotations: {{wavetank.dev/accept: {FINDING}}}}}")
PRINTS_VALUES = chart(replicas="fail (toJson .Values)")


def argo_application(more=""):
    return gitops_object("Application", f"source: {{repoURL: '{URL}', path: k8s, {more}}}")


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    git("init", "-b", "main")
    git("remote", "add", "origin", URL)
    write_files({"../out/a.yaml": OUTSIDE, "k8s/shop.yaml": IDLE})


@pytest.fixture
def check(capsys):
    def check(*flags):
        code = main(["check", *flags, "--steps=1", "--no-save", "--jobs=1", "--no-questions"])
        return code, "".join(capsys.readouterr())

    return check


def link(name, target):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).unlink(missing_ok=True)
    Path(name).symlink_to(target)


DEPLOYERS = {
    "plain": "",
    "argo": argo_application("directory: {recurse: true}"),
    "flux": gitops_object("Kustomization", f"path: ./k8s, {OWN_SOURCE}"),
}


@pytest.mark.costly
@pytest.mark.parametrize("flags", [(), ("--base=main",)], ids=["whole", "base"])
@pytest.mark.parametrize("target", ["../../out/a.yaml", "../../out", "../.git/a.yaml"])
@pytest.mark.parametrize("deployer", DEPLOYERS)
def test_link_to_the_outside_is_not_read(check, deployer, target, flags):
    commit({"cluster/app.yaml": DEPLOYERS[deployer], ".git/a.yaml": OUTSIDE})
    link(f"k8s/{Path(target).name}", target)
    code, text = check(".", "-v", *flags)
    assert code in (2, 3) and "outside the repository" in text and MARK not in text


@pytest.mark.costly
@pytest.mark.parametrize(
    "links",
    [
        {"k8s/a.yaml": "../up/../out/a.yaml", "up": "../out"},
        {"k8s/a.yaml": "../0", **{str(n): str(n + 1) for n in range(45)}, "45": "../out/a.yaml"},
    ],
    ids=["parent of a link", "long chain"],
)
def test_indirect_link_is_not_read(check, links):
    write_files({"k8s/app.yaml": DEPLOYERS["argo"]})
    for name, target in links.items():
        link(name, target)
    code, text = check("k8s", "-v")
    assert code in (2, 3) and MARK not in text


@pytest.mark.slow
def test_base_is_not_read_through_a_link_that_replaces_a_directory(check):
    commit({"k8s/more/lost.yaml": LOST})
    shutil.rmtree("k8s/more")
    link("k8s/more", "../../out")
    code, text = check(".", "--base=main", "--format=json")
    assert code == 3 and MARK not in text


@pytest.mark.slow
def test_links_inside_the_repository_are_followed(check):
    write_files({"k8s/..2026/lost.yaml": LOST})
    link("mounted/..data", "../k8s/..2026")
    link("mounted/lost.yaml", "..data/lost.yaml")
    link("mounted/shop.yaml", Path("k8s/shop.yaml").absolute())
    link("mounted/python", shutil.which("git"))  # no manifest, so nothing is missed
    code, text = check("mounted")
    assert FINDING in text and "checked 1 workload" in text and "outside" not in text, code


@pytest.mark.slow
def test_link_is_followed_to_what_the_user_names_and_without_git(check):
    write_files({"../more/lost.yaml": LOST})
    link("k8s/lost.yaml", "../../more/lost.yaml")
    assert "outside" not in check("k8s", "../more")[1]
    shutil.rmtree(".git")
    assert FINDING in check("k8s")[1]


@pytest.mark.parametrize(
    "flags", [("built",), ("k8s", "--values=built/a.yaml"), ("k8s", "--summary=built/a.yaml")]
)
def test_named_path_may_not_go_through_a_tracked_link(check, flags):
    link("built", "../out")
    commit({})
    code, text = check(*flags)
    assert code == 2 and "name that instead" in text
    assert Path("../out/a.yaml").read_text() == OUTSIDE


@pytest.mark.slow
def test_named_path_may_be_the_users_own_link(check):
    write_files({"../rendered/shop.yaml": IDLE})
    link("built", "../rendered")
    assert "no errors in 1 workload" in check("built")[1]


def test_old_version_is_confined_too(check):
    link("old/a.yaml", "../../out/a.yaml")
    code, text = check("k8s", "--from=old")
    assert code == 2 and "outside the repository" in text and MARK not in text


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--config=.wavetank.yaml",)])
@pytest.mark.parametrize(
    "setting",
    [
        "values: {k8s: [../out/a.yaml]}",
        "values: {k8s: [linked.txt]}",
        "values: {k8s: [.git/config]}",
        "sources: {'https://example.com/a.git': ../out}",
        None,
    ],
)
def test_configuration_may_not_name_or_be_an_outside_file(check, setting, flags):
    link("linked.txt", "../out/a.yaml")
    link(".wavetank.yaml", "../out/a.yaml")
    write_files({".wavetank.yaml": f"version: 2\n{setting}"} if setting else {})
    code, text = check("k8s", *flags)
    assert code == 2 and "outside the repository" in text and MARK not in text


@pytest.mark.costly
@needs_helm
def test_users_own_configuration_and_values_may_be_outside(check):
    write_files(PRINTS_VALUES | {"../ci.yaml": "version: 2\nvalues: {shop/chart: [out/a.yaml]}"})
    assert MARK in check("chart", "--config=../ci.yaml")[1]
    assert MARK in check("chart", "--values=../out/a.yaml")[1]


@pytest.mark.slow
@needs_helm
def test_values_of_the_base_may_not_become_a_link(check):
    settings = "version: 2\nvalues: {chart: [ci.yaml]}"
    commit(chart() | {".wavetank.yaml": settings, "ci.yaml": "replicas: 0"})
    write_files(PRINTS_VALUES | {".wavetank.yaml": None})
    link("ci.yaml", "../out/a.yaml")
    code, text = check("chart", "--base=main")
    assert code == 2 and MARK not in text


@pytest.mark.slow
def test_path_may_not_leave_a_source_that_has_no_git_directory(check):
    other = "https://example.com/other.git"
    application = gitops_object("Application", f"source: {{repoURL: '{other}', path: ../out}}")
    write_files({"k8s/app.yaml": application, "../other/README": ""})
    code, text = check("k8s", f"--source={other}=../other")
    assert code == 3 and "outside the repository" in text and MARK not in text


EXEMPTIONS = {
    "exclude: lost.yaml": "version: 2\nexclude: [lost.yaml]",
    f"accept: {FINDING}": f"accept: [{FINDING}]",
    "fail-on: error": "fail-on: error",
    "skip-remote: true": "version: 2\nskip-remote: true",
    "namespace: other": "namespace: other",
    "variables: APP": "version: 2\nvariables: {APP: shop}",
}


@pytest.mark.costly
@pytest.mark.parametrize("name", [".wavetank.yaml", "ci/check.yaml"])
@pytest.mark.parametrize("shown", EXEMPTIONS)
def test_new_setting_is_shown_and_not_applied(check, shown, name):
    commit({name: "fail-on: warning"})
    write_files({name: EXEMPTIONS[shown], "k8s/lost.yaml": LOST})
    code, text = check("k8s", "--base=main", *[f"--config={name}"] * ("/" in name))
    assert code == 1 and f"new, and not in effect: {shown}" in text and "merge these first" in text


@pytest.mark.costly
def test_new_annotation_is_shown_in_every_format_and_not_applied(check):
    commit({})
    write_files({"k8s/lost.yaml": ANNOTATED})
    shown = f"wavetank.dev/accept: {FINDING}=Service default/lost (k8s/lost.yaml:1)"
    code, text = check("k8s", "--base=main", "--strict", "--format=json", "--summary=../s.md")
    change = json.loads(text)["change"]
    assert (code, change["not_in_effect"]) == (1, [shown])
    summary = Path("../s.md").read_text().replace("`", "")
    assert shown in summary and change["to_take_effect"] in summary
    assert check("k8s", "--base=main", "--strict", f"--accept={FINDING}")[0] == 0
    assert_documented(check("k8s", "--base=main", "--strict")[1])


@pytest.mark.slow
@pytest.mark.parametrize(
    "base",
    [
        {".wavetank.yaml": f"accept: [{FINDING}]"},
        {".wavetank.yaml": "version: 2\nexclude: [k8s/lost.yaml]"},
        {"k8s/lost.yaml": ANNOTATED.replace("shpo", "shop")},
    ],
)
def test_merged_exemption_applies(check, base):
    commit(base)
    write_files({"k8s/lost.yaml": ANNOTATED if "k8s/lost.yaml" in base else LOST})
    code, text = check("k8s", "--base=main", "--strict")
    assert code == 0 and "not in effect" not in text


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        {"../.wavetank.yaml": None},
        {".wavetank.yaml": f"accept: [{FINDING}]"},
        {".wavetank.yaml": f"accept: [{FINDING}]", ".gitignore": ".wavetank.yaml"},
        {".gitignore": "lost.yaml", ".helmignore": "lost.yaml"},
    ],
    ids=["deleted", "nested", "ignored configuration", "ignored manifest"],
)
def test_other_files_do_not_exempt_a_change(check, monkeypatch, change):
    commit({".wavetank.yaml": "fail-on: warning"})
    monkeypatch.chdir("k8s")
    write_files(change | {"lost.yaml": LOST})
    git("add", "--force", "lost.yaml")
    assert check(".", "--base=main")[0] == 1


@pytest.mark.slow
def test_change_may_repair_the_configuration_and_make_it_stricter(check):
    commit({".wavetank.yaml": "fail_on: warning"})
    write_files({".wavetank.yaml": "fail-on: warning", "k8s/lost.yaml": LOST})
    code, text = check("k8s", "--base=main")
    assert code == 1 and "the base's settings are not used" in text and "not in effect" not in text


@pytest.mark.costly
@needs_helm
def test_change_may_rename_its_values_and_add_a_chart_with_values(check):
    def files(name, *charts):
        found = {f"{name}.txt": "count: 0", "k8s/shop.yaml": None}
        for each in charts:
            found |= chart(each, replicas='required "set it" .Values.count')
        values = {each: [f"{name}.txt"] for each in charts}
        return found | {".wavetank.yaml": f"version: 2\nvalues: {values}"}

    commit(files("old", "a"))
    write_files(files("new", "a", "b") | {"old.txt": None})
    code, text = check(".", "--base=main", "--format=json")
    change = json.loads(text)["change"]
    assert (code, change["added"], change["repaired"]) == (0, ["Deployment default/b-b"], [])


LOCAL = LOST.replace("lost}", "lost, annotations: {config.kubernetes.io/local-config: 'true'}}")
WIDGET = "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: a}\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "part"),
    [
        ({"k8s/node_modules/lost.yaml": LOST}, "1 file"),
        ({"k8s/lost.yaml": LOCAL}, "1 file"),
        ({"k8s/widget.yaml": WIDGET}, "1 custom resource"),
    ],
)
def test_headline_names_an_unchecked_part(check, change, part):
    commit({})
    write_files(change | {"k8s/shop.yaml": IDLE.replace("shop:1", "shop:2")})
    code, text = check("k8s", "--base=main")
    assert code == 0 and f"but the change to {part} was not checked" in text.splitlines()[-1]


@pytest.mark.costly
@needs_helm
@pytest.mark.parametrize(
    "change",
    [
        {"chart/templates/lost.yaml": f"{{{{ if .Values.on }}}}\n{LOST}{{{{ end }}}}"},
        {"chart/templates/lost.yaml": LOST, "chart/.helmignore": "lost.yaml"},
    ],
)
def test_headline_names_a_template_that_is_not_rendered(check, change):
    commit(chart() | {"chart/values.yaml": "replicas: 1"})
    write_files(change | {"chart/values.yaml": "replicas: 0"})
    headline = check("chart", "--base=main", "--format=markdown")[1].splitlines()[0]
    assert headline.endswith("but the change to 1 template was not checked")
    write_files({"chart/values.yaml": "replicas: 1"})
    assert "1 template was not checked" in check("chart", "--base=main")[1].splitlines()[-1]


@pytest.mark.costly
def test_changed_declaration_of_behaviour_is_shown(check):
    commit({})
    declared = "{name: shop, annotations: {wavetank.dev/quorum: none}}"
    write_files({"k8s/shop.yaml": IDLE.replace("{name: shop}", declared)})
    expected = "assumed to be true: wavetank.dev/quorum on Deployment default/shop"
    assert expected in check("k8s", "--base=main")[1]


WEB = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": "app: shop",
    "web/templates/shop.yaml": shop("replicas: 1"),
    "web/templates/lost.yaml": LOST.replace("shpo", '"{{ required `app` .Values.app }}"'),
}


@pytest.mark.costly
@needs_helm
@pytest.mark.parametrize(("defaults", "expected"), [("app: shpo", 1), ("app: shop", 0), ("{}", 0)])
def test_new_production_values_do_not_replace_the_defaults(check, defaults, expected):
    commit(WEB)
    write_files({"web/values.yaml": defaults, "web/values-prod.yaml": "app: shop"})
    code, text = check(".", "--base=main", "--no-patch")
    assert code == expected and ("new assumption: chart web" in text) == (defaults == "{}")


@pytest.mark.slow
@pytest.mark.usefixtures("kustomize")
@pytest.mark.parametrize("is_merged", [False, True])
def test_new_load_restrictor_option_leaves_a_warning(check, is_merged):
    readme = {"README.md": "kustomize build --load-restrictor LoadRestrictionsNone"}
    commit({"k8s/kustomization.yaml": "resources: [shop.yaml]"} | (readme if is_merged else {}))
    write_files(readme | {"a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"})
    write_files({"k8s/kustomization.yaml": "resources: [shop.yaml, ../a.yaml]"})
    code, text = check("k8s", "--base=main")
    assert code == 0 and ("only the change to README.md allows it" in text) != is_merged


CREATES_SECRET = {"README.md": "kubectl create secret generic db"}
NEEDS_SECRET = shop("replicas: 1", container="envFrom: [{secretRef: {name: db}}]")
SUBSTITUTES = gitops_object(
    "Kustomization",
    f"path: ./k8s, {OWN_SOURCE}, postBuild: {{substituteFrom: [{{kind: Secret, name: db}}]}}",
)
RELAXATIONS = {
    "Secret db is created": ({}, CREATES_SECRET | {"k8s/shop.yaml": NEEDS_SECRET}),
    "as README.md says": (
        {"c/a.yaml": DEPLOYERS["flux"]},
        CREATES_SECRET | {"c/a.yaml": SUBSTITUTES},
    ),
    "k8s/testdata/shop.yaml is a sample": (
        {},
        {"k8s/shop.yaml": "", "k8s/testdata/shop.yaml": IDLE},
    ),
    "no longer all run in one cluster": (
        {"api/a.yaml": IDLE.replace("shop", "api")},
        {"k8s/README.md": "", "copy/README.md": "", "copy/shop.yaml": IDLE},
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("statement", RELAXATIONS)
def test_hint_that_relaxes_the_check_is_shown_until_it_is_merged(check, statement):
    base, change = RELAXATIONS[statement]
    commit(base)
    write_files(change)
    code, text = check(".", "--base=main", "--summary=../summary.md")
    assert code == 0 and statement in text and "1 new assumption to review" in text
    assert "1 new assumption" in Path("../summary.md").read_text().splitlines()[0]
    commit({})
    assert "new assumption" not in check(".", "--base=main")[1]
    if statement == "Secret db is created":
        assert_documented(text)


@pytest.mark.slow
def test_new_readme_about_one_node_excuses_nothing(check):
    commit({"k8s/shop.yaml": shop("replicas: 1")})
    volume = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]"
    mount = "volumeMounts: [{name: data, mountPath: /data}]"
    write_files(
        {
            "README.md": "This is a single-node cluster. Run `minikube start`.",
            "k8s/shop.yaml": shop("replicas: 1", pod=volume, container=mount),
            "k8s/claim.yaml": "apiVersion: v1\nkind: PersistentVolumeClaim\n"
            "metadata: {name: data}\n"
            "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}",
        }
    )
    code, text = check(".", "--base=main", "--no-patch")
    assert code == 1 and "attaches to one node" in text
