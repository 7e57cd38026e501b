"""Restores the modules before each run of a search, and after a test."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from types import ModuleType
from typing import Any

from wavetank.core.interception.thread_state import real_thread_id
from wavetank.stateful.module_state.holders import changed_items
from wavetank.stateful.module_state.savepoints import (
    Look,
    ModuleState,
    Savepoint,
    files_of_class,
    module_state,
    set_back,
)
from wavetank.stateful.user_code.call_sites import is_users_file

type Variables = dict[int, dict[Any, Any]]
"""The variables of some modules and of the environment, by the identity of each."""


class _Scope(ExitStack):
    """Follows the modules from the first run or procedure on. A search's runs own all changes."""

    def __init__(self, machine: type | None) -> None:
        super().__init__()
        self.machine = machine
        self._begun: tuple[ModuleState, Savepoint] | None = None

    def begin(self) -> None:
        """Prepare the modules for a run or a procedure."""
        if self._begun is not None:
            self._begin_again(*self._begun)
            return
        state = self.enter_context(module_state())
        state.look()
        start = state.save()
        self._begun = state, start
        self.callback(state.release, start)
        self.callback(self._restore, state, start)
        state.note_files(files_of_class(self.machine) if self.machine else ())

    def _begin_again(self, state: ModuleState, start: Savepoint) -> None:
        self._restore(state, start)

    def _restore(self, state: ModuleState, start: Savepoint) -> None:
        state.watch_added({})
        state.look(Look.THOROUGH)
        state.restore(start)


class _PlainTest(_Scope):
    """A test that calls procedures itself. What it changes between them is its own business."""

    def __init__(self, before_patches: Variables) -> None:
        super().__init__(None)
        self._before_patches = before_patches

    def _begin_again(self, state: ModuleState, start: Savepoint) -> None:
        state.adopt_changes()

    def _restore(self, state: ModuleState, start: Savepoint) -> None:
        # If a procedure has assigned what a patch then restores, the end of that goes unseen.
        state.watch_added({})
        state.adopt_changes()
        for holder, saved in start.contents.items():
            unpatched = self._before_patches.get(id(holder.target))
            if unpatched is not None and isinstance(saved, dict):
                assert isinstance(holder.contents, dict)
                set_back(saved, changed_items(holder.contents, saved), unpatched)
        state.restore(start)


_scopes: dict[int, list[_Scope]] = {}
"""The nested scopes of each real thread."""


@contextmanager
def _entering(scope: _Scope) -> Iterator[None]:
    scopes = _scopes.setdefault(real_thread_id(), [])
    if scopes and scopes[-1].machine is scope.machine:
        yield
        return
    with scope:
        scopes.append(scope)
        scope.callback(scopes.remove, scope)
        yield


def fresh_runs(machine: type) -> AbstractContextManager[None]:
    """Let each instance of a machine that the block constructs find the modules as the first."""
    return _entering(_Scope(machine))


def undoing_procedures(before_patches: Variables | None = None) -> AbstractContextManager[None]:
    """After the block, undo what the procedures that it has called have done to the modules."""
    return _entering(_PlainTest(before_patches or {}))


def present_variables() -> Variables:
    """Return the variables of the environment and the user's modules, which a test may patch."""
    variables = {id(os.environ): dict(getattr(os.environ, "_data", {}))}
    for module in list(sys.modules.values()):
        if type(module) is ModuleType and is_users_file(module.__dict__.get("__file__") or "<"):
            variables[id(module)] = dict(vars(module))
    return variables


def begin_run(machine: type) -> None:
    """Restore the modules, if a search of this machine is about to construct an instance."""
    scopes = _scopes.get(real_thread_id())
    if scopes and scopes[-1].machine is machine:
        scopes[-1].begin()


@contextmanager
def running_procedure() -> Iterator[ModuleState]:
    """Count the changes of the block as a procedure's."""
    scopes = _scopes.get(real_thread_id())
    is_plain = not scopes or scopes[-1].machine is None
    if scopes and is_plain:
        scopes[-1].begin()
    with module_state() as state:
        state.is_single_run = is_plain
        try:
            yield state
        finally:
            if is_plain:
                state.look(Look.THOROUGH)
