"""Dask's operator from PyPI, unmodified, with its own CRDs and its own sample cluster."""

from importlib import metadata
from pathlib import Path

import pytest

from tests.programs.operators.support import story_lines
from tests.real_programs import slow
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.search.hunts.budget import Budget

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
def test_first_two_findings_are_known_dask_operator_bugs(hunt):
    """Issues 976 and 968 of https://github.com/dask/dask-kubernetes."""
    result = hunt.go(Budget(steps=20_000), 0, findings=2)
    assert (result.differs, result.undecided) == ("", 0)
    no_workers, pending = result.counterexamples
    faults = [
        [(each.what, each.where.rpartition("/")[2]) for each in found.plan.faults]
        for found in result.counterexamples
    ]
    assert faults == [[("unavailable", "daskworkergroups")], [("killed", "services")]]
    assert no_workers.trace.evidence[0] == (
        "DaskWorkerGroup default/simple-default is missing, but exists in a fault-free run"
    )
    assert any('status.phase = "Running"' in line for line in story_lines(no_workers.outcome))
    assert pending.trace.evidence == (
        "DaskCluster default/simple: status.phase is 'Pending' instead of 'Running'",
    )
