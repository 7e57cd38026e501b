"""``allow_real_cluster``, the one way to use a real cluster under the guard."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import override

from wavetank.stateful.calls.concurrency.finalizers import finalize_skipped_objects
from wavetank.stateful.guard.default_cluster import as_users_default
from wavetank.stateful.guard.guard import running_rule
from wavetank.stateful.guard.origins import Origin, present_origin, set_origin, switch_origin
from wavetank.stateful.runtime.callers import NotSimulated, users_line


class Permission(Origin):
    """The origin of the code in one block of :func:`allow_real_cluster`."""

    def __init__(self, owner: str) -> None:
        super().__init__(owner)
        self._is_in_force = False
        self._default = ExitStack()

    @property
    @override
    def is_allowed(self) -> bool:
        return self._is_in_force

    def grant(self) -> None:
        """Let the block's code use the user's clusters, with the user's default cluster."""
        finalize_skipped_objects()
        self._default.enter_context(as_users_default())
        self._is_in_force = True

    def withdraw(self) -> None:
        """Undo :meth:`grant`, also for the threads that the block has started."""
        self._is_in_force = False
        self._default.close()


_open: list[Permission] = []
"""The permissions whose blocks have not ended."""


@contextmanager
def allow_real_cluster() -> Iterator[None]:
    """Let the block use your real clusters, such as for a dump, with your own default cluster.

    That includes the threads and child processes that the block starts. It is an error in a rule,
    in a procedure, and in a test that takes ``tank`` with its function-scoped fixtures, because a
    search repeats those.
    """
    __tracebackhide__ = True
    if running_rule() is not None:
        raise NotSimulated(
            f"{users_line(sys._getframe())}a search would repeat the requests of "
            'allow_real_cluster in every run; move the block to a fixture with scope="module"'
        )
    outer = present_origin()
    permission = Permission(outer.owner)
    _open.append(permission)
    try:
        permission.grant()
        set_origin(permission)
        yield
    finally:
        set_origin(outer)
        permission.withdraw()
        _open.remove(permission)


@contextmanager
def resuming(held: list[Permission]) -> Iterator[None]:
    """Run the set-up or a finalizer of a fixture, which may yield inside ``allow_real_cluster``.

    ``held`` keeps such blocks between the parts. They are not in force while the tests run.
    """
    others = [each for each in _open if each not in held]
    for each in held:
        if each in _open:
            each.grant()
            switch_origin(each)
    try:
        yield
    finally:
        held[:] = [each for each in _open if each not in others]
        for each in reversed(held):
            each.withdraw()
