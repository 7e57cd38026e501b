"""``wavetank serve``: serves a simulated cluster over HTTP for kubectl and operators."""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from wavetank.cli.options import add_extension_option, add_save_options, trace_folder_of, warn
from wavetank.cli.terminal import print_line
from wavetank.extensions import load_extensions
from wavetank.invariants.plurals import format_count
from wavetank.support.errors import BadInput

EPILOG = """\
examples:
  wavetank serve                                   three nodes with nothing on them, until Ctrl-C
  wavetank serve k8s/ -- kubectl get pods          your manifests, one command, and the verdict
  wavetank serve --time 1 -- python my_operator.py in real time

time: quiet (as fast as clients are quiet), manual (nothing moves), or how many modelled seconds
pass in a real one

exit codes: that of the command if it is not 0; else 0 held, 1 an invariant was broken, 2 bad input,
3 with --again: a client has behaved otherwise
"""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "serve",
        usage="wavetank serve [options] [PATH ...] [-- COMMAND ...]",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("paths", nargs="*", metavar="PATH", help="manifests that it begins with")
    parser.add_argument(
        "--time", default="quiet", metavar="T", help="quiet, manual or a rate (default quiet)"
    )
    parser.add_argument(
        "--world",
        choices=("kube", "full"),
        default="kube",
        help="kube: etcd as one store (default); full: replicated by Raft, several times slower",
    )
    parser.add_argument(
        "--port", type=int, default=0, metavar="N", help="on 127.0.0.1 (default: a free one)"
    )
    parser.add_argument(
        "--faults",
        type=int,
        metavar="SEED",
        help="have things go wrong, drawn from a seed",
    )
    parser.add_argument(
        "--fault",
        action="append",
        default=[],
        metavar="F",
        help="have this go wrong: NAME, NAME@2 for the second time, NAME:'PUT */web' for such "
        "requests; can be repeated",
    )
    parser.add_argument(
        "--without", action="append", default=[], metavar="NAME", help="a fault that is never drawn"
    )
    parser.add_argument(
        "--again",
        type=Path,
        metavar="FILE",
        help="have the same go wrong as in a recorded session, and compare the requests",
    )
    parser.add_argument(
        "--record", type=Path, metavar="FILE", help="keep the whole session as a trace"
    )
    add_extension_option(parser)
    add_save_options(parser)
    parser.set_defaults(run=run, after_dashes=[])


def run(options: argparse.Namespace) -> int:
    """Serve until the client command exits or the process is interrupted."""
    try:
        from wavetank.serve.cluster import serving
        from wavetank.serve.faults import FaultOptions, parse_fault, validate_fault_names
        from wavetank.serve.recorded_session import divergences_by_client, read_session
    except ModuleNotFoundError as error:
        if error.name != "h11":
            raise
        raise BadInput(
            "wavetank serve needs h11, which is not installed: pip install 'wavetank[serve]'"
        ) from None
    if not 0 <= options.port < 65536:
        raise BadInput(f"--port {options.port}: expected a port, 0 to 65535")
    load_extensions(options.extensions)
    folder = trace_folder_of(options)

    def tell(broken: Any) -> None:
        warn(broken.words)
        if broken.path is not None:
            warn(f"saved: {broken.path}")

    faults = tuple(map(parse_fault, options.fault))
    session = None if options.again is None else read_session(options.again)
    if session is not None:
        if options.paths or options.faults is not None or faults:
            raise BadInput("--again has the cluster and the faults of the session, and no others")
        faults = session.oddities
    with serving(
        *options.paths,
        config=None if session is None else session.config,
        world=session.world if session is not None else options.world,
        time=options.time,
        faults=FaultOptions(options.faults, faults, validate_fault_names(options.without)),
        port=options.port,
        save=folder,
        on_broken=tell,
    ) as cluster:
        code = 0
        if options.after_dashes:
            code = _run_client_command(options.after_dashes, {**os.environ, **cluster.environment})
        else:
            print_line(f"serving {cluster.url}; in another shell:")
            print_line(f"  export KUBECONFIG={cluster.kubeconfig}")
            print_line("  kubectl get nodes")
            sys.stdout.flush()
            _wait_for_signal()
        if options.record is not None:
            cluster.record(options.record)
        cluster.rest()
        broken = cluster.broken
        steps = cluster.steps
        differences = (
            ()
            if session is None
            else tuple(divergences_by_client(session.requests, cluster.requests))
        )
    for each in differences:
        warn(each)
    held = f"{format_count(len(broken), 'invariant')} broken" if broken else "all invariants held"
    warn(f"{held} in {format_count(steps, 'step')}")
    return code or (1 if broken else 3 if differences else 0)


def _run_client_command(command: list[str], environment: dict[str, str]) -> int:
    """Run the command and return its exit code, or 128 plus the signal number as a shell does."""
    try:
        code = subprocess.run(command, env=environment, check=False).returncode
    except OSError as error:
        raise BadInput(f"{command[0]}: cannot be run: {error.strerror}") from None
    return code if code >= 0 else 128 - code


def _wait_for_signal() -> None:
    """Block until SIGINT or SIGTERM."""
    for each in (signal.SIGINT, signal.SIGTERM):
        signal.signal(each, signal.default_int_handler)
    try:
        signal.pause()
    except KeyboardInterrupt:
        print()
