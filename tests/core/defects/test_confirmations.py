"""The catalogue says for each anomaly whether real binaries have confirmed it."""

import json

import pytest

from wavetank.cli import main
from wavetank.core.defects import confirmations
from wavetank.core.defects.bank import defect_named
from wavetank.core.defects.confirmations import describe_confirmation, read_confirmations
from wavetank.core.defects.defect import Anomaly


@pytest.fixture
def recorded(tmp_path, monkeypatch):
    def record(*rows):
        path = tmp_path / "confirmations.csv"
        path.write_text("\n".join(("id,verdict,release", *rows, "")))
        monkeypatch.setattr(confirmations, "CONFIRMATIONS_FILE", path)

    return record


def test_every_shipped_row_is_about_one_anomaly_and_release():
    rows = read_confirmations(confirmations.CONFIRMATIONS_FILE)
    assert all(isinstance(defect_named(each.id), Anomaly) for each in rows)
    assert len({(each.id, each.release) for each in rows}) == len(rows)


def test_the_release_of_a_raft_anomaly_is_etcds():
    assert describe_confirmation(defect_named("W5")) == "confirmed on etcd 3.5.1, 3.5.30"


def test_only_the_verdict_confirmed_reads_as_confirmed(recorded):
    recorded("B2,confirmed,1.32.2", "B2,confirmed,1.34.3", "B9,same outcome,1.34.3")
    assert [describe_confirmation(defect_named(name)) for name in ("B2", "B9", "B8", "B1")] == [
        "confirmed on release 1.32.2, 1.34.3",
        "not confirmed on real binaries (1.34.3: same outcome)",
        "not confirmed on real binaries",
        "",
    ]


@pytest.mark.parametrize("row", ["B2,yes,1.34.3", "B2,confirmed", "B2,confirmed,"])
def test_a_malformed_row_is_reported_with_its_line(recorded, row):
    recorded(row)
    with pytest.raises(ValueError, match=r"confirmations.csv:2: expected id,verdict,release"):
        describe_confirmation(defect_named("B2"))


def test_the_command_line_shows_the_verdict(recorded, capsys):
    recorded("B2,confirmed,1.34.3")
    main(["defects", "B2", "B8"])
    printed = " ".join(capsys.readouterr().out.split())
    assert "confirmed on release 1.34.3" in printed and "not confirmed on real binaries" in printed
    main(["defects", "B2", "--format", "json"])
    (entry,) = json.loads(capsys.readouterr().out)
    assert entry["confirmations"] == [{"verdict": "confirmed", "release": "1.34.3"}]
