"""The report of a failure begins with a difference that its run has met."""

import pytest

from tests.stateful.cluster.test_sizes_and_guesses import workload, write
from tests.support.apart import run_pytest_in_fork

PINS_A_HASH = """
from collections import Counter

import pytest
from hypothesis.stateful import rule

from wavetank.stateful import KubeMachine

HASH = "pod-template-hash"


def pin(cluster):
    hashes = Counter(each.metadata.labels[HASH] for each in cluster.state.objects("Pod"))
    spec = {{"selector": {{HASH: hashes.most_common()[0][0]}}, "ports": [{{"port": 80}}]}}
    service = {{"apiVersion": "v1", "kind": "Service", "metadata": {{"name": "one"}}, "spec": spec}}
    cluster.kubectl.apply(service)
    cluster.run_for(5)
    slices = [e for e in cluster.state.objects("EndpointSlice") if e.metadata.name[:3] == "one"]
    assert len(slices[0].endpoints) == 1


def test_plain(tank_simulation):
    pin(tank_simulation({path!r}))


@pytest.mark.tank(manifests={path!r}, fix_seconds=0, margins=False)
def test_function(tank):
    pin(tank)


@pytest.mark.filterwarnings("ignore:short-generated-names")
def test_accepted(tank_simulation):
    pin(tank_simulation({path!r}))
"""

TITLE = "Difference from Kubernetes:"


@pytest.mark.costly
@pytest.mark.parametrize("full_reports", ["", "1"])
def test_a_report_begins_with_the_difference_and_keeps_its_trace(
    tmp_path, monkeypatch, wavetank, full_reports
):
    monkeypatch.setenv("WAVETANK_FULL_REPORTS", full_reports)
    path = str(write(tmp_path, *map(workload, "abc")))
    (tmp_path / "test_pins.py").write_text(PINS_A_HASH.format(path=path))
    result = run_pytest_in_fork(tmp_path)
    result.assert_outcomes(failed=3)
    for test in ("test_plain", "test_function"):
        first_lines = [f"{test} fails*", f"  {TITLE}", "    short-generated-names: Service *"]
        result.stdout.fnmatch_lines(first_lines, consecutive=True)
        (trace,) = tmp_path.glob(f"traces/*{test}*.json")
        assert "short-generated-names" in trace.read_text()
    result.stdout.fnmatch_lines(["test_accepted fails*", "  Failed check:"], consecutive=True)
    if full_reports:
        (trace,) = tmp_path.glob("traces/*test_function*.json")
        again = run_pytest_in_fork(tmp_path, str(trace))
        again.assert_outcomes(failed=1)
        assert TITLE in again.stdout.str()
