"""The assumptions about durations, placement and leaders under which a machine is tested."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from wavetank.core.extensions import is_user_invariant
from wavetank.core.support.errors import BadInput
from wavetank.core.variants.restrictions import (
    Restrictions,
    cluster_config,
)
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.model.fault_impact import may_stop
from wavetank.model.interface import Model
from wavetank.search.assumptions.assumptions import LEADERS, AssumptionSpace
from wavetank.search.assumptions.durations import BOOT
from wavetank.search.assumptions.leaders import LeaderSpace
from wavetank.stateful.options.cluster_defaults import ClusterDefaults
from wavetank.stateful.options.cluster_source import generates_clusters
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.relevance import Relevance
from wavetank.stateful.options.shadowed import read_option
from wavetank.stateful.support.pass_warnings import is_plain_test
from wavetank.stateful.support.user_source import is_library_class


def has_claims_to_vary(machine: Any, setup: MachineSetup) -> bool:
    """Return whether a class claims something of its own about a simulated, given cluster."""
    own = definitions_of(machine)
    if setup.assumptions is None or machine.defect is not None:
        return False
    has_invariants = own.invariants or any(map(is_user_invariant, setup.start.checker.invariants))
    return bool(has_invariants or own.has_assertions)


def runs_like_timelines(machine: Any, setup: MachineSetup) -> bool:
    """Return whether a class's random runs check only its own claims, and under fair time."""
    return setup.defers_built_ins and definitions_of(machine).wants_fair_time


def assumption_space(
    machine: Any,
    model: Model[Any],
    config: Any,
    restrictions: Restrictions,
    defaults: ClusterDefaults,
) -> AssumptionSpace | None:
    """Return what a machine's runs may vary, or None if its cluster is not fixed and simulated."""
    cluster = cluster_config(config)
    durations = read_option(machine, "durations", {})
    if cluster is None or cluster.real_components or generates_clusters(machine):
        if durations and cluster is not None and not cluster.real_components:
            raise BadInput("durations: needs manifests or config, since it names their workloads")
        return None
    warm_ups = WarmUps(model)
    vary = wanted = read_option(machine, "vary", ())
    is_plain = is_plain_test(machine)
    leaders = None
    boots_hosts = False
    if cluster.control_plane and defaults.varies_every_leader():
        leaders = LeaderSpace(cluster.control_plane)
    elif not is_plain and (cluster.control_plane or definitions_of(machine).control_plane_claims):
        relevance = Relevance(machine, model, cluster)
        leaders = relevance.leader_space(
            loses_zones=may_lose_zone(machine, model, config),
            has_custom_faults=_allows_custom_faults(machine, model, config),
        )
        boots_hosts = relevance.boots_hosts or relevance.boots_workers
        if not relevance.has_pods and not _asks_to_vary(machine):
            vary = (LEADERS, BOOT)
    elif not is_plain and definitions_of(machine).has_assertions:
        boots_hosts = Relevance(machine, model, cluster).boots_workers
    restrict = partial(restrictions.apply, model, warm_ups=warm_ups)
    new_space = partial(
        AssumptionSpace, model, config, restrict, durations, warm_ups=warm_ups, leaders=leaders
    )
    space = new_space(vary, is_plain=is_plain, boots_hosts=boots_hosts)
    if vary is not wanted and definitions_of(machine).has_assertions and not boots_hosts:
        space.drawn_from = new_space(wanted)
    return space


def _asks_to_vary(machine: Any) -> bool:
    """Return whether a class sets an option about the durations or the placement of pods."""
    own = {name for each in machine.__mro__ if not is_library_class(each) for name in vars(each)}
    durations = read_option(machine, "durations", {})
    is_only_boot = isinstance(durations, Mapping) and durations.keys() == {BOOT}
    return "vary" in own or ("durations" in own and not is_only_boot)


def _fault_limits(machine: Any, model: Model[Any], config: Any) -> Mapping[str, int]:
    cluster = cluster_config(Restrictions(faults=machine.faults).apply(model, config))
    return {} if cluster is None else cluster.faults


def may_lose_zone(machine: Any, model: Model[Any], config: Any) -> bool:
    """Return whether one of a machine's faults can stop a whole zone."""
    return may_stop(model.rules, _fault_limits(machine, model, config), "zone")


def _allows_custom_faults(machine: Any, model: Model[Any], config: Any) -> bool:
    limits = _fault_limits(machine, model, config)
    allowed = (row for row in model.rules if limits.get(row.fault or ""))
    return not all(is_library_class(row.action) for row in allowed)
