"""What the structure of a shell script shows: who gets SIGTERM, and whether it can fail.

``shell.py`` interprets a script to find its duration. The questions here hold for every outcome of
its programs, so they are answered from the syntax tree. Nothing is concluded about a script that is
very long, or cannot be parsed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import Flag, auto
from functools import lru_cache
from itertools import dropwhile

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.shell_syntax import Command, UnsupportedSyntax, parse_lines
from wavetank.model.values import frozen

DASH = "dash"
BUSYBOX = "BusyBox"
BASH = "bash"
_SHELLS = {"sh": (DASH, BUSYBOX, BASH), "dash": (DASH,), "ash": (BUSYBOX,), "bash": (BASH,)}

ScriptFiles = FrozenMap[str, str]
"""The text of a container's files, by path."""

NO_FILES: ScriptFiles = FrozenMap()

_MAX_CHARACTERS = 32_000

_SIMPLIFICATIONS = {
    r"""(?ms)(?<!<)<<-?[ \t]*['"]?(\w+)['"]?([^\n]*)\n.*?^\t*\1$""": r"</dev/null\2",
    r"(?<!\S)\[\[ .{0,500}? \]\]|(?<!\S)\(\(.{0,500}?\)\)": "test x",
    r"(?<=[\w+]=)\(|(?<=\s)[<>]\(": "$(",
    r"\bfunction +(\w+)(?: *\(\))?(?=\s*\{)": r"\1()",
}
"""Replaces what the parser does not know with a command of the same structure.

These are here-documents, and bash's conditions, arrays, process substitutions and functions.
"""

_ALWAYS_SUCCEED = ("", ":", "true", "echo", "printf", "set", "export", "date", "trap", "logger")
_HOUSEKEEPING = (*_ALWAYS_SUCCEED, "exit", "cd", "rm", "touch", "kill", "[", "[[", "test", "false")
_FILTERS = ("cat", "tee", "head", "tail", "sort", "wc", "tr", "cut", "sed", "awk", "jq")
_LOOPS = ("while", "until", "for")


@frozen
class Script:
    """A parsed script.

    - ``text``, ``body``: its simplified source, and its syntax tree.
    - ``shells``: those that may run it. ``sh`` is one of three, depending on the image.
    - ``options``: the shell's options and those of all ``set`` commands, as one text.
    - ``is_file``: whether it is read from a file, and not given with ``-c``.
    """

    text: str
    body: Command
    shells: tuple[str, ...]
    options: str
    is_file: bool


@lru_cache(maxsize=1024)
def read_script(
    arguments: tuple[str, ...], files: ScriptFiles = NO_FILES, *, as_dash: bool = False
) -> Script | None:
    """Return the script that these arguments run, or None. One that only runs a file is that file.

    ``as_dash``: read ``sh`` as dash, in which ``&>`` starts a command in the background.
    """
    if arguments and (shebang := re.match(r"#!\s*(?:\S*/env )?(.*)", files.get(arguments[0], ""))):
        arguments = (*shebang[1].split(), arguments[0])
    shells = _SHELLS.get("".join(arguments[:1]).rpartition("/")[2], ())
    flags = re.match(r"((?:[-+]\w*o\0\w+\0|-[-\w]*\0)*)([^\0]*)", "\0".join(arguments[1:]))
    if not shells or flags is None:
        return None
    options = flags[1].replace("\0", " ")
    is_file = not re.search(r"(?<!\S)-[a-z]*c", options)
    text = files.get(flags[2], "") if is_file else flags[2]
    if len(text) > _MAX_CHARACTERS:
        return None
    shells = (DASH,) if as_dash and DASH in shells else shells
    for pattern, replacement in _SIMPLIFICATIONS.items():
        text = re.sub(pattern, replacement, text)
    try:
        lines = parse_lines(text, is_bash=shells != (DASH,))
        body = Command(";", tuple(part for line in lines for part in line.parts))
    except UnsupportedSyntax, RecursionError:
        return None
    if len(body.parts) == 1 and body.parts[0].kind == "simple" and files and not is_file:
        words = tuple(dropwhile("exec".__eq__, _arguments_of(body.parts[0])))
        if called := read_script(words, files, as_dash=as_dash):
            return called
    options += " ".join(re.findall(r"\bset +(-.*)", text))
    return Script(text, body, shells, options, is_file)


