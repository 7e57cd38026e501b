"""What a command loads before it begins: its start is felt each time, so only what it needs."""

import os
import subprocess
import sys

import pytest

from tests.paths import ROOT
from wavetank.cli.compiled import OURS, Compiled

LISTED = """
import sys
from wavetank.cli import main
try:
    main(sys.argv[1:])
finally:
    print(*sys.modules, file=sys.stderr)
"""

MODEL = {"attrs", "wavetank.model", "wavetank.invariants"}
SELDOM = {"hypothesis", "pytest", "rich", "yaml", "z3", "wavetank.drivers", "wavetank.manifests"}
OF_FULL = {"wavetank.model.worlds.full", "wavetank.model.raft.node", "wavetank.model.etcd.cluster"}


@pytest.mark.parametrize(
    ("command", "spared"),
    [("--help", MODEL | SELDOM), ("serve -- true", SELDOM | OF_FULL)],
)
def test_a_command_loads_nothing_that_it_can_do_without(command: str, spared: set[str]) -> None:
    done = subprocess.run(
        [sys.executable, "-c", LISTED, *command.split()],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
    )
    loaded = set(done.stderr.splitlines()[-1].split())
    assert "wavetank.cli" in loaded
    assert not loaded & spared


def test_what_attrs_writes_for_a_class_of_ours_is_compiled_once_for_all_processes() -> None:
    text = "def __hash__(self):\n    return hash((\n        {},\n        self.a,\n    ))"
    first, ours = Compiled({}), f"{OURS}model.A>"
    code = first.compile(text.format(-421234567), ours, "exec")
    second = Compiled(first.used)
    assert second.compile(text.format(987654321), ours, "exec") is code
    assert second.compile(text.format(987654321), "<attrs generated methods a.A>", "exec") != code
