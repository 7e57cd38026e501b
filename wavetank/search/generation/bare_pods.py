"""Generated pods that have no controller and are already bound, and what users do to them."""

from __future__ import annotations

from wavetank.model.cluster.edits import ObjectDeletion, ObjectPatch
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import Draft, Manifest

FINALIZER = "example.com/hold"

ALL_PODS = "default/*"


def add_bare_pod(
    choices: Choices,
    draft: Draft,
    name: str,
    spec: Manifest,
    *,
    node: str | None = "n1",
    later: bool = False,
) -> Manifest:
    """Add a pod on ``node``, sometimes with a finalizer that users may remove."""
    metadata = {"finalizers": [FINALIZER] if choices.flag("finalizer", 4) else None}
    return draft.add("Pod", name, metadata=metadata, spec=spec | {"nodeName": node}, later=later)


def add_pod_operations(draft: Draft) -> None:
    """Let users remove finalizers, annotate pods, evict them and shorten their grace period."""
    draft.extend(
        "patches",
        ObjectPatch("Pod", ALL_PODS, {"metadata": {"finalizers": None}}),
        ObjectPatch("Pod", ALL_PODS, {"metadata": {"annotations": {"example.com/note": "1"}}}),
    )
    draft.extend(
        "deletions",
        ObjectDeletion("Pod", ALL_PODS, grace=3),
        ObjectDeletion("Pod", ALL_PODS, grace=45),
        ObjectDeletion("Pod", ALL_PODS, evict=True),
    )
