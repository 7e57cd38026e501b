"""Names the claims that one run of a test function makes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container
from zlib import crc32

from wavetank.stateful.claims.claims import Claim


class ClaimNames:
    """Numbers the claims of each kind: ``condition``, ``condition_2``, and so on.

    A function that starts again after a kill makes its claims again. Each then gets its earlier
    name, so that it replaces itself and keeps its deadline. No claim is named like one of the
    ``members`` of ``tank``. In a replay, ``saved`` is the name of the trace's failed check.
    """

    def __init__(self, members: Container[str], saved: str) -> None:
        self._members = members
        self._saved = saved
        self._kinds = Counter[str]()
        self._names: dict[tuple[str, int], str] = {}  # by identity and occurrence
        self._occurrences = Counter[str]()
        self._occurrences_in_fixtures: Counter[str] | None = None

    def begin_function(self) -> None:
        """Record that the function starts, or starts again. Its fixtures stay set up."""
        if self._occurrences_in_fixtures is None:
            self._occurrences_in_fixtures = self._occurrences
        self._occurrences = self._occurrences_in_fixtures.copy()

    def name_of(self, claim: Claim) -> str:
        """Return the name of a claim that the run makes now."""
        self._occurrences[claim.identity] += 1
        key = claim.identity, self._occurrences[claim.identity]
        if key not in self._names:
            kind = f"{claim.kind}_claim" if claim.kind in self._members else claim.kind
            self._kinds[kind] += 1
            self._names[key] = kind if self._kinds[kind] == 1 else f"{kind}_{self._kinds[kind]}"
            if self._is_saved_with_checksum(claim, kind):
                self._names[key] = self._saved
        return self._names[key]

    def _is_saved_with_checksum(self, claim: Claim, kind: str) -> bool:
        """Return whether a trace of 0.13 has this claim, under a name that shows its arguments."""
        checksum = f"_{crc32(claim.identity.encode()):08x}"
        is_taken = self._saved in self._names.values()
        return self._saved.startswith(kind) and self._saved.endswith(checksum) and not is_taken
