"""Follows the imports during a test.

A module is imported only once, so what its import changes stays for all runs and clients. The
exception is a module of the user's that reads the identity of the client which imports it. That one
belongs to its client, and the next client imports it again.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, ExitStack
from types import FrameType
from typing import TYPE_CHECKING, Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.stateful.module_state.holders import ABSENT, Contents, Holder, changed_items
from wavetank.stateful.runtime.callers import is_program_module
from wavetank.stateful.user_code.call_sites import is_users_file

if TYPE_CHECKING:
    from wavetank.stateful.module_state.savepoints import ModuleState

type IdentityWatch = AbstractContextManager[Callable[[Collection[str]], bool]]
"""Surrounds an import. Its function says whether these modules have read a client's identity."""

_IMPORT_SYSTEM = sys.modules["_frozen_importlib"]

_LOCK_MANAGERS = ("_ModuleLockManager", "_HierarchicalLockManager")
"""Python imports a top-level module inside the first, and a submodule inside the second."""


class OwnModules(Holder):
    """The modules that the present process has imported for itself. The target has their names."""

    __slots__ = ()

    def read(self) -> Contents:
        """Return the modules by name."""
        return {name: sys.modules[name] for name in self.target if name in sys.modules}

    def write(self, contents: Any) -> None:
        """Make these modules the imported ones, also for their packages."""
        assert isinstance(self.contents, dict)
        for name, module in changed_items(self.contents, contents).items():
            package, _, own_name = name.rpartition(".")
            parent = None if package in self.target else sys.modules.get(package)
            variables = getattr(parent, "__dict__", {})
            if module is ABSENT:
                sys.modules.pop(name, None)
                variables.pop(own_name, None)
            else:
                sys.modules[name] = variables[own_name] = module


class Imports:
    """Reports imports to the ``state``. A procedure with clients sets ``watch_identity``."""

    def __init__(self, state: ModuleState) -> None:
        self.own = OwnModules({})
        self.own.is_busy = True
        self.watch_identity: Callable[[], IdentityWatch] | None = None
        self._state = state
        self._thread = real_thread_id()
        self._open: list[str] = []
        self._users: list[str] = []
        self._watch = ExitStack()
        self._has_read_identity: Callable[[Collection[str]], bool] = lambda modules: False

    @property
    def unshared(self) -> set[str]:
        """The names of the modules that belong to one process, or may turn out to."""
        return {*self.own.target, *(self._users if self.watch_identity else ())}

    def patch(self, patches: Patches) -> None:
        """Watch each import, through functions that are off the stack while the module runs."""
        patches.call_before(_IMPORT_SYSTEM, "module_from_spec", self._begin)
        for manager in _LOCK_MANAGERS:
            patches.call_before(vars(_IMPORT_SYSTEM)[manager], "__exit__", self._end)

    def _begin(self, _caller: FrameType, spec: Any) -> None:
        if real_thread_id() != self._thread or not is_program_module(spec.name):
            return
        is_users = bool(spec.has_location) and is_users_file(spec.origin)
        if not self._open:
            self._state.look_at_all()
            self._has_read_identity = lambda modules: False
            if is_users and self.watch_identity is not None:
                self._has_read_identity = self._watch.enter_context(self.watch_identity())
        self._open.append(spec.name)
        if is_users:
            self._users.append(spec.name)

    def _end(self, _caller: FrameType, manager: Any, *_: object) -> None:
        name = manager._name
        if real_thread_id() != self._thread or name not in self._open:
            return
        del self._open[self._open.index(name) :]
        if not self._open:
            self._end_outermost()
        elif "." not in name:  # the outer import may go on to use that package
            self._state.add_new_modules()

    def _end_outermost(self) -> None:
        modules = self._users
        self._users = []
        with self._watch:
            builds_on_own = self.own.contents or not self.own.target.keys().isdisjoint(modules)
            is_own = modules and (builds_on_own or self._has_read_identity(modules))
        if is_own:
            self.own.target.update(dict.fromkeys(modules))
            self._state.record_own_import()
        else:
            self._state.adopt_changes()
