"""Enters the sandbox of ``conform kubelet``, which has no route out and ends with this command."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from wavetank.selftest.conformance.kubelet.real_node import (
    SANDBOX_REQUIREMENTS,
    is_sandbox_available,
    sandboxed,
)

DEFAULT_PROGRAMS = Path(__file__).parents[2] / "build/programs/bin"
REQUIRED = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl")


def main(arguments: list[str]) -> None:
    if not arguments:
        sys.exit("usage: python -m tools.real_cluster PATH [PYTEST_ARGUMENTS]")
    programs = Path(os.environ.get("WAVETANK_PROGRAMS") or DEFAULT_PROGRAMS).resolve()
    for name in REQUIRED:
        if not (programs / name).is_file():
            sys.exit(f"{programs} has no {name}; run `make programs`, or set WAVETANK_PROGRAMS")
    if not is_sandbox_available():
        sys.exit(f"a real cluster needs {SANDBOX_REQUIREMENTS}")
    os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # or gRPC pauses whenever kubectl starts
    os.environ.setdefault("GOGC", "400")  # the programs start with fewer garbage collections
    inside = (sys.executable, "-m", "tools.real_cluster.inside", str(programs))
    command = sandboxed(*inside, *arguments)
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
