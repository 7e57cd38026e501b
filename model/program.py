"""A program that waits for an answer, as a value.

A handler of the API server, a reconcile, a user with kubectl: each asks somebody else, and goes on
when the answer has come. Each is written as the generator function that one would write anyway::

    @program
    def evict(pod: Pod) -> Program[Request, Response, str]:
        answer = yield Delete("Pod", key_of(pod))
        return "gone" if answer.ok else answer.reason

and is in the world as a :class:`Waiting`: which program, on which arguments, with which answers so
far. Anything can happen before the next answer comes, the end of whoever waits included.

Rules of this file: a program is a function of its arguments and of the answers, nothing else: it
can be run again from its start, and then asks the same. So the value alone says where it stands.
That going straight on costs nothing, the generator that runs already is kept beside the value (by
identity, a bounded number); whoever goes back to an older value has it run again. A program is
named by module and name and looked up when it is run, so that a defect can replace it. It asks
nothing on its way out (no ``yield`` in ``finally``): a crash drops it without a word.
"""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable, Generator
from functools import cache, partial
from importlib import import_module
from inspect import isgeneratorfunction
from types import GeneratorType, GenericAlias
from typing import Any, Generic, TypeAlias, TypeVar, TypeVarTuple, get_type_hints
from weakref import ref

from attrs import field, frozen

from wavetank.model.annotated import SORT
from wavetank.model.digest import FUNCTION_NAME

Asked = TypeVar("Asked")
Answer = TypeVar("Answer")
Result = TypeVar("Result")
Arguments = TypeVarTuple("Arguments")
Function = TypeVar("Function", bound=Callable[..., Generator[Any, Any, Any]])

Program: TypeAlias = Generator[Asked, Answer, Result]
"""What a program's function returns: it yields what it asks, is sent answers, returns a result."""

_KEPT_RUNNING = 256

ASKS_MOST = 10_000
"""Answers that one program gets at most: one that asks for more never comes to its end."""


class ProgramError(Exception):
    """A program has raised; the text begins with file and line."""


class NeverEnds(ProgramError):
    """A program has asked so often that it does not seem to come to its end."""


class NoProgram(ProgramError):
    """What should be a program is none, and breaks what is agreed with whoever runs it.

    The text begins with file and line, and says what would be right.
    """


@cache
def _arguments_of(program: str, given: int) -> Any:
    """Of the first so many: a program may be begun without those that have a default."""
    function = _function(program)
    try:
        hints = get_type_hints(function, include_extras=True)
    except NameError:
        return tuple[Any, ...]
    code = function.__code__
    names = code.co_varnames[: min(given, code.co_argcount)]
    return GenericAlias(tuple, tuple(hints.get(name, Any) for name in names))


def _as_the_program_says(waiting: Any) -> Any:
    """The annotations of the program's arguments, for whoever asks what they stand for."""
    return _arguments_of(waiting.program, len(waiting.arguments))


@frozen(slots=False)
class Waiting(Generic[Asked, Answer, Result]):
    """A program that waits for an answer.

    ``program``: ``module:function``; ``arguments``: what it was begun with; ``answers``: those that
    it has had, in order. ``asked``: what it wants to know next, which follows from the others.
    """

    program: str = field(metadata={"digest": FUNCTION_NAME})
    arguments: tuple[Any, ...] = field(metadata={SORT: _as_the_program_says})
    answers: tuple[Answer, ...]
    asked: Asked = field(eq=False, metadata={"digest": False})


@frozen(slots=False)
class Finished(Generic[Result]):
    """A program has come to its end, with this result.

    ``result``: what it has returned.
    """

    result: Result


def program(function: Function) -> Function:
    """Declares a program; the function stays what it is.

    Raises :class:`NoProgram` when it could not be found again by its name, or never asks.
    """
    code = function.__code__
    at = f"{code.co_filename}:{code.co_firstlineno}"
    if "." in function.__qualname__:
        raise NoProgram(
            f"{at}: {function.__qualname__} is inside another function or class; "
            "a program stands at the top of its module, because values name it"
        )
    if not isgeneratorfunction(function):
        raise NoProgram(
            f"{at}: {function.__name__} never asks; a program has a yield in it, "
            "as in `answer = yield Get(...)`"
        )
    return function


def begin(
    function: Callable[[*Arguments], Generator[Asked, Answer, Result]], *arguments: *Arguments
) -> Waiting[Asked, Answer, Result] | Finished[Result]:
    """Run a program on hashable arguments until it first asks, or to its end.

    Raises :class:`ProgramError` when it raises.
    """
    name = f"{function.__module__}:{function.__qualname__}"
    return _go_on(name, arguments, (), _started(name, arguments), None)


