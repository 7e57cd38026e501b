from pathlib import Path

from wavetank.defects.bank import defect_named, put_back
from wavetank.state_trace.record import Plan, record
from wavetank.state_trace.write import as_lines

good = as_lines(record(Plan(seed=2, actions=600, spares=0)))
Path("good.ndjson").write_text(good)

lines = good.splitlines(keepends=True)
lines[384] = lines[384].replace('"commit":25', '"commit":27')
Path("bad.ndjson").write_text("".join(lines))

often = (("crash", 4.0), ("restart", 4.0), ("time_out", 4.0))
with put_back(defect_named("R2")):
    Path("r2.ndjson").write_text(
        as_lines(record(Plan(seed=11, actions=900, spares=0, often=often)))
    )
