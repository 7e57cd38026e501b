"""A first ``check`` of a repository gives a verdict, or ends with a command that can give one."""

import json
import shlex
import subprocess
import tarfile
from pathlib import Path

import pytest

from tests.checks import small_inputs as small
from tests.checks.pairs import shop
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.manifests.repository.layouts import BASE, URL, chart, gitops_object, write
from wavetank.cli import main
from wavetank.manifests.repository.discovery import read_repository
from wavetank.manifests.repository.renderer import NotRendered, Renderer
from wavetank.manifests.unread import RepairOrExclude

pytestmark = pytest.mark.slow

QUICK = ["--steps=1", "--jobs=1", "--no-questions", "--no-timelines", "--no-patch"]
REQUIRED = 'required "set the size" .Values.size'
REMOTE = gitops_object(
    "HelmRelease", "chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: web}}}"
) + gitops_object("HelmRepository", "url: 'https://charts.example.com'")
ALERT = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: '{{ $value }}'\n b: c\n"


@pytest.fixture
def check(capsys):
    def run(files, *options):
        write(files)
        return main(["check", ".", *QUICK, *options]), capsys.readouterr().out

    return run


@pytest.fixture
def follow(capsys):
    def run(report):
        program, *words = shlex.split(report.splitlines()[-1])
        commands = {each for each in report.splitlines() if "wavetank check" in each}
        assert program == "wavetank" and len(commands) == 1  # the early copy is the same
        return main(words), capsys.readouterr().out

    return run


def package(path, name):
    Path(path).parent.mkdir(exist_ok=True)
    with tarfile.open(path, "w:gz") as archive:
        archive.addfile(tarfile.TarInfo(f"{name}/Chart.yaml"))


def commit():
    for command in ("init -q", "add .", "-c user.name=a -c user.email=a@b commit -qm base"):
        subprocess.run(["git", *command.split()], check=True)


@pytest.mark.costly
def test_published_archives_are_left_out(helm, check):
    package("docs/store-0.1.0.tgz", "store")
    package("docs/retired-0.1.0.tgz", "retired")
    files = chart() | {"chart/Chart.yaml": "apiVersion: v2\nname: store\nversion: 1.0.0"}
    assert check(files)[0] == 3
    code, out = check({"docs/index.yaml": "entries: {retired: [{urls: [retired-0.1.0.tgz]}]}"})
    assert code == 0 and "left out 2 unused files:" in out


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("helmfile.yaml", "releases: []"),
        ("roles/a/templates/db.yaml.j2", shop()),
        ("roles/a/templates/db.yaml", "{% if a %}\n" + shop("replicas: {{ n }}") + "\n{% endif %}"),
        ("roles/a/files/db.yaml", shop().replace("name: shop", "name: '{{ .Name }}'")),
        ("{{cookiecutter.name}}/kustomization.yaml", "resources: [{{ cookiecutter.file }}]"),
    ],
    ids=["Helmfile", "Jinja", "Jinja in YAML", "quoted tag", "cookiecutter"],
)
def test_templates_of_other_tools_are_left_out(check, name, text):
    assert check({name: text})[0] == 3
    code, out = check({"k8s/shop.yaml": shop()})
    assert code == 0 and name.partition("/")[0] in out.partition("left out ")[2]


def test_a_damaged_manifest_that_quotes_a_template_is_not_left_out(check):
    assert check({"k8s/shop.yaml": shop(), "k8s/alert.yaml": ALERT})[0] == 3


def test_a_template_that_argo_cd_deploys_is_not_left_out(check):
    files = {
        "app.yaml": gitops_object("Application", f"source: {{repoURL: '{URL}', path: k8s}}"),
        "k8s/shop.yaml": shop(),
        "k8s/db.yaml": shop("replicas: {{ n }}"),
    }
    assert check(files)[0] == 3


@pytest.mark.costly
def test_a_chart_that_requires_values_takes_the_first_ci_file_that_has_them(helm, check):
    values = {"a-values.yaml": "other: 1", "b-values.yaml": "[", "test-values.yaml": "size: 2"}
    files = {f"chart/ci/{name}": text for name, text in values.items()}
    code, out = check(chart(replicas=REQUIRED) | files)
    assert code == 0 and "rendered chart chart with ci/test-values.yaml" in out.splitlines()[-1]
    assert " with ci/" not in check(chart())[1]


@pytest.mark.parametrize(("text", "why"), [("", "it fails too"), ("[", "Helm cannot parse")])
def test_a_ci_file_that_does_not_help_is_named(helm, check, text, why):
    code, out = check(chart(replicas=REQUIRED) | {"chart/ci/a-values.yaml": text})
    assert code == 3 and f"; with chart/ci/a-values.yaml, {why}" in " ".join(out.split())


