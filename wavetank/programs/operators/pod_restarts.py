"""Pods that an edit has left running with their former configuration or template."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any, cast

from attrs import define

from wavetank.invariants.served.final_state import object_name
from wavetank.invariants.served.pod_configuration import (
    OutdatedValue,
    StartData,
    Usage,
    configuration_at_pod_start,
    configuration_sources,
    outdated_values,
)
from wavetank.manifests.inventory.restarters import restarter_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.quorums import owning_workloads
from wavetank.model.frozen_map import FrozenMap
from wavetank.programs.operators.cluster import OperatorCluster


def _restarter(plane: ControlPlane, value: OutdatedValue) -> str:
    """Return the controller that annotations ask to restart a pod for a changed value, or ""."""
    kind, _, key = value.source.partition(" ")
    readers = (value.pod, *owning_workloads(plane, value.pod))
    return restarter_of(kind, key.partition("/")[2], plane.stored_object(kind, key), readers)


def outdated_pod_values(cluster: OperatorCluster) -> list[OutdatedValue]:
    """Return the values that have changed since the pods that use them started."""
    ghosts = cluster.session.run.readings.ghosts
    started = cast(StartData, ghosts.get(configuration_at_pod_start.name, FrozenMap()))
    return [*outdated_values(cluster.session.plane, started)]


def _keeps_old_pods(workload: Any) -> bool:
    """Return whether an idle workload has pods of an old template, as under ``OnDelete``."""
    if workload.kind == "DaemonSet":
        status = workload.status
        return bool(status.updated_number_scheduled < status.current_number_scheduled)
    is_replicated = workload.kind in ("Deployment", "StatefulSet")
    return is_replicated and workload.status.updated_replicas < workload.status.replicas


def _value_in(cluster: OperatorCluster, value: OutdatedValue) -> Any:
    """Return a value of a ConfigMap or Secret as it is in the final state of another run."""
    content: Any = dict(cluster.final_state()).get(value.source, {})
    return {**content.get("data", {}), **content.get("binaryData", {})}.get(value.key)


@define(slots=False)
class PodRestarts:
    """The pods of a fault-free run that ends with an edit.

    ``before`` and ``fresh`` are the fresh starts without and with the edit.
    """

    cluster: OperatorCluster
    before: OperatorCluster
    fresh: OperatorCluster

    @cached_property
    def _outdated(self) -> list[tuple[OutdatedValue, str]]:
        """Each value that the edit changes and pods have not started with, with its restarter."""
        anyway = {(each.source, each.key) for each in outdated_pod_values(self.before)}
        return [
            (each, _restarter(self.cluster.session.plane, each))
            for each in outdated_pod_values(self.cluster)
            if (each.source, each.key) not in anyway
            and _value_in(self.fresh, each) != _value_in(self.before, each)
        ]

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

    def assumptions(self) -> Iterator[str]:
        """Yield why the other pods may keep their configuration or their template."""
        for value, by in self._outdated:
            if by:
                yield f"{by} restarts the pods that use {value.source}"
            elif value.usage is Usage.REFRESHED_FILE:
                yield f"the application reloads {value.source}, because no pod is restarted"
            else:
                yield f"running pods do not need the new {value.key} of {value.source}"
        behind, anyway = (
            set(map(object_name, filter(_keeps_old_pods, each.children)))
            for each in (self.cluster, self.fresh)
        )
        for name in sorted(behind - anyway):
            yield f"the pods of {name} may keep their former template"
