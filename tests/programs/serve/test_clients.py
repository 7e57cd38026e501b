"""Real clients against the served cluster: each does what the manual lists it with."""

import pytest

from tests.programs.serve.clients import (
    OPERATIONS,
    Operation,
    kopf,
    kubectl,
    lightkube,
    operations_table,
    python,
)
from tests.support.paths import ROOT
from wavetank.programs.serve import Cluster

FILES = (kubectl, python, lightkube, kopf)
PAGE = ROOT / "docs" / "reference" / "serve.md"


@pytest.fixture(autouse=True)
def longer_quiet_period(monkeypatch: pytest.MonkeyPatch) -> None:
    """Time passes while a client waits, but not while the next kubectl starts."""
    monkeypatch.setattr("wavetank.programs.serve.server.CLIENT_QUIET_PERIOD_S", 0.2)


@pytest.mark.costly
@pytest.mark.parametrize("does", OPERATIONS.values(), ids=map(": ".join, OPERATIONS))
def test_client_operation_works_against_the_served_cluster(
    does: Operation, cluster: Cluster
) -> None:
    does(cluster)


def test_documented_client_table_matches_the_tests() -> None:
    assert operations_table() in PAGE.read_text(encoding="utf-8"), (
        "python -m tests.programs.serve.clients"
    )
