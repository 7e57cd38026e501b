"""What a run remembers about the user's calls that were accepted, rejected or refused."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from attrs import define, field, frozen

from wavetank.manifests.inventory.unmodelled import Unmodelled


@define
class KubectlCallStats:
    """The ``kubectl`` calls of users' rules.

    - ``accepted``, ``unchanged``: the number that took effect or were expected not to, and the
      number that had nothing to change.
    - ``rejected``: how often each other call was rejected, by its message.
    - ``unmodelled``: the ignored fields and unread hooks of the objects that they wrote.
    - ``has_read_error``: whether the test has read ``last_error``, and so expects rejections.
    """

    accepted: int = 0
    unchanged: int = 0
    rejected: Counter[str] = field(factory=Counter)
    unmodelled: frozenset[Unmodelled] = frozenset()
    has_read_error: bool = False

    @property
    def are_all_rejected(self) -> bool:
        """Whether the API server rejected requests, and accepted none."""
        return bool(self.rejected) and not (self.accepted or self.has_read_error)

    def add(self, other: KubectlCallStats) -> None:
        """Add another run's calls."""
        self.accepted += other.accepted
        self.unchanged += other.unchanged
        self.rejected += other.rejected
        self.unmodelled |= other.unmodelled
        self.has_read_error |= other.has_read_error

    def add_accepted(self) -> None:
        """Add a call that took effect, or whose failure is no mistake in the request."""
        self.accepted += 1

    def add_unchanged(self) -> None:
        """Add a call that had nothing to change."""
        self.unchanged += 1

    def add_rejected(self, message: str) -> None:
        """Add a call that the API server has rejected."""
        self.rejected[message] += 1

    def add_unmodelled(self, found: Iterable[Unmodelled]) -> None:
        """Add the ignored fields and unread hooks of further objects."""
        self.unmodelled = self.unmodelled.union(found)

    def describe_rejections(self) -> str:
        """Return the reason for failing a test all of whose requests were rejected."""
        return (
            f"the API server rejected all its requests\n  {next(iter(self.rejected))}\n"
            "Correct the request, or wrap it in `with kubectl.expect_rejection():`."
        )


@frozen
class Refusal:
    """Why ``take``, ``inject`` or ``kubectl`` returned False, when the run had that many ``steps``.

    ``is_ignored`` says that the user's code has discarded the result.
    """

    reason: str
    steps: int
    is_ignored: bool
