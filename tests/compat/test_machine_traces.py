"""Traces of machines with their own rules, saved by earlier releases, open and replay."""

import json

import pytest

from tests.compat.fixtures import FIFTH

pytestmark = pytest.mark.slow


def test_an_old_trace_replays_on_its_machine_with_its_own_configuration(wavetank, tmp_path):
    """A precise kubelet would change its course, and drop its saved margins and fixes."""
    folder = FIFTH.unpack(tmp_path / "saved", "example_database")
    trace = folder / "traces" / "kube-replaced-6e8dc885.json"
    done = wavetank("replay", str(trace), "--json", "--with", f"{folder}/stored_machines.py")
    assert json.loads(done.stdout)["explanation"] == json.loads(trace.read_text())["explanation"]
