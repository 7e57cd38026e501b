"""``wavetank check`` as a CI gate: severities, locations, acceptance and output formats."""

import io
import json
import re
from pathlib import Path
from random import Random
from xml.etree import ElementTree as Xml

import pytest

from tests.checks.pairs import SERVICE, THREE, budget, job, nodes, shop
from wavetank.checks import entry_point, runner
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.formats import format_junit, format_sarif
from wavetank.checks.rules.claims import check_claims
from wavetank.checks.rules.dependencies import check_dependencies
from wavetank.cli import main
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.manifests.read import read_manifests_text
from wavetank.model.evolve import evolve

ONE_REPLICA = shop("replicas: 1") + SERVICE
PAUSED = shop("paused: true").replace("shop", "idle")
DANGLING = SERVICE.replace("{name: shop}", "{name: lost}").replace("app: shop", "app: shoe")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".git").mkdir()


@pytest.fixture
def check(capsys):
    def run(text, *options, path="app.yaml"):
        if path != "-":
            Path(path).write_text(text)
        code = main(["check", path, "--steps", "1", "--no-questions", "--no-patch", *options])
        return code, *capsys.readouterr()

    return run


@pytest.mark.costly
def test_errors_come_first_and_only_their_traces_are_saved(check):
    text = ONE_REPLICA + ONE_REPLICA.replace("shop", "cart") + PAUSED + budget("minAvailable: 1")
    code, out, _ = check(text)
    lines = out.splitlines()
    labels = [line.partition(":")[0] for line in lines if line.startswith(("err", "warn", "note"))]
    assert (code, list(dict.fromkeys(labels))) == (1, ["error", "warning", "note"])
    assert lines[0].endswith("[pdb-blocks-drain]")
    assert "minAvailable" in text.splitlines()[int(lines[1].removeprefix("  app.yaml:")) - 1]
    (note,) = (line for line in lines if "one pod" in line)
    assert note == "note: 2 workloads have one pod and would be down in a drain: cart, shop"
    assert lines[lines.index(note) + 1].endswith("[drain-outage]")
    assert lines[-1].startswith("1 error")  # scripts read the last line, so it is never wrapped
    assert all(len(line) <= 120 for line in lines[:-1] if "wavetank replay" not in line)
    (saved,) = Path("traces").glob("*.json")
    assert main(["replay", str(saved)]) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "options", "code"),
    [
        (PAUSED, (), 0),
        (PAUSED, ("--fail-on", "warning"), 1),
        (job(), ("--strict",), 0),
        (job(), ("--fail-on", "note"), 1),
    ],
)
def test_the_exit_code_follows_the_severity(check, text, options, code):
    assert check(text, *options)[0] == code
    assert not list(Path().glob("traces/*.json"))


@pytest.mark.costly
def test_namespace_applies_to_objects_without_one(check):
    text = shop() + SERVICE.replace("{name: shop}", "{name: shop, namespace: demo}")
    assert check(text, "-n", "demo")[0] == 0
    assert "Service demo/lost" in check(DANGLING, "-n", "demo", "--format=json")[1]
    assert "pass -n demo" in check(DANGLING + SERVICE.replace("shop}", "a, namespace: demo}", 1))[1]
    assert check(text, "-n", "No_Name")[0] == 2


@pytest.mark.parametrize("command", [("feasible",), ("whatif", "drain", "w1", "--no-save")])
def test_other_commands_take_a_namespace(command, capsys):
    quota = "\n{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: demo}, "
    Path("app.yaml").write_text(THREE + shop() + quota + "spec: {hard: {pods: 1}}}")
    assert main([*command, "app.yaml"]) == 0
    assert "quota" not in capsys.readouterr().out
    main([*command, "app.yaml", "-n", "demo"])
    assert "exceeded quota: q" in capsys.readouterr().out


