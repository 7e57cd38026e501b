"""The first process of the sandbox. It runs pytest, and all programs end with it."""

from __future__ import annotations

import os
import signal
import sys
from pathlib import Path

import pytest

from tools.real_cluster.cluster import START_SECONDS
from tools.real_cluster.plugin import RealClusterPlugin
from wavetank.programs.etcd import server as etcd

PYTEST_OPTIONS = (
    "-pno:xdist",  # its workers would lack the plugin, and so use the model
    "-pno:cacheprovider",
    "--timeout=0",  # the suite's time limits assume simulated time
    "-Wignore::pytest.PytestAssertRewriteWarning",  # the plugin has imported wavetank
    "-rfEs",
)


def main(programs: str, *arguments: str) -> int:
    has_host_settings = Path("/proc/sys/net").exists()
    if os.getpid() != 1 or has_host_settings:
        sys.exit("a kubelet must run only in the sandbox; use `python -m tools.real_cluster`")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # process 1 has no default action
    etcd.START_TIMEOUT = START_SECONDS
    return pytest.main([*PYTEST_OPTIONS, *arguments], [RealClusterPlugin(Path(programs))])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
