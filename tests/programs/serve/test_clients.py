"""Real clients against the served cluster: each does what it is listed with in docs/serve.md."""

import pytest

from tests.paths import ROOT
from tests.programs.serve.clients import (
    OPERATIONS,
    Operation,
    kopf,
    kubectl,
    lightkube,
    python,
    table,
)
from wavetank.programs.serve import Cluster

FILES = (kubectl, python, lightkube, kopf)
PAGE = ROOT / "docs" / "serve.md"


@pytest.mark.slow
@pytest.mark.parametrize("does", OPERATIONS.values(), ids=map(": ".join, OPERATIONS))
def test_a_client_does_what_it_does_elsewhere(does: Operation, cluster: Cluster) -> None:
    does(cluster)


def test_the_table_in_the_documentation_is_what_is_tested() -> None:
    assert table() in PAGE.read_text(encoding="utf-8"), "python -m tests.programs.serve.clients"
