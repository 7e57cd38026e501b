"""Reports hide a Secret's value however they format it, and keep what programs read."""

import json
import re
from pathlib import Path

import pytest

from tests.checks.test_unused_secrets import WEB, secret
from wavetank.checks.formats import _sarif_message
from wavetank.checks.markdown import _escape_markdown
from wavetank.checks.notes import _wrap
from wavetank.cli import main
from wavetank.cli.terminal import wrap_line
from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.manifests.read import read_manifests_text
from wavetank.stateful.traces.machine_traces import _escape_and_truncate

FLAGS = ["--steps=1", "--no-timelines", "--no-patch", "--jobs=1"]


def with_variables(values):
    variables = [{"name": f"DB_HOST_{n}", "value": each} for n, each in enumerate(values)]
    return f"{WEB}        env: {json.dumps(variables)}\n"


@pytest.mark.parametrize(
    "format_text",
    [
        lambda text: _sarif_message(text)["text"],
        _escape_markdown,
        lambda text: "\0".join(_wrap(text, "", 20)),
        lambda text: wrap_line(text, 20),
        _escape_and_truncate,
        repr,
        lambda text: f"{text[:26]} ...",
        lambda text: f"{text[:26]}…",
        lambda text: f"it is ...{text[-20:]}",
    ],
)
def test_formatting_reveals_no_value(format_text):
    value = "MARKER {one}_two\t'three' \\ \"four\""
    read_manifests_text([("a", with_variables([value]) + secret([value]))])
    shown = hide_in_message(format_text(f"it is {value}"))
    assert re.findall(r"\w+", shown) == ["it", "is", "redacted"]


@pytest.mark.slow
def test_a_secret_changes_no_id_acceptance_or_cell(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    words = ["survives", "rollout", "outage", "warning", "drops-requests", "called-service"]
    values = [*words, "default/web", "orders.default.svc:5432"]

    def read_by_programs(text):
        Path("app.yaml").write_text(text)
        main(["check", "app.yaml", *FLAGS, "--format=json", "--save=out", "--save-all"])
        data = json.loads(capsys.readouterr().out)
        assert all(Path(each).exists() for each in data["saved"])
        keys = ("id", "name", "stable_id", "trigger", "about", "severity", "weight")
        return data["answers"], [[each[key] for key in keys] for each in data["causes"]]

    plain = read_by_programs(with_variables(values))
    assert all(each in str(plain) for each in ("rollout-drops-requests", "#orders"))
    assert read_by_programs(with_variables(values) + secret(values)) == plain
