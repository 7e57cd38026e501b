"""Generated pods that are bound from the start, for subjects that need no workload or scheduler."""

from __future__ import annotations

from wavetank.model.cluster.edits import ObjectDeletion
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.containers import maybe_add_pre_stop_sleep, maybe_add_probe
from wavetank.search.generation.draft import HOLD_FINALIZER, ClusterDraft, Manifest, maybe_held
from wavetank.search.generation.pods import plain_pod_spec

MAX_CHEAP_USER_OPERATIONS = 20
"""The limit on user operations where each causes little work."""


def run_only_controllers(draft: ClusterDraft, *controllers: str) -> None:
    """Run these controllers instead of those that the cluster's kinds usually need."""
    draft.settings |= {"controllers": controllers, "max_user_operations": MAX_CHEAP_USER_OPERATIONS}


def add_bound_pod(
    choices: Choices, draft: ClusterDraft, name: str, *presence: str, namespace: str = "default"
) -> Manifest | None:
    """Add a pod on node ``n1`` with the label ``app=web``, and return its manifest.

    ``presence`` lists the options: ``present``, ``absent``, or ``later`` for users to create it.
    """
    state = choices.pick(name, *presence)
    if state == "absent":
        return None
    choices = choices.within(name)
    image = choices.pick("image", *("web:1",) * 5, "web:bad")
    spec = plain_pod_spec(image, "Never" if choices.flag("ends", 4) else None)
    spec["nodeName"] = "n1"
    container = spec["containers"][0]
    maybe_add_probe(choices, container, "readinessProbe")
    maybe_add_pre_stop_sleep(choices, container)
    metadata = {
        "namespace": choices.pick("namespace", *(namespace,) * 7, "other"),
        "labels": {"app": choices.pick("app", *("web",) * 7, "db")},
        **maybe_held(choices, "held", 6),
    }
    return draft.add("Pod", name, later=state == "later", metadata=metadata, spec=spec)


def allow_finalizer_removal(draft: ClusterDraft, kind: str, pattern: str) -> None:
    """Let users remove their own finalizer, and no other, from the matching objects."""
    release = {"metadata": {"$deleteFromPrimitiveList/finalizers": [HOLD_FINALIZER]}}
    draft.allow_patches(kind, pattern, release, type="strategic")


def allow_scaling(draft: ClusterDraft, kind: str, pattern: str, *counts: int) -> None:
    """Let users patch the replicas of the matching objects to each of these counts."""
    scales = ({"spec": {"replicas": count}} for count in counts)
    draft.allow_patches(kind, pattern, *scales)


def allow_pod_changes(draft: ClusterDraft) -> None:
    """Let users relabel pods, release them and delete them by force."""
    labels = ({"metadata": {"labels": {"app": app}}} for app in ("db", "web"))
    draft.allow_patches("Pod", "default/*", *labels)
    allow_finalizer_removal(draft, "Pod", "default/*")
    draft.extend("deletions", ObjectDeletion("Pod", "default/*", grace=0))
