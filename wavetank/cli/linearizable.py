"""``wavetank linearizable``: checks client histories from a real system or the model."""

from __future__ import annotations

import argparse
import json
import re
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.cli.terminal import print_line
from wavetank.histories.jepsen import (
    History,
    describe_operation,
    draw_timeline,
    parse_history,
    read_text,
)
from wavetank.invariants.histories.conflict import find_minimal_conflict
from wavetank.invariants.histories.offline import (
    LinearizabilityResult,
    Operation,
    check_linearizability,
)
from wavetank.invariants.plurals import format_count
from wavetank.report import history_page
from wavetank.report.output_file import resolve_output, write_atomically
from wavetank.support.errors import BadInput

EPILOG = """\
examples:
  wavetank linearizable etcd_000.log        what Jepsen has logged of a register
  wavetank linearizable histories/          all of a folder
  wavetank linearizable run.edn --witness   also an order that explains every answer
  wavetank linearizable run.jsonl --json    for programs
  wavetank linearizable run.edn -o run.html a page with what cannot be explained
  wavetank linearizable TRACE.json          the gets and lists in a trace of kube or full
  wavetank linearizable TRACE.json --watch-cache    and what its watch caches would tell

A line is a call or its end: Jepsen's log (INFO jepsen.util - 0 :invoke :write 3), an EDN map
({:process 0, :type :invoke, :f :put, :key "a", :value "x"}), or the same as JSON
({"process": 0, "type": "invoke", "f": "write", "value": 3}).

exit codes: 0 linearizable, 1 not, 2 bad input, 3 undecided within the bound
"""

SUFFIXES = (".log", ".txt", ".edn", ".jsonl")
TRACE_PATTERN = re.compile(r'"format"\s*:\s*"wavetank trace"')


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "linearizable", epilog=EPILOG, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="a history each")
    parser.add_argument(
        "--steps",
        type=int,
        metavar="N",
        help="give up on a history after so many operations tried (default: never)",
    )
    parser.add_argument("--witness", action="store_true", help="print an order that explains it")
    parser.add_argument(
        "-o", "--report", type=Path, metavar="PAGE", help="draw them in an HTML page"
    )
    parser.add_argument(
        "--watch-cache",
        action="store_true",
        help="in a trace: also read what was written from the watch cache of each API server",
    )
    parser.add_argument("--json", action="store_true", help="print the verdicts as JSON")
    parser.set_defaults(run=run)


@frozen
class CheckedHistory:
    """A history and its verdict. ``against`` lists operations whose results contradict each
    other.
    """

    file: Path
    history: History
    verdict: LinearizabilityResult
    against: tuple[Operation, ...]
    seconds: float


def run(options: argparse.Namespace) -> int:
    """Check each history and print the verdicts."""
    if options.steps is not None and options.steps < 1:
        raise BadInput(f"--steps {options.steps}: expected a number of at least 1")
    files = [file for given in options.files for file in _find_history_files(given)]
    histories = [(file, _read_history(file, watch_caches=options.watch_cache)) for file in files]
    place = options.report and resolve_output(options.report, histories[0][0])
    judged = []
    for file, history in histories:
        judged.append(_check_history(file, history, options.steps))
        if not options.json:
            for line in _format_result(judged[-1], witness=options.witness):
                print_line(line)
    if options.json:
        print(json.dumps([_to_json(each) for each in judged], indent=2))
    elif len(judged) > 1:
        print_line(_format_summary(judged))
    if place:
        write_atomically(place, history_page.render_history_page(map(_render_section, judged)))
        if not options.json:
            print_line(f"drawn: {place}")
    verdicts = [each.verdict.linearizable for each in judged]
    return 1 if False in verdicts else 3 if None in verdicts else 0


def _find_history_files(path: Path) -> Iterator[Path]:
    if not path.is_dir():
        yield path
        return
    found = sorted(each for each in path.iterdir() if each.suffix in SUFFIXES)
    if not found:
        raise BadInput(f"{path}: no histories in it; expected files *{' or *'.join(SUFFIXES)}")
    yield from found


def _read_history(file: Path, *, watch_caches: bool) -> History:
    text = read_text(file)
    if TRACE_PATTERN.search(text):
        from wavetank.api_histories import history_of_trace
        from wavetank.traces.trace_file import read_trace

        return history_of_trace(read_trace(file), str(file), watch_caches=watch_caches)
    if watch_caches:
        raise BadInput(f"{file}: --watch-cache: expected a trace of the kube or the full world")
    return parse_history(text, str(file))


def _check_history(file: Path, history: History, steps: int | None) -> CheckedHistory:
    began = time.perf_counter()
    verdict = check_linearizability(history.operations, history.specification, steps=steps)
    seconds = time.perf_counter() - began
    against: tuple[Operation, ...] = ()
    if verdict.linearizable is False:
        against = find_minimal_conflict(history.operations, history.specification, steps=steps)
    return CheckedHistory(file, history, verdict, against, seconds)


VERDICT_LABELS = {True: "linearizable", False: "not linearizable", None: "undecided"}


def _format_result(judged: CheckedHistory, *, witness: bool) -> Iterator[str]:
    verdict = judged.verdict
    count = format_count(len(judged.history.operations), "operation")
    yield f"{judged.file}: {VERDICT_LABELS[verdict.linearizable]} ({count}, {judged.seconds:.3f} s)"
    if judged.against:
        yield "  these answers cannot all be right, whatever else happened:"
        yield from (f"    {line}" for line in draw_timeline(judged.against))
    if witness and verdict.linearizable:
        yield "  they can have taken effect in this order:"
        yield from (f"    {describe_operation(operation)}" for operation in verdict.witness)


def _render_section(judged: CheckedHistory) -> tuple[str, str]:
    verdict = judged.verdict
    heading = f"{judged.file}: {VERDICT_LABELS[verdict.linearizable]}"
    if judged.against:
        return heading, history_page.render_conflict(judged.history.operations, judged.against)
    return heading, history_page.render_linearization(verdict.witness) if verdict.witness else ""


def _format_summary(judged: Sequence[CheckedHistory]) -> str:
    counts = ", ".join(
        f"{sum(each.verdict.linearizable is outcome for each in judged)} {word}"
        for outcome, word in VERDICT_LABELS.items()
    )
    return f"{len(judged)} histories: {counts}; {sum(each.seconds for each in judged):.2f} s"


def _to_json(judged: CheckedHistory) -> dict[str, Any]:
    return {
        "file": str(judged.file),
        "linearizable": judged.verdict.linearizable,
        "operations": len(judged.history.operations),
        "seconds": round(judged.seconds, 4),
        "witness": [_operation_to_json(each) for each in judged.verdict.witness],
        "contradiction": [_operation_to_json(each) for each in judged.against],
    }


def _operation_to_json(operation: Operation) -> dict[str, Any]:
    return {
        "process": operation.client,
        "key": operation.key,
        "request": list(operation.request),
        "result": operation.result,
        "called": operation.called,
        "returned": operation.returned,
    }
