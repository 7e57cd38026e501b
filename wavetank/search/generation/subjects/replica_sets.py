"""Clusters around a ReplicaSet: adoption, expectations and the order of a scale-down."""

from __future__ import annotations

from wavetank.model.cluster.edits import ObjectDeletion
from wavetank.model.controllers.deletion_ranking import DELETION_COST_ANNOTATION
from wavetank.search.generation.bound_pods import allow_finalizer_removal, allow_scaling
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import (
    HOLD_FINALIZER,
    LABELS,
    ClusterDraft,
    Manifest,
    maybe_held,
)
from wavetank.search.generation.nodes import add_nodes, node_manifest
from wavetank.search.generation.pods import plain_pod_spec, pod_template, replicated_spec
from wavetank.search.generation.policies import add_policies, add_quota

GARBAGE_COLLECTOR = "garbage-collector"

START_TIME = "2026-01-01T00:00:00Z"
"""The initial time. The default, 0, would read as a missing timestamp."""


def add_controller_settings(choices: Choices, draft: ClusterDraft) -> None:
    """Usually maintain the conditions that only clients read, and sometimes omit components.

    Without a scheduler the pods stay Pending, which makes a run much shorter.
    """
    omitted: dict[str, tuple[str, ...]] = {
        "none": (),
        "collector": (GARBAGE_COLLECTOR,),
        "scheduler": ("scheduler",),
        "both": (GARBAGE_COLLECTOR, "scheduler"),
    }
    draft.omitted.update(choices.choose("plane.omitted", omitted, first=6))
    draft.settings["begins"] = START_TIME


def pick_label_selector(choices: Choices) -> Manifest:
    """Return a selector that matches ``LABELS``."""
    is_web = {"key": "app", "operator": "In", "values": ["web", "www"]}
    not_debugged = {"key": "debug", "operator": "DoesNotExist"}
    options: dict[str, Manifest] = {
        "labels": {"matchLabels": LABELS},
        "in": {"matchExpressions": [is_web]},
        "both": {"matchLabels": LABELS, "matchExpressions": [not_debugged]},
    }
    return choices.choose("selector", options, first=4)


def add_metadata_patches(draft: ClusterDraft, kind: str, pattern: str) -> None:
    """Let users relabel, orphan and hold the objects that a controller manages."""
    draft.allow_patches(
        kind,
        pattern,
        {"metadata": {"labels": {"app": "debug"}}},
        {"metadata": {"labels": LABELS}},
        {"metadata": {"ownerReferences": None}},
        {"metadata": {"finalizers": [HOLD_FINALIZER]}},
        type="strategic",
    )
    allow_finalizer_removal(draft, kind, pattern)


def add_pod_edits(draft: ClusterDraft) -> None:
    """Let users change what a ReplicaSet reads of its pods."""
    add_metadata_patches(draft, "Pod", "default/*")
    draft.allow_patches(
        "Pod",
        "default/*",
        {"metadata": {"labels": {"tier": None, "debug": "on"}}},
        {"spec": {"activeDeadlineSeconds": 1}},
    )
    draft.extend("deletions", ObjectDeletion("Pod", "default/*", grace=0))


def _add_replica_set(
    choices: Choices, draft: ClusterDraft, name: str, *replicas: int, namespace: str = "default"
) -> None:
    labels = LABELS | ({"tier": "front"} if choices.flag("tier", 3) else {})
    template = pod_template(choices, draft, labels)
    template["metadata"] |= maybe_held(choices, "heldPods", 6)
    spec = {
        "replicas": choices.pick("replicas", *replicas),
        "selector": pick_label_selector(choices),
        "template": template,
        "minReadySeconds": choices.pick("minReadySeconds", 0, 0, 10, 25),
    }
    metadata = {"namespace": namespace, **maybe_held(choices, "finalizer", 6)}
    draft.add("ReplicaSet", name, metadata=metadata, spec=spec)


