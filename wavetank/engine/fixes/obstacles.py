"""Why no remedy can keep a workload's pods on several nodes, and what its owner can do instead."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from textwrap import wrap
from typing import NamedTuple

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.invariants.plurals import join_first
from wavetank.manifests import Manifests
from wavetank.manifests.fixes.workload_edits import holds_data, holds_state
from wavetank.manifests.inventory.attachments import needs_attachment, single_node_claims
from wavetank.manifests.inventory.nodes import is_pinned_to_node, one_pod_per_node_reason
from wavetank.manifests.inventory.workloads import Workload
from wavetank.report.explanation.causes import display_name

MAX_NAMED = 20

GENERATED = "is in a generated or vendored file; change its source"


class Obstacle(NamedTuple):
    """A ``fact`` that follows the workload's name, and ``advice`` in the imperative."""

    fact: str
    advice: str

    def __str__(self) -> str:
        return f"{self.fact}; accept the outage, or {self.advice}"


HOLDS_DATA = Obstacle(
    "has 1 replica and holds state",
    "use the application's own replication: another pod would not share this one's data",
)

LONE_STATEFUL_SET = Obstacle(
    "has 1 replica, which a StatefulSet stops before it starts the next",
    "make it a Deployment if it keeps no data, or else use the application's own replication",
)

SINGLE_NODE_VOLUME = Obstacle(
    "has a volume that only one node can attach",
    "use ReadWriteMany, or one claim per pod, so that the pods can be spread",
)


def find_obstacle(manifests: Manifests, workload: Workload) -> Obstacle | None:
    """Return what makes replicas, budgets and spreads useless for a workload, or None."""
    if workload.kind in ("Job", "CronJob"):
        return None
    if workload.replicas == 1 and holds_state(manifests, workload):
        return HOLDS_DATA if holds_data(manifests, workload) else LONE_STATEFUL_SET
    if is_pinned_to_node(workload.spec):
        why = one_pod_per_node_reason(workload)
        surge = f", where {why} blocks a surge pod" if why else ""
        advice = f"run a pod on a second node: all are pinned to one{surge}"
        return Obstacle("is pinned to one node", advice)
    claims = single_node_claims(manifests, workload)
    return SINGLE_NODE_VOLUME if any(needs_attachment(manifests, e) for e in claims) else None


def describe_left_over(reasons: Mapping[str, str], width: int) -> Iterator[str]:
    """Yield the workloads that get no remedy, grouped by the reason, which follows a name."""
    for reason in dict.fromkeys(reasons.values()):
        names = sorted(display_name(name) for name, own in reasons.items() if own == reason)
        subject = "each" if names[1:] else "it"
        for indent, text in (
            ("", f"left over: {join_first(names, MAX_NAMED)}"),
            ("  ", hide_in_message(f"{subject} {reason}")),
        ):
            yield from wrap(
                text, width, initial_indent=indent, subsequent_indent="    ", break_on_hyphens=False
            )
