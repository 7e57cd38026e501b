"""The keywords with which 0.7.0 set a machine up for the trace of an earlier release."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import fields_dict, frozen

from wavetank.compat.cluster_rules import CONTAINER_RULES, FORMAT_8_RULES
from wavetank.core.traces.trace import TRACE_VERSION, Trace
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.configuration import ManifestModel
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.legacy_switches import LEGACY_FLAGS
from wavetank.model.cluster.present_rules import switches_of, with_switches
from wavetank.search.assumptions.assumptions import AssumptionSpace
from wavetank.stateful.options.cluster_defaults import PRESENT_DEFAULTS, ClusterDefaults
from wavetank.stateful.options.recorded_pod_names import with_pod_names_of
from wavetank.stateful.options.trace_defaults import with_nodes_of_format


def with_former_keywords(present: Callable[..., Any], *arguments: Any, **keywords: Any) -> Any:
    """Call ``load_machine_setup`` or ``MachineTest`` with the defaults that keywords describe."""
    former = {name: keywords.pop(name) for name in fields_dict(_Keywords) if name in keywords}
    defaults = _Keywords(**former)
    is_new_run = defaults == _Keywords()
    return present(*arguments, **keywords, defaults=PRESENT_DEFAULTS if is_new_run else defaults)


@frozen
class _Keywords(ClusterDefaults):
    """Each keyword leaves out a part of what ``trace_defaults.py`` lists, independently."""

    for_old_trace: bool = False
    is_untimed: bool = False
    has_old_containers: bool = False
    trace_format: int = TRACE_VERSION
    names_from: Trace | None = None

    def with_rules(self, config: Any) -> Any:
        switches = switches_of(config).difference(LEGACY_FLAGS)
        if self.for_old_trace:
            switches = switches.difference(FORMAT_8_RULES)
        if self.has_old_containers:
            switches = switches.difference(CONTAINER_RULES)
        if self.trace_format <= 9:
            switches -= {"crashes_stand_ins"}
        if self.trace_format <= 10:
            switches -= {"precise_outages", "copies_topology_labels"}
        return with_switches(config, switches)

    def with_manifest_fields(self, config: Any, given: Any, loaded: ManifestModel) -> Any:
        if self.trace_format > 9:
            config = super().with_manifest_fields(config, given, loaded)
        if self.names_from is not None:
            config = with_pod_names_of(self.names_from, config)
        return with_nodes_of_format(self.trace_format, config, loaded)

    def with_zone_nodes(self, cluster: KubeConfig) -> KubeConfig:
        return cluster if self.has_old_containers else super().with_zone_nodes(cluster)

    def with_further_parts(self, machine: Any, cluster: KubeConfig, read: Manifests) -> KubeConfig:
        return cluster

    def with_control_plane(self, config: Any, topology: object) -> Any:
        if self.is_untimed and topology is None:
            return config
        return with_control_plane(config, topology, trace_format=self.trace_format)

    def with_late_standbys(self, config: Any) -> Any:
        return config if self.trace_format <= 10 else super().with_late_standbys(config)

    def has_real_sizes(self) -> bool:
        return False

    def varies_every_leader(self) -> bool:
        return self.trace_format <= 9

    def adjust_timing(self, space: AssumptionSpace) -> None:
        if self.for_old_trace:
            space.use_old_timing()
