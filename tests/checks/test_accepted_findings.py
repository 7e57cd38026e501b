"""``check`` finds its configuration file, writes narrow acceptances, and lists unused ones."""

import json
from pathlib import Path

import pytest
import yaml
from attrs import evolve

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.pairs import shop
from tests.checks.test_untrusted_changes import FINDING, IDLE, LOST
from wavetank.checks import environments
from wavetank.checks.acceptance import accept_findings, acceptances_for
from wavetank.checks.entry_point import check as check_paths
from wavetank.checks.findings import describe_similar_objects
from wavetank.cli import main


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    write_files({"k8s/all.yaml": f"{IDLE}\n{LOST}"})

    def check(*flags):
        code = main(["check", "k8s", "--steps=1", "--no-save", "--jobs=1", *flags])
        printed = capsys.readouterr()
        return code, printed.out or printed.err

    return check


def with_repeated(*names):
    variables = [{"name": name, "value": value} for name in names for value in "12"]
    return {"k8s/all.yaml": shop("replicas: 0", container=f"env: {variables}")}


@pytest.mark.slow
@pytest.mark.parametrize("name", [".wavetank.yml", "wavetank.yaml", "wavetank.yml"])
def test_misnamed_configuration_is_refused(check, name):
    write_files({name: "fail-on: note"})
    code, text = check()
    assert code == 2 and f"{name}: " in text and "rename it to .wavetank.yaml" in text
    assert check(f"--config={name}")[0] == 1


@pytest.mark.slow
def test_manifest_may_be_named_after_wavetank(check):
    write_files({"wavetank.yaml": LOST})
    assert check(f"--accept={FINDING}")[0] == 0


@pytest.mark.slow
def test_configuration_in_an_input_directory_is_reported_as_unused(check, capsys):
    write_files({"k8s/.wavetank.yaml": "fail-on: note"})
    main(["check", "k8s", "--steps=1", "--no-save", "--jobs=1"])
    assert "k8s/.wavetank.yaml is not used" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize("name", [".wavetank.yaml", "accepted.yaml"])
def test_written_entry_accepts_one_trigger_only(check, name):
    flags = "--fail-on=note", *[f"--config={name}"] * (name[0] != ".")
    write_files(with_repeated("A"))
    (found,) = json.loads(check("--format=json")[1])["causes"]
    assert found["stable_id"] == f"{found['id']}=Deployment default/shop#container main variable A"
    assert check("--fail-on=note", f"--accept={found['stable_id']}")[0] == 0
    assert check(*flags, "--write-accepted")[0] == 0
    (entry,) = yaml.safe_load(Path(name).read_text())["accept"]
    assert list(entry.values()) == [found[key] for key in ("id", "about", "trigger", "headline")]
    code, text = check(*flags)
    assert code == 0 and f"({found['headline']})" in " ".join(text.split())
    write_files(with_repeated("A", "B"))
    code, text = check(*flags, "--format=json")
    assert code == 1
    assert [e["trigger"] for e in json.loads(text)["causes"]] == ["container main variable B"]


def test_finding_that_does_not_fail_is_not_written(check):
    write_files(with_repeated("A"))
    assert check("--write-accepted")[0] == 0
    assert not Path(".wavetank.yaml").exists()


@pytest.mark.slow
def test_each_object_of_a_finding_gets_an_entry(check):
    write_files({"k8s/more.yaml": LOST.replace("lost", "gone")})
    checked = check_paths(["k8s"], budget="1")
    first = next(each for each in checked.causes if each.about == "Service default/lost")
    finding = evolve(first, story=describe_similar_objects(["Service gone"]))
    entries = acceptances_for(finding, checked.manifests)
    assert [each.object for each in entries] == ["Service default/lost", "Service default/gone"]
    assert not accept_findings(evolve(checked, causes=(finding,)), entries).causes


