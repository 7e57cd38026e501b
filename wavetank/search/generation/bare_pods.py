"""Generated pods that have no controller and are already bound, and what users do to them."""

from __future__ import annotations

from wavetank.model.cluster.edits import ObjectDeletion
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import ClusterDraft, Manifest, maybe_held

ALL_PODS_PATTERN = "default/*"


def add_bare_pod(
    choices: Choices,
    draft: ClusterDraft,
    name: str,
    spec: Manifest,
    *,
    node: str | None = "n1",
    later: bool = False,
) -> Manifest:
    """Add a pod on ``node``, sometimes with a finalizer that users may remove."""
    metadata = maybe_held(choices, "finalizer", 4)
    return draft.add("Pod", name, metadata=metadata, spec=spec | {"nodeName": node}, later=later)


def add_pod_operations(draft: ClusterDraft) -> None:
    """Let users remove finalizers, annotate pods, evict them and shorten their grace period."""
    draft.allow_patches(
        "Pod",
        ALL_PODS_PATTERN,
        {"metadata": {"finalizers": None}},
        {"metadata": {"annotations": {"example.com/note": "1"}}},
    )
    draft.extend(
        "deletions",
        ObjectDeletion("Pod", ALL_PODS_PATTERN, grace=3),
        ObjectDeletion("Pod", ALL_PODS_PATTERN, grace=45),
        ObjectDeletion("Pod", ALL_PODS_PATTERN, evict=True),
    )
