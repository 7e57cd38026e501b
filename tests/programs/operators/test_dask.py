"""Dask's operator from PyPI, unmodified, with its own CRDs and its own sample cluster."""

from importlib import metadata
from math import inf
from pathlib import Path

import pytest

from tests.programs.operators.support import story_lines
from tests.support.real_programs import slow
from wavetank.checks.known_findings import KnownFindings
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
def test_a_deleted_child_does_not_hide_the_known_dask_operator_bugs(hunt):
    """Issues 976 and 968 of https://github.com/dask/dask-kubernetes."""
    result = hunt.go(Budget(steps=10_000), 0, findings=inf, known=KnownFindings("operator"))
    assert result.differs == ""
    by_id = {each.split("/", 3)[3]: found for found in result.counterexamples for each in found.ids}
    assert "delete-Deployment/missing-Deployment" in by_id
    no_workers = by_id["create/missing-DaskWorkerGroup/failed-request"]
    pending = by_id["create/DaskCluster.status.phase/crash"]
    faults = [
        [(each.what, each.where.rpartition("/")[2]) for each in found.plan.faults]
        for found in (no_workers, pending)
    ]
    assert faults == [[("unavailable", "daskworkergroups")], [("killed", "services")]]
    assert no_workers.trace.evidence[0] == (
        "DaskWorkerGroup default/simple-default is missing, but exists in a fault-free run"
    )
    assert any('status.phase = "Running"' in line for line in story_lines(no_workers.outcome))
    assert pending.trace.evidence == (
        "DaskCluster default/simple: status.phase is 'Pending' instead of 'Running'",
    )
