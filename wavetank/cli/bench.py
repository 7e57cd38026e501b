"""``wavetank bench``: measures how well injected defects and mutants are detected."""

from __future__ import annotations

import argparse
import json
from pathlib import Path
from typing import Any

from attrs import evolve
from rich.table import Table

from wavetank.cli import mutants
from wavetank.cli.options import add_extension_option
from wavetank.cli.terminal import print_line, print_table, progress
from wavetank.defects.bank import all_defects, defect_named
from wavetank.extensions import load_extensions
from wavetank.hunts import DRIVER_NAMES, WALK
from wavetank.hunts.kill_table import (
    DetectionCache,
    DetectionResult,
    build_benchmark_request,
    summarize_detections,
    without_defect,
)
from wavetank.hunts.request import HuntRequest
from wavetank.invariants.plurals import format_count
from wavetank.support.errors import BadInput
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import save_trace

EPILOG = """\
examples:
  wavetank bench defects R3 E5                 how quickly real bugs are found
  wavetank bench mutants --sample 20           who notices small mistakes in the model
"""

HELD = "held"

DEFECTS_EPILOG = """\
examples:
  wavetank bench defects                       the whole bank, 20 seeds each
  wavetank bench defects R3 E5 --by all --clean       every driver; the clean model beside it
  wavetank bench defects --keep kills.json     an interrupted table goes on where it stood
  wavetank bench defects R16 --save traces     keep the shortest counterexample of each

exit codes: 0 all found from nine tenths of the seeds or more by some driver, 1 the clean model
broke, 2 bad input, 3 one was not found so often
"""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    bench = commands.add_parser(
        "bench",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    tables = bench.add_subparsers(dest="what", metavar="WHAT", required=True)
    mutants.add_to(tables)
    parser = tables.add_parser(
        "defects",
        help="how quickly the drivers find each defect of the bank",
        epilog=DEFECTS_EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("ids", nargs="*", default=[], metavar="ID", help="defects (default: all)")
    parser.add_argument("--seeds", type=int, default=20, help="so many seeds (default 20)")
    parser.add_argument("--seed", type=int, default=0, help="the first of them (default 0)")
    parser.add_argument(
        "--by",
        nargs="+",
        choices=(*DRIVER_NAMES, "all"),
        default=[WALK],
        metavar="DRIVER",
        help=f"{', '.join(DRIVER_NAMES)}, or all (default {WALK})",
    )
    parser.add_argument(
        "--clean", action="store_true", help="also once without the defect, with the same budget"
    )
    parser.add_argument(
        "--keep", metavar="FILE", type=Path, help="hunts are kept there, and not made again"
    )
    add_extension_option(parser)
    parser.add_argument(
        "--budget", default="60s", help="of CPU time or steps, for each seed (default 60s)"
    )
    parser.add_argument(
        "--save", metavar="DIR", type=Path, help="save the shortest trace of each defect there"
    )
    parser.add_argument("--no-shrink", action="store_true", help="quicker; lengths are as found")
    parser.add_argument("--json", action="store_true", help="print the rows as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Run the benchmark and print the table. Return 3 if over 10 % of seeds missed a defect."""
    if options.seeds < 1:
        raise BadInput(f"--seeds {options.seeds}: expected at least 1")
    load_extensions(options.extensions)
    names = [defect_named(name).id for name in options.ids]
    names = names or [defect.id for defect in all_defects()]
    drivers = DRIVER_NAMES if "all" in options.by else options.by
    shots = DetectionCache(options.keep)
    rows = [_measure_defect(name, driver, options, shots) for name in names for driver in drivers]
    missed = set(names) - {row["id"] for row in rows if row["found"] >= 0.9 * row["seeds"]}
    if options.json:
        print(json.dumps(rows, indent=2))
    else:
        _print_table(rows, with_clean=options.clean)
        defects = format_count(len(names), "defect")
        print_line(f"{defects}, {len(missed)} found from fewer than nine tenths of the seeds")
    if any(row["false_alarms"] or row.get("clean", HELD) != HELD for row in rows):
        return 1
    return 3 if missed else 0


def _print_table(rows: list[dict[str, Any]], *, with_clean: bool) -> None:
    table = Table("id", "world", "driver", "found", "median steps", "median s", "max s", "length")
    if with_clean:
        table.add_column("clean")
    formats = {"median_steps": ",.0f", "median_seconds": ".1f", "max_seconds": ".1f"}
    for row in rows:
        table.add_row(
            *(row["id"], row["world"], row["driver"], f"{row['found']}/{row['seeds']}"),
            *("-" if row[name] is None else format(row[name], f) for name, f in formats.items()),
            f"{row['length_min']}-{row['length_max']}" if row["found"] else "-",
            *([row["clean"]] if with_clean else []),
        )
    print_table(table)
    for row in rows:
        for name in row["false_alarms"]:
            print_line(
                f"{row['id']} by {row['driver']}: no finding, for {name} breaks without it too"
            )
        if unexpected := sorted(set(row["broke"]) - set(defect_named(row["id"]).breaks)):
            print_line(
                f"{row['id']} by {row['driver']} broke what it does not name: "
                f"{', '.join(unexpected)}"
            )


def _measure_defect(
    name: str, driver: str, options: argparse.Namespace, shots: DetectionCache
) -> dict[str, Any]:
    """Return one table row: the defect hunted once per seed.

    An exhaustive search does not depend on the seed, so it runs only once.
    """
    order = evolve(
        build_benchmark_request(name, driver, options.budget),
        polishes=options.save is not None,
        shrinks=not options.no_shrink,
    )
    traces: dict[int, tuple[Trace, ...]] = {}

    def hunted(order: HuntRequest, key: str) -> DetectionResult:
        with progress(key) as on_progress:
            result = order.carry_out(1, on_progress)
        if result.interrupted:
            raise KeyboardInterrupt
        traces[order.seed] = result.traces
        return DetectionResult.of(order, result)

    def shot(order: HuntRequest) -> DetectionResult:
        key = f"{name}{'' if order.defect else ' clean'}, {driver}, {order.budget}, {order.seed}"
        key += "" if order.shrinks else ", as found"
        key += ", polished" if order.polishes else ""
        if key not in shots.known:
            shots.add(key, hunted(order, key))
        return shots.known[key]

    seeds = range(options.seed, options.seed + (1 if driver == "explore" else options.seeds))
    row = {"id": name, "world": order.layer.name, "driver": driver}
    by_seed = {seed: shot(evolve(order, seed=seed)) for seed in seeds}
    row |= summarize_detections(list(by_seed.values()))
    if options.save is not None and row["found"]:
        _, best = min((each.length, seed) for seed, each in by_seed.items() if each.invariant)
        if best not in traces:  # the result was cached without its trace
            hunted(evolve(order, seed=best), name)
        for trace in traces[best]:
            save_trace(trace, options.save)
    if options.clean:
        row["clean"] = shot(without_defect(evolve(order, seed=options.seed))).false_alarm or HELD
    return row
