"""``check`` on unusual schedules, and on an upgrade of a Secret."""

import json

import pytest

from wavetank.cli import main
from wavetank.invariants.kube.oracle.cron import is_scheduled_at, parse_every_interval
from wavetank.model.controllers.cron_job.schedule import parse_schedule
from wavetank.model.controllers.cron_job.time_zones import SECONDS_PER_DAY


@pytest.mark.parametrize("text", ["@every .5h", "@every 500µs", "@every -1h", "@every 30s1.5m"])
def test_the_oracle_knows_every_form_of_interval(text):
    assert parse_every_interval(text) == parse_schedule(text).every


def test_the_oracle_knows_unusual_fields():
    thursday = 0  # 1 January 1970
    assert is_scheduled_at("0,30, * * * *", None, thursday + 1800)
    assert is_scheduled_at("+0 * *-2 * 4,", None, thursday)
    assert is_scheduled_at("+0 * *-2 * 4,", None, thursday + SECONDS_PER_DAY) is False
    assert is_scheduled_at("0 0 2, * 4", None, thursday + SECONDS_PER_DAY)


def test_an_upgrade_shows_no_value_or_annotation_of_a_secret(tmp_path, capsys, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("old", "new"):
        secret = {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "db", "annotations": {"copy": f"hunter-{name}"}},
            "immutable": True,
            "stringData": {"password": f"hunter-{name}"},
        }
        (tmp_path / f"{name}.json").write_text(json.dumps(secret))
    assert main(["check", "new.json", "--from", "old.json", "--steps", "1", "--verbose"]) == 1
    (trace,) = (tmp_path / "traces").iterdir()
    assert "hunter" not in trace.read_text() + capsys.readouterr().out
