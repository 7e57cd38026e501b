"""``wavetank conform``: compare the model with real components. Each suite has its own module."""

from __future__ import annotations

from importlib import import_module
from typing import Any

EPILOG = """\
examples:
  wavetank conform raft ~/src/raft           Run the test scripts of a checkout of etcd-io/raft
  wavetank conform apiserver requests.jsonl.gz
  wavetank conform etcd                      Compare the model with a running etcd
  wavetank conform fresh --bin k8s/bin       Measure the agreement on new random inputs

exit codes: 0 no difference, 1 a difference, 2 bad input, 3 undecided
"""

SUITE_MODULES = {
    "raft": "conform_raft",
    "apiserver": "conform_apiserver",
    "validation": "conform_validation",
    "controllers": "conform_controllers",
    "scheduler": "conform_scheduler",
    "cluster": "conform_cluster",
    "scenes": "conform_scenes",
    "kubelet": "conform_kubelet",
    "trace": "conform_trace",
    "etcd": "conform_etcd",
}
"""The module that adds each suite's subcommand."""


def register_command(commands: Any) -> None:
    """Add the command to the command line."""
    parser = commands.add_parser("conform", epilog=EPILOG)
    suites = parser.add_subparsers(dest="suite", metavar="SUITE", required=True)
    for name in dict.fromkeys((*SUITE_MODULES.values(), "conform_fresh")):
        module: Any = import_module(f"wavetank.cli.{name}")
        module.register_command(suites)
