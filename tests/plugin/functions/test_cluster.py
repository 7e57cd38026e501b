"""A test function has one cluster, can start a child process, and can be confirmed."""

import re
from pathlib import Path

import pytest

from tests.plugin.functions.projects import run_project
from tests.support.paths import ROOT
from tests.support.real_programs import require_control_plane
from wavetank.core.traces.trace_file import read_trace
from wavetank.programs.kubernetes.confirm import ConfirmationVerdict, confirm
from wavetank.programs.kubernetes.releases import KubernetesRelease

pytestmark = pytest.mark.costly


def test_a_function_without_a_library_has_the_same_cluster_and_can_start_a_child(tmp_path):
    source = """
        import subprocess

        @pytest.fixture
        def rendered():
            return subprocess.check_output(["echo", "1"], text=True).strip()

        def test_passed_child(tank, rendered):
            assert os.system("true") == 0
            assert tank.kubectl.create(config_map("hits", n=rendered))
            assert read(tank) == 1

        def test_passed_clock(tank):
            assert tank.state.clock >= 1_767_225_600
    """
    run_project(tmp_path, source).assert_named_outcomes()


def test_a_claim_is_confirmed_by_pytest_and_by_the_command(tmp_path, monkeypatch, wavetank):
    source = f"""
        @pytest.mark.tank(manifests={str(ROOT / "examples/shop/k8s")!r})
        def test_release(tank):
            tank.claim(lambda state: len(state.ready_pods("web")) > 0)
            tank.kubectl.set_image("web", "shop:v2")
    """
    binaries = str(require_control_plane())
    report = run_project(tmp_path, source, f"--tank-confirm={binaries}").reports["test_release"]
    assert re.search(r"^confirmed on Kubernetes .*\n.*\n.*not in a control run", report, re.M)

    monkeypatch.chdir(tmp_path)
    (trace,) = tmp_path.glob("traces/*.json")
    command = "confirm", str(trace), "--real", binaries, "--repeats", "1"
    done = wavetank(*command)
    assert (done.returncode, "with --with test_project.py" in done.stderr) == (2, True), done
    done = wavetank(*command, "--with", "test_project.py")
    assert (done.returncode, "confirmed on Kubernetes" in done.stdout) == (1, True), done


def test_an_injected_deletion_finds_the_pod_of_a_real_controller(tmp_path, monkeypatch, wavetank):
    source = f"""
        MANIFESTS = {str(ROOT / "examples/shop/k8s")!r}

        @pytest.mark.tank(manifests=MANIFESTS, user_operations=["delete_pod"])
        def test_heals(tank):
            tank.claim(lambda state: len(state.ready_pods("web")) >= 2, within=1)
    """
    options = "--real", str(require_control_plane()), "--components", "replicaset-controller"
    run_project(tmp_path, source)
    monkeypatch.chdir(tmp_path)
    (trace,) = tmp_path.glob("traces/*.json")
    done = wavetank("confirm", str(trace), "--with", "test_project.py", "--repeats", "1", *options)
    assert (done.returncode, "confirmed on Kubernetes" in done.stdout) == (1, True), done


def test_a_trace_with_the_request_of_a_library_is_not_judged(tmp_path):
    source = """
        from urllib.request import urlopen

        def test_list(tank):
            with urlopen(f"{tank.api_url}/api/v1/pods?limit=1") as response:
                assert response.status == 404
    """
    run_project(tmp_path, source)
    (trace,) = tmp_path.glob("traces/*.json")
    result = confirm(read_trace(trace), KubernetesRelease(Path(), "1.34.3", Path(), Path()))
    assert result.verdict is ConfirmationVerdict.CANNOT_BE_JUDGED
    assert "a request with a client library (GET /api/v1/pods)" in result.reason
