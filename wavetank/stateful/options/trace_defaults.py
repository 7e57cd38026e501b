"""Sets a machine up for a stored trace, with the rules and defaults of the release that saved it.

- Format 8 added the default cluster, the precise kubelet and the default delay of load balancers.
- Format 9 added the default control plane, the rules for containers and further nodes in a zone.
- In format 10, ``config`` outranks the manifests, a sole host has no standby, the order of the
  hosts does not choose the leaders, and a zone that a pod cannot leave gets a second node.
- Format 11 has precise outages, and a pool for the workloads that require a zone.
- Format 12 has the further controllers and system objects that the machine's code named.
- Format 13 has a larger watch window, long hashes, and larger nodes in unlucky placements.
  It has all further parts, unless it repeats a case that an earlier release has stored.
- Format 17 has a realistic cluster for client libraries.

The format is inferred from the trace's switches, because saving a trace again keeps only those.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import evolve, frozen

from wavetank.core.traces.trace import TRACE_VERSION, Trace
from wavetank.core.variants.control_plane import has_failover, with_control_plane
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.configuration import ManifestModel
from wavetank.manifests.inventory.further_parts import (
    CONTROLLERS_BY_NAME,
    has_fixed_parts,
    parts_of,
)
from wavetank.manifests.inventory.initial_objects import without_finished_and_hooks
from wavetank.manifests.inventory.nodes import get_or_generate_nodes
from wavetank.manifests.inventory.zone_nodes import with_second_nodes
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.present_rules import switches_of, with_present_rules, with_switches
from wavetank.search.assumptions.assumptions import AssumptionSpace
from wavetank.stateful.options.cluster_defaults import PRESENT_DEFAULTS, ClusterDefaults
from wavetank.stateful.options.named_parts import names_in_code, with_parts
from wavetank.stateful.options.recorded_pod_names import with_pod_names_of
from wavetank.stateful.options.watched_system_objects import SYSTEM_PARTS, requested_parts

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def defaults_of_trace(trace: Trace, given: object = None) -> ClusterDefaults:
    """Return the defaults with which a machine replays a trace. ``given`` is its ``config``."""
    cluster = cluster_config(trace.config)
    if cluster is None:
        return PRESENT_DEFAULTS
    defaults = _defaults_of_format(trace, cluster, given)
    if trace.model.startswith("served") and not cluster.realistic:
        defaults = evolve(defaults, realistic=False)
    if not cluster.feature_gates and not cluster.flags_off:
        return defaults
    return evolve(defaults, feature_gates=cluster.feature_gates, flags_off=cluster.flags_off)


def _defaults_of_format(trace: Trace, cluster: KubeConfig, given: object) -> ClusterDefaults:
    if not switches_of(with_present_rules(given or KubeConfig())) <= switches_of(cluster):
        return _earlier_defaults(trace, cluster)
    parts = parts_of(cluster)
    lacks_controllers = CONTROLLERS_BY_NAME.keys() - SYSTEM_PARTS.keys() - parts
    if cluster.long_hash_digits and (has_fixed_parts(cluster) or not lacks_controllers):
        return PRESENT_DEFAULTS
    return StoredParts(parts, is_small=not cluster.long_hash_digits)


def _earlier_defaults(trace: Trace, cluster: KubeConfig) -> EarlierDefaults:
    trace_format = _format_of_rules(cluster)
    return EarlierDefaults(
        switches=switches_of(cluster),
        for_old_trace=not (cluster.default_cluster or cluster.precise_kubelet),
        is_untimed=not cluster.control_plane and has_failover(trace.config),
        has_old_containers=trace_format <= 8,
        trace_format=max(trace_format, 9),
        names_from=trace if trace_format <= 9 else None,
    )


def _format_of_rules(cluster: KubeConfig) -> int:
    if cluster.precise_outages:
        return 11
    if cluster.crashes_stand_ins:
        return 10
    return 9 if cluster.fails_interrupted_runs else 8


def with_nodes_of_format(trace_format: int, config: Any, loaded: ManifestModel) -> Any:
    """Return ``config`` with the nodes that were generated for a trace of this format."""
    if trace_format > 10 or loaded.manifests.of_kind("Node"):
        return config
    running = without_finished_and_hooks(loaded.manifests)
    nodes = get_or_generate_nodes(running, for_solver=False, for_format_10=True)
    if trace_format == 10:
        nodes = with_second_nodes(running, nodes)
    return with_cluster_config(config, nodes=nodes)


@frozen
class StoredParts(ClusterDefaults):
    """A cluster with the ``recorded`` parts, and those that 0.8.0 found by their names."""

    recorded: frozenset[str] = frozenset()
    is_small: bool = False

    def has_real_sizes(self) -> bool:
        return not self.is_small

    def with_further_parts(
        self, machine: MachineClass, cluster: KubeConfig, read: Manifests, omitted: set[str]
    ) -> KubeConfig:
        names = names_in_code(machine)
        if "system=" in names:
            names |= requested_parts(names)
        return with_parts(cluster, read, self.recorded | names, omitted)


@frozen(eq=False)
class EarlierDefaults(ClusterDefaults):
    """The set-up before format 12. Each field leaves out some of the later defaults.

    - ``for_old_trace``: the durations are those before format 8.
    - ``is_untimed``: there is no default control plane.
    - ``has_old_containers``: a zone gets no further nodes, as before format 9.
    - ``names_from``: the trace whose pods keep their names.
    """

    switches: frozenset[str] = frozenset()
    for_old_trace: bool = False
    is_untimed: bool = False
    has_old_containers: bool = False
    trace_format: int = TRACE_VERSION
    names_from: Trace | None = None

    def has_real_sizes(self) -> bool:
        return False

    def with_rules(self, config: Any) -> Any:
        return with_switches(config, self.switches)

    def with_manifest_fields(self, config: Any, given: Any, loaded: ManifestModel) -> Any:
        if self.trace_format > 9:
            config = super().with_manifest_fields(config, given, loaded)
        if self.names_from is not None:
            config = with_pod_names_of(self.names_from, config)
        return with_nodes_of_format(self.trace_format, config, loaded)

    def with_zone_nodes(self, cluster: KubeConfig) -> KubeConfig:
        return cluster if self.has_old_containers else super().with_zone_nodes(cluster)

    def with_further_parts(
        self, machine: MachineClass, cluster: KubeConfig, read: Manifests, omitted: set[str]
    ) -> KubeConfig:
        return cluster

    def with_control_plane(self, config: Any, topology: object) -> Any:
        if self.is_untimed and topology is None:
            return config
        return with_control_plane(config, topology, trace_format=self.trace_format)

    def with_late_standbys(self, config: Any) -> Any:
        return config if self.trace_format <= 10 else super().with_late_standbys(config)

    def varies_every_leader(self) -> bool:
        return self.trace_format <= 9

    def adjust_timing(self, space: AssumptionSpace) -> None:
        if self.for_old_trace:
            space.use_old_timing()
