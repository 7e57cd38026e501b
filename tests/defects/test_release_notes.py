"""Each bug of the release notes benchmark can be injected, and does harm."""

import csv
from importlib import import_module

import pytest

from benchmarks.release_notes.score import bugs_in, load_bug
from tests.paths import ROOT
from wavetank.defects.bank import put_back

FOLDER = ROOT / "benchmarks" / "release_notes"
BUGS = bugs_in(FOLDER / "bugs")


def test_every_expressible_bug_of_the_sample_is_written():
    rows = csv.DictReader((FOLDER / "sample.csv").read_text().splitlines())
    assert {f"U{row['pull']}" for row in rows if row["verdict"] == "expressible"} == set(BUGS)


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_witness_shows_harm_only_with_its_bug(name):
    witness = import_module(f"benchmarks.release_notes.witnesses.{name.lower()}")
    assert witness.harm() is None
    with put_back(load_bug(BUGS[name])):
        assert witness.harm()