@pytest.mark.costly
def test_no_result_depends_on_the_order_of_documents_or_on_jobs(check):
    text = THREE + shop("replicas: 3") + SERVICE + DANGLING
    text += (shop("replicas: 2\n  strategy: {type: Recreate}") + SERVICE).replace("shop", "cart")
    documents, reports = text.split("\n---")[:-1], []
    for jobs in (1, 3):
        Random(jobs).shuffle(documents)
        code, out, _ = check(
            "\n---".join(documents), "--format=json", "--save-all", f"--jobs={jobs}"
        )
        report = json.loads(re.sub(r"app\.yaml:\d+", "app.yaml", out))
        causes = [each | {"line": 0} for each in report["causes"]]
        reports.append((code, causes, report["tried"], report["steps"]))
    assert reports[0] == reports[1]
    assert {"service-selects-no-pods", "rollout-outage"} <= {each["id"] for each in reports[0][1]}


@pytest.mark.slow
def test_a_finding_in_standard_input_names_its_helm_template(check, monkeypatch):
    text = "---\n# Source: shop/templates/lost.yaml" + DANGLING
    monkeypatch.setattr("sys.stdin", io.StringIO(text))
    assert "  <stdin>:6 (shop/templates/lost.yaml)\n" in check("", path="-")[1]
    Path("charts/shop/templates").mkdir(parents=True)
    Path("charts/shop/templates/lost.yaml").touch()
    monkeypatch.setattr("sys.stdin", io.StringIO(text))
    assert '"uri": "charts/shop/templates/lost.yaml"' in check("", "--format=sarif", path="-")[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entry", "code"),
    [
        ("service-selects-no-pods", 3),
        ("{id: service-selects-no-pods, object: Service default/l*, reason: external}", 3),
        ("{id: service-selects-no-pods, object: Service default/other}", 1),
    ],
)
def test_the_configuration_file_accepts_findings(check, entry, code):
    Path(".wavetank.yaml").write_text(f"accept:\n  - {entry}\n")
    assert check(DANGLING)[0] == code  # without a workload, what remains is undecided


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("namespace: a\nacept: []", "line 2: unknown key 'acept'"),
        ("accept: drain-outage", "line 1: accept: expected a list"),
        ("accept:\n- {object: x}", "line 2: the key id is missing"),
        ("fail-on: never", "line 1: fail-on: choose from: error, warning, note"),
    ],
)
def test_a_bad_configuration_file_is_reported_with_its_line(check, text, message):
    Path(".wavetank.yaml").write_text(text)
    code, _, err = check(DANGLING)
    assert code == 2 and f".wavetank.yaml: {message}" in err


def with_accept_annotation(text, ids):
    return text.replace(
        "{name: shop}", f"{{name: shop, annotations: {{wavetank.dev/accept: '{ids}'}}}}", 1
    )


@pytest.mark.slow
def test_a_workloads_annotation_accepts_the_findings_of_its_service(check):
    _, out, err = check(
        with_accept_annotation(ONE_REPLICA, "drain-outage, drain-outtage"), "--format=json"
    )
    report = json.loads(out)
    assert [each["id"] for each in report["accepted"]] == ["drain-outage"]
    assert "drain-outage" not in [each["id"] for each in report["causes"]]
    assert "app.yaml:2: no finding has the id 'drain-outtage'" in err


@pytest.mark.slow
def test_accepting_one_object_does_not_accept_those_simulated_with_it(check):
    first = with_accept_annotation(job().replace("load", "shop"), "job-deadline-missing")
    (cause,) = json.loads(check(first + job().replace("load", "zoo"), "--format=json")[1])["causes"]
    assert (cause["id"], cause["about"]) == ("job-deadline-missing", "Job default/zoo")