def _add_bare_pod(choices: Choices, draft: ClusterDraft, name: str) -> None:
    """Add a pod that no controller made, which a ReplicaSet may or may not adopt."""
    owner = {"apiVersion": "example.com/v1", "kind": "ReplicaSet", "name": "web", "uid": "other"}
    options: dict[str, Manifest | None] = {
        "absent": None,
        "orphan": {},
        "held": {"finalizers": [HOLD_FINALIZER]},
        "unselected": {"labels": {"app": "debug"}},
        "elsewhere": {"namespace": "other"},
        "owned": {"ownerReferences": [owner]},
        "controlled": {"ownerReferences": [owner | {"controller": True}]},
    }
    metadata = choices.choose(name, options)
    if metadata is not None:
        ends = choices.flag(f"{name}Ends", 4)
        spec = plain_pod_spec(restart_policy="Never" if ends else None)
        draft.add("Pod", name, metadata={"labels": LABELS} | metadata, spec=spec)


def replica_set(choices: Choices, draft: ClusterDraft) -> None:
    """One ReplicaSet that users scale, often against a quota."""
    add_nodes(choices, draft)
    _add_replica_set(choices.within("web"), draft, "web", 1, 2, 2, 3, 0)
    choices.sometimes("quota", 3, add_quota, draft)
    add_policies(choices, draft, LABELS)
    add_controller_settings(choices, draft)
    allow_scaling(draft, "ReplicaSet", "default/*", 0, 1, 2, 3, 5)
    add_pod_edits(draft)
    draft.emphasis |= {"delete_pod": 2}


def pod_adoption(choices: Choices, draft: ClusterDraft) -> None:
    """A ReplicaSet among bare pods, and another with the same selector or the same name."""
    add_nodes(choices, draft, ("a",))
    _add_replica_set(choices.within("web"), draft, "web", 1, 2, 0)
    for name in ("stray", "extra"):
        _add_bare_pod(choices, draft, name)
    # The namespace and name of the second ReplicaSet.
    rivals = {"absent": None, "overlapping": ("default", "www"), "namesake": ("other", "web")}
    if rival := choices.choose("rival", rivals, first=2):
        _add_replica_set(choices.within("rival"), draft, rival[1], 1, 0, namespace=rival[0])
    add_controller_settings(choices, draft)
    allow_scaling(draft, "ReplicaSet", "default/*", 0, 1, 2)
    add_pod_edits(draft)
    owned = {"ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}]}
    draft.allow_patches("Pod", "default/*", {"metadata": owned})
    draft.emphasis |= {"delete_with": 3, "take_labels": 2}


def scale_down(choices: Choices, draft: ClusterDraft) -> None:
    """A workload whose pods differ in node, readiness, deletion cost, restarts and age."""
    # One digit per node: the number of pods that it can hold.
    capacities = choices.pick("nodes.capacities", "9", "99", "19", "21", "2")
    draft.nodes += (node_manifest(f"n{n}", pods=int(pods)) for n, pods in enumerate(capacities, 1))
    spec = replicated_spec(choices.within("web"), draft, 2, 3, 3, 4, 1)
    if choices.flag("plane.deployment"):
        draft.add("Deployment", "web", spec=spec)
    else:
        draft.add("ReplicaSet", "web", spec=spec)
        allow_scaling(draft, "ReplicaSet", "default/*", 1, 2, 3)
    if choices.flag("neighbour", 3) and draft.nodes:
        other = plain_pod_spec() | {"nodeName": draft.nodes[-1]["metadata"]["name"]}
        draft.add("Pod", "neighbour", spec=other)
    costs = ({"annotations": {DELETION_COST_ANNOTATION: cost}} for cost in ("-5", "5", "10"))
    draft.allow_patches("Pod", "default/web-*", *({"metadata": c} for c in costs))
    add_controller_settings(choices, draft)
    draft.settings |= {"begins": START_TIME, "scales": (1, 2, 3)}
    draft.emphasis |= {"scale": 4, "lose_readiness": 3, "container_crashes": 3, "time": 2}


SUBJECTS = (replica_set, pod_adoption, scale_down)