def resume(
    waiting: Waiting[Asked, Answer, Result], answer: Answer
) -> Waiting[Asked, Answer, Result] | Finished[Result]:
    """Give a program the answer that it waits for, and run it until it asks again.

    Raises :class:`ProgramError` when it raises.
    """
    if len(waiting.answers) >= ASKS_MOST:
        name = waiting.program.partition(":")[2]
        raise NeverEnds(f"{place_of(waiting)}: {name} has asked {ASKS_MOST:,} times; does it end?")
    running = _running.take(waiting)
    if running is None:
        running = _run_again(waiting)
    answers = (*waiting.answers, answer)
    return _go_on(waiting.program, waiting.arguments, answers, running, answer)


def place_of(waiting: Waiting[Any, Any, Any]) -> str:
    """``file:line`` of the yield at which the program waits, the innermost one."""
    running = _running.take(waiting)
    if running is None:
        running = _run_again(waiting)
    _running.keep(waiting, running)
    inner: Any = running
    while isinstance(inner.gi_yieldfrom, GeneratorType):
        inner = inner.gi_yieldfrom
    return f"{inner.gi_code.co_filename}:{inner.gi_frame.f_lineno}"


def place_of_start(name: str) -> str:
    """``file:line`` of the program that a value calls ``module:function``."""
    code = _function(name).__code__
    return f"{code.co_filename}:{code.co_firstlineno}"


class _Running:
    """The generators that wait already, by the identity of their value, oldest first."""

    def __init__(self, most: int) -> None:
        self._most = most
        self._kept: dict[int, tuple[ref[Any], Generator[Any, Any, Any]]] = {}

    def keep(self, waiting: Waiting[Any, Any, Any], running: Generator[Any, Any, Any]) -> None:
        """Keep it until the value is gone, or too many others have come."""
        kept, key = self._kept, id(waiting)
        if len(kept) >= self._most:
            del kept[next(iter(kept))]
        # No Python code runs in the callback: an interrupt that came there would be lost.
        kept[key] = (ref(waiting, partial(kept.pop, key)), running)

    def take(self, waiting: Waiting[Any, Any, Any]) -> Generator[Any, Any, Any] | None:
        """The generator of this very value, which from now on is its caller's."""
        found = self._kept.pop(id(waiting), None)
        return None if found is None else found[1]

    def cache_clear(self) -> None:
        """Forget all: each is run again when it is needed."""
        self._kept.clear()


_running = _Running(_KEPT_RUNNING)


def _function(name: str) -> Any:
    """The function that this program is now."""
    module_name, _, function_name = name.partition(":")
    module = sys.modules.get(module_name)
    if module is None:
        module = import_module(module_name)
    function = getattr(module, function_name, None)
    if function is None:
        raise NoProgram(
            f"{getattr(module, '__file__', module_name)}: no program {function_name!r}; "
            "a program stands at the top of its module, because values name it"
        )
    return function


def _started(name: str, arguments: tuple[Any, ...]) -> Generator[Any, Any, Any]:
    """The program's generator, not yet run."""
    started = _function(name)(*arguments)
    if not isinstance(started, GeneratorType):
        raise NoProgram(
            f"{place_of_start(name)}: {name.partition(':')[2]} never asks; a program has "
            "a yield in it, as in `answer = yield Get(...)`"
        )
    return started


def _run_again(waiting: Waiting[Any, Any, Any]) -> Generator[Any, Any, Any]:
    """A generator that has come to where the value stands."""
    running = _started(waiting.program, waiting.arguments)
    try:
        asked = next(running)
        for answer in waiting.answers:
            asked = running.send(answer)
    except Exception as error:
        raise NoProgram(f"{_blame(running, error)}, but only when it is run again") from error
    if asked != waiting.asked:
        raise NoProgram(
            f"{running.gi_code.co_filename}:{running.gi_code.co_firstlineno}: "  # type: ignore[attr-defined]
            f"{waiting.program} run again asks {asked!r} where it has asked {waiting.asked!r}; "
            "a program depends on its arguments and answers alone"
        )
    return running


def _go_on(
    name: str,
    arguments: tuple[Any, ...],
    answers: tuple[Any, ...],
    running: Generator[Any, Any, Any],
    answer: Any,
) -> Waiting[Any, Any, Any] | Finished[Any]:
    try:
        asked = running.send(answer)
    except StopIteration as end:
        return Finished(end.value)
    except Exception as error:
        raise ProgramError(_blame(running, error)) from error
    waiting: Waiting[Any, Any, Any] = Waiting(name, arguments, answers, asked)
    _running.keep(waiting, running)
    return waiting


def _blame(running: Generator[Any, Any, Any], error: Exception) -> str:
    """Which line of the program has raised what."""
    code = running.gi_code  # type: ignore[attr-defined]
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if frame.filename == code.co_filename] or frames
    what = f"{code.co_name} raises {type(error).__name__}: {error}"
    return f"{own[-1].filename}:{own[-1].lineno}: {what}"
