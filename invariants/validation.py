"""Checks that user-defined invariants follow the protocol, and turns their asserts into evidence.

Built-in invariants that yield are not wrapped, to avoid the overhead at every step.
"""

from __future__ import annotations

import dis
import sys
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import suppress
from contextvars import ContextVar
from functools import cache, partial, wraps
from inspect import (
    isasyncgenfunction,
    isawaitable,
    isbuiltin,
    isclass,
    iscode,
    iscoroutinefunction,
    isfunction,
    isgeneratorfunction,
    ismodule,
    isroutine,
    signature,
    unwrap,
)
from itertools import pairwise
from pathlib import PurePath
from traceback import extract_tb, walk_tb
from types import CodeType
from typing import Any

MAX_EVIDENCE_MESSAGES = 10_000
"""Maximum number of messages per evaluation. An invariant that yields more is assumed to loop."""

FAILED_ASSERTIONS: ContextVar[dict[str, AssertionError] | None] = ContextVar(
    "failed_assertions", default=None
)
"""If a debugger sets it, it receives the last failed assertion of each invariant, by name."""


class InvalidInvariantError(Exception):
    """A function declared as an invariant does not follow the invariant protocol.

    The message starts with the file and line, and says what is expected.
    """


def with_usage_hint[**P, R](
    example: str, note: str = ""
) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Make a decorator factory raise a ``TypeError`` that shows ``example`` if it is misused."""

    def decorate(factory: Callable[P, R]) -> Callable[P, R]:
        name = f"@{factory.__name__}"
        usage = f"write {name}({example})" + (f", where {note}" if note else "")

        @wraps(factory)
        def checked(*arguments: P.args, **options: P.kwargs) -> R:
            if arguments and not isinstance(arguments[0], str):
                raise TypeError(f"{name} needs the name of a model in parentheses; {usage}")
            try:
                return factory(*arguments, **options)
            except TypeError:
                problem = _describe_argument_error(factory, arguments, options)
                raise TypeError(f"{name} {problem}; {usage}") from None

        return checked

    return decorate


def _describe_argument_error(
    factory: Callable[..., Any], arguments: tuple[Any, ...], options: dict[str, Any]
) -> str:
    parameters = signature(factory).parameters
    if unknown := [name for name in options if name not in parameters]:
        return f"has no option {unknown[0]}= (choose from: {', '.join([*parameters][1:])})"
    given = {*options, *[*parameters][: len(arguments)]}
    if len(arguments) > 1 or len(given) < len(arguments) + len(options):
        return "takes one model, and its options by keyword"
    if "component" not in given:
        return "needs the name of a model"
    missing = [n for n, each in parameters.items() if each.default is each.empty and n not in given]
    return f"needs {missing[0]}="


def describe_function(function: Callable[..., Any]) -> str:
    """Return the function's docstring on one line or, if it has none, its name as a sentence."""
    words = function.__name__.replace("_", " ").strip()
    return " ".join((function.__doc__ or "").split()) or f"{words[:1].upper()}{words[1:]}."


def find_declaration_error(function: Callable[..., Any], *, yields: bool) -> str | None:
    """Return an error that is detectable without calling the function, or None.

    ``yields`` is true if invariants of its kind yield evidence, and false if they return a bool.
    """
    if iscoroutinefunction(function) or isasyncgenfunction(function):
        return "is async; write def, without async"
    if not yields and isgeneratorfunction(function):
        return "yields; @sometimes returns True when the coverage target is reached"
    return None


def describe_misleading_truth(condition: Callable[..., object], result: object) -> str:
    """Return why the result of a condition is true although it says nothing, or ""."""
    if type(result) is bool:
        return ""
    if isinstance(result, Iterator):
        problem = "an iterator, which is always true; use all() or any()"
    elif isroutine(result) or isinstance(result, partial):
        problem = "a function, which is always true; call it"
    elif isawaitable(result):
        problem = "a coroutine, which is always true; write def, without async"
    elif isinstance(result, list | tuple | set) and any(each is False for each in result):
        problem = "a collection that is true although it contains False; use all() or any()"
    else:
        return ""
    code = getattr(condition, "__code__", None)
    place = f" ({PurePath(code.co_filename).name}:{code.co_firstlineno})" if code else ""
    return f"a condition returned {problem}{place}"


def noting_misleading_truth(target: Callable[..., object]) -> Callable[..., object]:
    """Wrap a coverage target. Its ``misleading_truth`` describes the last true result."""

    @wraps(target)
    def check(*arguments: Any) -> object:
        result = target(*arguments)
        if result:
            vars(check)["misleading_truth"] = describe_misleading_truth(target, result)
        return result

    return check


_REPORT_VIOLATION_HINT = (
    'to report a violation, write yield "what is wrong" or assert condition, "message"'
)


