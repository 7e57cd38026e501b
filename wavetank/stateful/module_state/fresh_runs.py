"""Restores the modules before each run of a search, and after a test."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from wavetank.core.interception.thread_state import real_thread_id
from wavetank.stateful.module_state.savepoints import (
    Look,
    ModuleState,
    Savepoint,
    files_of_class,
    module_state,
)


class _Scope(ExitStack):
    """A search of the ``machine``, or without one a test that calls procedures itself.

    It follows the modules only from its first run or procedure on.
    """

    def __init__(self, machine: type | None) -> None:
        super().__init__()
        self.machine = machine
        self._begun: tuple[ModuleState, Savepoint] | None = None

    def begin(self) -> None:
        """Prepare the modules for a run or a procedure."""
        if self._begun is None:
            state = self.enter_context(module_state())
            state.look()
            self._begun = state, state.save()
            self.callback(state.release, self._begun[1])
            self.callback(self._restore)
            state.note_files(files_of_class(self.machine) if self.machine else ())
        elif self.machine is None:
            self._begun[0].adopt_changes()
        else:
            self._restore()

    def _restore(self) -> None:
        """What a test changes between its procedures is its own business."""
        assert self._begun is not None
        state, start = self._begun
        state.watch_added({})
        if self.machine is None:
            state.adopt_changes()
        else:
            state.look(Look.THOROUGH)
        state.restore(start)


_scopes: dict[int, list[_Scope]] = {}
"""The nested scopes of each real thread."""


@contextmanager
def _scope(machine: type | None) -> Iterator[None]:
    scopes = _scopes.setdefault(real_thread_id(), [])
    if scopes and scopes[-1].machine is machine:
        yield
        return
    with _Scope(machine) as scope:
        scopes.append(scope)
        scope.callback(scopes.remove, scope)
        yield


@contextmanager
def fresh_runs(machine: type) -> Iterator[None]:
    """Let each instance of a machine that the block constructs find the modules as the first."""
    with _scope(machine):
        yield


@contextmanager
def undoing_procedures() -> Iterator[None]:
    """After the block, undo what the procedures that it has called have done to the modules."""
    with _scope(None):
        yield


def begin_run(machine: type) -> None:
    """Restore the modules, if a search of this machine is about to construct an instance."""
    scopes = _scopes.get(real_thread_id())
    if scopes and scopes[-1].machine is machine:
        scopes[-1].begin()


@contextmanager
def running_procedure() -> Iterator[ModuleState]:
    """Count the changes of the block as a procedure's."""
    scopes = _scopes.get(real_thread_id())
    is_plain = bool(scopes) and scopes is not None and scopes[-1].machine is None
    if scopes and is_plain:
        scopes[-1].begin()
    with module_state() as state:
        try:
            yield state
        finally:
            if is_plain:
                state.look(Look.THOROUGH)
