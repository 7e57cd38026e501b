"""``wavetank live``: runs a real etcd cluster under faults and checks its guarantees."""

from __future__ import annotations

import argparse
import json
import os
import tempfile
from pathlib import Path
from typing import Any

from wavetank.cli.terminal import print_line, status
from wavetank.invariants.plurals import format_count
from wavetank.live.checker import LiveResult, check_history, check_history_file
from wavetank.live.history import HistoryLine
from wavetank.support.errors import BadInput, did_you_mean
from wavetank.traces.saving import why_not_writable

EPILOG = """\
examples:
  wavetank live                                20 s with faults of every kind
  wavetank live --seconds 120 --seed 7 --faults kill,pause
  wavetank live --etcd ~/bin/etcd              an etcd of your own
  wavetank live --local-reads --faults isolate       how a violation looks: stale reads
  wavetank live --slow-applies --faults kill         loses writes of etcd 3.5.0 to 3.5.2
  wavetank live --history histories/live-0.jsonl     the history once more, without an etcd

Faults: kill, kill-all, pause, isolate, deafen, lose-answers, slow; or none.
Three members run on 127.0.0.1 with their data in a temporary folder, and end with the command. The
seed chooses requests and faults; what comes of them depends on real processes and their timing.
It needs `pip install 'wavetank[etcd]'`, which also brings an etcd.

exit codes: 0 every promise was kept, 1 one was broken, 2 bad input or no etcd, 3 undecided,
130 interrupted, and nothing broken until then
"""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "live",
        description="Runs a real etcd of three members under faults and checks what it promises.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--seconds", type=float, default=20, metavar="S", help="default %(default)s"
    )
    parser.add_argument(
        "--seed", type=int, default=0, metavar="N", help="other requests and faults"
    )
    parser.add_argument(
        "--faults", default="all", metavar="F,F", help="of these kinds (default all)"
    )
    parser.add_argument("--clients", type=int, default=6, metavar="N", help="default %(default)s")
    parser.add_argument("--etcd", metavar="PATH", help="the etcd to run")
    parser.add_argument(
        "--save",
        type=Path,
        default=Path("histories"),
        metavar="DIR",
        help="where the history is saved (default %(default)s)",
    )
    parser.add_argument("--no-save", action="store_true", help="save no history")
    parser.add_argument(
        "--local-reads", action="store_true", help="ask of local reads what only others promise"
    )
    parser.add_argument(
        "--slow-applies", action="store_true", help="writes that take members long to apply"
    )
    parser.add_argument("--history", type=Path, metavar="FILE", help="judge a saved history")
    parser.add_argument("--json", action="store_true", help="print the outcome as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Run the cluster or read a saved history, check the history and print the result."""
    if options.history is not None:
        return _report(check_history_file(options.history), None, options)
    if not 0 < options.seconds <= 86_400:
        raise BadInput(f"--seconds {options.seconds:g}: expected a number above 0, a day at most")
    if not 1 <= options.clients <= 100:
        raise BadInput(f"--clients {options.clients}: expected a number from 1 to 100")
    why = None if options.no_save else why_not_writable(options.save)
    if why is not None:
        raise BadInput(f"--save {why}")
    try:
        from wavetank.live.run import LivePlan, run_live
    except ImportError as error:
        raise BadInput(
            f"no client of etcd ({error}): `pip install 'wavetank[etcd]'` brings one"
        ) from None
    from wavetank.real_etcd.server import find_binary

    plan = LivePlan(
        options.seconds,
        options.seed,
        _parse_fault_kinds(options.faults),
        options.clients,
        local_reads=options.local_reads,
        slow_applies=options.slow_applies,
    )
    with status("starting three members") as set_status:
        lines = run_live(plan, find_binary(options.etcd), set_status)
        saved = None if options.no_save else _save_history(lines, plan.seed, options.save)
        set_status("looking for an order that explains every answer")
        result = check_history(lines)
    return _report(result, saved, options)


def _report(result: LiveResult, saved: Path | None, options: argparse.Namespace) -> int:
    if options.json:
        print(json.dumps(_to_json(result, saved), indent=2))
    else:
        for line in _format_result(result):
            print_line(line)
        if saved is not None:
            print_line(f"saved: {saved}")
    if any(promise.broken for promise in result.promises):
        return 1
    if result.interrupted:
        return 130
    return 3 if result.undecided else 0


def _parse_fault_kinds(text: str) -> tuple[str, ...]:
    from wavetank.live.faults import KINDS

    if text in ("all", "none"):
        return tuple(KINDS) if text == "all" else ()
    kinds = tuple(text.split(","))
    for kind in kinds:
        if kind not in KINDS:
            known = ", ".join(KINDS)
            raise BadInput(
                f"--faults {kind}: no such fault{did_you_mean(kind, KINDS)}; there are: {known}"
            )
    return kinds


def _save_history(lines: list[HistoryLine], seed: int, folder: Path) -> Path:
    """Write the history atomically to a new file and return its path."""
    folder.mkdir(parents=True, exist_ok=True)
    handle, name = tempfile.mkstemp(dir=folder, suffix=".tmp")
    with os.fdopen(handle, "w", encoding="utf-8") as file:
        file.writelines(json.dumps(line) + "\n" for line in lines)
    Path(name).chmod(0o644)
    try:
        for attempt in range(10_000):
            suffix = f"-{attempt}" if attempt else ""
            path = folder / f"live-{seed}{suffix}.jsonl"
            try:
                os.link(name, path)
            except FileExistsError:
                continue
            return path
    finally:
        Path(name).unlink()
    raise BadInput(f"--save {folder}: too many histories of this seed")


def _format_result(result: LiveResult) -> list[str]:
    requests, faults = result.requests, result.faults
    fault_counts = ", ".join(f"{kind} {times}" for kind, times in sorted(faults.items())) or "none"
    lines = [
        f"etcd {result.version}, 3 members, {format_count(result.clients, 'client')}: "
        f"{format_count(requests.total(), 'request')}, {requests['info']:,} of unknown outcome; "
        f"revision {result.revision:,}",
        f"faults: {fault_counts}; a watch broke off {format_count(result.resumed, 'time')}; "
        f"{format_count(result.expired, 'lease')} expired",
    ]
    for promise in result.promises:
        lines.append(f"  {'BROKEN' if promise.broken else 'kept  '}  {promise.name}")
        lines.extend(f"            {sentence}" for sentence in promise.broken)
    lines.extend(f"  undecided: {what}" for what in result.undecided)
    lines.extend(result.explanation)
    if result.interrupted:
        lines.append("interrupted: this is what was seen until then")
    return lines


def _to_json(result: LiveResult, saved: Path | None) -> dict[str, Any]:
    return {
        "etcd": result.version,
        "seed": result.seed,
        "requests": dict(result.requests),
        "faults": dict(result.faults),
        "revision": result.revision,
        "promises": {promise.name: list(promise.broken) for promise in result.promises},
        "explanation": list(result.explanation),
        "undecided": list(result.undecided),
        "interrupted": result.interrupted,
        "saved": None if saved is None else str(saved),
    }
