"""Fixtures for the tests of operators."""

import re
import sys
from copy import copy
from pathlib import Path

import pytest

from wavetank.programs.processes.isolation import isolation_unavailable_reason


@pytest.fixture(scope="module", autouse=True)
def isolation_where_possible():
    """The operators of these tests call only their own servers, so they can run without it."""
    with pytest.MonkeyPatch.context() as patch:
        if isolation_unavailable_reason():
            patch.setenv("WAVETANK_ISOLATION", "0")
        yield


@pytest.fixture
def no_nodes(monkeypatch):
    """``hunt --operator`` runs a Python operator without nodes, and so without their heartbeats."""
    from tests.programs.operators.support import small_cluster  # skips the test without the extra
    from wavetank.cli.operator import load_cluster

    monkeypatch.setattr(
        "wavetank.cli.operator.load_cluster", lambda *given: small_cluster(load_cluster(*given))
    )


@pytest.fixture(scope="module")
def fork_servers():
    """The module's shared fork servers, by working directory and imported libraries."""
    from wavetank.programs.operators import runner

    servers = {}
    yield servers
    runner._fork_server.cache_clear()
    for each in servers.values():
        each.close()


@pytest.fixture
def shared_fork_server(fork_servers, monkeypatch):
    """Operators with the same libraries share a fork server, which costs more than a small run.

    Each start is still a new process. It does not see environment variables that the test sets.
    """
    from wavetank.programs.operators.fork_server import ForkServer

    def server_for(program):
        if program.path is None:
            return ForkServer(program)
        imported = re.findall(r"(?m)^\s*(?:from|import) (\w+)", program.path.read_text())
        key = Path.cwd(), frozenset(imported) - sys.stdlib_module_names
        if key not in fork_servers or not fork_servers[key].close.alive:
            fork_servers[key] = ForkServer(program)
        server = copy(fork_servers[key])
        server.program = program
        return server

    monkeypatch.setattr("wavetank.programs.operators.runner.ForkServer", server_for)
