"""``wavetank check`` and ``feasible`` on the example port, and on what is broken on purpose."""

import json

import pytest

from tests.support.paths import ROOT
from wavetank.cli import main

pytestmark = pytest.mark.costly

EXAMPLES = ROOT / "examples"


def run(capsys, *arguments: str) -> tuple[int, str]:
    code = main(arguments)
    return code, capsys.readouterr().out


def test_port_example_is_feasible_and_has_no_errors(capsys, tmp_path) -> None:
    code, out = run(capsys, "feasible", str(EXAMPLES / "port"))
    assert code == 0
    assert "feasible: 3 pods" in out
    code, out = run(
        capsys,
        "check",
        str(EXAMPLES / "port"),
        "--steps",
        "500",
        "--no-patch",
        "--save",
        str(tmp_path),
    )
    assert code == 0, out
    assert out.splitlines()[-1].startswith("no errors in 1 workload, 1 note; ")
    assert "[node-loss-outage,zone-loss-outage]" in out


@pytest.mark.parametrize(
    ("name", "cause", "words"),
    [
        ("too-large", "not everything can be placed", "need 3 cpu each"),
        ("no-drain", "a budget blocks every drain", "allows 0 disruptions"),
        ("anti-affinity", "a rollout never completes", "needs a surge pod, which cannot be"),
    ],
)
def test_broken_manifest_is_reported_with_its_cause(capsys, tmp_path, name, cause, words) -> None:
    arguments = (
        "check",
        str(EXAMPLES / "broken" / name),
        "--steps",
        "300",
        "--format=json",
        "--no-save",
    )
    code, out = run(capsys, *arguments, "--no-questions", "--no-timelines")
    assert code == 1
    causes = {each["name"]: each for each in json.loads(out)["causes"]}
    assert words in " ".join(causes[cause]["story"])
    assert causes[cause]["suggestion"]


def test_without_nodes_feasible_rejects_and_check_generates_nodes(capsys) -> None:
    alone = str(EXAMPLES / "port" / "harbour.yaml")
    assert main(["feasible", alone]) == 2
    assert "no Node objects in the input" in capsys.readouterr().err
    brief = "--no-save", "--no-patch", "--no-questions", "--no-timelines"
    code, out = run(capsys, "check", alone, "--steps", "300", *brief)
    assert code == 0
    assert "3 generated nodes" in out
