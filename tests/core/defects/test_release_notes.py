"""Each bug that was sampled from release notes can be injected, and does harm."""

import csv
from importlib import import_module

import pytest

from benchmarks.release_notes.score import bugs_in, load_bug
from tests.support.paths import ROOT
from wavetank.core.defects.bank import put_back

SETS = ("benchmarks/release_notes", "benchmarks/release_notes/development")
BUGS = {folder: bugs_in(ROOT / folder / "bugs") for folder in SETS}


@pytest.mark.parametrize("folder", SETS)
def test_every_expressible_bug_of_the_sample_is_written(folder):
    rows = csv.DictReader((ROOT / folder / "sample.csv").read_text().splitlines())
    expressible = {f"U{row['pull']}" for row in rows if row["verdict"] == "expressible"}
    assert expressible == set(BUGS[folder])


@pytest.mark.costly
@pytest.mark.parametrize(("folder", "name"), [(each, name) for each in SETS for name in BUGS[each]])
def test_a_witness_shows_harm_only_with_its_bug(folder, name):
    witness = import_module(f"{folder.replace('/', '.')}.witnesses.{name.lower()}")
    assert witness.harm() is None
    with put_back(load_bug(BUGS[folder][name])):
        assert witness.harm()
