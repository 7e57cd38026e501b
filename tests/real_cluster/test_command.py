"""``python -m tools.real_cluster`` runs plain tests on real programs, and passes no other test."""

import os
import subprocess
import sys

import pytest

from tests.support.paths import ROOT
from tests.support.real_programs import require_control_plane
from wavetank.selftest.conformance.kubelet.real_node import (
    SANDBOX_REQUIREMENTS,
    is_sandbox_available,
)

pytestmark = pytest.mark.costly

UNSUPPORTED_TESTS = """
import pytest
from wavetank import encode_object
from wavetank.stateful import NetworkMachine

def test_without_the_fixture():
    pass

def test_without_a_cluster(tank_simulation):
    pass

def test_option(tank_simulation):
    tank_simulation(machine=NetworkMachine)

def test_calls(tank_simulation):
    cluster = tank_simulation()
    node = encode_object(cluster.state.objects("Node")[0])
    assert node["status"]["nodeInfo"]["containerRuntimeVersion"] == "played://1.0.0"
    earlier = cluster.state
    assert cluster.kubectl.scale("web", 1)
    assert not cluster.kubectl.scale("web", 1)
    for call in (
        lambda: earlier.objects("Deployment"),
        lambda: cluster.state.get("Pod", "web-0-1"),
        lambda: cluster.kubectl.patch("pod/web", {}, subresource="resize"),
        lambda: cluster.kubectl.upgrade_nodes(),
        lambda: cluster.inject("flip_bit"),
    ):
        with pytest.raises(pytest.skip.Exception):
            call()
    assert not cluster.state.failing_requests("web")
"""


def run_tool(*arguments, programs):
    return subprocess.run(
        [sys.executable, "-m", "tools.real_cluster", "-q", "--color=no", *arguments],
        cwd=ROOT,
        env=os.environ | {"WAVETANK_PROGRAMS": str(programs)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


@pytest.fixture
def programs():
    if not is_sandbox_available():
        pytest.skip(f"needs {SANDBOX_REQUIREMENTS}")
    return require_control_plane()


def test_two_conformance_tests_pass_unchanged(programs):
    """Both only wait for events, so a busy computer does not change their results."""
    done = run_tool("tests/conformance_list", "-k", "test_112 or test_123", programs=programs)
    assert done.returncode == 0, done.stdout
    assert "\n2 passed" in done.stdout, done.stdout


def test_unsupported_tests_are_skipped_with_their_reasons(programs, tmp_path):
    (tmp_path / "test_outside.py").write_text(UNSUPPORTED_TESTS)
    output = run_tool(tmp_path, programs=programs).stdout
    assert "\n4 skipped" in output, output
    for reason in ("a test without", "a test that starts no", "the option machine=", "traffic"):
        assert f"not supported on the real cluster: {reason}" in output


def test_a_missing_program_is_named(tmp_path):
    done = run_tool(tmp_path, programs=tmp_path)
    assert done.returncode == 1
    assert "has no kube-apiserver; run `make programs`" in done.stdout
