"""Finds etcd's Raft test scripts and runs them on the model."""

from __future__ import annotations

import re
from collections.abc import Callable
from difflib import unified_diff
from pathlib import Path
from traceback import extract_tb
from typing import Any

from attrs import frozen

from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.raft.confchange_script import ConfChangeInterpreter
from wavetank.selftest.conformance.raft.interaction import InteractionEnv
from wavetank.selftest.conformance.raft.quorum_script import run_quorum_command
from wavetank.selftest.conformance.raft.script import ScriptBlock, read_script
from wavetank.selftest.conformance.result import ConformanceResult

COMMANDS_BY_KIND = {
    "quorum": ("committed", "vote"),
    "confchange": ("simple", "enter-joint", "leave-joint"),
}
"""The kinds of script that are recognised by their commands. Any other script drives whole
nodes.
"""

EDITOR_TEMP_FILE_PATTERN = re.compile(r"\..*|.*~|#.*#")
"""Matches the temporary files of editors."""


@frozen
class BlockResult(ConformanceResult):
    """A block and the model's output. ``crash`` describes the exception that ended the script, or
    is "".
    """

    block: ScriptBlock
    printed: str
    crash: str = ""

    @property
    def agrees(self) -> bool:
        """Whether the output is exactly the expected one."""
        return not self.crash and self.printed == self.block.expected

    def difference(self) -> str:
        """Return a unified diff from the expected output to the model's."""
        block = self.block
        where = f"{block.file}:{block.line}: {block.directive}"
        return "".join(
            unified_diff(
                block.expected.splitlines(keepends=True),
                self.printed.splitlines(keepends=True),
                f"{where} (expected)",
                f"{where} (model)",
            )
        )

    @property
    def location(self) -> str:
        return f"{Path(self.block.file).name}:{self.block.line}"

    def as_json(self) -> dict[str, Any]:
        where = {"line": self.block.line, "command": self.block.directive}
        return where | {"crash": self.crash or None, "diff": self.difference()}


@frozen
class ScriptResult:
    """A script, its kind, and the results of its blocks in order."""

    path: Path
    suite: str
    outcomes: tuple[BlockResult, ...]

    @property
    def differ(self) -> int:
        """The number of blocks in which the model differs."""
        return sum(not outcome.agrees for outcome in self.outcomes)

    @property
    def agree(self) -> int:
        """The number of blocks in which the model agrees."""
        return len(self.outcomes) - self.differ


def find_scripts(path: Path) -> list[Path]:
    """Return the scripts below a directory, or ``path`` itself if it is a file.

    In a checkout of etcd-io/raft only the ``testdata`` directories count; elsewhere every ``.txt``
    file does. Raises :class:`BadInput` if there are none.
    """
    if path.is_file():
        return [path]
    if not path.is_dir():
        raise BadInput(f"{path}: no such file or directory; expected data-driven scripts")
    found = sorted(
        each for each in path.rglob("*.txt") if each.is_file() and not _is_editor_temp_file(each)
    )
    checkout = [each for each in found if "testdata" in each.relative_to(path).parts[:-1]]
    if not found:
        raise BadInput(
            f"{path}: no scripts; expected .txt files, or a checkout of etcd-io/raft with "
            "testdata directories"
        )
    return checkout or found


def _is_editor_temp_file(path: Path) -> bool:
    return EDITOR_TEMP_FILE_PATTERN.fullmatch(path.name) is not None


def script_kind(blocks: tuple[ScriptBlock, ...]) -> str:
    """Return ``raft``, ``quorum`` or ``confchange``, depending on the script's first command."""
    first = blocks[0].command if blocks else ""
    return next((suite for suite, known in COMMANDS_BY_KIND.items() if first in known), "raft")


def _interpreter_for_suite(suite: str) -> Callable[[ScriptBlock], str]:
    if suite == "quorum":
        return run_quorum_command
    return ConfChangeInterpreter().run if suite == "confchange" else InteractionEnv().run


def run_script(path: Path) -> ScriptResult:
    """Run the blocks of a script in order. Raises :class:`BadInput` if the script is malformed.

    A block in which the model raises an exception differs. So does every later block, because there
    is no state left to run it on.
    """
    blocks = read_script(path)
    if not blocks:
        raise BadInput(
            f"{path}: no blocks; expected commands, each followed by a '----' line and its output"
        )
    suite = script_kind(blocks)
    run = _interpreter_for_suite(suite)
    outcomes: list[BlockResult] = []
    crash = ""
    for block in blocks:
        if crash:
            outcomes.append(BlockResult(block, f"not run, because {crash}\n", crash))
            continue
        try:
            outcomes.append(BlockResult(block, run(block)))
        except BadInput:
            raise
        except Exception as error:
            crash = f"the model failed at line {block.line}: {_format_exception(error)}"
            outcomes.append(BlockResult(block, f"{crash}\n", crash))
    return ScriptResult(path, suite, tuple(outcomes))


def _format_exception(error: Exception) -> str:
    """Format the exception with the place where it was raised."""
    last = extract_tb(error.__traceback__)[-1]
    return f"{type(error).__name__}: {error} ({Path(last.filename).name}:{last.lineno})"
