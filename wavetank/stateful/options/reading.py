"""The options that say how a machine reads its manifests, such as ``read_options``."""

from __future__ import annotations

from contextlib import AbstractContextManager
from functools import partial
from typing import TYPE_CHECKING, cast

from attrs import evolve

from wavetank.core.errors import BadInput
from wavetank.core.files.input_warnings import listen_for_warnings
from wavetank.core.variants.restrictions import cluster_config
from wavetank.manifests.inventory.configuration import ManifestModel
from wavetank.manifests.inventory.machine_cluster import load_machine_cluster
from wavetank.manifests.repository import ReadOptions
from wavetank.manifests.repository.renderer import with_current_cluster
from wavetank.manifests.target_cluster import current_target_cluster
from wavetank.model.api.stateful_set import MAX_UNAVAILABLE_GATE
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.options.paths import values_files, with_resolved_paths
from wavetank.stateful.pass_warnings import warn_if_test_passes

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def load_manifests_of(
    machine: MachineClass, options: MachineOptions, paths: list[str]
) -> ManifestModel:
    """Read a machine's manifests. Raises ``BadInput``."""
    values = values_files(machine, options.values)
    reading = options.read_options
    excluded: object = getattr(reading, "exclude", None)
    if isinstance(excluded, str):
        example = 'ReadOptions(namespace="prod", exclude=("docs",))'
        raise BadInput(f"read_options: expected a value such as {example}")
    notes: list[str] = []
    listener = notes.append if reading else partial(warn_if_test_passes, machine)
    with reading_as(options), listen_for_warnings(listener):
        if reading is not None:
            reading = with_current_cluster(with_resolved_paths(machine, reading))
        loaded = load_machine_cluster(paths, values, reading)
        if difference := current_target_cluster().describe_difference():
            notes.append(difference)
    return evolve(loaded, left_out=tuple(dict.fromkeys((*loaded.left_out, *notes))))


def reading_as(options: MachineOptions) -> AbstractContextManager[None]:
    """Within the block, all manifests are read with the machine's namespace, cluster and gates."""
    reading = options.read_options or ReadOptions()
    api_versions = cast("tuple[str, ...]", options.api_versions)  # one text is accepted too
    own = ReadOptions(kube_version=options.kube_version, api_versions=api_versions).target_cluster
    cluster = cluster_config(options.config)
    if cluster and (is_on := cluster.feature_gates.get(MAX_UNAVAILABLE_GATE)) is not None:
        gates = f"{reading.feature_gates},{MAX_UNAVAILABLE_GATE}={is_on}"
        reading = evolve(reading, feature_gates=gates)
    return evolve(
        reading,
        kube_version=own.kube_version or reading.kube_version,
        api_versions=(*reading.target_cluster.api_versions, *own.api_versions),
    ).in_effect()
