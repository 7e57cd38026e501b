"""Compares the model with the log of a current kube-scheduler that placed pods one by one.

A recording has the scheduler's ``config``, the initial ``objects``, and the ``decisions``. Scores
come from its log (``--vmodule=schedule_one=10``), and messages from the PodScheduled condition. The
snapshot is carried over from one pod to the next, as in ``whatif``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from wavetank.manifests.scheduler_config import parse_scheduler_config
from wavetank.model.api.object_codec import as_stored, decode_object
from wavetank.model.evolve import evolve
from wavetank.model.scheduler.node_selection import decide
from wavetank.model.scheduler.profile import profile_of
from wavetank.model.scheduler.rejection import explain
from wavetank.model.scheduler.snapshot import (
    snapshot_of_objects,
    with_assumed,
    with_node,
    without_pod,
)

FIELDS = frozenset({"config", "objects", "decisions"})
"""The fields of a recording."""


def differences(recorded: Any) -> Iterator[str]:
    """Yield a sentence for each difference in feasible nodes, scores or messages."""
    return (each for _, found in differences_by_decision(recorded) for each in found)


def differences_by_decision(recorded: Any) -> Iterator[tuple[Any, list[str]]]:
    """Yield each recorded decision with the model's differences from it."""
    config = parse_scheduler_config(recorded["config"], "config")
    profiles = {each.scheduler_name: profile_of(each) for each in config.profiles}
    objects = [as_stored(decode_object(each)) for each in recorded["objects"]]
    snapshot = snapshot_of_objects(objects)
    running: dict[str, Any] = {}
    for real in recorded["decisions"]:
        pod: Any = as_stored(decode_object(real["pod"]))
        name, profile = pod.metadata.name, profiles[pod.spec.scheduler_name]
        yield real, list(_compare(real, pod, profile, snapshot))
        if real["node"]:
            running[name] = evolve(pod, spec=evolve(pod.spec, node_name=real["node"]))
            snapshot = with_assumed(snapshot, [(running[name], real["node"])])
        for gone in map(running.pop, real["then_deleted"]):
            if info := snapshot.named(gone.spec.node_name):
                snapshot = with_node(snapshot, without_pod(info, gone))


def _compare(real: Any, pod: Any, profile: Any, snapshot: Any) -> Iterator[str]:
    name = pod.metadata.name
    refusals = decide(pod, snapshot, (), profile).refusals
    fitting = [info for info in snapshot.nodes if not profile.refuses(pod, info, snapshot)]
    if {info.name for info in fitting} != {*real["scores"], real["node"]} - {""}:
        yield f"{name}: recorded feasible nodes: {list(real['scores'])}; model: {explain(refusals)}"
    elif not fitting and not real["message"].startswith(explain(refusals)):
        yield f"{name}: recorded: {real['message']}\n  model: {explain(refusals)}"
    elif not fitting:
        hopeless = re.findall(r"(\d+) Preemption is not helpful", real["message"])
        if sum(map(int, hopeless)) != sum(each.unresolvable for each in refusals.values()):
            yield (
                f"{name}: the model's filter status codes differ from the recorded ones: "
                f"{real['message']}"
            )
    elif real["scores"]:
        yield from [
            f"{name}: {plugin} score for {node}: recorded {expected}, model {actual}"
            for node, points in profile.weighed(pod, fitting, snapshot).items()
            for plugin, actual in points.items()
            if actual != (expected := real["scores"][node].get(plugin, 0))
        ]
