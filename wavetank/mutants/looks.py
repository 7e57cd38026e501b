"""What one look at one mistake is asked and tells, and how both are written as JSON."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from attrs import asdict, evolve, frozen

from wavetank.mutants.mutations import Mutation


@frozen
class Case:
    """Whether ``judge`` notices ``mutation`` (None: the model as it is) in the file ``path``.

    ``seconds``: of computing time; ``seed``: of all that is random. ``recordings``: files of what
    was recorded; ``tests``: test files. ``worlds``: where the model as it is is hunted; none:
    everywhere.
    """

    judge: str
    path: Path
    mutation: Mutation | None = None
    seconds: float = 20
    seed: int = 0
    recordings: tuple[Path, ...] = ()
    tests: tuple[Path, ...] = ()
    worlds: tuple[str, ...] = ()


@frozen
class Verdict:
    """What a judge says: ``noticed`` is what it has noticed, "" for nothing.

    ``ran``: whether the mistake ever ran; ``seconds``: of computing time; ``loads``: False where
    the model cannot even be imported with the mistake.
    """

    noticed: str
    ran: bool = True
    seconds: float = 0.0
    loads: bool = True


def put_down(value: Case | Verdict) -> dict[str, Any]:
    """As JSON data."""
    written: dict[str, Any] = asdict(
        value, value_serializer=lambda _, __, each: str(each) if isinstance(each, Path) else each
    )
    return written


def case_of(data: dict[str, Any]) -> Case:
    """The case that was put down."""
    case = Case(**data)
    return evolve(
        case,
        path=Path(data["path"]),
        mutation=None if data["mutation"] is None else Mutation(**data["mutation"]),
        recordings=tuple(map(Path, data["recordings"])),
        worlds=tuple(data["worlds"]),
        tests=tuple(map(Path, data["tests"])),
    )
