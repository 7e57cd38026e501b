"""The three main uses work in a copy of wavetank without its add-ons."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT
from wavetank.core.support.add_ons import ADD_ONS, add_on_of

pytestmark = pytest.mark.slow

MANIFESTS = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "shop:v1", resources: {requests: {cpu: "1"}}}]
---
apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}}
"""

TEST = """\
from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine


class Web(KubeMachine):
    manifests = "web.yaml"
    start_converged = True
    faults = {"crash_node": 1}

    @invariant()
    def a_pod_serves(self):
        assert self.state.serving_pods("web")


TestWeb = Web.TestCase
"""

CHECKS = """\
import z3

from wavetank import Question, always, place


@always("kube")
def pods_fit_without_any_one_node(cluster):
    spare = z3.Int("spare")
    solver = z3.Solver()
    solver.add(spare >= 1, spare + 1 == len(list(cluster.objects("Node"))))
    assert solver.check() == z3.sat or place(cluster, Question(lose=1)), "no node is spare"
"""

# The finder of an editable installation would supply the missing modules from the clone.
START = """\
import runpy, sys
sys.meta_path[:] = [each for each in sys.meta_path if "editable" not in repr(each).lower()]
runpy.run_module(sys.argv.pop(1), run_name="__main__", alter_sys=True)
"""

COMMANDS_OF_ADD_ONS = """\
from wavetank.cli import main
for command in (
    "check web.yaml",
    "hunt web.yaml --real bin",
    "hunt --model kube",
    "hunt --defect R3",
    "prove raft",
):
    assert main(command.split()) == 2
"""


def copy_core(target):
    """Lay the core out as it is installed. Times are kept, so that its bytecode stays valid."""

    def add_on_files(folder, names):
        package = ".".join(Path(folder).relative_to(ROOT).parts)
        modules = {name: name.removesuffix(".py") for name in names}
        return [
            name
            for name, module in modules.items()
            if not module.startswith("__") and add_on_of(f"{package}.{module}")
        ]

    shutil.copytree(ROOT / "wavetank", target / "wavetank", ignore=add_on_files)  # follows links


@pytest.fixture
def run_with_core(tmp_path):
    copy_core(tmp_path / "site")
    files = {"web.yaml": MANIFESTS, "test_web.py": TEST, "checks.py": CHECKS}
    for name, text in (files | {"commands.py": COMMANDS_OF_ADD_ONS}).items():
        (tmp_path / name).write_text(text)
    settings = {"PYTHONPATH": str(tmp_path / "site"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(command):
        return subprocess.run(
            [sys.executable, "-c", START, *command.split()],
            cwd=tmp_path,
            env={**os.environ, **settings},
            capture_output=True,
            text=True,
        )

    return run


def test_the_main_uses_need_no_add_on(run_with_core, tmp_path):
    tested = run_with_core("pytest -p wavetank.plugin.plugin --tank-fix-seconds 0 test_web.py")
    assert tested.returncode == 1, tested.stdout + tested.stderr
    assert "a_pod_serves is violated in 1 step" in tested.stdout
    assert "no pod of Deployment web" in tested.stdout
    assert "only the guarantees are checked" in tested.stdout

    (trace,) = (each.relative_to(tmp_path) for each in tmp_path.glob("traces/*.json"))
    replayed = run_with_core(f"wavetank replay {trace} --with test_web.py")
    assert (replayed.returncode, replayed.stderr) == (1, "")
    assert "still violated" in replayed.stdout
    assert run_with_core(f"wavetank show {trace} --output page.html").returncode == 0

    hunted = run_with_core("wavetank hunt web.yaml --with checks.py --start-converged --steps 200")
    assert hunted.returncode == 1, hunted.stderr
    assert "Counterexample for pods_fit_without_any_one_node" in hunted.stdout
    assert "no node is spare" in hunted.stdout
    assert hunted.stderr.count("only the guarantees are checked") == 1

    refused = run_with_core("commands")
    assert refused.returncode == 0, refused.stderr
    error = r"^wavetank: (?!warning).* is in the add-on '(.*)', which this copy of wavetank lacks"
    missing = re.findall(error, refused.stderr, re.MULTILINE)
    assert missing == ["check", "real programs", "generated scenarios", "laboratory", "laboratory"]
    assert set(missing) == {each.name for each in ADD_ONS}