def _arguments_of(command: Command) -> list[str]:
    """Return the words of a simple command, without quotes and leading assignments."""
    words = dropwhile(re.compile(r"[A-Za-z_]\w*\+?=").match, command.words)
    return [each.strip("'\"") for each in words]


def _program_of(command: Command) -> str:
    return "".join(_arguments_of(command)[:1]).rpartition("/")[2]


def _walk(body: Command) -> Iterator[tuple[Command, frozenset[str]]]:
    """Yield each command in the order of the text, with the kinds of the commands around it."""
    stack = [(body, frozenset[str]())]
    while stack:
        command, around = stack.pop()
        yield command, around
        stack += ((each, around | {command.kind}) for each in reversed(command.parts))


def _programs_in(body: Command) -> list[tuple[Command, frozenset[str]]]:
    """Return the simple commands that do work of their own, as ``_walk`` does."""
    return [
        (each, around)
        for each, around in _walk(body)
        if each.kind == "simple" and _program_of(each) not in _HOUSEKEEPING
        if "|" not in around or _program_of(each) not in _FILTERS
    ]


# -- SIGTERM ------------------------------------------------------------------------------------


def unsignalled_server(script: Script) -> tuple[str, tuple[str, ...]]:
    """Return the script's server, and the shells that run it as a child and pass it no SIGTERM.

    The server is the last program, or the one in the background if the script ends by waiting. A
    script that ends in a loop has none. A trap runs only when the foreground command has ended.

    With ``-c``, bash 5.2 and BusyBox 1.35 may replace themselves with the last command. Debian's
    dash 0.5.12 never does, and no shell does in a file.
    """
    commands = list(_walk(script.body))
    programs = [each for each in _programs_in(script.body) if "function" not in each[1]]
    if programs and _program_of(programs[-1][0]) in ("wait", "sleep", "tail"):
        programs = [each for each in programs if "&" in each[1]]
    may_exec = any(
        "exec" in each.words[:-1] and "|" not in around for each, around in commands
    ) or re.search(r"\btrap\b.*\b(EXIT|0)\b", script.text)
    if not programs or may_exec:
        return "", ()
    server, around = programs[-1]
    name = next((each for each in _arguments_of(server) if each != "exec"), "").rpartition("/")[2]
    has_trap = any(_program_of(each) == "trap" for each, _ in commands)
    functions = (each.words[0] for each, _ in commands if each.kind == "function")
    is_opaque = name in ("", ".", "source", "eval", "sleep", "tail", *functions)
    is_opaque |= name in _SHELLS and not server.words[1:]  # an interactive shell
    if is_opaque or around.intersection(_LOOPS) or (has_trap and "&" in around):
        return "", ()
    is_last = server is [each for each, _ in commands if each.kind == "simple"][-1]
    may_replace = is_last and not (script.is_file or has_trap or around & {"|", "&"})
    replaces = {
        BASH: may_replace and around <= {";", "&&", "||"} and not server.redirects,
        BUSYBOX: may_replace and not script.text.endswith("\n"),
    }
    return name, tuple(each for each in script.shells if not replaces.get(each))


# -- exit status --------------------------------------------------------------------------------


class _Outcome(Flag):
    """How a command may end: with a status, or by making the shell exit."""

    SUCCESS = auto()
    FAILURE = auto()
    EXIT_SUCCESS = auto()
    EXIT_FAILURE = auto()


_CONTINUES = _Outcome.SUCCESS | _Outcome.FAILURE
_FAILS = _Outcome.FAILURE | _Outcome.EXIT_FAILURE


