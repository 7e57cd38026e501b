"""Cost of a random ``kube`` step: 200 nodes and 501 pods versus 3 and 6 (limit: 2x)."""

from __future__ import annotations

from collections.abc import Mapping

from kube_growth import COUNTED, milliseconds_a_step
from side_by_side import main

SIZES = {"small": (2, 3), "large": (167, 200)}
"""Number of three-replica Deployments and number of nodes, by cluster size."""


def measure() -> Mapping[str, float]:
    """Return the time per step for each cluster size."""
    return {
        f"{name}, {what}": time
        for name, size in SIZES.items()
        for what, time in zip(COUNTED, milliseconds_a_step(*size), strict=True)
    }


def ratios(times: Mapping[str, float]) -> Mapping[str, float]:
    """Return the time in the large cluster divided by the time in the small one."""
    return {what: times[f"large, {what}"] / times[f"small, {what}"] for what in COUNTED}


if __name__ == "__main__":
    main(measure, "ms", more_is_better=False, derived=ratios)
