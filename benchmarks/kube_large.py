"""A random step of ``kube`` with 200 nodes and 501 pods, beside one with 3 and 6 (limit: twice)."""

from __future__ import annotations

from collections.abc import Mapping

from kube_growth import COUNTED, milliseconds_a_step
from side_by_side import main

SIZES = {"small": (2, 3), "large": (167, 200)}
"""Deployments of three replicas, and nodes."""


def measure() -> Mapping[str, float]:
    """The time of a step by size."""
    return {
        f"{name}, {what}": time
        for name, size in SIZES.items()
        for what, time in zip(COUNTED, milliseconds_a_step(*size), strict=True)
    }


def ratios(times: Mapping[str, float]) -> Mapping[str, float]:
    """How many times as long it takes in the large cluster."""
    return {what: times[f"large, {what}"] / times[f"small, {what}"] for what in COUNTED}


if __name__ == "__main__":
    main(measure, "ms", more_is_better=False, derived=ratios)
