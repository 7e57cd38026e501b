"""Environments that differ have rows of their own, and cells say what they leave out."""

import json

import pytest

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.small_inputs import as_text
from tests.checks.test_regressions import app, resilient_app
from wavetank.checks.answer_table import AnswerTable
from wavetank.checks.runner import check_manifests
from wavetank.cli import main
from wavetank.cli.check_table import EnvironmentPrinter
from wavetank.engine.answers import Answer, Answers, Question
from wavetank.engine.questions import answer_questions
from wavetank.manifests.read import read_manifests_text

WEB = "Service default/web"
QUICK = ("--steps=1", "--jobs=1", "--no-save", "--no-timelines", "--no-patch")


def table_of(objects=None, assumed="start-up 30 s", service=WEB, **fields):
    manifests = read_manifests_text([("app.yaml", as_text(objects or app()))])
    answers = tuple(Answer(service, each, assumed=(assumed,), **fields) for each in Question)
    return AnswerTable.of(Answers(answers, (assumed,)), (), manifests)


def merged(**tables):
    return AnswerTable.merged([each.in_environment(name) for name, each in tables.items()])


def test_environments_share_a_row_only_if_they_agree():
    dev = table_of(assumed="start-up 20 s", down_seconds=40)
    table = merged(prod=table_of(), dev=dev, staging=table_of())
    assert [each.title() for each in table.groups()] == ["web in prod, staging", "web in dev"]
    scope = list(table.describe_scope())
    assert scope[-2:] == [
        "in prod, staging: assumed: start-up 30 s",
        "in dev: assumed: start-up 20 s",
    ]
    (entry,) = table.as_json()
    assert entry["drain"]["answer"] == "down 40 s"
    answers = {each["name"]: each["drain"]["answer"] for each in entry["environments"]}
    assert answers == {"prod": "survives", "dev": "down 40 s", "staging": "survives"}


@pytest.mark.costly
def test_the_assumed_ranges_are_true_of_every_service():
    quick = app("cache", fields={"livenessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 5}})
    objects = [*quick, *app("api"), *app("web")]
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    table = AnswerTable.of(answer_questions(manifests, questions=[Question.DRAIN]), (), manifests)
    line = next(table.describe_assumptions())
    assert line.startswith("assumed: start-up 0 to 30 s, shutdown")
    assert line.endswith("; but for cache: start-up 0 to 10 s")


def test_environments_that_differ_only_in_their_namespace_share_a_row():
    def in_namespace(name):
        objects = [each | {"metadata": each["metadata"] | {"namespace": name}} for each in app()]
        return table_of(objects, service=f"Service {name}/web")

    (group,) = merged(dev=in_namespace("dev"), prod=in_namespace("prod")).groups()
    assert group.title() == "web in dev, prod"


def test_an_outage_in_one_environment_hides_no_undecided_cell_of_another():
    table = merged(dev=table_of(down_seconds=40), prod=table_of(undecided="why"))
    assert table.count_undecided() == ["6 undecided cells"]
    assert "in prod: undecided for web: why" in table.describe_scope()


def test_a_change_that_is_checked_again_is_printed_once(capsys):
    printer = EnvironmentPrinter(120)
    printer.print("dev", table_of())
    first = capsys.readouterr().out
    printer.print("dev", table_of())
    assert first.startswith("in dev:\nService ") and not capsys.readouterr().out


def test_a_spread_that_ignores_cordoned_nodes_is_named():
    line = "not tried: several cordoned nodes at once, which can gather the pods of web"
    objects = resilient_app()
    assert line in table_of(objects).describe_scope()
    objects[0]["spec"]["template"]["spec"]["topologySpreadConstraints"][0]["minDomains"] = 2
    assert line not in table_of(objects).describe_scope()


@pytest.mark.parametrize(("mode", "is_named"), [("ReadWriteOnce", True), ("ReadWriteMany", False)])
def test_a_cron_job_that_can_hold_the_volume_is_named(mode, is_named):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    mounts = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    web = app(fields=mounts, volumes=volumes)
    pod = web[0]["spec"]["template"]["spec"] | {"restartPolicy": "Never"}
    job = {"schedule": "0 * * * *", "jobTemplate": {"spec": {"template": {"spec": pod}}}}
    claim = {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}
    others = [
        {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "backup"}, "spec": job},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}}
        | {"spec": claim},
    ]
    line = "not tried: a rollout that waits while CronJob backup holds the volume of web"
    assert (line in table_of([*web, *others]).describe_scope()) is is_named


def overlays(**replicas):
    files = {}
    for name, count in replicas.items():
        files[f"overlays/{name}/kustomization.yaml"] = "resources: [app.yaml]\n"
        files[f"overlays/{name}/app.yaml"] = as_text(app(replicas=count))
    return files


@pytest.mark.costly
def test_each_environment_is_printed_once_before_the_next_begins(tmp_path, monkeypatch, capsys):
    def check_after_reading_output(*arguments, **options):
        printed.append(capsys.readouterr().out)
        return check_manifests(*arguments, **options)

    printed = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("wavetank.checks.environments.check_manifests", check_after_reading_output)
    write_files(overlays(dev=1, prod=2, staging=2))
    assert main(["check", ".", *QUICK, "--summary=summary.md"]) == 0
    *_, prod, staging = printed
    rest = capsys.readouterr().out
    assert prod.startswith("in overlays/prod:\n") and "if on one node" in prod
    assert staging == "in overlays/staging: as in overlays/prod: web\n"
    assert rest.startswith("in overlays/dev:\n") and "if on one node" not in rest
    assert rest.count("\nweb ") == 1
    assert "| web in overlays/prod, overlays/staging |" in (tmp_path / "summary.md").read_text()


@pytest.mark.costly
def test_the_gate_names_the_one_environment_that_is_worse(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    git("init", "-b", "main")
    commit(overlays(dev=1, prod=2))
    write_files(overlays(prod=1))
    assert main(["check", ".", "--base=main", "--strict", "--format=json", *QUICK]) == 1
    (entry,) = json.loads(capsys.readouterr().out)["answers"]
    (own,) = entry["environments"]
    assert own["name"] == "overlays/prod" and own["node_loss"]["regression"]
