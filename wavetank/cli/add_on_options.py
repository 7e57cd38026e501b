"""The options of ``hunt`` and ``replay`` that select an add-on, or that only an add-on reads."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from wavetank.cli.options import parse_timeout_seconds, positive_int, reject_dependent_options
from wavetank.core.errors import BadInput

ACCEPTANCE_OPTIONS = ("config", "accept", "write_accepted")


DEFAULT_PROCESS_BUDGET = "2m"


def add_acceptance_options(group: Any, metavar: str = "ID") -> None:
    """Add ``--config``, ``--accept`` and ``--write-accepted``."""
    group.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="Read settings and accepted findings from FILE (default: the nearest .wavetank.yaml)",
    )
    group.add_argument(
        "--accept",
        action="append",
        default=[],
        metavar=metavar,
        help="Do not fail on the findings with this id (repeatable)",
    )
    group.add_argument(
        "--write-accepted",
        action="store_true",
        help="Accept this run's new findings, and add them to that file",
    )


def add_real_hunt_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of a hunt of real binaries."""
    add = parser.add_argument_group("real Kubernetes").add_argument
    add(
        "--real",
        action="append",
        metavar="DIR",
        help="Hunt bugs in the kube-controller-manager and kube-scheduler in this folder; given "
        "twice, also report where the two releases end differently (default limit: the seed "
        "corpus, and a new scenario for every four in it)",
    )
    add(
        "--components",
        metavar="NAME,...",
        help="With --real, test only these components, such as job-controller or scheduler",
    )


def add_operator_manifest_options(parser: argparse.ArgumentParser) -> None:
    """Add the options about the operator's Deployment and role."""
    parser.add_argument(
        "--deployment",
        metavar="NAME[/CONTAINER]",
        help="With --operator, take its settings and service account from this workload, or from "
        "none (default: the one whose role names the custom resources)",
    )
    parser.add_argument(
        "--strict-rbac",
        action="store_true",
        help="With --operator, fail for every missing RBAC rule, even if the operator carries on "
        "or only OwnerReferencesPermissionEnforcement asks for it",
    )
    parser.add_argument(
        "--values",
        action="append",
        default=[],
        metavar="[CHART=]FILE",
        help="With --operator, values for its chart (repeatable; default: placeholders for those "
        "that the chart requires)",
    )
    parser.set_defaults(watches_own_namespace=False, sample_secrets={})


def _parse_port(text: str) -> int:
    if not (text.isdecimal() and 0 < int(text) < 65536):
        raise argparse.ArgumentTypeError(f"expected a port from 1 to 65535; found {text!r}")
    return int(text)


def add_process_options(parser: argparse.ArgumentParser, *, is_hunt: bool = True) -> None:
    """Add the options that apply only to ``--operator -- COMMAND``."""
    add = parser.add_argument_group("with --operator -- COMMAND").add_argument
    add(
        "--patience",
        type=parse_timeout_seconds,
        metavar="TIME",
        help="If the operator runs on real time, judge a wrong final state after it has been idle "
        "for this long. Below 2m, one that a later retry could fix is undecided (default: 10s)",
    )
    add(
        "--allow-port",
        action="append",
        default=[],
        type=_parse_port,
        metavar="PORT",
        help="Let the operator reach this TCP port on this machine's loopback, such as that of a "
        "mock server (repeatable; default: only the simulated cluster and the mocks of --with)",
    )
    parser.add_argument(
        "--from",
        dest="old_operator",
        metavar="OLD",
        help="With --operator, also test the upgrade from this version: a quoted command, or a "
        "Python file or module if the operator is one",
    )
    if is_hunt:
        add_operator_manifest_options(parser)
        add(
            "--runs",
            type=positive_int,
            metavar="N",
            help="With a COMMAND or --real, stop after N runs, unless an operator needs more to "
            f"pass (default for a COMMAND: after {DEFAULT_PROCESS_BUDGET})",
        )
        add(
            "--idle",
            type=parse_timeout_seconds,
            metavar="TIME",
            help="If the operator runs on simulated time, let this much pass at the end of one "
            "fault-free run, to reach resyncs and expiring certificates (default: 400d)",
        )
        add(
            "--controllers",
            metavar="NAME,...",
            help="Run these built-in controllers, as in `wavetank serve`: '*,-deployment' leaves "
            "Deployments to the operator (default: *)",
        )
    parser.set_defaults(after_dashes=[])


def has_operator_command(options: argparse.Namespace) -> bool:
    """Return whether the operator is a command. Raises ``BadInput`` if the options do not fit."""
    if options.old_operator is not None and options.operator is None:
        raise BadInput("--from needs --operator")
    if options.old_operator is not None and not options.old_operator.strip():
        raise BadInput("--from is empty; expected the old version of the operator")
    if options.after_dashes:
        return True
    if options.operator is None:
        reject_dependent_options(
            options,
            "--operator",
            "deployment",
            "strict_rbac",
            "values",
            "script",
            "show_fault_free",
        )
    if options.operator == "":
        raise BadInput("--operator needs a Python file or module, or a command after --")
    reject_dependent_options(
        options,
        "--operator with a command after --",
        "patience",
        "runs",
        "idle",
        "controllers",
        "allow_port",
    )
    return False
