"""Parser for data-driven scripts: a command, its input, ``----``, and the expected output.

The format is that of cockroachdb/datadriven, which etcd-io/raft uses. Comments start with ``#``. A
command line is a word followed by arguments ``key``, ``key=value`` or ``key=(value, ...)``; a
trailing backslash continues it. The output ends at a blank line or, if it starts with a second
``----``, at two lines ``----``. ``subtest NAME`` and ``subtest end`` only group blocks.
"""

from __future__ import annotations

from pathlib import Path

from attrs import field, frozen, mutable

from wavetank.core.support.errors import BadInput, errors_at
from wavetank.model.semantic_types import MemberId
from wavetank.selftest.conformance.raft.directive import Argument, parse_directive
from wavetank.selftest.conformance.raft.go_text import ParseError, parse_int

SEPARATOR = "----"


@frozen
class ScriptBlock:
    """One test case of a script. ``line`` is the line of its command, counted from 1."""

    file: str
    line: int
    directive: str
    command: str
    arguments: tuple[Argument, ...]
    input: str
    expected: str

    def bad(self, why: object) -> BadInput:
        """Return an error about this block, with its file and line."""
        return BadInput(f"{self.file}:{self.line}: {self.directive}: {why}")

    def first(self) -> MemberId:
        """Return the first argument as a number."""
        if not self.arguments:
            raise self.bad("expected a number as the first argument")
        return MemberId(parse_int(self.arguments[0].key, "Atoi"))

    def numbers(self) -> tuple[MemberId, ...]:
        """Return the arguments without a value, which must all be numbers."""
        nodes = (each.key for each in self.arguments if not each.values)
        return tuple(MemberId(parse_int(node, "Atoi")) for node in nodes)

    def options(self) -> tuple[tuple[str, str], ...]:
        """Return (key, value) for every value of the arguments, in order."""
        return tuple((each.key, value) for each in self.arguments for value in each.values)

    def value(self, key: str) -> str:
        """Return the single value of the first argument named ``key``."""
        values = next((each.values for each in self.arguments if each.key == key), None)
        if values is None or len(values) != 1:
            raise self.bad(f"expected one argument {key}=VALUE")
        return values[0]


def read_script(path: Path) -> tuple[ScriptBlock, ...]:
    """Return the blocks of a script, in order. Raises :class:`BadInput` if it is malformed."""
    with errors_at(f"{path}: cannot be read", OSError, UnicodeDecodeError):
        text = path.read_bytes().decode("utf-8-sig")
    lines = tuple(line.removesuffix("\r") for line in text.split("\n"))
    return _ScriptParser(str(path), lines[:-1] if lines[-1] == "" else lines).blocks()


@mutable
class _ScriptParser:
    """Parses the lines of one file. ``position`` is the index of the next line."""

    file: str
    lines: tuple[str, ...]
    position: int = 0
    subtests: list[str] = field(factory=list)

    def blocks(self) -> tuple[ScriptBlock, ...]:
        found = []
        while self.position < len(self.lines):
            line = self.lines[self.position].strip()
            if not line or line.startswith("#"):
                self.position += 1
            else:
                block = self._block()
                if block is not None:
                    found.append(block)
        if self.subtests:
            raise BadInput(f"{self.file}: subtest {self.subtests[-1]!r} has no 'subtest end'")
        return tuple(found)

    def _block(self) -> ScriptBlock | None:
        """Parse the block that starts at the next line. Return None for a ``subtest`` line."""
        number = self.position + 1
        where = f"{self.file}:{number}"
        directive = self._directive()
        try:
            command, arguments = parse_directive(directive)
        except ParseError as error:
            raise BadInput(
                f"{where}: {error}; expected a command and arguments "
                "key, key=value or key=(value, ...)"
            ) from None
        if command == "subtest":
            self._subtest(where, arguments)
            return None
        input_start = self.position
        while self.position < len(self.lines) and self.lines[self.position] != SEPARATOR:
            self.position += 1
        if self.position == len(self.lines):
            raise BadInput(f"{where}: {directive!r} has no {SEPARATOR!r} line before its output")
        text = "\n".join(self.lines[input_start : self.position]).strip()
        self.position += 1
        expected = self._expected(where)
        return ScriptBlock(self.file, number, directive, command, arguments, text, expected)

    def _directive(self) -> str:
        text = self._next_line().strip()
        while text.endswith("\\") and self.position < len(self.lines):
            text = f"{text[:-1]} {self._next_line().strip()}"
        return text

    def _next_line(self) -> str:
        self.position += 1
        return self.lines[self.position - 1]

    def _subtest(self, where: str, arguments: tuple[Argument, ...]) -> None:
        if not arguments:
            raise BadInput(f"{where}: expected 'subtest NAME' or 'subtest end'")
        name = arguments[0].key
        if name != "end":
            self.subtests.append(name)
        elif not self.subtests:
            raise BadInput(f"{where}: 'subtest end' without a matching 'subtest NAME'")
        else:
            open_name = self.subtests.pop()
            if len(arguments) > 1 and arguments[1].key != open_name:
                raise BadInput(f"{where}: expected the end of subtest {open_name!r}")

    def _expected(self, where: str) -> str:
        """Parse the expected output that starts at the next line."""
        begin = self.position
        if self.lines[begin : begin + 1] == (SEPARATOR,):
            return self._expected_with_blank_lines(where)
        while self.position < len(self.lines) and self.lines[self.position].strip():
            self.position += 1
        return "".join(f"{line}\n" for line in self.lines[begin : self.position])

    def _expected_with_blank_lines(self, where: str) -> str:
        begin = self.position + 1
        for end in range(begin, len(self.lines) - 1):
            if self.lines[end : end + 2] == (SEPARATOR, SEPARATOR):
                self.position = end + 2
                return "".join(f"{line}\n" for line in self.lines[begin:end])
        raise BadInput(
            f"{where}: output that starts with two {SEPARATOR!r} lines must also end with two"
        )