@pytest.mark.costly
def test_defaults_that_need_values_are_left_out_if_a_values_file_has_them(helm, check):
    assert check(chart(replicas=REQUIRED) | {"chart/values-staging.yaml": "other: 2"})[0] == 3
    code, out = check({"chart/values-staging.yaml": "size: 2"})
    assert code == 0 and "checked with chart/values-staging.yaml" in " ".join(out.split())


def test_the_command_keeps_the_values_files_that_are_checked(helm, check):
    optional = {"chart/templates/shop.yaml": "{{ if .Values.size }}\n" + shop() + "\n{{ end }}"}
    code, out = check(chart() | optional | {"chart/values-staging.yaml": "size: 2"})
    assert code == 3 and out.endswith(" --no-patch --exclude='chart chart'\n")


def test_a_field_that_an_overlay_makes_invalid_names_the_overlay(kustomize):
    change = "- {op: add, path: /spec/minReadySeconds, value: -1}"
    overlay = (
        f"resources: [../base]\npatches: [{{target: {{kind: Deployment}}, patch: '{change}'}}]"
    )
    write(BASE | {"prod/kustomization.yaml": overlay})
    (invalid,) = read_repository(["."]).environments[0].manifests().unread
    assert invalid.message.endswith(" (as prod/kustomization.yaml builds it)")


def test_objects_without_a_separator_get_one_warning_that_says_so(check):
    code, out = check({"k8s/shop.yaml": shop().replace("---", "") * 2})
    assert code == 0 and out.count("duplicate field") == 1 and "put a line ---" in out


def test_the_command_repeats_no_credential(helm, check):
    variables = ("DB_PASSWORD=hunter2", "DB=postgres://a:hunter2@db", "REGION=eu")
    options = [f"--variable={each}" for each in variables]
    options += ("--source", "https://ci:hunter2@example.com/a=chart", "--summary=summary.md")
    code, out = check(chart(replicas=f"{REQUIRED} | len"), *options)
    assert code == 3 and "hunter2" not in out + Path("summary.md").read_text()
    assert ' --variable=DB_PASSWORD="${DB_PASSWORD:?}" ' in out and " --variable=REGION=eu " in out
    assert " --source https://example.com/a=chart " in out


def test_ci_values_do_not_hide_that_a_change_breaks_the_defaults(helm, check):
    write(chart() | {"chart/ci/a-values.yaml": "size: 2"})
    commit()
    assert check(chart(replicas=REQUIRED), "--base=HEAD")[0] == 2


@pytest.mark.costly
def test_the_command_for_a_comparison_names_the_ci_values(helm, check, follow):
    write(chart(replicas=REQUIRED) | {"chart/ci/a-values.yaml": "size: 2"})
    commit()
    code, out = check({"chart/values.yaml": "other: 1"}, "--base=HEAD")
    assert code == 3 and out.endswith(" --values=chart=chart/ci/a-values.yaml\n")
    assert follow(out)[0] == 0


@pytest.mark.costly
def test_one_command_settles_all_causes_and_keeps_the_arguments(helm, kustomize, check, follow):
    files = chart("my charts/web", replicas=f"{REQUIRED} | len") | BASE
    files |= {
        "good/kustomization.yaml": "resources: [../base, db.yaml]",
        "good/db.yaml": REMOTE,
        "it's [broken]/kustomization.yaml": "resources: [../hidden, gone.yaml]",
        "hidden/kustomization.yaml": "resources: [gone.yaml]",
        "shop.yaml": ALERT,
    }
    code, out = check(files, "--exclude", "Job a/*")
    assert code == 3 and f"  wavetank check . {' '.join(QUICK)} --exclude 'Job a/*' " in out
    code, out = follow(out)
    assert code == 0 and out.splitlines()[-1].startswith("no errors in 2 workloads")


@pytest.mark.parametrize("options", [(), ("--skip-remote",)])
def test_skip_remote_is_not_advised_if_nothing_would_remain(check, options):
    code, out = check({"db.yaml": REMOTE}, *options)
    assert code == 3 and "--skip-remote" not in out
    assert out.splitlines()[-1] == f"  wavetank check . {' '.join(QUICK)} --download"
    data = json.loads(check({}, "--format=json", *options)[1])
    assert data["next_command"].endswith(" --download")


def test_no_command_is_printed_that_would_leave_nothing(kustomize, check):
    code, out = check({"a/kustomization.yaml": "resources: [gone.yaml]"})
    assert code == 3 and "wavetank check" not in out
    assert out.splitlines()[-1].startswith("to get a verdict: correct it")


def with_secret(entry):
    """Return a kustomization whose pods need a key of the Secret ``db``."""
    variable = {"name": "A", "valueFrom": {"secretKeyRef": {"name": "db", "key": "A"}}}
    text = small.as_text([small.workload(small.container(env=[variable])), small.service()])
    return {"app/kustomization.yaml": f"resources:\n- web.yaml\n{entry}", "app/web.yaml": text}


GENERATOR = "secretGenerator: [{name: db, envs: [secret.env]}]"


