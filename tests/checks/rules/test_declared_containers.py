"""An annotation is about one container, and can declare all that a ``Behaviour`` can."""

import pytest

from tests.checks.small_inputs import (
    behaviour_annotations,
    container,
    findings,
    is_reproduced,
    severity,
    workload,
)

pytestmark = pytest.mark.slow

TCP, HTTP = ({"livenessProbe": {name: {"port": 80}}} for name in ("tcpSocket", "httpGet"))


@pytest.mark.parametrize(
    ("probe", "declared", "is_killed"),
    [
        (HTTP, {"main": "opens_after=90"}, True),
        (HTTP, {"worker": "opens_after=90"}, False),
        (HTTP, {"main": "serves_after=90"}, True),
        (TCP, {"main": "serves_after=90"}, False),
    ],
)
def test_a_probe_kills_only_a_container_that_is_slow_for_it(probe, declared, is_killed):
    containers = container(image="app:1", **probe), container("worker", image="app:1")
    manifest = workload(*containers, annotations=behaviour_annotations(**declared))
    assert bool(severity("containers-killed", manifest)) == is_killed


def test_a_longer_grace_period_is_not_the_fix_for_an_ignored_sigterm():
    manifest = workload(container(), annotations=behaviour_annotations(main="stops_in=None"))
    assert is_reproduced("grace-period-too-short", manifest)
    finding = findings(manifest)["grace-period-too-short"]
    assert finding.suggestion.startswith("make it exit at SIGTERM")
