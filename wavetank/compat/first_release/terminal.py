"""``wavetank.terminal`` of release 07ac9cd9."""

from functools import partial

from wavetank.cli import terminal

REPLACEMENTS = {"": "wavetank.cli.terminal"}

console = terminal._console()
errors = terminal._console(stderr=True)
progress = partial(terminal.hunt_progress_line, "hunt")
