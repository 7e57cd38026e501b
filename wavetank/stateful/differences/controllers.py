"""Detects where a built-in controller or the kubelet was kinder in a run than in Kubernetes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from wavetank.model.api.batch import CronJob
from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.kinds import kinds_from_crd
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.selectors import matches
from wavetank.model.api.workloads import Deployment
from wavetank.stateful.differences.history import RunHistory

MAX_PODS_AT_ONCE = 130
"""The pods that a real controller creates or deletes in 5 s: a burst of 30, then 20 a second."""


def recreations_beside_ended_pods(history: RunHistory) -> Iterator[str]:
    """Yield a warning for each ``Recreate`` rollout of a Deployment that has a terminal pod."""
    for old, new in history.updates(Deployment.kind):
        if new.spec.strategy.type != "Recreate" or old.spec.template == new.spec.template:
            continue
        ended = filter(is_terminal, history.end.objects(Pod, new.metadata.namespace))
        if any(matches(new.spec.selector, each.metadata.labels) for each in ended):
            yield (
                f"Deployment {key_of(new)} was recreated beside a pod that has ended; Kubernetes "
                "may then miss the exit of the last old pod, and start the new ones minutes later"
            )


def changed_schedules(history: RunHistory) -> Iterator[str]:
    """Yield a warning for each CronJob that got a new schedule."""
    for old, new in history.updates(CronJob.kind):
        if old.spec.schedule != new.spec.schedule:
            yield (
                f"the new schedule of CronJob {key_of(new)} took effect at once; Kubernetes starts "
                "no missed run before that schedule next fires"
            )


def bursts_of_pods(history: RunHistory) -> Iterator[str]:
    """Yield a warning if one controller created or deleted too many pods in one second."""
    bursts: defaultdict[tuple[object, ...], set[str]] = defaultdict(set)
    for old, new in history.writes(Pod.kind):
        meta = new.metadata
        if owner := controller_of(new):
            if old is None:
                bursts["created", owner.kind, meta.creation_timestamp].add(meta.uid)
            elif is_deleting(new) and not is_deleting(old):
                bursts["deleted", owner.kind, meta.deletion_timestamp].add(meta.uid)
    if any(len(each) > MAX_PODS_AT_ONCE for each in bursts.values()):
        yield (
            f"over {MAX_PODS_AT_ONCE} pods were created or deleted at once; a real controller "
            "handles 20 a second, so allow for that in deadlines"
        )


def raised_allocatables(history: RunHistory) -> Iterator[str]:
    """Yield a warning for each raised resource of a Node, apart from extended resources."""
    for old, new in history.updates(Node.kind):
        for name, amount in new.status.allocatable.items():
            if "/" not in name and amount > old.status.allocatable.get(name, amount):
                yield (
                    f"a write raised the allocatable {name} of node {key_of(new)}; a real kubelet "
                    "resets it, so add or replace a node instead"
                )


def uncollected_orphans(history: RunHistory) -> Iterator[str]:
    """Yield a warning for each object without an owner, if the run has defined an owner's kind."""
    new_kinds = {
        names
        for each in history.end.stored_objects(CustomResourceDefinition.kind)
        if history.start.stored_object(each.kind, key_of(each)) is None
        for names, _ in kinds_from_crd(each)
    }
    if not new_kinds:
        return
    stored = [each.value for each in history.end.store.keys.values()]
    uids = {each.metadata.uid for each in stored}
    for obj in stored:
        owners = obj.metadata.owner_references
        is_orphan = not is_deleting(obj) and uids.isdisjoint(each.uid for each in owners)
        if is_orphan and any((each.api_version, each.kind) in new_kinds for each in owners):
            yield (
                f"{obj.kind} {key_of(obj)} has no owner, so Kubernetes deletes it; the model does "
                "so only if the owner's CustomResourceDefinition is applied first"
            )
