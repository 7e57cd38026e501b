"""Dask's operator from PyPI, unmodified, with its own CRDs and its own sample cluster."""

from importlib import metadata
from pathlib import Path

import pytest

from tests.operators.support import story_of
from tests.support.real_programs import slow
from wavetank.hunts.budget import Budget
from wavetank.operators.hunt import OperatorHunt
from wavetank.operators.program import OperatorProgram
from wavetank.serve.cluster import load_cluster_config

VERSION = "2026.3.0"


@pytest.fixture
def hunt():
    try:
        package = metadata.distribution("dask-kubernetes")
    except metadata.PackageNotFoundError:
        package = None
    if package is None or package.version != VERSION:
        pytest.skip(f"pip install dask-kubernetes=={VERSION}")
    folder = Path(package.locate_file("dask_kubernetes/operator"))
    manifests = (
        folder / "deployment/helm/dask-kubernetes-operator/crds",
        folder / "controller/tests/resources/simplecluster.yaml",
    )
    program = OperatorProgram("dask_kubernetes.operator.controller")
    return OperatorHunt(program, load_cluster_config([str(each) for each in manifests]))


@slow
def test_the_first_finding_is_a_running_cluster_without_workers(hunt):
    """https://github.com/dask/dask-kubernetes/issues/976"""
    result = hunt.go(Budget(steps=20_000), 0)
    assert (result.differs, result.undecided) == ("", 0)
    assert [(each.what, each.where.rpartition("/")[2]) for each in result.found.plan.oddities] == [
        ("unavailable", "daskworkergroups")
    ]
    assert result.found.trace.evidence[0] == (
        "DaskWorkerGroup default/simple-default is missing, but exists in a fault-free run"
    )
    assert any('status.phase = "Running"' in line for line in story_of(result.found.outcome))
