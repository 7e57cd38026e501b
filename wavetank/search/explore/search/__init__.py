"""State space traversal in one or more processes, keeping only the frontier states in full.

The visited set holds a fingerprint of each state, and the parent log holds the state from which it
was reached. With these, any process can reconstruct any state. That is how a counterexample is
built, how work moves between workers, and how a checkpoint is resumed. :func:`run_search`
coordinates the workers.
"""

from wavetank.search.explore.search.coordinator import (
    DEFAULT_OPTIONS,
    NO_LIMITS,
    ProgressCallback,
    SearchLimits,
    SearchOptions,
    SearchResult,
    run_search,
)

__all__ = [
    "DEFAULT_OPTIONS",
    "NO_LIMITS",
    "ProgressCallback",
    "SearchLimits",
    "SearchOptions",
    "SearchResult",
    "run_search",
]
