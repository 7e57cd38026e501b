"""``wavetank bench mutants``: mutation testing of the model."""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from attrs import asdict
from rich.table import Table

from wavetank.cli.terminal import print_line, print_table, status
from wavetank.invariants.plurals import format_count
from wavetank.support.errors import BadInput

EPILOG = """\
examples:
  wavetank bench mutants --files model/scheduler --sample 20
  wavetank bench mutants --files 'model/controllers/*' --sample 100 --seconds 60
  wavetank bench mutants --recordings recorded/ --by invariants recordings
  wavetank bench mutants --files model/controllers/budget.py --by tests

Each mistake is one edit: a comparison, a condition, a constant, a statement. A survey tells in
which runs and recorded cases it would matter; only these are made with it. Verdicts are kept in a
file, and an interrupted table goes on where it stood.

exit codes: 0 nine tenths or more were noticed, 2 bad input, 3 fewer, 130 interrupted
"""

DEFAULT_RESULTS_FILE = Path("mutants.jsonl")
"""Default file in which results are cached."""

MAX_LISTED_FAILURES = 10
"""Maximum number of listed trials that fail on the unmutated model."""

REQUIRED_KILL_RATE = 0.9
"""Fraction of mutants that must be detected for exit code 0."""


def add_to(tables: Any) -> None:
    """Register the subcommand under ``wavetank bench``."""
    parser = tables.add_parser(
        "mutants",
        help="small mistakes in the model, and whether invariants, recordings and tests notice",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--files",
        nargs="+",
        default=[],
        metavar="FILE",
        help="files, folders or patterns of the model, as model/... (default: all)",
    )
    parser.add_argument(
        "--sample", type=int, metavar="N", help="so many mistakes of all that can be made there"
    )
    parser.add_argument(
        "--seconds",
        type=float,
        default=5,
        metavar="S",
        help="of computing time for each mistake, and for the survey of each configuration "
        "(default: %(default)s)",
    )
    parser.add_argument("--seed", type=int, default=0, help="of the sample and of the hunts")
    parser.add_argument(
        "--by",
        nargs="+",
        choices=("invariants", "recordings", "tests"),
        metavar="WHO",
        help="who looks: invariants, recordings, tests (default: invariants, and recordings where "
        "there are some)",
    )
    parser.add_argument(
        "--recordings",
        nargs="+",
        type=Path,
        default=[],
        metavar="PATH",
        help="what was recorded of the real thing, as `wavetank conform` takes it",
    )
    parser.add_argument(
        "--tests",
        nargs="+",
        type=Path,
        default=[],
        metavar="PATH",
        help="what pytest runs (default: the files under tests/ that import the mistaken one)",
    )
    parser.add_argument(
        "--keep",
        type=Path,
        default=DEFAULT_RESULTS_FILE,
        metavar="FILE",
        help="where verdicts are kept (default: %(default)s)",
    )
    parser.add_argument(
        "--until-noticed",
        action="store_true",
        help="ask nobody else once somebody has noticed a mistake, in the order of --by",
    )
    parser.add_argument("--json", action="store_true", help="print the verdicts as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Test each mutant with the selected detectors; print the survivors and the table."""
    from wavetank.mutants.campaign import (
        MODEL_DIR,
        VerdictCache,
        find_model_files,
        run_campaign,
        sample_mutations,
    )
    from wavetank.mutants.oracles import SKIPPED_TRIAL_PREFIX
    from wavetank.mutants.recorded import recordings_in
    from wavetank.mutants.requests import MutationTestRequest

    judges = options.by or [*(["recordings"] if options.recordings else []), "invariants"]
    if options.sample is not None and options.sample < 1:
        raise BadInput(f"--sample {options.sample}: expected at least 1")
    if not 0 < options.seconds < float("inf"):
        raise BadInput(f"--seconds {options.seconds:g}: expected more than 0")
    if "recordings" in judges and not options.recordings:
        raise BadInput("--by recordings: which? --recordings PATH")
    if "tests" in judges:
        for path in options.tests or [Path("tests")]:
            if not Path(str(path).partition("::")[0]).exists():
                raise BadInput(f"--by tests: there is no {path} here; expected --tests PATH")
    recordings = tuple(file for path in options.recordings for file in recordings_in(path))
    mutations = sample_mutations(find_model_files(options.files), options.sample, options.seed)
    case = MutationTestRequest(
        judge="",
        root=MODEL_DIR.parent,
        mutations=mutations,
        seconds=options.seconds,
        seed=options.seed,
        recordings=recordings,
        tests=tuple(options.tests),
    )
    judged: dict[str, Any] = {}
    failing: list[str] = []
    interrupted = False
    try:
        with status("the model as it is") as set_status:
            results = VerdictCache(options.keep)
            for each in run_campaign(case, judges, results, options.until_noticed):
                if isinstance(each, str):
                    set_status(each)
                    failing += [each] if each.startswith(SKIPPED_TRIAL_PREFIX) else []
                    continue
                judged[each.mutation.id] = each
                detected = sum(result.is_noticed for result in judged.values())
                set_status(
                    f"{detected} of {len(mutations)} mistakes noticed; at {each.mutation.file}"
                )
    except KeyboardInterrupt:
        interrupted = True
    tested = [judged[each.id] for each in mutations if each.id in judged]
    loadable = [each for each in tested if each.loads]
    detected = sum(each.is_noticed for each in loadable)
    if options.json:
        print(json.dumps([_to_json(each) for each in tested], indent=2))
    else:
        for line in failing[:MAX_LISTED_FAILURES]:
            print_line(line)
        if len(failing) > MAX_LISTED_FAILURES:
            print_line(f"and {len(failing) - MAX_LISTED_FAILURES} more of these")
        _print_results(loadable, judges)
        left_out = format_count(len(tested) - len(loadable), "other")
        print_line(
            f"{detected} of {format_count(len(loadable), 'mistake')} noticed, seed {options.seed}; "
            f"with {left_out} the model cannot be loaded"
        )
    if interrupted:
        return 130
    return 0 if detected >= REQUIRED_KILL_RATE * len(loadable) else 3


def _print_results(tested: Sequence[Any], judges: Sequence[str]) -> None:
    """Print each surviving mutant as a diff, then the table by file."""
    from wavetank.mutants.campaign import format_diff

    for each in tested:
        if not each.is_noticed:
            never = "" if each.ran else " (it never mattered)"
            print_line(f"nobody notices {each.mutation.id}, line {each.mutation.line}{never}")
            print_line(format_diff(each.mutation))
    table = Table("file", "mistakes", *judges, "never mattered", "unnoticed")
    table.columns[0].no_wrap = True
    for column in table.columns[1:]:
        column.justify = "right"
    by_file: dict[str, list[Any]] = {}
    for each in tested:
        by_file.setdefault(each.mutation.file, []).append(each)
    for file, group in by_file.items():
        table.add_row(file.removeprefix("model/"), *_count_mutants(group, judges))
    areas = dict.fromkeys(file.split("/")[1] for file in by_file if file.count("/") > 1)
    for area in areas if len(areas) > 1 else ():
        group = [each for each in tested if each.mutation.file.startswith(f"model/{area}/")]
        table.add_row(f"{area}/", *_count_mutants(group, judges), style="bold")
    if len(by_file) > 1:
        table.add_row("all", *_count_mutants(tested, judges), style="bold")
    print_table(table)


def _count_mutants(tested: Iterable[Any], judges: Sequence[str]) -> list[str]:
    """Return the mutant counts: total, detected per detector, never exercised, and surviving."""
    group = list(tested)
    counts = [
        len(group),
        *(sum(each.is_noticed_by(judge) for each in group) for judge in judges),
        sum(not each.ran for each in group),
        sum(not each.is_noticed for each in group),
    ]
    return [str(count) for count in counts]


def _to_json(result: Any) -> dict[str, Any]:
    """Return a mutant and its results as JSON data."""
    from wavetank.mutants.campaign import format_diff

    mutation = result.mutation
    return {
        "id": mutation.id,
        "file": mutation.file,
        "line": mutation.line,
        "kind": mutation.kind,
        "diff": format_diff(mutation),
        "verdicts": {judge: asdict(verdict) for judge, verdict in result.verdicts.items()},
    }
