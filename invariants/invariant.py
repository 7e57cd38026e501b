"""The five kinds of invariant and the decorators that declare them.

An invariant is one pure function with a name that can be said aloud. It yields sentences, the
evidence (which members, which entries, which objects), and nothing when it holds::

    @always("raft", source="Raft paper, figure 3 and section 5.2")
    def election_safety(group: RaftGroup) -> Iterator[str]:
        '''At most one leader in a term.'''
        ...

Each has an exception class of its own, because Hypothesis tells bugs apart by exception type and
place: two broken invariants are then found, shrunk and saved separately.

=============  ================================  ============================================
kind           the function sees                 it yields
=============  ================================  ============================================
always         the component                     evidence that it is broken now
transition     the component before, the         evidence that this step broke it
               action, the component after
history        the monitor's state so far, and   evidence; *returns* the monitor's next state
               one observation
eventually     the component after the faults    what is still missing; nothing once reached
               have ended
sometimes      the component                     (returns True where the situation is reached)
=============  ================================  ============================================

Each may read ``ghosts`` too, the history variables of :mod:`invariants.ghosts`: their values come
after its other arguments, in the order in which it names them. They are those after the step; a
``history`` monitor sees them as they were before its observation.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from enum import Enum
from inspect import unwrap
from typing import Any, TypeVar

from attrs import field, frozen

from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.validation import (
    InvalidInvariantError,
    find_declaration_error,
    wrap_with_validation,
)

F = TypeVar("F", bound=Callable[..., Any])


class Kind(Enum):
    """What an invariant sees, and when it is asked."""

    ALWAYS = "always"
    TRANSITION = "transition"
    HISTORY = "history"
    EVENTUALLY = "eventually"
    SOMETIMES = "sometimes"


class InvariantViolation(AssertionError):
    """An invariant is broken. Every invariant has its own subclass, ``Invariant.violation``.

    ``name`` is the invariant's name, ``evidence`` the sentences that it yielded, ``trace`` the
    trace that led there, once a driver has attached it.
    """

    name: str = ""

    def __init__(self, evidence: tuple[str, ...], trace: Any = None) -> None:
        super().__init__(f"{self.name}: " + "; ".join(evidence))
        self.evidence = evidence
        self.trace = trace


@frozen(eq=False)
class Invariant:
    """One invariant as declared: its function with everything a report says about it.

    ``component`` names the part of the world that it is given (see ``model.world.Component``);
    ``source`` is where the promise is written (paper section, documentation page, issue).
    ``reads`` takes out of the component what the function looks at: while that is the same object
    as before, the invariant is not asked again. ``each`` takes out a map instead: the function is
    asked about each (key, value) that is not the same object as before. ``when`` is for what looks
    at several things: it takes out of the component that without which nothing can have changed for
    it, a tuple for several, and while that is the same, it is not asked. ``ghosts``: the history
    variables that it reads; it is asked again when they have changed. ``start`` is a history
    monitor's first state, ``sees`` the kinds of observation that it is told (None: all);
    a ``transition`` invariant with ``sees`` is asked of the steps that have such observations.
    ``by``: how the names of the processes begin that concern it; of what any other ``process``
    does it is not told. ``of``: the same for the ``kind`` of object that an observation is about.
    ``within`` bounds an ``eventually`` invariant, in rounds of the
    fair schedule, or tells the bound from the component as the calm finds it (see ``rounds``);
    once reached it must stay so for ``lasting`` rounds. ``needs`` says of the
    initial component whether a ``sometimes`` situation is possible in that configuration.
    ``anomaly`` is the id of the anomaly that makes it false of real systems too ("" for none): it
    is asked only where that anomaly is hunted.
    """

    name: str
    component: str
    kind: Kind
    source: str
    check: Callable[..., Any]
    doc: str
    reads: Callable[[Any], Any] | None = None
    start: Hashable = None
    within: int | Callable[[Any], int] = 0
    anomaly: str = ""
    each: Callable[[Any], Any] | None = None
    sees: tuple[type[Any], ...] | None = None
    by: tuple[str, ...] = ()
    lasting: int = 0
    needs: Callable[[Any], bool] | None = None
    ghosts: tuple[Ghost[Any], ...] = ()
    when: Callable[[Any], Any] | None = None
    of: tuple[str, ...] = ()
    violation: type[InvariantViolation] = field(init=False, repr=False)

    @violation.default
    def _own_exception_class(self) -> type[InvariantViolation]:
        words = "".join(word.capitalize() for word in self.name.split("_"))
        return type(words, (InvariantViolation,), {"name": self.name, "__doc__": self.doc})

    def is_told(self, seen: object) -> bool:
        """Whether an observation concerns it, by its class, its ``process`` and its ``kind``."""
        process, kind = getattr(seen, "process", None), getattr(seen, "kind", None)
        return (
            (self.sees is None or isinstance(seen, self.sees))
            and (not self.by or not process or process.startswith(self.by))
            and (not self.of or not kind or kind in self.of)
        )

    def rounds(self, part: Any) -> int:
        """How many fair rounds an ``eventually`` invariant gives this component, as it is now."""
        rounds = self.within(part) if callable(self.within) else self.within
        if type(rounds) is not int:
            code = unwrap(self.check).__code__
            raise InvalidInvariantError(
                f"{code.co_filename}:{code.co_firstlineno}: invariant {self.name}: within gives "
                f"{rounds!r:.60}; it gives a number of rounds"
            )
        return rounds


_BUILTIN_PACKAGE_PREFIX = "wavetank.invariants."
"""Where the modules are whose invariants come with wavetank."""

_declared: dict[str, Invariant] = {}


def declared_invariants() -> tuple[Invariant, ...]:
    """All invariants of the modules imported so far, by component and name."""
    return tuple(sorted(_declared.values(), key=lambda inv: (inv.component, inv.name)))


def _is_same_function(one: Callable[..., Any], two: Callable[..., Any]) -> bool:
    """Whether it is one function of one module, which may have been imported again."""
    if one.__module__ != two.__module__:
        return False
    first, second = one.__code__, two.__code__
    return first.co_filename != second.co_filename or (
        first.co_firstlineno == second.co_firstlineno
    )


def _declare(
    function: F,
    component: str,
    kind: Kind,
    source: str,
    **more: Any,
) -> F:
    name = function.__name__
    doc = " ".join((function.__doc__ or "").split())
    if not doc:
        raise TypeError(f"invariant {name}: write its sentence as the function's docstring")
    earlier = _declared.get(name)
    if earlier is not None and not _is_same_function(unwrap(earlier.check), function):
        raise TypeError(
            f"invariant {name}: declared in {earlier.check.__module__} and again in "
            f"{function.__module__}; give one of them another name"
        )
    yields = kind is not Kind.SOMETIMES
    why = find_declaration_error(function, yields=yields)
    if why is not None:
        raise TypeError(f"invariant {name} {why}")
    check: Callable[..., Any] = function
    if yields and not function.__module__.startswith(_BUILTIN_PACKAGE_PREFIX):
        check = wrap_with_validation(function, has_result=kind in (Kind.HISTORY, Kind.EVENTUALLY))
    _declared[name] = Invariant(name, component, kind, source, check, doc, **more)
    return function


def always(
    component: str,
    *,
    source: str,
    reads: Callable[[Any], Any] | None = None,
    each: Callable[[Any], Any] | None = None,
    anomaly: str = "",
    ghosts: tuple[Ghost[Any], ...] = (),
    when: Callable[[Any], Any] | None = None,
) -> Callable[[F], F]:
    """Declare what must hold of the component in every world: ``check(part) -> sentences``.

    With ``each``: of every value of a map in it, ``check(key, value) -> sentences``.
    """
    more: dict[str, Any] = {"reads": reads, "each": each, "ghosts": ghosts, "when": when}
    return lambda f: _declare(f, component, Kind.ALWAYS, source, anomaly=anomaly, **more)


def transition(
    component: str,
    *,
    source: str,
    reads: Callable[[Any], Any] | None = None,
    each: Callable[[Any], Any] | None = None,
    sees: tuple[type[Any], ...] | None = None,
    by: tuple[str, ...] = (),
    of: tuple[str, ...] = (),
    anomaly: str = "",
    ghosts: tuple[Ghost[Any], ...] = (),
    when: Callable[[Any], Any] | None = None,
) -> Callable[[F], F]:
    """Declare what must hold of every step: ``check(before, action, after) -> sentences``.

    With ``each``: of every value of a map that the step has changed, ``check(key, before, action,
    after) -> sentences``; a value that is not there is None.
    With ``sees``: of every step in which something of these kinds was observed,
    ``check(before, action, after, observed) -> sentences``; a step's writes are seen so. ``by``
    and ``of`` narrow that to some processes (by how their names begin) and kinds of object.
    """
    more: dict[str, Any] = {"reads": reads, "each": each, "ghosts": ghosts, "when": when}
    more |= {"sees": sees, "by": by, "of": of, "anomaly": anomaly}
    return lambda f: _declare(f, component, Kind.TRANSITION, source, **more)


def history(
    component: str,
    *,
    source: str,
    start: Hashable = None,
    anomaly: str = "",
    sees: tuple[type[Any], ...] | None = None,
    by: tuple[str, ...] = (),
    of: tuple[str, ...] = (),
    ghosts: tuple[Ghost[Any], ...] = (),
) -> Callable[[F], F]:
    """Declare a monitor over all that is observed.

    ``check(state, observation)`` is a generator: it yields sentences where the history is broken
    and returns its next state, a frozen value (the same object when the observation does not
    concern it). ``sees``: the kinds of observation that concern it at all; None: every kind.
    ``by``: the processes that do, by how their names begin; what has no ``process`` is told anyway.
    ``of``: the same for the ``kind`` of an observation, by its whole name.
    """
    more: dict[str, Any] = {"start": start, "sees": sees, "by": by, "of": of, "ghosts": ghosts}
    return lambda f: _declare(f, component, Kind.HISTORY, source, anomaly=anomaly, **more)


DEFAULT_LASTING_ROUNDS = 2
"""Rounds for which what was reached must stay reached, where nothing else is said."""


def eventually(
    component: str,
    *,
    source: str,
    within: int | Callable[[Any], int],
    lasting: int = DEFAULT_LASTING_ROUNDS,
    anomaly: str = "",
    ghosts: tuple[Ghost[Any], ...] = (),
) -> Callable[[F], F]:
    """Declare what must come true within ``within`` fair rounds once the faults have ended.

    Where the bound depends on the world, ``within(part) -> rounds`` tells it from the component as
    it is when the calm begins.

    ``check(part)`` yields what is still missing, nothing when it is reached; it must stay reached
    for ``lasting`` rounds, and so must the value that it returns, if any (who leads, say).
    """
    more: dict[str, Any] = {"lasting": lasting, "anomaly": anomaly, "ghosts": ghosts}
    return lambda f: _declare(f, component, Kind.EVENTUALLY, source, within=within, **more)


def sometimes(
    component: str,
    *,
    source: str,
    needs: Callable[[Any], bool] | None = None,
    reads: Callable[[Any], Any] | None = None,
    each: Callable[[Any], Any] | None = None,
    ghosts: tuple[Ghost[Any], ...] = (),
    when: Callable[[Any], Any] | None = None,
) -> Callable[[F], F]:
    """Declare a situation that a run must reach, else it was blind: ``check(part) -> bool``.

    With ``each``: that some value of a map must reach, ``check(key, value) -> bool``.
    ``needs(part)``: whether it is possible at all, as the run is configured.
    """
    more: dict[str, Any] = {"reads": reads, "each": each, "ghosts": ghosts, "when": when}
    return lambda f: _declare(f, component, Kind.SOMETIMES, source, needs=needs, **more)
