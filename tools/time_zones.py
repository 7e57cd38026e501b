"""Writes model/api/time_zones.py from the time zones of this machine.

    python tools/time_zones.py

Of each zone of the IANA database the rule that holds from now on is taken: the line at the end of
its file, as POSIX writes it. Run it when rules have changed, and look at the difference.
"""

from __future__ import annotations

import textwrap
from pathlib import Path
from zoneinfo import TZPATH, available_timezones

TARGET = Path(__file__).parents[1] / "model" / "api" / "time_zones.py"

HEAD = '''"""The time zones of the IANA database: a rule, then the zones that go by it.

Written by tools/time_zones.py. A rule is what POSIX has for TZ: the names of standard and summer
time, how far they are behind UTC, and when the second begins and ends.
"""

ZONES = """
'''


def main() -> None:
    """Write the table."""
    zones: dict[str, list[str]] = {}
    for name in sorted(available_timezones()):
        found = next((Path(root, name) for root in TZPATH if Path(root, name).is_file()), None)
        if found is not None:
            rule = found.read_bytes().rstrip(b"\n").rpartition(b"\n")[2].decode("ascii")
            zones.setdefault(rule, []).append(name)
    lines = [
        line
        for rule, names in sorted(zones.items())
        for line in textwrap.wrap(
            " ".join((rule, *names)), 98, subsequent_indent="  ", break_on_hyphens=False
        )
    ]
    TARGET.write_text(HEAD + "\n".join(lines) + '\n"""\n', encoding="utf-8")


if __name__ == "__main__":
    main()