def lost_exit_status(script: Script) -> tuple[str, str] | None:
    """Return a program whose failure the script ignores, and why, if the script cannot fail."""
    programs = _programs_in(script.body)
    exits_on_error = bool(re.search(r"(?<!\S)-[a-z]*e|errexit", script.options))
    try:
        if not programs or _outcomes(script.body, script, exits_on_error) & _FAILS:
            return None
    except RecursionError:
        return None
    command, around = next((each for each in programs if "&" in each[1]), programs[-1])
    reasons = {
        "&": "an unquoted & runs it in the background",
        "||": "the command after || succeeds",
        "|": "a pipeline has the status of its last command",
    }
    why = next((text for kind, text in reasons.items() if kind in around), "")
    if _finds_itself(script.body):
        return "ps", "grep finds its own command line"
    return _program_of(command), why or "the script ends with a command that succeeds"


def _finds_itself(command: Command) -> bool:
    """Return whether a command ends with ``ps aux | grep NAME``, which lists that ``grep`` too."""
    if command.kind == ";" and command.parts:
        return _finds_itself(command.parts[-1])
    text = " | ".join(" ".join(_arguments_of(each)) for each in command.parts)
    pattern = r"ps (-?a\w*[ux]\w*|-ef) \| grep( -[qi]+)? \w[\w ./-]*"
    return command.kind == "|" and re.fullmatch(pattern, text) is not None


def _outcomes(command: Command, script: Script, exits_on_error: bool) -> _Outcome:
    """Return all the ways in which a command may end, and perhaps more."""
    parts = command.parts
    found = _Outcome.SUCCESS
    match command.kind:
        case ";" | "{":
            for part in parts:
                if found & _CONTINUES:
                    found = found & ~_CONTINUES | _outcomes(part, script, exits_on_error)
        case "&&" | "||" | "if":
            first = _outcomes(parts[0], script, False)
            found = first & ~_CONTINUES
            branches = {"&&": (parts[1], None), "||": (None, parts[1])}.get(command.kind, parts[1:])
            for status, branch in zip(_CONTINUES, branches, strict=True):
                if status in first:
                    found |= _outcomes(branch, script, exits_on_error) if branch else status
        case "&":
            pass
        case "|" if "pipefail" not in script.options and _hides_status(command):
            pass
        case "simple" | "|" | "(":
            found = _simple_outcomes(command) if command.kind == "simple" else _CONTINUES
            if exits_on_error and _Outcome.FAILURE in found:
                found |= _Outcome.EXIT_FAILURE
        case "function":  # what its calls may do is counted here
            found |= _outcomes(parts[0], script, exits_on_error) & _Outcome.EXIT_FAILURE
        case _:  # a loop may also outlast the probe's timeout
            found = _CONTINUES | _Outcome.EXIT_FAILURE
    return found


def _hides_status(pipeline: Command) -> bool:
    """Return whether a pipeline ends with a filter that has no option or command to fail."""
    last = pipeline.parts[-1]
    may_fail = re.search(r"exit|error| -\w*e\b|\b[qQ] ?[1-9]", " ".join(last.words))
    return (_program_of(last) in _FILTERS and not may_fail) or _finds_itself(pipeline)


def _simple_outcomes(command: Command) -> _Outcome:
    name = _program_of(command)
    text = " ".join(command.words)
    if name == "exit":
        return _Outcome.EXIT_SUCCESS if text == "exit 0" else _Outcome.EXIT_FAILURE
    if name in ("exec", ".", "source", "eval", "kill", "sleep") or re.search(r"\$\{\w+:?\?", text):
        return _CONTINUES | _Outcome.EXIT_FAILURE
    # An assignment has the status of its command substitution.
    is_certain = name in _ALWAYS_SUCCEED and (name or not re.search(r"\$\(|`", text))
    is_write = command.redirects and name != ""
    return _Outcome.SUCCESS if is_certain and not is_write else _CONTINUES


# -- loops --------------------------------------------------------------------------------------


def endless_wait(script: Script) -> str:
    """Return the program for which a loop waits with neither a counter nor an exit, or ""."""
    for loop, _ in _walk(script.body):
        if loop.kind in ("while", "until") and (tested := _programs_in(loop.parts[0])):
            words = " ".join(word for each, _ in _walk(loop) for word in each.words)
            is_limited = re.search(r"\b(exit|break|return|read|SECONDS)\b| -[lg][te] ", words)
            if "sleep" in words and not is_limited:
                return _program_of(tested[0][0])
    return ""
