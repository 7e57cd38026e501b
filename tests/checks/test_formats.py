"""``wavetank check`` for other programs, and under chosen conditions."""

import json
from pathlib import Path
from xml.etree import ElementTree as Xml

import pytest

from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.small_inputs import as_text, budget, workload
from tests.report.test_run_report import embedded_report
from tests.support.paths import ROOT
from wavetank.cli import main

NO_DRAIN = str(ROOT / "examples" / "broken" / "no-drain")


def check(capsys, *options: str, path=NO_DRAIN) -> str:
    assert main(["check", str(path), "--steps", "20", "--no-save", "--jobs=1", *options]) == 1
    return capsys.readouterr().out


@pytest.mark.costly
def test_sarif_names_rule_file_and_line(capsys) -> None:
    (run,) = json.loads(check(capsys, "--format", "sarif"))["runs"]
    result, *notes = run["results"]
    assert [each["ruleId"] for each in notes] == ["node-loss-outage", "zone-loss-outage"]
    assert result["ruleId"] in [rule["id"] for rule in run["tool"]["driver"]["rules"]]
    assert result["level"] == "error"
    (location,) = result["locations"]
    where = location["physicalLocation"]
    file = Path(where["artifactLocation"]["uri"])
    line = file.read_text().splitlines()[where["region"]["startLine"] - 1]
    assert line.strip() == "minAvailable: 3"


@pytest.mark.slow
def test_junit_has_a_failed_case_for_each_error(capsys) -> None:
    suite = Xml.fromstring(check(capsys, "--format", "junit"))
    assert (suite.get("tests"), suite.get("failures")) == ("3", "1")
    case, *_ = suite.findall("testcase")
    assert case.get("name") == "pdb-blocks-drain"
    assert "allows 0 disruptions" in (case.findtext("failure") or "")


@pytest.mark.costly
def test_faults_option_selects_the_injected_faults(capsys, tmp_path) -> None:
    path = tmp_path / "app.yaml"
    path.write_text(as_text([workload(replicas=2), budget(minAvailable=2)]))
    flags = ("-v", "--no-questions", "--no-timelines", "--no-patch")
    out = check(
        capsys,
        "--faults",
        "crash node=2, cut node",
        "--max-user-operations",
        "1",
        *flags,
        path=path,
    )
    assert "faults per run: crash_node=2, cut_node=1\n" in out
    assert "faults per run: none" in check(capsys, "--faults", "none", *flags, path=path)


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        (("--faults", "crash nod"), "did you mean 'crash_node'"),
        (("--faults", "cut node=many"), "expected a count, as in cut node=2"),
        (("--max-user-operations", "-1"), "--max-user-operations -1: expected a number from 0"),
    ],
)
def test_invalid_conditions_are_rejected(capsys, options, complaint) -> None:
    assert main(["check", NO_DRAIN, *options]) == 2
    assert complaint in capsys.readouterr().err


@pytest.mark.costly
def test_the_html_report_shows_the_headline(capsys, tmp_path) -> None:
    check(
        capsys,
        "--html",
        str(tmp_path / "report.html"),
        "--no-questions",
        "--no-timelines",
        "--no-patch",
    )
    first, *_ = embedded_report(tmp_path / "report.html")["findings"]
    assert first["location"].endswith("harbour.yaml:49")
    assert first["title"] == "PodDisruptionBudget blocks every drain"
