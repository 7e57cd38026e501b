"""``wavetank.terminal`` of release 07ac9cd9."""

from functools import partial

from rich.console import Console

from wavetank.cli import terminal

REPLACEMENTS = {"": "wavetank.cli.terminal"}

console = Console(highlight=False, soft_wrap=True)
errors = Console(stderr=True, highlight=False, soft_wrap=True)
progress = partial(terminal.progress, "hunt")
