"""What the core needs: the addresses, and the servers behind them while a procedure runs."""

from __future__ import annotations

import sys
from functools import partial
from importlib.util import find_spec
from typing import Any

from wavetank.core.modules.extras import require_extra
from wavetank.programs.libraries.addresses import (
    as_default_cluster,
    kubeconfig_file,
    refuse_real_connections,
    server_port,
    server_url,
    without_proxies,
)
from wavetank.programs.libraries.grpc_patches import patch_grpc
from wavetank.stateful.execution.concurrency.runtime import Runtime
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.user_clock import patches_of_test


def address_named(name: str, execution: Execution[Any]) -> str:
    """Return the value of ``api_url``, ``kubeconfig`` or ``etcd_url``."""
    if (patches := patches_of_test()) is not None:
        if name == "etcd_url" and ("grpc" in sys.modules or find_spec("grpc") is not None):
            patch_grpc(patches)  # a channel may be created before the procedure
        if execution.rule_run is None or execution.rule_run.runtime is None:
            refuse_real_connections(patches)
    return kubeconfig_file() if name == "kubeconfig" else server_url()


def start_servers(execution: Execution[Any], runtime: Runtime) -> None:
    """Serve the test's address, if it has one, until its procedure ends."""
    if "grpc" in sys.modules:
        patch_grpc(runtime.patches)
    if not execution.setup.has_address:
        return
    require_extra("a test that reads api_url, kubeconfig or etcd_url", "libraries")
    runtime.patches.enter_context(without_proxies())
    # Both need the extra, and Raft is slow to import.
    if execution.time.raft_schedule is None:
        from wavetank.programs.libraries.kube_server import KubeServer

        runtime.patches.enter_context(as_default_cluster())
        runtime.listen(server_port(), KubeServer(execution).serve)
    else:
        from wavetank.programs.libraries.etcd_gateway import serve_gateway

        runtime.listen(server_port(), partial(serve_gateway, execution))
