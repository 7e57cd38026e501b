from pathlib import Path

from wavetank import Plan, as_lines, record

lines = as_lines(record(Plan(seed=2, actions=600, spares=0))).splitlines(keepends=True)
lines[384] = lines[384].replace('"commit":25', '"commit":27')
Path("bad.ndjson").write_text("".join(lines))