@pytest.mark.slow
def test_unused_entry_is_listed_only_if_everything_was_checked(check):
    write_files({".wavetank.yaml": f"accept:\n- {FINDING}\n- drain-outage\n- operator/leaks/*"})
    code, text = check("--format=json")
    assert (code, json.loads(text)["unused_acceptances"]) == (
        0,
        ["drain-outage (.wavetank.yaml:3)"],
    )
    assert "accepted, but not found: drain-outage" in check()[1]
    assert "not found" not in check("--exclude=docs")[1]
    write_files({"k8s/main.jsonnet": "{}"})
    assert "not found" not in check()[1]


def test_interrupt_is_reported_once_for_all_remaining_environments(check, monkeypatch):
    def interrupt(*arguments, **options):
        raise KeyboardInterrupt

    write_files({f"k8s/{n}/shop.yaml": shop(f"replicas: {n}") for n in range(1, 9)})
    monkeypatch.setattr(environments, "check_manifests", interrupt)
    code, text = check()
    assert code == 130 and " ".join(text.split()).count("more: not checked before the time") == 1
    assert len(text.splitlines()) < 6


@pytest.mark.costly
def test_accepting_one_container_does_not_hide_another(check):
    text = shop("replicas: 1", container="resources: {limits: {memory: 512m}}")
    write_files({"k8s/all.yaml": text})
    assert check("--write-accepted")[0] == 0
    write_files({"k8s/all.yaml": text.replace("name: main", "name: proxy")})
    assert check()[0] == 1


@pytest.mark.slow
def test_trigger_of_a_rejected_upgrade_is_its_field(check):
    write_files({"old.yaml": IDLE, "k8s/all.yaml": IDLE.replace("app: shop", "app: store")})
    (found,) = json.loads(check("--from=old.yaml", "--format=json")[1])["causes"]
    assert found["trigger"] == "spec.selector.matchLabels.app"


def with_leader_election(verbs):
    rbac = "apiVersion: rbac.authorization.k8s.io/v1\nmetadata: {name: shop}\nkind:"
    return {
        "k8s/all.yaml": shop("replicas: 1", container="args: [--leader-elect]"),
        "k8s/role.yaml": f"{rbac} Role\n"
        f"rules: [{{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [{verbs}]}}]",
        "k8s/binding.yaml": f"{rbac} RoleBinding\nroleRef: {{kind: Role, name: shop}}\n"
        "subjects: [{kind: ServiceAccount, name: default}]",
    }


@pytest.mark.costly
def test_accepting_a_permission_does_not_hide_another(check):
    write_files(with_leader_election("get"))
    assert check("--strict", "--write-accepted")[0] == 0
    write_files(with_leader_election("get, create"))
    assert check("--strict")[0] == 0
    write_files(with_leader_election("create"))
    code, text = check("--strict")
    assert code == 1 and "but not: get leases.coordination.k8s.io in namespace default\n" in text
    assert check("--strict", "--accept=rbac-missing-permission=Deployment default/shop")[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize(("verbs", "is_new"), [("get, create", False), ("create", True)])
def test_a_further_missing_permission_is_not_taken_for_that_of_the_base(check, verbs, is_new):
    git("init", "-b", "main")
    commit(with_leader_election("get"))
    write_files(with_leader_election(verbs))
    found = json.loads(check("--base=main", "--format=json")[1])["causes"]
    assert any(each["stable_id"].startswith("rbac-missing") for each in found) is is_new


@pytest.mark.slow
def test_trigger_in_a_custom_resource_names_the_list_item(check):
    tls = {"mode": "Terminate"}
    listeners = [{"name": f"p{n}", "port": n, "protocol": "HTTPS", "tls": tls} for n in (443, 444)]
    head = "apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {name: edge}"
    write_files({"k8s/edge.yaml": f"{head}\nspec: {{gatewayClassName: a, listeners: {listeners}}}"})
    found = json.loads(check("--format=json")[1])["causes"]
    assert all(any(f"listeners[p{n}]" in each["trigger"] for each in found) for n in (443, 444))
