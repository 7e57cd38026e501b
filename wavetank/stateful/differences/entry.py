"""One known difference between the model and Kubernetes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from attrs import frozen

from wavetank.stateful.differences.history import RunHistory
from wavetank.stateful.pass_warnings import NamedCause


@frozen
class Difference:
    """A difference, with its row of the manual.

    - ``name``: what users write in a warning filter. It does not change once released.
    - ``run``, ``model``, ``kubernetes``: what meets it, and what each side then does, in Markdown.
    - ``source``: the upstream code or issue. A path without a repository is in Kubernetes' own.
    - ``detector``: yields a cause for each occurrence in a finished run.
    """

    name: str
    run: str
    model: str
    kubernetes: str
    source: str
    detector: Callable[[RunHistory], Iterable[str]] | None = None

    def cause(self, problem: str) -> NamedCause:
        """Return what leaves a test undecided, unless the test accepts this difference."""
        cause = NamedCause(f"{problem}. To accept this, add the warning filter ignore:{self.name}")
        cause.name = self.name
        cause.problem = problem
        return cause

    def causes_in(self, history: RunHistory) -> Iterator[NamedCause]:
        """Yield the cause of each occurrence that the detector finds in a run."""
        if self.detector is not None:
            yield from map(self.cause, self.detector(history))
