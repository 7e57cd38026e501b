"""Finds the defects, and puts one back into the model for a while.

A replacement takes effect wherever a module of the model refers to the original function by a
global name, so ``from model.raft.commit import may_commit`` is replaced too. Caches over model
functions are emptied on the way in and out, because they would remember the other version.
"""

from __future__ import annotations

import inspect
import pkgutil
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from importlib import import_module
from types import ModuleType
from typing import Any

import wavetank.defects as room
from wavetank.defects.defect import Defect, Replacement
from wavetank.model.world import Layer
from wavetank.support.errors import BadInput, nearest, shortened

_NOT_DEFECTS = ("bank", "defect")

_own: dict[str, tuple[Defect, str]] = {}
"""Those of users by id, each with the place where it was added."""


def all_defects() -> tuple[Defect, ...]:
    """Those of the bank, then the user's own."""
    return (*_shipped(), *(defect for defect, _ in _own.values()))


def is_own(defect: Defect) -> bool:
    """Whether a user has brought it."""
    return defect.id in _own


def put_defect(defect: Defect, place: str) -> None:
    """Add one of a user. Raises ``ValueError`` for one that could not be named or put back."""
    if not re.fullmatch(r"[\w.-]+", defect.id):
        raise ValueError(f"id {defect.id!r}: expected letters and digits, like 'X1'")
    others = (*_shipped(), *(d for d, at in _own.values() if (d.id, at) != (defect.id, place)))
    for other in others:
        if {defect.id.lower(), defect.name.lower()} & {other.id.lower(), other.name.lower()}:
            raise ValueError(f"there is a defect {other.id} ({other.name}) already: choose a name")
    for each in defect.replaces:
        try:
            wanted = inspect.signature(_original(each))
        except (ImportError, LookupError) as error:
            raise ValueError(str(error)) from None
        if len(inspect.signature(each.by).parameters) != len(wanted.parameters):
            raise ValueError(
                f"{each.function}: expected a function of {', '.join(wanted.parameters)}"
            )
    _own[defect.id] = defect, place


@cache
def _shipped() -> tuple[Defect, ...]:
    """Every defect of the bank, in the order of layer letter and number (R1, R2, ... R10)."""
    found = []
    for module in pkgutil.walk_packages(room.__path__, f"{room.__name__}."):
        if not module.ispkg and module.name.rpartition(".")[2] not in _NOT_DEFECTS:
            found.append(import_module(module.name).DEFECT)
    return tuple(sorted(found, key=lambda d: (d.id[0], int(d.id[1:]))))


def defect_named(name: str) -> Defect:
    """The defect with this id (``R1``) or name (``commit-previous-term``), in any case.

    Raises ``BadInput`` with the nearest names when there is none.
    """
    known: dict[str, Defect] = {}
    for defect in all_defects():
        known[defect.id.lower()] = known[defect.name.lower()] = defect
    found = known.get(name.lower())
    if found is None:
        words = [word for each in all_defects() for word in (each.id, each.name)]
        raise BadInput(
            f"unknown defect {shortened(name)!r}{nearest(name, words)}; "
            "`wavetank defects` lists them"
        )
    return found


def shows_in(defect: Defect, layer: Layer[Any]) -> bool:
    """Whether the layer has the part of the system that the defect is in."""
    return defect.layer in {layer.name, *(component.name for component in layer.components)}


def _model_modules() -> list[ModuleType]:
    """Ours, and those of the packages in which a user's defects replace something."""
    theirs = {r.module.partition(".")[0] for d, _ in _own.values() for r in d.replaces}
    rooms = ("wavetank.model.", *(f"{package}." for package in theirs - {"wavetank"}))
    return _modules_in(rooms)


def _modules_in(rooms: tuple[str, ...]) -> list[ModuleType]:
    return [m for name, m in sys.modules.copy().items() if m and f"{name}.".startswith(rooms)]


def _clear_caches() -> None:
    for module in _modules_in(("wavetank.model.", "wavetank.invariants.", "wavetank.drivers.")):
        there = vars(module)
        for name in _caches_in(module, len(there)):
            clear = getattr(there.get(name), "cache_clear", None)
            if clear is not None:
                clear()


@cache
def _caches_in(module: ModuleType, _size: int) -> tuple[str, ...]:
    """The names of what keeps answers, while the module has so many."""
    things = vars(module).items()
    return tuple(n for n, it in things if not isinstance(it, type) and hasattr(it, "cache_clear"))


def _original(replacement: Replacement) -> Any:
    module = import_module(replacement.module)
    try:
        return getattr(module, replacement.function)
    except AttributeError:
        raise LookupError(
            f"{replacement.module} has no function {replacement.function!r}: "
            "the defect has fallen behind the model"
        ) from None


def _restore_latecomers(pairs: Iterable[tuple[Any, Any]], early: set[ModuleType]) -> None:
    """Modules that were first imported within the block have taken the wrong versions for good."""
    originals = {id(by): original for original, by in pairs}
    for module in set(_model_modules()) - early:
        for name, value in list(vars(module).items()):
            if id(value) in originals:
                setattr(module, name, originals[id(value)])


@contextmanager
def put_back(defect: Defect | None) -> Iterator[None]:
    """Within the block the model has the defect (None: the clean model); after it, not any more.

    Raises ``LookupError`` when the model no longer has a function that the defect replaces.
    """
    swapped: list[tuple[ModuleType, str, Any]] = []
    pairs: list[tuple[Any, Any]] = []
    early: set[ModuleType] = set()
    if defect is not None:
        pairs = [(_original(r), r.by) for r in defect.replaces]
        early = set(_model_modules())
        _clear_caches()  # first: of what is replaced it could not be seen that it has one
        wanted = {id(original) for original, _ in pairs}
        for module in early:
            if wanted.isdisjoint(map(id, vars(module).values())):
                continue
            for name, value in list(vars(module).items()):
                for original, by in pairs:
                    wraps_it = module.__name__ == getattr(by, "__module__", "")
                    if value is original and (not wraps_it or by.__module__ == value.__module__):
                        swapped.append((module, name, original))
                        setattr(module, name, by)
    try:
        yield
    finally:
        for module, name, original in swapped:
            setattr(module, name, original)
        if swapped:
            _restore_latecomers(pairs, early)
            _clear_caches()
