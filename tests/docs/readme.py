"""What the README and the page on staleness show of commands and their output, run again.

``python -m tests.docs.readme`` writes the outputs anew, as they are today: do that after a change
of the model. Of a long output the README has the first and the last lines, with ``...`` between.
"""

import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from attrs import frozen

from tests.paths import ROOT

README = ROOT / "README.md"
PAGES = (README, ROOT / "docs" / "staleness.md")
HOME = "/home/you"
"""Stands for the folder in which the commands are typed."""

LEFT_OUT = "..."

BLOCK = re.compile(r"^```console\n\$ (wavetank [^\n]*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@frozen
class Shown:
    """A command with its output, and where the output stands in the text."""

    command: str
    output: str
    start: int
    end: int


def shown(text: str) -> Iterator[Shown]:
    """The commands of ours that are shown with what they print."""
    for block in BLOCK.finditer(text):
        if block[2].strip() and not block[2].startswith("$ "):
            yield Shown(block[1], block[2], *block.span(2))


def printed(command: str) -> str:
    """What the command prints in an empty folder."""
    words = shlex.split(command, comments=True)
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run(
            [sys.executable, "-m", *words],
            cwd=folder,
            env={**os.environ, "PYTHONPATH": str(ROOT), "COLUMNS": "100"},
            capture_output=True,
            text=True,
            check=False,
        )
        assert not done.stderr, done.stderr
        return done.stdout.replace(str(Path(folder).resolve()), HOME).lstrip("\n")


def without_times(line: str) -> str:
    """The line without what differs from machine to machine."""
    return re.sub(r"[\d.,]+ (s|steps/s)\b", r"N \1", line).rstrip()


def parts(output: str) -> list[list[str]]:
    """The runs of lines between the places where something is left out."""
    found: list[list[str]] = [[]]
    for line in output.splitlines():
        if line.strip() == LEFT_OUT:
            found.append([])
        else:
            found[-1].append(without_times(line))
    return found


def is_so(output: str, now: str) -> bool:
    """Whether the output that is shown is what is printed now, times apart."""
    lines = [without_times(line) for line in now.splitlines()]
    first, *rest = parts(output)
    if not rest:
        return lines == first
    last = rest[-1]
    return lines[: len(first)] == first and lines[len(lines) - len(last) :] == last


def renewed(output: str, now: str) -> str:
    """What is to be shown from now on, as much of it as before."""
    first, *rest = parts(output)
    lines = now.splitlines()
    if rest and len(first) + len(rest[-1]) < len(lines):
        lines = [*lines[: len(first)], LEFT_OUT, *lines[len(lines) - len(rest[-1]) :]]
    return "".join(f"{line.rstrip()}\n" for line in lines)


def main() -> None:
    """Write the outputs of these pages anew, or of those that are named."""
    for page in [Path(name).resolve() for name in sys.argv[1:]] or PAGES:
        text = page.read_text(encoding="utf-8")
        for each in reversed(list(shown(text))):
            output = renewed(each.output, printed(each.command))
            text = text[: each.start] + output + text[each.end :]
        page.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
