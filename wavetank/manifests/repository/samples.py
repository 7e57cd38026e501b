"""Recognises the sample manifests that a repository has beside those that it deploys."""

from __future__ import annotations

import re
from collections.abc import Sequence

from attrs import evolve

from wavetank.core.platforms import relative_path
from wavetank.manifests.repository.contents import WORKLOAD_KINDS
from wavetank.manifests.repository.grouping import RootRelease

_SAMPLE_PATH = re.compile(r"(^|/)(examples|samples)(/|$)")


def with_samples_unapplied(
    roots: Sequence[RootRelease], input_dirs: Sequence[str]
) -> list[RootRelease]:
    """Mark the roots in directories such as ``examples/`` as unapplied.

    Nothing deploys a root. If no other directory has a workload, the samples are what the
    repository offers, and none is marked. Neither is a release that a sample deploys.
    """

    def is_sample(root: RootRelease) -> bool:
        return all(_SAMPLE_PATH.search(relative_path(root.path, top)) for top in input_dirs)

    others = (
        release
        for root in roots
        for release in root.releases
        if not (is_sample(root) or release.is_unapplied)
    )
    if not any(each.kind in WORKLOAD_KINDS for release in others for each in release.documents):
        return list(roots)
    return [
        evolve(root, releases=(evolve(root.releases[0], is_unapplied=True), *root.releases[1:]))
        if is_sample(root)
        else root
        for root in roots
    ]
