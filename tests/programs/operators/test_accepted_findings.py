"""A hunt reports each finding with a stable id, and fails only for those that are not accepted."""

import json

import pytest
import yaml
from attrs import evolve

from tests.docs.output import assert_documented
from tests.programs.operators.support import CASES, case_config, find_scenario, write_fault
from wavetank.checks.known_findings import KnownFindings
from wavetank.cli import main, operator
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.invariants.statements import Symptom
from wavetank.programs.operators.finding_ids import (
    FindingId,
    fault_kind,
    operation_under_fault,
    subject_of,
    target_of,
)
from wavetank.programs.operators.findings import FindingLedger
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.user_operations import GeneratedUser, UserOperation
from wavetank.programs.serve.controller_selection import with_controllers
from wavetank.programs.serve.fault_schedule import InjectedFault
from wavetank.search.hunts.budget import Budget

HEADER = f"""
import sys
sys.path.insert(0, {str(CASES)!r})

def main():
    from tiny import child, ensure, request, run, under

    def is_new(site, plural, **fields):
        return request("POST", under(site, "/api/v1", plural), child(site, **fields), allow=(409,))

    def reconcile(site):
"""
FORGETFUL = """
        if is_new(site, "configmaps"):
            is_new(site, "serviceaccounts")
"""
"""It does not restore its second child, and a crash between its two writes loses that."""
FIXED_PORT = """
        ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})
        is_new(site, "services", spec={"ports": [{"port": site["spec"]["port"]}]})
"""
LOST_ACCOUNT = "operator/operator_converges_to_fault_free_state/Site/create/missing-ServiceAccount"
NOT_RESTORED = "operator/operator_recreates_deleted_children/Site/delete-ServiceAccount/"
NOT_RESTORED += "missing-ServiceAccount"


def write_operator(folder, body):
    (folder / "sites.py").write_text(f"{HEADER}{body}\n    run(reconcile)\n")
    return str(folder / "sites.py")


@pytest.fixture
def hunt(tmp_path, monkeypatch, capsys):
    """Return a function that runs the command in a cluster with only a garbage collector."""
    load = operator.load_cluster
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(
        operator, "load_cluster", lambda *given: with_controllers(load(*given), "garbagecollector")
    )

    def run(body, *options, manifest=CASES / "site.yaml", output="json"):
        program = write_operator(tmp_path, body)
        options = ("--no-save", "--format", output, "--faults", "crash,lose_answer", *options)
        code = main(["hunt", "--operator", program, str(manifest), *options])
        printed = capsys.readouterr().out
        return code, json.loads(printed) if output == "json" else printed

    return run


def test_the_target_of_an_operation_comes_from_its_request():
    config = case_config()
    user = GeneratedUser(config)
    operations = {each for scenario in user.scenarios() for each in scenario.operations}
    targets = {target_of(evolve(each, words=""), config) for each in operations}
    assert targets == {"Site default/home", "Site default-2/home", "Namespace default-2"}
    path = "/apis/rbac.authorization.k8s.io/v1/clusterroles/a:b"
    assert target_of(UserOperation("", "DELETE", path), config) == "ClusterRole a:b"


@pytest.mark.slow
def test_an_id_does_not_depend_on_the_report(tmp_path):
    hunt = OperatorHunt(OperatorProgram(write_operator(tmp_path, FORGETFUL)), case_config())
    plan = find_scenario(hunt, "size")
    crash = write_fault(hunt.oracle.fault_free(plan).cluster.crash_points[0][0], "killed")
    outcome = hunt.judged(plan, (crash,))
    outcome.cluster.story.clear()
    ledger = FindingLedger(KnownFindings("operator"), hunt.oracle, lambda: [plan.operations])
    assert [str(each.id) for each in ledger.sightings(plan, outcome)] == [f"{LOST_ACCOUNT}/crash"]
    assert operation_under_fault(outcome) == plan.operations[0]


@pytest.mark.costly
def test_an_operator_that_recreates_no_child_has_one_finding(hunt):
    body = """
        if "status" not in site:
            is_new(site, "configmaps"), is_new(site, "secrets")
            request("PATCH", __import__("tiny").path_of(site) + "/status", {"status": {"a": "b"}})
"""
    prefix, options = "operator/operator_recreates_deleted_children/Site/", ("--faults", "none")
    options += ("--steps", "600")
    code, printed = hunt(body, *options, output="text")
    assert (code, printed.count("operator/")) == (1, 1) and "Owns" not in printed
    assert_documented(printed)
    assert hunt(body, *options, "--accept", f"{prefix}delete-child/missing-any")[0] == 0
    former = [f"--accept={prefix}delete-{e}/missing-{e}" for e in ("ConfigMap", "Secret")]
    code, result = hunt(body, *options, *former)
    assert (code, len(result["accepted"])) == (0, 2)


