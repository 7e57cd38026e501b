import os
import subprocess
from pathlib import Path

import pytest

from tests.support.real_programs import require_program
from wavetank.cli import operator_process


@pytest.fixture(autouse=True)
def keep_the_network(monkeypatch):
    """Without privileges, a hunt in this process would take the network from all later tests."""
    if os.geteuid():
        monkeypatch.setattr(operator_process, "prepare_isolation", lambda: False)


@pytest.fixture(scope="session")
def timed_operator(tmp_path_factory):
    """The path of the compiled ``timed_operator.go``."""
    binary = str(tmp_path_factory.mktemp("go") / "timed")
    source = Path(__file__).with_name("timed_operator.go")
    flags = ["-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w"]
    environment = os.environ | {"CGO_ENABLED": "0", "GOTOOLCHAIN": "local"}
    command = [require_program("go"), "build", *flags, "-o", binary, source]
    subprocess.run(command, env=environment, check=True)
    return binary
