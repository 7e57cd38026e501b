"""What stands between the controllers and their API server in one story, real or modelled.

Rules of this file: a request is told by a verb (``create``, ``change``, ``delete``, ``get``) and a
kind with its part, ``change Job/status``; PUT and PATCH are one. The story's own are not concerned.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Sequence
from typing import Any

ORDERS = ("HOLD", "FREE", "REFUSE", "ALLOW")
"""The moves that are for the gate."""

VERBS = {"POST": "create", "PUT": "change", "PATCH": "change", "DELETE": "delete", "GET": "get"}


class Gate:
    """``held``: the kinds whose events do not reach the informers for now.

    ``counts``: the requests of which pictures tell.
    """

    def __init__(self, counts: Sequence[str] = ()) -> None:
        self.held: set[str] = set()
        self._counts = counts
        self._refused: dict[str, range] = {}
        self._asked, self._passed = Counter[str](), Counter[str]()

    @property
    def is_idle(self) -> bool:
        """True while it need not be asked."""
        return not (self.held or self._refused or self._counts)

    def obey(self, order: str, what: str, verb: str, how: Any) -> None:
        """One of ``ORDERS``. ``how`` to refuse: ``after`` so many more, so many ``times``."""
        request = f"{verb} {what}"
        if order == "HOLD":
            self.held.add(what)
        elif order == "FREE":
            self.held.discard(what)
        elif order == "REFUSE":
            first = self._asked[request] + how.get("after", 0) + 1
            self._refused[request] = range(first, first + how.get("times", sys.maxsize))
        else:
            self._refused.pop(request, None)

    def lets_pass(self, request: str) -> bool:
        """Whether the API server gets it; if not, the answer is 503."""
        self._asked[request] += 1
        passes = self._asked[request] not in self._refused.get(request, ())
        self._passed[request] += passes
        return passes

    def look(self) -> list[Any]:
        """What has passed since the last look. How often one reads or changes is up to chance."""
        passed, self._passed = self._passed, Counter()
        return [
            {"kind": "Request", "metadata.name": each}
            | {"times": passed[each] if each.startswith(("create", "delete")) else "some"}
            for each in self._counts
            if passed[each]
        ]
