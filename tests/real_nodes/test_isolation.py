"""The cluster starts only in namespaces of its own. No test here starts it."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from tests.support.paths import ROOT
from tools.real_nodes import inside, isolation

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="namespaces need Linux")

REPORT = """
import json, pathlib
from tools.real_nodes.isolation import isolation_gaps
routes = pathlib.Path("/proc/net/route").read_text().splitlines()[1:]
print(json.dumps({"gaps": list(isolation_gaps(())), "routes": routes}))
"""
LAUNCH = """
import sys
from tools.real_nodes.isolation import Refused, run_isolated
try:
    sys.exit(run_isolated(sys.argv[2:], {"PYTHONPATH": sys.argv[1], "PATH": "/usr/bin:/usr/sbin"}))
except (Refused, PermissionError) as error:
    sys.exit(str(error))
"""


@pytest.mark.parametrize("arguments", [["record"], ["node", "n1"], []])
def test_nothing_starts_outside_the_namespaces(arguments, monkeypatch):
    for name in ("Cluster", "run_node", "record"):
        monkeypatch.setattr(inside, name, lambda *_: pytest.fail("it has started"))
    with pytest.raises(isolation.Refused, match="the user namespace is not the cluster's"):
        inside.main(arguments)


def test_an_unprivileged_user_is_refused(monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(isolation.Refused, match="needs root"):
        isolation.run_isolated(["true"], {})


@pytest.fixture(scope="module")
def report_from():
    """Return a function that runs ``REPORT`` in the namespaces, after a shell command."""

    def launch(script):
        command = [sys.executable, "-c", LAUNCH, folder, "sh", "-ec", script, "sh", REPORT]
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True)

    def report(prefix):
        done = launch(f'{prefix} /usr/bin/python3 -B -c "$1"')
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(ROOT / "tools/real_nodes", Path(folder, "tools/real_nodes"))
        for path in (Path(folder), *Path(folder).rglob("*")):
            path.chmod(0o755)
        if (probe := launch("command -v ip; test -x /usr/bin/python3")).returncode:
            pytest.skip(f"needs root, namespaces, ip and the system's Python: {probe.stderr}")
        yield report


@pytest.mark.slow
def test_the_namespaces_have_no_route_and_cannot_write_to_the_kernel(report_from):
    assert report_from("exec") == {"gaps": [], "routes": []}


@pytest.mark.slow
def test_an_unexpected_interface_is_noticed(report_from):
    assert report_from("ip link set lo up; exec")["gaps"] == ["the interface lo may lead out"]


@pytest.mark.slow
def test_a_shared_pid_namespace_is_noticed(report_from):
    gaps = report_from("trap : EXIT;")["gaps"]
    assert gaps == ["this is not the first process of its PID namespace"]
