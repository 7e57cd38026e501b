"""``wavetank conform``: compare the model with real components. Each suite has its own module."""

from __future__ import annotations

import argparse
from importlib import import_module
from typing import Any

EPILOG = """\
examples:
  wavetank conform raft ~/src/raft             etcd's own scripts, from a checkout of etcd-io/raft
  wavetank conform apiserver requests.jsonl.gz recorded requests to a kube-apiserver
  wavetank conform controllers controllers/    recorded decisions of Kubernetes' controllers
  wavetank conform scheduler decisions.jsonl   recorded decisions of Kubernetes' scheduler
  wavetank conform cluster stories.jsonl.gz    what a real control plane made of random stories
  wavetank conform scenes scenes.jsonl.gz      what one real program did, write for write
  wavetank conform kubelet kubelet.jsonl.gz    what a real kubelet made of stories of one node
  wavetank conform trace node.ndjson           a state trace that etcd's library has written
  wavetank conform etcd                        random requests, to a real etcd and to the model

exit codes: 0 equal, 1 differences, 2 bad input, 3 undecided
"""

SUITES = {
    "raft": "conform_raft",
    "apiserver": "conform_apiserver",
    "controllers": "conform_controllers",
    "scheduler": "conform_scheduler",
    "cluster": "conform_cluster",
    "scenes": "conform_scenes",
    "kubelet": "conform_kubelet",
    "trace": "conform_trace",
    "etcd": "conform_etcd",
}
"""The module that adds each suite's subcommand."""


def add_to(commands: Any) -> None:
    """Add the command to the command line."""
    parser = commands.add_parser(
        "conform",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    suites = parser.add_subparsers(dest="suite", metavar="SUITE", required=True)
    for name in dict.fromkeys(SUITES.values()):
        module: Any = import_module(f"wavetank.cli.{name}")
        module.add_to(suites)
