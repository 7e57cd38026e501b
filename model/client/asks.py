"""What a program of a process can ask for, beside the API server.

Rules of this file: what is answered by the process itself is answered at once, with nothing in
between; so ``Recall`` and the ``Remember`` after it are one step. Only at requests to the API
server others have their turn.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any, TypeAlias

from attrs import field, frozen

from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.client.candidacy import Candidacy
from wavetank.model.digest import digest
from wavetank.model.machines.commands import MachineCommand
from wavetank.model.program import Program
from wavetank.model.world import Observation


@frozen
class Recall:
    """What does the process remember now? Answered with its memory."""


@frozen
class Remember:
    """The process remembers this from now on; it is lost when it crashes. ``memory``: all of it."""

    memory: Hashable


@frozen
class Look:
    """What have the informers received by now? Answered with a :class:`View`."""


@frozen
class Elapsed:
    """How many seconds are since the start of the world? No jump of a wall clock moves that."""


@frozen
class Stand:
    """So the process stands in the election of its leader from now on. ``candidacy``: how."""

    candidacy: Candidacy


@frozen
class Spawn:
    """Run another program beside this one. Answered with None.

    ``program``: the program; ``arguments``: what it is begun with.
    """

    program: Callable[..., Program[Any, Any, Any]] = field(eq=False)
    arguments: tuple[Any, ...] = ()


@frozen
class Enqueue:
    """These ``keys`` join the process's own work queue. Answered with None."""

    keys: tuple[Hashable, ...]


@frozen
class Tell:
    """Something that can be seen from outside has happened. ``observation``: what."""

    observation: Observation


Ask: TypeAlias = (
    Request | Recall | Remember | Look | Elapsed | Stand | Spawn | Enqueue | Tell | MachineCommand
)
"""All that a program can ask: the API server, its own process, the machine that it runs on."""


@frozen
class Reconciled:
    """What came of one reconcile.

    ``requeue_after``: look at the key again so many seconds later although nothing has changed; 0
    at once, None not at all. ``note``: one clause for the story, what was decided.
    """

    requeue_after: int | None = None
    note: str = ""


Reconciling: TypeAlias = Program[Ask, Any, Reconciled | None]
"""What ``reconcile(view, key)`` is. One that returns None has nothing to add; if the last answer
that it had was an error, its key is tried again."""


def try_again(note: str = "") -> Reconciled:
    """The reconcile has failed: look at the key again."""
    return Reconciled(requeue_after=0, note=note)


def again_after(answer: Response) -> Reconciled:
    """The reconcile has failed by this answer."""
    return try_again(f"{answer.reason}: {answer.message}")


def has_failed(answer: Response) -> bool:
    """Whether a request was refused, and not just for an object that is gone."""
    return not answer.ok and answer.code != 404


def is_value(memory: Any) -> bool:
    """Whether it is frozen, all that is in it as well."""
    try:
        hash(memory)
        digest(memory)
    except TypeError:
        return False
    return True


def is_result(result: Any) -> bool:
    """Whether a program has returned what a reconcile may."""
    if not isinstance(result, Reconciled) or not isinstance(result.note, str):
        return False
    after: Any = result.requeue_after
    return after is None or type(after) is int