@pytest.mark.slow
def test_sarif_has_what_github_requires(check):
    text = THREE + shop(container="resources: {requests: {cpu: 40}}")
    path = str(Path("my app.yaml").absolute())
    before, after = (
        json.loads(check(prefix + text, "--format", "sarif", path=path)[1])["runs"][0]
        for prefix in ("", "# moved\n")
    )
    (result,), (moved,), (rule,) = (
        before["results"],
        after["results"],
        before["tool"]["driver"]["rules"],
    )
    assert all(rule[key]["text"] for key in ("shortDescription", "fullDescription", "help"))
    where = result["locations"][0]["physicalLocation"]
    assert where["artifactLocation"]["uri"] == "my%20app.yaml"
    assert where["region"]["startLine"] > text.splitlines().index("kind: Deployment")
    assert result["partialFingerprints"] == moved["partialFingerprints"]
    assert result["locations"] != moved["locations"]


def test_any_finding_has_a_location_and_is_well_formed_xml():
    Path("app.yaml").write_text(DANGLING)
    odd = ManifestFinding("odd", ("a\x1b[2J\x00 \ud800 <é>",), "none", Severity.WARNING)
    checked = evolve(entry_point.check(["app.yaml"], budget="1"), causes=(odd,))
    assert json.loads(format_sarif(checked))["runs"][0]["results"][0]["locations"]
    suite = Xml.fromstring(format_junit(checked, Severity.WARNING).encode())
    assert suite.find("testcase/failure").get("message") == r"a\x1b[2J\x00 \ud800 <é>"


def test_the_time_limit_includes_reading(check, monkeypatch, clock):
    monkeypatch.setattr(
        "wavetank.checks.environments.read_repository", lambda *_, **__: clock.compute(6)
    )
    code, out, _ = check("", "--timeout", "5")
    assert code == 3 and "the manifests were not read within the limit" in out


def test_an_interrupt_keeps_the_findings_so_far(check, monkeypatch):
    def interrupt(*arguments, **options):
        raise KeyboardInterrupt

    monkeypatch.setattr(runner, "simulate_operations", interrupt)
    code, out, _ = check(PAUSED)
    assert code == 130 and "[deployment-paused]" in out
    assert out.splitlines()[-1].startswith("undecided")


@pytest.mark.slow
def test_a_job_with_many_completions_is_simulated_with_few():
    Path("app.yaml").write_text(job("completions: 1000, parallelism: 2,"))
    checked = entry_point.check(["app.yaml"], budget="1")
    (simulated,) = (obj for obj in checked.config.objects if obj.kind == "Job")
    assert 2 < simulated.spec.completions < 10
    assert not checked.problems and not checked.is_undecided


@pytest.mark.parametrize(
    ("cluster", "claim", "severity"),
    [
        (THREE, "", Severity.WRONG),
        ("", "storageClassName: gp3,", Severity.WRONG),
        (nodes(4), "", Severity.WARNING),
        (THREE, "storageClassName: local-path,", None),
    ],
    ids=["nodes", "disk", "one-node", "local"],
)
def test_a_rollout_deadlock_is_an_error_if_the_volume_must_move(cluster, claim, severity):
    text = shop(
        "replicas: 1",
        "volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]",
        "volumeMounts: [{name: a, mountPath: /a}]",
    )
    text += f"""
{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data}}, spec: {{{claim}
  accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}}}"""
    found = check_claims(read_manifests_text([("app.yaml", cluster + text)]))
    expected = [("rollout-blocked-by-volume", severity)] if severity else []
    assert [(each.type.id, each.weight) for each in found] == expected


@pytest.mark.parametrize(
    ("namespace", "severity"), [(", namespace: demo", Severity.WRONG), ("", Severity.WARNING)]
)
def test_an_account_in_another_namespace_is_an_error_if_both_are_known(namespace, severity):
    text = shop(pod="serviceAccountName: a").replace("{name: shop}", f"{{name: shop{namespace}}}")
    text += "\n{apiVersion: v1, kind: ServiceAccount, metadata: {name: a, namespace: system}}"
    (finding,) = check_dependencies(read_manifests_text([("app.yaml", text)]))
    assert finding.weight is severity and "it is in namespace system" in finding.story[0]
