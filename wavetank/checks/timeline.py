"""Summarizes a run as a cluster operator would see it: user operations and changes to pods.

The trace has the full detail, including every reconcile.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.invariants.feasibility.messages import format_names
from wavetank.invariants.kube.oracle.convergence import SECONDS_PER_ROUND
from wavetank.invariants.operations.diagnosis import container_statuses_of
from wavetank.invariants.plurals import format_count
from wavetank.invariants.statements import (
    facts_of,
)
from wavetank.model.apiserver.requests import describe_patch
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.rare_user_operations import SwitchOff
from wavetank.model.cluster.users import (
    Apply,
    Cordon,
    DeleteObject,
    DeletePod,
    Drain,
    RollOut,
    Scale,
)
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.services.outcome import ANSWERED, Requested

SCALED_KINDS = ("Deployment", "ReplicaSet", "StatefulSet")

SUMMARIZED_ROUNDS = 4

ALWAYS_LISTED_LAST_EVENTS = 5
"""The number of final events that are always listed. Earlier ones are collapsed."""


USER_ACTIONS = (
    Drain,
    RollOut,
    Apply,
    SwitchOff,
    Scale,
    Cordon,
    DeleteObject,
    DeletePod,
    PatchObject,
)


def summarize_run(run: Run[Any], *, with_evidence: bool = False) -> tuple[str, ...]:
    """Return the user operations of a failed run, and the changes to pods, nodes and replica
    counts.

    ``with_evidence``: end with the invariant's evidence, for a finding that is worded differently.
    """
    lines: list[tuple[str, bool]] = []
    state = Run(run.model, run.config, run.checker).state  # cached, unlike model.start
    evidence = run.findings[0].evidence
    names = (name for each in map(facts_of, evidence) for name in (each.about, *each.objects))
    named = {_workload_key(name.partition(" ")[2]) for name in names if name and not with_evidence}
    for action in (*run.actions, *_first_recovery_rounds(run)):
        moved = run.model.step(state, action)
        state = moved.state
        if isinstance(action, USER_ACTIONS):
            lines.append((_describe_action(action, run), True))
        lines += [(line, False) for line in _describe_observations(moved.observed, named)]
    summary = [] if lines and lines[0][1] else ["the manifests are applied"]
    for is_user_action, group in groupby(lines[:-ALWAYS_LISTED_LAST_EVENTS], key=itemgetter(1)):
        texts = [line for line, _ in group]
        summary += (
            texts
            if is_user_action or len(texts) == 1
            else [f"... {format_count(len(texts), 'event')} omitted"]
        )
    summary += [line for line, _ in lines[-ALWAYS_LISTED_LAST_EVENTS:]]
    if run.recovery is not None:
        first, *rest = evidence[1:4] or evidence
        minutes = format_count(run.recovery.rounds * SECONDS_PER_ROUND // 60, "minute")
        summary += [f"{minutes} later: {first}", *(rest if with_evidence else ())]
    elif evidence[0] not in summary:
        summary.append(evidence[0])
    return tuple(summary)


def _describe_action(action: Action, run: Run[Any]) -> str:
    """Describe a user's action. A merge patch is shown without its directives and long values."""
    if not isinstance(action, PatchObject):
        return action.sentence()
    patch = run.config.patches[action.patch]
    if patch.type == "json" or patch.subresource:
        return action.sentence()
    fields = list(_patched_fields(patch.body, ""))
    return f"a user patches {patch.kind} {action.key}: {format_names(fields) or 'reorders a list'}"


def _patched_fields(body: Any, prefix: str) -> Iterator[str]:
    for key, value in body.items():
        if key.startswith("$deleteFromPrimitiveList/"):
            yield f"changes {prefix}{key.partition('/')[2]}"
        elif key.startswith("$"):
            continue
        elif isinstance(value, FrozenMap) and value:
            yield from _patched_fields(value, f"{prefix}{key}.")
        else:
            text = describe_patch(FrozenMap({prefix + key: value}), "merge")
            yield f"changes {prefix}{key}" if text.endswith("...") or '"$' in text else text


def _workload_key(key: str) -> str:
    """Return ``default/web`` for its ReplicaSet ``default/web-1``, or for one of that set's
    pods.
    """
    return re.sub(r"(-\d+(c\d+)?)+$", "", key)


def _first_recovery_rounds(run: Run[Any]) -> tuple[Action, ...]:
    """Return the first rounds of the recovery phase, if the finding is a liveness violation."""
    if run.recovery is None:
        return ()
    return run.recovery.actions[: max(run.recovery.round_ends[:SUMMARIZED_ROUNDS], default=0)]


def _describe_observations(observed: tuple[Any, ...], named: set[str]) -> Iterator[str]:
    """Describe node changes, failed requests and the workloads in ``named`` (all, if it is
    empty).
    """
    for seen in observed:
        if isinstance(seen, ApiEvent) and (text := _describe_event(seen)):
            if not named or seen.kind == "Node" or _workload_key(seen.key) in named:
                yield text
        elif isinstance(seen, Requested) and seen.outcome.fate != ANSWERED:
            yield seen.sentence()


def _describe_event(seen: ApiEvent) -> str:
    """Describe an API event in a few words, or return "" for one of little interest."""
    was, now = seen.before, seen.obj
    if seen.kind == "Pod":
        return f"pod {seen.key} {change}" if (change := _describe_pod_change(seen)) else ""
    if (
        seen.kind == "Node"
        and was is not None
        and seen.verb != "deleted"
        and now.spec.unschedulable > was.spec.unschedulable
    ):
        return f"node {seen.key} is cordoned"
    if seen.kind in SCALED_KINDS and was is not None and now.spec.replicas != was.spec.replicas:
        return (
            f"{seen.kind} {seen.key} is scaled from {was.spec.replicas} to {now.spec.replicas} "
            "replicas"
        )
    return ""


def _describe_pod_change(seen: ApiEvent) -> str:
    was, now = seen.before, seen.obj
    if seen.verb == "deleted":
        return "is deleted"
    if was is None:
        return "is created"
    if now.metadata.deletion_timestamp is not None and was.metadata.deletion_timestamp is None:
        return f"is marked for deletion by {seen.by}"
    if now.spec.node_name != was.spec.node_name:
        return f"is scheduled to {now.spec.node_name}"
    if now.status.phase == "Failed" != was.status.phase and now.status.reason:
        return f"fails: {now.status.reason}"
    for old, new in zip(container_statuses_of(was), container_statuses_of(now), strict=False):
        if new.restart_count > old.restart_count:
            return f"restarts container {new.name}"
    if now.status.ready != was.status.ready:
        return "is ready" if now.status.ready else "is no longer ready"
    return ""
