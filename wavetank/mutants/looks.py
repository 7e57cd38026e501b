"""What a look at mistakes is asked, and what it tells."""

from __future__ import annotations

from pathlib import Path

from attrs import frozen

from wavetank.mutants.mutations import Mutation


@frozen
class Case:
    """Whether ``judge`` notices each of ``mutations``, whose files are below ``root``.

    ``seconds``: of computing time for a mistake, and for the survey of a configuration. ``seed``:
    of all that is random. ``recordings``: files of what was recorded. ``tests``: test files, none
    for those that import the mistaken one. ``worlds``: where the invariants look.
    """

    judge: str
    root: Path
    mutations: tuple[Mutation, ...] = ()
    seconds: float = 5
    seed: int = 0
    recordings: tuple[Path, ...] = ()
    tests: tuple[Path, ...] = ()
    worlds: tuple[str, ...] = ()


@frozen
class Verdict:
    """What a judge says: ``noticed`` is what it has noticed, "" for nothing.

    ``ran``: whether the mistake ever gave another value than the right code; ``seconds``: of
    computing time; ``loads``: False where the model cannot even be imported with the mistake.
    """

    noticed: str
    ran: bool = True
    seconds: float = 0.0
    loads: bool = True
