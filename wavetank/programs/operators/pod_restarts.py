"""Pods that an edit has left running with their former configuration or template."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from typing import Any, cast

from attrs import define

from wavetank.invariants.served.final_state import StateEntries, object_name
from wavetank.invariants.served.pod_configuration import (
    OutdatedValue,
    StartData,
    Usage,
    configuration_at_pod_start,
    configuration_sources,
    outdated_values,
)
from wavetank.invariants.served.state_comparison import ANY_VALUE, count_differences
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.quorums import owning_workloads
from wavetank.model.frozen_map import FrozenMap
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.random_texts import RandomTexts

_RELOADER = "reloader.stakater.com"
_WAVE_SWITCH = "wave.pusher.com/update-on-config-change"


def _restarter(plane: ControlPlane, value: OutdatedValue) -> str:
    """Return the controller that annotations ask to restart a pod for a changed value, or ""."""
    kind, _, key = value.source.partition(" ")
    source, typed = plane.stored_object(kind, key), f"{kind.lower()}.{_RELOADER}"
    name = key.partition("/")[2]
    marks = {} if source is None else source.metadata.annotations
    switches = [f"{_RELOADER}/auto", f"{typed}/auto"]
    switches += [f"{_RELOADER}/search"] if marks.get(f"{_RELOADER}/match") == "true" else []
    for each in (value.pod, *owning_workloads(plane, value.pod)):
        annotations = each.metadata.annotations
        patterns, excluded = (
            [part.strip() for part in annotations.get(f"{prefix}/reload", "").split(",")]
            for prefix in (typed, f"{kind.lower()}s.exclude.{_RELOADER}")
        )
        is_asked = "true" in map(annotations.get, switches)
        with suppress(re.error):
            is_asked |= any(re.fullmatch(pattern, name) for pattern in patterns)
        if is_asked and name not in excluded and marks.get(f"{_RELOADER}/ignore") != "true":
            return "Reloader"
        if each is not value.pod and annotations.get(_WAVE_SWITCH) == "true":
            return "Wave"
    return ""


def _keeps_old_pods(workload: Any) -> bool:
    """Return whether a workload has pods of an old template that Kubernetes will not replace."""
    spec, status = getattr(workload, "spec", None), getattr(workload, "status", None)
    if spec is None or status is None:
        return False
    if workload.kind == "DaemonSet" and spec.update_strategy.type == "OnDelete":
        return bool(status.updated_number_scheduled < status.current_number_scheduled)
    is_manual = workload.kind == "Deployment" and spec.paused
    if workload.kind == "StatefulSet":
        rolling = spec.update_strategy.rolling_update
        is_manual = spec.update_strategy.type == "OnDelete" or (rolling and rolling.partition)
    return bool(is_manual and status.updated_replicas < status.replicas)


def _value_in(content: Any, key: str) -> Any:
    """Return a value of the entry of a ConfigMap or Secret, or the placeholder that covers it."""
    parts = (
        [content.get(e) for e in ("data", "binaryData")] if isinstance(content, dict) else [content]
    )
    values = (each.get(key) if isinstance(each, dict) else each for each in parts)
    return next((each for each in values if each is not None), None)


@define(slots=False)
class PodRestarts:
    """The pods of a fault-free run that ends with an edit.

    ``before`` and ``fresh`` are the fresh starts without and with the edit. ``expected`` is the
    final state of ``fresh``, without what differs between such runs; ``texts`` has that.
    """

    cluster: OperatorCluster
    before: OperatorCluster
    fresh: OperatorCluster
    expected: StateEntries
    texts: RandomTexts

    @cached_property
    def _outdated(self) -> list[tuple[OutdatedValue, str]]:
        """The values that the edit changes, and pods have not started with; who restarts those."""
        plane, ghosts = self.cluster.session.plane, self.cluster.session.run.readings.ghosts
        started = cast(StartData, ghosts.get(configuration_at_pod_start.name, FrozenMap()))
        values = outdated_values(plane, started)
        new, old = dict(self.expected), self.texts.earlier

        def follows_edit(value: OutdatedValue) -> bool:
            wanted, earlier = (_value_in(each.get(value.source), value.key) for each in (new, old))
            if wanted == ANY_VALUE and self.texts.former_pattern(value.source, f"data.{value.key}"):
                return True
            return bool(count_differences(wanted, earlier))

        return [(each, _restarter(plane, each)) for each in values if follows_edit(each)]

    def _is_missed(self, value: OutdatedValue) -> bool:
        """Return whether a pod should have a value, and can never get it.

        After a change of scale, it may be meant only for new pods, as a list of peers is. An
        operator that has called a mock may have reconfigured the application.
        """

        def readers(run: OperatorCluster) -> int:
            pods = run.session.plane.stored_objects("Pod")
            return sum(value.source in configuration_sources(each) for each in pods)

        return (
            value.usage is not Usage.REFRESHED_FILE
            and readers(self.cluster) == readers(self.before)
            and self.cluster.mocks.entries() == self.before.mocks.entries()
        )

    @cached_property
    def missed_values(self) -> list[list[str]]:
        """The object and the key of each value that some pod has missed."""
        missed = {(e.source, e.key) for e, by in self._outdated if not by and self._is_missed(e)}
        return [list(each) for each in sorted(missed)]

    def doubts(self) -> Iterator[tuple[str, str]]:
        """Yield the kind and the description of what may or may not need a restart."""
        for value in (each for each, by in self._outdated if not (by or self._is_missed(each))):
            if value.usage is Usage.REFRESHED_FILE:
                yield (
                    "reload",
                    f"no pod is restarted, so the application must reload {value.source}",
                )
            else:
                yield "restart", value.description
        behind, anyway = (
            set(map(object_name, filter(_keeps_old_pods, each.children)))
            for each in (self.cluster, self.fresh)
        )
        for name in sorted(behind - anyway):
            yield "restart", f"the pods of {name} keep their template until someone deletes them"

    def assumptions(self) -> Iterator[str]:
        """Yield the restarts that are left to a controller which does not run here."""
        return (f"{by} restarts the pods that use {e.source}" for e, by in self._outdated if by)