@pytest.mark.parametrize("entry", [GENERATOR, "- secret.yaml"], ids=["generator", "resource"])
def test_an_ignored_secret_is_external_and_the_gate_stays_on(kustomize, check, entry):
    files = with_secret(entry)
    write(files | {".gitignore": "secret.*"})
    commit()
    text = files["app/web.yaml"]
    code, out = check({"app/web.yaml": text.replace("main:1", "main:2")}, "--base=HEAD", "--strict")
    assert code == 0 and "was not checked" not in out
    assert check({}, "--strict")[0] == 0
    misspelt = text.replace('"selector": {"app": "web"}', '"selector": {"app": "wbe"}')
    assert check({"app/web.yaml": misspelt}, "--base=HEAD")[0] == 1


def test_only_the_file_of_a_secret_is_excluded_if_a_replacement_reads_it(kustomize, check, follow):
    source = "{kind: Secret, name: db, fieldPath: data.A}"
    target = "{select: {kind: Service}, fieldPaths: [metadata.name]}"
    entry = f"{GENERATOR}\nreplacements: [{{source: {source}, targets: [{target}]}}]"
    write(with_secret(entry) | {".gitignore": "secret.*"})
    commit()
    code, out = check({})
    assert code == 3 and out.endswith(" --no-patch --exclude=app/secret.env\n")
    assert "no errors in 1 workload" in follow(out)[1]


def test_no_command_excludes_a_checked_workload(kustomize, check):
    files = with_secret("") | {"app/kustomization.yml": "resources: []", "k8s/shop.yaml": shop()}
    code, out = check(files)
    assert code == 3 and "--exclude" not in out


@pytest.mark.parametrize("options", [(), ("--base=HEAD",)], ids=["whole", "change"])
def test_no_command_excludes_the_parent_of_a_checked_application(check, options):
    def source(path, more=""):
        return f"{{repoURL: '{URL}', path: {path}{more}}}"

    sources = f"sources: [{source('apps')}, {source('generated', ', plugin: {name: p}')}]"
    write({"README.md": ""})
    commit()
    subprocess.run(["git", "remote", "add", "origin", URL], check=True)
    files = {
        "root.yaml": gitops_object("Application", sources, "root"),
        "apps/web.yaml": gitops_object("Application", f"source: {source('k8s')}"),
        "generated/input.txt": "a",
        "k8s/shop.yaml": shop(),
    }
    code, out = check(files, *options)
    assert code == 3 and "Application ops/root" in out
    assert "--exclude=" not in out and "--exclude it\n" not in out


@pytest.mark.costly
@pytest.mark.parametrize("entry", [GENERATOR, "- secret.yaml"], ids=["generator", "resource"])
def test_the_gate_refuses_an_ignored_file_that_flux_would_need(kustomize, capsys, entry):
    deployer = gitops_object("GitRepository", f"url: '{URL}'", "flux-system") + gitops_object(
        "Kustomization", "path: app, sourceRef: {kind: GitRepository, name: flux-system}"
    )
    write(with_secret("") | {".gitignore": "secret.*", "flux.yaml": deployer})
    commit()
    write(with_secret(entry))
    assert main(["check", ".", *QUICK, "--base=HEAD"]) == 2
    assert "deployed from Git, which ignores app/secret." in capsys.readouterr().err


def test_an_external_secret_hides_no_other_error_of_the_build(kustomize, check):
    source = "{kind: Service, name: web, fieldPath: metadata.absent}"
    target = "{select: {kind: Service}, fieldPaths: [metadata.name]}"
    entry = f"{GENERATOR}\nreplacements: [{{source: {source}, targets: [{target}]}}]"
    write(with_secret(entry) | {".gitignore": "secret.*"})
    commit()
    code, out = check({})
    assert code == 3 and "metadata.absent" in out and "secret.env" not in out


@pytest.mark.parametrize(
    ("is_checked", "advice"), [(False, ", or --exclude the release"), (True, "")]
)
def test_a_failed_download_may_be_excluded_unless_its_release_has_a_checked_workload(
    check, monkeypatch, is_checked, advice
):
    def fail(*_):
        raise NotRendered("helm failed: no such chart")

    monkeypatch.setattr(Renderer, "run", fail)
    sources = ["{repoURL: 'https://charts.example.com', chart: db, targetRevision: 1.0.0}"]
    if is_checked:
        sources.append(f"{{repoURL: '{URL}', path: k8s}}")
    write({"k8s/shop.yaml": shop("replicas: 0")})
    commit()
    subprocess.run(["git", "remote", "add", "origin", URL], check=True)
    application = gitops_object("Application", f"sources: [{', '.join(sources)}]")
    code, out = check({"app.yaml": application}, "--download")
    assert code == 3
    assert f"check its address and your login{advice}\n" in out


def test_the_fix_of_a_release_that_is_not_rendered_is_text():
    error = NotRendered("it is packaged", RepairOrExclude("unpack it"))
    assert error.fix == "unpack it, or --exclude it"
