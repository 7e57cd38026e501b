"""Starts a search again when one of its runs needs more than the search has set up.

A search begins with the cheapest set-up: a slice of the cluster, nothing varied, and only the
fixtures that the test names. A run that needs more raises ``Restart``, and the owner of that part
of the set-up widens it.
"""

from __future__ import annotations

from collections.abc import Callable


class Restart(BaseException):
    """Ends a search whose set-up lacks the ``need``. ``except Exception`` must not catch this."""

    def __init__(self, need: object) -> None:
        super().__init__()
        self.need = need


def restarting[N, T](kind: type[N], search: Callable[[N | None], T]) -> T:
    """Call ``search`` with None, and again with each need of this ``kind`` that ends it."""
    __tracebackhide__ = True
    need: N | None = None
    while True:
        try:
            return search(need)
        except Restart as restart:
            if not isinstance(restart.need, kind):
                raise
            need = restart.need
