"""A clone has the installed layout."""

import pkgutil
from itertools import islice

import pytest

import wavetank
from tests.support.paths import ROOT


@pytest.mark.parametrize("name", ["model", "invariants"])
def test_the_package_links_to_the_top_level_folder(name):
    assert str((ROOT / "wavetank" / name).readlink()) == f"../{name}"


@pytest.mark.slow
def test_walking_the_package_ends_and_lists_only_its_modules():
    walk = pkgutil.walk_packages(wavetank.__path__, "wavetank.")
    names = [each.name for each in islice(walk, 10_000)]
    assert next(walk, None) is None
    assert len(names) == len(set(names))
    assert {"wavetank.model.raft.log", "wavetank.invariants.raft.elections"} <= set(names)
    top_level = {name.split(".")[1] for name in names}
    assert top_level.isdisjoint({"wavetank", "tests", "tools", "benchmarks", "setup", "conftest"})
