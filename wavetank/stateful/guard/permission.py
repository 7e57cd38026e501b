"""``allow_real_cluster``, the one way to use a real cluster under the guard."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from wavetank.stateful.guard.default_cluster import as_users_default
from wavetank.stateful.guard.guard import running_rule
from wavetank.stateful.guard.origins import permitting
from wavetank.stateful.runtime.callers import NotSimulated, users_line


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
    with permitting(), as_users_default():
        yield