def test_ids_have_kinds_and_fields_but_no_places_or_values():
    differs = Symptom("differs", "Deployment", ("spec.template.spec.containers[].image",), ("a",))
    assert subject_of(differs) == "Deployment.spec.template"
    assert (
        subject_of(Symptom("rejected", "pods/status", (), ("PUT", "422"))) == "PUT-pods.status-422"
    )
    assert subject_of(Symptom(location="quorum.py:14")) == "quorum.py"
    assert subject_of(Symptom(exception="KeyError", location="main.py:3")) == "KeyError"
    faults = [InjectedFault("write", "", 1, each) for each in ("throttled", "killed", "conflict")]
    assert fault_kind(faults) == "crash+failed-request"
    assert str(FindingId("a", "Site", "edit:spec.b/c d", "")) == "operator/a/Site/edit:spec.b_c_d"


@pytest.mark.costly
def test_each_cause_is_reported_once_and_can_be_accepted_for_any_seed(hunt, tmp_path):
    code, first = hunt(FORGETFUL, "--steps", "900")
    ids = [each["ids"] for each in first["counterexamples"]]
    assert code == 1 and first["resources"][0]["verdict"] == "violated"
    assert ids[0] == [f"{LOST_ACCOUNT}/crash", f"{LOST_ACCOUNT}/lost-response"]
    assert ids[1:] == [[NOT_RESTORED]]
    assert_documented(hunt(FORGETFUL, "--steps", "900", output="text")[1])

    assert hunt(FORGETFUL, "--steps", "900", "--write-accepted")[0] == 0
    config = yaml.safe_load((path := tmp_path / ".wavetank.yaml").read_text())
    assert [each["id"] for each in config["accept"]] == sorted(e for some in ids for e in some)

    code, second = hunt(FORGETFUL, "--steps", "900", "--seed", "5", "--accept", "operator/gone")
    assert (code, second["unused_acceptances"]) == (0, ["operator/gone"])
    assert len(second["accepted"]) == 3 and second["runs"] < first["runs"]

    config["accept"] = [e for e in config["accept"] if e["id"] != f"{LOST_ACCOUNT}/lost-response"]
    path.write_text(yaml.safe_dump(config))
    code, third = hunt(FORGETFUL, "--steps", "900", "--findings", "1")
    assert (code, third["counterexample"]["ids"]) == (1, [f"{LOST_ACCOUNT}/lost-response"])


@pytest.mark.costly
def test_a_port_that_is_fixed_at_creation_can_be_accepted(hunt, tmp_path):
    site = (CASES / "site.yaml").read_text().replace("{size: 1}", "{size: 1, port: 80}")
    site = site.replace("size: {type", f"port: {{type: integer}}\n{' ' * 16}size: {{type")
    (manifest := tmp_path / "site.yaml").write_text(site)
    name = "operator/operator_keeps_children_up_to_date/Site/edit:spec.port/stale-Service"
    options = ("--steps", "500", "--faults", "none")
    code, result = hunt(FIXED_PORT, *options, manifest=manifest)
    assert code == 1 and name in [each["id"] for each in result["counterexamples"]]
    assert_documented(hunt(FIXED_PORT, *options, manifest=manifest, output="text")[1])
    options += ("--accept", name, "--accept", "operator/operator_recreates_deleted_children/*")
    assert hunt(FIXED_PORT, *options, manifest=manifest)[0] == 0
    code, result = hunt(
        FIXED_PORT.replace('ensure(site, "/api/v1",', "is_new(site,"), *options, manifest=manifest
    )
    other = name.replace("Service", "ConfigMap")
    assert [each["id"] for each in result["counterexamples"]] == [other.replace("port", "size")]
    second_child = '        is_new(site, "secrets", stringData={"a": str(site["spec"]["port"])})'
    code, result = hunt(FIXED_PORT + second_child, *options, manifest=manifest)
    assert [each["id"] for each in result["counterexamples"]] == [name.replace("Service", "Secret")]


@pytest.mark.costly
def test_a_request_that_is_always_rejected_hides_no_finding_under_faults(tmp_path):
    rejected = """
        bad = child(site, data={"no spaces": "a"})
        request("POST", under(site, "/api/v1", "secrets"), bad, allow=(400, 422))
"""
    program = OperatorProgram(write_operator(tmp_path, FORGETFUL + rejected))
    name = "operator/operator_requests_eventually_succeed/Site/create/POST-secrets-*"
    known = KnownFindings.of("operator", [Acceptance(name)])
    result = OperatorHunt(program, case_config()).go(Budget(steps=2000), 0, known=known)
    assert len(result.accepted) == 1
    assert result.found.ids[0].startswith(LOST_ACCOUNT)


@pytest.mark.costly
def test_an_accepted_object_hides_no_other_in_the_same_run(tmp_path):
    body = """
        is_first = is_new(site, "configmaps")
        for plural in ("serviceaccounts", "secrets") if is_first else ():
            is_new(site, plural)
"""
    names = (LOST_ACCOUNT.replace("ServiceAccount", "Secret/*"), "operator/operator_recreates_*")
    known = KnownFindings.of("operator", [*map(Acceptance, names)])
    hunt = OperatorHunt(OperatorProgram(write_operator(tmp_path, body)), case_config())
    assert hunt.go(Budget(steps=900), 0, known=known).found.ids[0].startswith(LOST_ACCOUNT)


