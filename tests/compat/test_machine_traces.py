"""Traces of machines with their own rules, saved by earlier releases, open and replay."""

import json

import pytest

from tests.compat.fixtures import FOURTH, THIRD, label


@pytest.mark.slow
@pytest.mark.parametrize("release, last", [(THIRD, 2), (FOURTH, 1)], ids=label)
def test_traces_of_machines_reproduce_their_violations(release, last, wavetank):
    folder = release / "machine_traces"
    traces = sorted(map(str, folder.glob("*.json")))
    done = wavetank("replay", *traces, "--json", "--with", f"{folder}/saved_machines.py")
    results = map(json.loads, done.stdout.splitlines())
    assert [(each["outcome"], each["step"]) for each in results] == [("same", 3), ("same", last)]
