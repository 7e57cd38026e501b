"""What a machine's cluster has without any option: the present rules, nodes and a control plane."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import evolve, field, frozen

from wavetank.core.variants.control_plane import with_control_plane
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.configuration import ManifestModel
from wavetank.manifests.inventory.further_parts import ALL_PARTS, has_fixed_parts
from wavetank.manifests.inventory.placeholders import DEFAULT_STORAGE_CLASS, as_placeholder
from wavetank.manifests.inventory.zone_nodes import with_zone_nodes
from wavetank.model.assembled.served_cluster import realistic_config
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.initial_state import is_pvc_binding_enabled
from wavetank.model.cluster.present_rules import with_present_rules
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.assumptions.assumptions import AssumptionSpace
from wavetank.stateful.options.named_parts import with_parts

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


@frozen(eq=False)
class ClusterDefaults:
    """The steps of a set-up that differ for the trace of an earlier release.

    These are the steps of a new run. ``trace_defaults.py`` overrides them for a replay, which also
    has the ``feature_gates`` and the ``flags_off`` of its trace, and is ``realistic`` if that is.
    """

    feature_gates: FrozenMap[str, bool] = field(default=FrozenMap(), kw_only=True)
    flags_off: tuple[str, ...] = field(default=(), kw_only=True)
    realistic: bool = field(default=True, kw_only=True)

    def with_gates_and_flags(self, config: Any) -> Any:
        """Return ``config`` with those of these gates and flags that it does not state."""
        cluster = cluster_config(config)
        if cluster is None or not (self.feature_gates or self.flags_off):
            return config
        return with_cluster_config(
            config,
            feature_gates=self.feature_gates.update(cluster.feature_gates),
            flags_off=tuple(each for each in self.flags_off if each not in cluster.flags),
        )

    def with_rules(self, config: Any) -> Any:
        """Return ``config`` with the legacy switches of the run."""
        return with_present_rules(config)

    def has_real_sizes(self) -> bool:
        """Return whether the watch window, the hashes and generated nodes have realistic sizes."""
        return True

    def with_manifest_fields(self, config: Any, given: Any, loaded: ManifestModel) -> Any:
        """Add the ``given`` option's lists to the manifests'. Its schedulers replace theirs."""
        stated = cluster_config(given)
        if stated is None:
            return config
        fields: dict[str, Any] = {"schedulers": stated.schedulers or loaded.config.schedulers}
        for name in ("edits", "images", "bad_images", "granted"):
            if getattr(stated, name) != getattr(type(stated)(), name):
                both = (*getattr(loaded.config, name), *getattr(stated, name))
                fields[name] = tuple(dict.fromkeys(both))
        return with_cluster_config(config, **fields)

    def with_zone_nodes(self, cluster: KubeConfig) -> KubeConfig:
        """Return the cluster with the generated nodes that the loss of a zone calls for."""
        return with_zone_nodes(cluster)

    def with_further_parts(
        self, machine: MachineClass, cluster: KubeConfig, read: Manifests, omitted: set[str]
    ) -> KubeConfig:
        """Return the cluster with the controllers and system objects of a complete one."""
        return with_parts(cluster, read, ALL_PARTS, omitted)

    def for_libraries(self, config: Any) -> Any:
        """Return ``config`` with what only client libraries notice."""
        cluster = cluster_config(config)
        if cluster is None or not self.realistic:
            return config
        cluster = realistic_config(cluster)
        if not (has_fixed_parts(cluster) or is_pvc_binding_enabled(cluster)):  # for its claims
            default_class = as_placeholder(DEFAULT_STORAGE_CLASS)
            cluster = evolve(cluster, assumed_objects=(*cluster.assumed_objects, default_class))
        return cluster if isinstance(config, KubeConfig) else evolve(config, kube=cluster)

    def with_control_plane(self, config: Any, topology: object) -> Any:
        """Return ``config`` with this control plane, or with the default if it has failover."""
        return with_control_plane(config, topology)

    def with_late_standbys(self, config: Any) -> Any:
        """Give a search the slowest takeovers, unless its control plane says otherwise."""
        cluster = cluster_config(config)
        topology = cluster.control_plane if cluster else None
        if topology is None or topology.late_standbys is not None:
            return config
        return with_cluster_config(config, control_plane=evolve(topology, late_standbys=True))

    def varies_every_leader(self) -> bool:
        """Return whether the leaders vary even if no claim depends on them."""
        return False

    def adjust_timing(self, space: AssumptionSpace) -> None:
        """Change the default durations. A new run keeps them."""


PRESENT_DEFAULTS = ClusterDefaults()