@pytest.mark.costly
def test_a_finding_in_a_script_has_the_operation_that_causes_it(hunt, tmp_path):
    (script := tmp_path / "script.yaml").write_text(
        "- create: Site/home\n- delete: ServiceAccount/default/home\n"
        "- {patch: Site/home, with: {spec: {size: 2}}}\n"
    )
    code, result = hunt(FORGETFUL, "--script", str(script), "--steps", "1", "--faults", "none")
    assert (code, [each["ids"] for each in result["counterexamples"]]) == (1, [[NOT_RESTORED]])


SAMPLES = """
        name = site["metadata"]["name"]
        if name == "needy":
            request("GET", under(site, "/api/v1", "secrets/login"))
        if name == "buggy":
            is_new(site, "secrets", data={"no spaces": "YQ=="})
        ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})
"""


def write_samples(folder, **specs):
    definition = (CASES / "site.yaml").read_text().partition("---")[0]
    head = "---\napiVersion: example.com/v1\nkind: Site\n"
    samples = (f"{head}metadata: {{name: {name}}}\nspec: {spec}\n" for name, spec in specs.items())
    (folder / "all.yaml").write_text(definition + "".join(samples))
    return folder / "all.yaml"


@pytest.mark.costly
@pytest.mark.parametrize("has_bug", [False, True])
def test_samples_that_do_not_work_are_skipped_and_the_others_tested(hunt, tmp_path, has_bug):
    size = {"size": 1}
    more = {"buggy": size} if has_bug else {}
    manifest = write_samples(tmp_path, empty={}, needy=size, good=size, zero={"size": 0}, **more)
    code, result = hunt(SAMPLES, "--steps", "1", manifest=manifest)
    rows = {each["name"].split()[1].removeprefix("default/"): each for each in result["resources"]}
    verdicts = {"good": "held", "empty": "skipped", "zero": "skipped", "needy": "skipped"}
    assert {name: each["verdict"] for name, each in rows.items()} == verdicts | dict.fromkeys(
        more, "violated"
    )
    assert code == (1 if has_bug else 3)
    assert rows["empty"]["reason"].startswith("spec.size: Required value; correct the sample")
    assert "does not find Secret default/login; add" in rows["needy"]["reason"]
    if not has_bug:
        assert_documented(hunt(SAMPLES, "--steps", "1", manifest=manifest.name, output="text")[1])


GIVES_UP = """
import kopf

@kopf.on.create("sites")
def create(name, **_):
    if name == "bad":
        raise kopf.PermanentError("no such size")
    return "done"
"""


@pytest.mark.costly
def test_a_sample_on_which_the_operator_gives_up_is_not_held(tmp_path):
    pytest.importorskip("kopf")
    (program := tmp_path / "sites.py").write_text(GIVES_UP)
    config = case_config(write_samples(tmp_path, bad={"size": 1}, good={"size": 1}))
    known = KnownFindings.of("operator", [])
    result = OperatorHunt(OperatorProgram(str(program)), config).go(Budget(steps=1), 0, known=known)
    (skipped,) = result.skipped
    assert result.samples == ("Site default/good",) and "no such size" in skipped.reason


def test_all_invalid_samples_are_named_if_none_is_left(tmp_path, capsys):
    manifest = write_samples(tmp_path, empty={}, zero={"size": 0})
    assert main(["hunt", "--operator", "sites.py", str(manifest)]) == 2
    error = capsys.readouterr().err
    assert "Site default/empty" in error and "Site default/zero" in error


KEYS = """
        is_new(site, "configmaps")
        if not request("GET", under(site, "/api/v1", "secrets/home"), allow=(404,)):
            import subprocess, tiny
            try:
                subprocess.run(["true"], check=True)
            except OSError:
                raise tiny.Failed("secret home not found") from None
            is_new(site, "secrets")
"""


@pytest.mark.slow
@pytest.mark.usefixtures("no_nodes")
def test_a_blocked_child_process_is_named_as_the_cause(tmp_path, capsys):
    program = write_operator(tmp_path, KEYS)
    assert main(["hunt", "--operator", program, str(CASES / "site.yaml"), "--no-save"]) == 2
    error = capsys.readouterr().err
    assert "was blocked when it tried to run true" in error and "MANIFESTS -- kopf run" in error
    assert "add what it needs" not in error and "mock_exec" not in error


@pytest.mark.costly
def test_an_exit_after_a_rejected_request_is_a_finding_with_several_samples_too(hunt, tmp_path):
    body = """
        bad = child(site, data={"no spaces": "a"})
        for _ in range(10):
            request("POST", under(site, "/api/v1", "configmaps"), bad, allow=(422,))
        sys.exit(1)
"""
    manifest = write_samples(tmp_path, one={"size": 1}, two={"size": 1})
    code, result = hunt(body, "--steps", "1", "--findings", "1", manifest=manifest)
    assert code == 1 and result["counterexample"]["id"].endswith("POST-configmaps-422")
