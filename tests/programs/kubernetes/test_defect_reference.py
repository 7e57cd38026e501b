"""The page of real defects has one row for each reproduction, and uses the catalogue's names."""

import re

from benchmarks.real_defects.__main__ import CASES
from tests.paths import ROOT
from wavetank.core.defects.bank import defect_named

PAGE = ROOT / "docs/reference/real-defects.md"
ROWS = re.findall(r"^\| `([a-z-]+)`(?: \((\w+)\))? \|", PAGE.read_text(encoding="utf-8"), re.M)


def test_each_defect_has_a_reproduction():
    assert sorted(name for name, _ in ROWS) == sorted(CASES)


def test_an_id_is_that_of_the_anomaly_with_the_same_name():
    catalogued = {bug: name for name, bug in ROWS if bug}
    assert {bug: defect_named(bug).name for bug in catalogued} == catalogued
