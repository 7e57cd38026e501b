"""kopf, a framework for operators: the one in ``examples/operator``, run as its page says."""

import json
import os
import subprocess
import sys
import time
from functools import cache
from typing import Any

import pytest

from tests.programs.serve.clients import client_operation
from tests.programs.serve.clients.kubectl import kubectl
from tests.support.clock import HANG_SECONDS
from tests.support.paths import ROOT
from wavetank.programs.serve import Cluster

OPERATOR = ROOT / "examples" / "operator"


@cache
def reconciled_website(cluster: Cluster) -> dict[str, Any]:
    """A Website after the operator has seen it created and scaled."""
    pytest.importorskip("kopf", reason="pip install kopf")
    pytest.importorskip("kubernetes", reason="pip install kubernetes")
    kubectl(cluster, f"apply -f {OPERATOR / 'definition.yaml'}")
    manifest = (OPERATOR / "website.yaml").read_text().replace("home", "site")
    kubectl(cluster, "apply -f -", given=manifest)
    operator = subprocess.Popen(
        [sys.executable, "-m", "kopf", "run", "--standalone", "-A", str(OPERATOR / "websites.py")],
        env={**os.environ, **cluster.environment},
        stderr=subprocess.PIPE,
        text=True,
    )
    try:
        poll_until(cluster, "get deployment site -o jsonpath={.status.readyReplicas}", "2")
        kubectl(cluster, """patch website site --type=merge -p {"spec":{"replicas":3}}""")
        poll_until(cluster, "get deployment site -o jsonpath={.status.readyReplicas}", "3")
    finally:
        operator.terminate()
        said = operator.communicate(timeout=HANG_SECONDS)[1]
    assert "Traceback" not in said, said
    found: dict[str, Any] = json.loads(kubectl(cluster, "get website site -o json"))
    return found


def poll_until(cluster: Cluster, command: str, said: str) -> None:
    """Ask again until that is the answer."""
    ends = time.monotonic() + HANG_SECONDS
    while kubectl(cluster, f"{command} --ignore-not-found") != said:
        assert time.monotonic() < ends, f"{command}: not {said!r} within {HANG_SECONDS} s"
        time.sleep(0.2)


@client_operation("kopf", "get -w, watch")
def watch(cluster: Cluster) -> None:
    assert reconciled_website(cluster)["spec"]["replicas"] == 3


@client_operation("kopf", "patch")
def patch(cluster: Cluster) -> None:
    notes = reconciled_website(cluster)["metadata"]["annotations"]
    assert "kopf.zalando.org/last-handled-configuration" in notes


@client_operation("kopf", "status")
def status(cluster: Cluster) -> None:
    assert reconciled_website(cluster)["status"]["create"] == {"deployment": "site"}
