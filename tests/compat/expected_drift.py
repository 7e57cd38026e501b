"""``drift.txt``: how each stored trace or checkpoint replays, unless it does so exactly."""

import fcntl
from pathlib import Path
from typing import NamedTuple

TABLE = Path(__file__).with_name("drift.txt")
HEADER = """\
# The files of earlier releases that do not replay exactly. `make drift` rewrites this file.
# Columns: file | outcome | drift | the correction that changed its verdict, which you add
"""


class Row(NamedTuple):
    outcome: str
    drift: str = ""
    correction: str = ""


def summarize_drift(drifted, skipped, is_extended):
    parts = []
    if drifted is not None:
        parts.append(f"from step {drifted}")
    if skipped:
        parts.append(f"{len(skipped)} skipped")
    if is_extended:
        parts.append("extended")
    return ", ".join(parts)


def read_rows(table=TABLE):
    lines = (each for each in table.read_text().splitlines() if not each.startswith("#"))
    cells = ([cell.strip() for cell in each.split("|")] for each in lines)
    return {name: Row(*rest) for name, *rest in cells}


def rewrite_row(name, found, exact, table=TABLE):
    """Store how a trace replays, and return its row. A correction stays while its outcome does."""
    with table.open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        rows = read_rows(table)
        former = rows.pop(name, exact)
        if former.outcome == found.outcome:
            found = found._replace(correction=former.correction)
        if found != exact:
            rows[name] = found
        lines = (" | ".join((each, *rows[each])).rstrip(" |") + "\n" for each in sorted(rows))
        table.write_text(HEADER + "".join(lines))
    return found


def assert_expected(name, found, exact, pytest_config):
    """Compare a result with its row, which ``--rewrite-drift`` first updates."""
    if pytest_config.getoption("rewrite_drift"):
        row = rewrite_row(name, found, exact)
    else:
        row = read_rows().get(name, exact)
    assert found[:2] == row[:2], f"{found[:2]}, not {row[:2]}; if intended, run `make drift`"
    is_kept = found.outcome == exact.outcome
    assert is_kept or row.correction, f"now {found.outcome}; name the correction in {TABLE.name}"