def wrap_with_validation(
    function: Callable[..., Any], *, has_result: bool, is_monitor: bool = False
) -> Callable[..., Any]:
    """Wrap an invariant so that it yields strings or raises :class:`InvalidInvariantError`.

    A failed ``assert`` becomes one message. ``has_result`` is true if the invariant's return value
    is used too, and ``is_monitor`` if that value is the next state of a history monitor.
    """
    may_assert = False

    def invalid(problem: str, line: int | None = None) -> InvalidInvariantError:
        code = unwrap(function).__code__
        location = f"{code.co_filename}:{line or code.co_firstlineno}"
        return InvalidInvariantError(f"{location}: invariant {function.__name__} {problem}")

    @wraps(function)
    def check(*arguments: Any) -> Generator[str, None, Any]:
        nonlocal may_assert
        try:
            result = function(*arguments)
            if not isinstance(result, Generator):
                if result is None or is_monitor:
                    # Not at the declaration, because a helper may be defined below it.
                    may_assert = may_assert or _may_assert(function, arguments)
                    if may_assert:
                        return result
                if (
                    has_result
                    or not isinstance(result, Iterable)
                    or isinstance(result, str | bytes)
                ):
                    raise invalid(f"returns {_describe_type(result)}; {_REPORT_VIOLATION_HINT}")
            value = yield from validated_messages(result)
        except AssertionError as error:
            if _is_raised_by_wavetank(error, function):
                raise
            if (assertions := FAILED_ASSERTIONS.get()) is not None:
                assertions[function.__name__] = error
            yield _assertion_message(error)
            return arguments[0] if is_monitor else None
        if not has_result and (value is False or (value and isinstance(value, str))):
            raise invalid(f"returns {value!r:.60}, which is ignored; {_REPORT_VIOLATION_HINT}")
        return value

    def validated_messages(result: Any) -> Generator[str, None, Any]:
        count = 0
        messages = iter(result)
        while True:
            try:
                message = next(messages)
            except StopIteration as end:
                return end.value
            frame = getattr(result, "gi_frame", None)
            line = None if frame is None else frame.f_lineno
            if not isinstance(message, str):
                raise invalid(
                    f"yields {message!r:.60}; yield a string that describes the violation", line
                )
            count += 1
            if count > MAX_EVIDENCE_MESSAGES:
                raise invalid(
                    f"yields more than {MAX_EVIDENCE_MESSAGES} messages; check for an endless loop",
                    line,
                )
            yield message

    return check


def _may_assert(invariant: Callable[..., Any], arguments: tuple[Any, ...]) -> bool:
    """Return False only if neither the invariant nor anything that it can call has an assertion.

    One that neither yields nor asserts could never fail. Whatever is no plain function may assert,
    such as a user's module or a list, unless ``python -O`` has removed the asserts.
    """
    reached: list[Any] = [invariant, unwrap(invariant)]
    reached += (each for each in arguments if type(each).__module__ != "builtins")
    for value in reached:
        is_plain = isinstance(value, str | int | float | None) or isgeneratorfunction(value)
        module = value.__name__ if ismodule(value) else str(getattr(value, "__module__", ""))
        if is_plain or _is_internal(module, invariant) or _is_standard_tool(value, module):
            continue
        if not isfunction(value):
            return __debug__
        used = [*(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()]
        with suppress(ValueError):  # a cell is still empty
            used += (cell.cell_contents for cell in value.__closure__ or ())
        for each in _instructions(value.__code__):
            if _loads_assertion_error(each) or (each.opname == "IMPORT_NAME" and __debug__):
                return True
            if each.opname == "LOAD_GLOBAL":
                used.append(value.__globals__.get(each.argval))
        reached += (each for each in used if id(each) not in map(id, reached))
    return False


def _is_standard_tool(value: Any, module: str) -> bool:
    """Return whether the value is a part of Python, such as ``Counter``, that calls no check."""
    is_definition = ismodule(value) or isclass(value) or isbuiltin(value)
    packages = sys.stdlib_module_names - {"unittest", "importlib", "sys"}
    return is_definition and module.partition(".")[0] in packages


def _instructions(code: CodeType) -> Iterator[dis.Instruction]:
    yield from dis.get_instructions(code)
    for nested in filter(iscode, code.co_consts):
        yield from _instructions(nested)


def _loads_assertion_error(instruction: dis.Instruction) -> bool:
    if instruction.opcode in dis.hasconst:
        return False
    if isinstance(instruction.argval, str):  # a name, as in an assert that pytest has rewritten
        return instruction.argval.endswith("AssertionError")
    return (instruction.opname, instruction.argval) == _load_of_assert()


@cache
def _load_of_assert() -> tuple[str, Any]:
    """Return how ``assert`` loads its exception, which differs between versions of Python."""
    pairs = pairwise(_instructions(compile("assert holds", "<assert>", "exec", optimize=0)))
    load = next(first for first, second in pairs if second.opname == "RAISE_VARARGS")
    return load.opname, load.argval


def _is_internal(module: str, invariant: Callable[..., Any]) -> bool:
    return module.startswith("wavetank.") and module != invariant.__module__


def _is_raised_by_wavetank(error: AssertionError, invariant: Callable[..., Any]) -> bool:
    """Return whether an internal assertion failed, which says nothing about the user's property."""
    *_, (frame, _) = walk_tb(error.__traceback__)
    return _is_internal(str(frame.f_globals.get("__name__")), invariant)


def _assertion_message(error: AssertionError) -> str:
    """Return the assert's message, or else its source line, without pytest's explanation."""
    message = str(error).partition("\nassert ")[0]
    if message and not message.startswith("assert "):
        return message
    frame = extract_tb(error.__traceback__, limit=-1)[0]
    return f"{frame.line or f'the assert on line {frame.lineno}'} failed"


def _describe_type(value: object) -> str:
    return "None" if value is None else f"a {type(value).__name__}"
