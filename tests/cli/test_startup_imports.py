"""What a command loads before it begins: its start is felt each time, so only what it needs."""

import os
import subprocess
import sys

import pytest

from tests.paths import ROOT

LISTED = """
import sys
from wavetank.cli import main
try:
    main(sys.argv[1:])
finally:
    print(*sys.modules, file=sys.stderr)
"""

MODEL = {"attrs", "wavetank.model", "wavetank.invariants"}
SELDOM = {
    "hypothesis",
    "pytest",
    "rich",
    "yaml",
    "z3",
    "wavetank.search.walks",
    "wavetank.manifests",
}
OF_FULL = {
    "wavetank.model.assembled.full",
    "wavetank.model.raft.node",
    "wavetank.model.etcd.cluster",
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "spared"),
    [
        ("--help", MODEL | SELDOM),
        ("linearizable --help", SELDOM | {"wavetank.model.api.pod"}),
        ("serve -- true", SELDOM | OF_FULL),
    ],
)
def test_command_imports_only_the_modules_it_needs(command: str, spared: set[str]) -> None:
    done = subprocess.run(
        [sys.executable, "-c", LISTED, *command.split()],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
    )
    loaded = set(done.stderr.splitlines()[-1].split())
    assert "wavetank.cli" in loaded
    assert not loaded & spared
