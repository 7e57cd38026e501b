"""Turns the claims that the runs of a test function make into the invariants of its class.

The slice, the durations to vary, the summary and the fixes all follow from a class's invariants,
which must therefore be known before a search. So the first run that makes a new claim only notes
it, and the search starts again with a class that has it. That invariant applies in each run from
the line that makes the claim.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterator
from typing import TYPE_CHECKING, Any
from zlib import crc32

from hypothesis.stateful import precondition

from wavetank.stateful.claims.claims import Claim

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


class NewClaims(BaseException):
    """Ends a search, because a run has made claims that its class lacks."""


class KnownClaims:
    """The claims of all runs so far, by name. ``replayed`` is that of a trace's failed check."""

    def __init__(self, replayed: str = "") -> None:
        self._replayed = replayed
        self._claims: dict[str, Claim] = {}

    def name_of(self, claim: Claim, earlier: Counter[str], taken: Container[str]) -> str:
        """Return the name of a claim after the ``earlier`` kinds of its run, and count it there."""
        kind = f"{claim.kind}_claim" if claim.kind in taken else claim.kind
        earlier[kind] += 1
        name = kind if earlier[kind] == 1 else f"{kind}_{earlier[kind]}"
        variant = f"{name}_{crc32(claim.identity.encode()):08x}"  # as for a drawn argument
        if variant == self._replayed or self._claims.get(name, claim).identity != claim.identity:
            name = variant
        self._claims.setdefault(name, claim)
        claim.mark_used()
        return name

    def invariants(self, owner: type) -> Iterator[tuple[str, Callable[..., None]]]:
        """Yield the name and the method of each, for a class."""
        for name, claim in self._claims.items():
            yield name, precondition(_is_made(name))(claim.as_invariant(name, owner))


def _is_made(name: str) -> Callable[[ModelMachine[Any]], bool]:
    def is_made(machine: ModelMachine[Any]) -> bool:
        return name in machine._wavetank.made_claims

    return is_made
