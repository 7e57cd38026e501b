"""Gives a configuration its control plane: the hosts, their components and a matching etcd."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import cycle
from typing import Any

from attrs import evolve

from wavetank.core.errors import BadInput, errors_at
from wavetank.core.output.brief import briefly, detail, with_brief
from wavetank.core.variants.control_plane_flags import (
    flags_with_dumped_grace_period,
    with_dumped_timeouts,
)
from wavetank.core.variants.restrictions import (
    ETCD_OPERATIONS,
    Restrictions,
    cluster_config,
    fault_named,
    operation_named,
    parse_names,
    with_cluster_config,
)
from wavetank.invariants.plurals import format_count
from wavetank.model.api.queries import valid_names_hint
from wavetank.model.client.flags import FLAG_DEFAULTS, GRACE_PERIOD_FLAG
from wavetank.model.cluster.cluster import api_server_names
from wavetank.model.cluster.config import DEFAULT_FAULTS, KubeConfig
from wavetank.model.cluster.control_plane_config import (
    ALL_CLIENTS,
    BALANCER,
    MAX_HOSTS,
    ControlPlaneConfig,
    Host,
)
from wavetank.model.cluster.host_faults import DEFAULT_HOST_FAULTS, TIMED_FAULTS
from wavetank.model.cluster.node_copies import zone_of
from wavetank.model.cluster.routes import describe_endpoint
from wavetank.model.controllers.topology_hints import CONTROL_PLANE_LABELS
from wavetank.model.interface import Model
from wavetank.model.stated_fields import is_stated

MAX_MEMBER_CHANGES = 1000

LINK_CAPACITY = 64
"""The messages in flight between two members: enough for all calls that an outage has held up."""


def has_failover(config: Any) -> bool:
    """Return whether a cluster has a replicated etcd, several API servers or leader election."""
    cluster = cluster_config(config)
    if cluster is None:
        return False
    return cluster is not config or cluster.api_servers > 1 or cluster.controller_replicas > 1


def with_control_plane(
    config: Any, given: object = None, *, trace_format: int | None = None
) -> Any:
    """Return a configuration with the control plane that is ``given``, or else with its own.

    One that has failover and names no control plane gets the default. Raises ``BadInput``.

    ``trace_format`` is that of a trace to replay. In format 9, only ``members`` other than 3
    outrank the Nodes. Up to format 10, the flags of a dump's pods are ignored.
    """
    if not isinstance(given, ControlPlaneConfig | None):
        raise BadInput(f"control_plane: expected ControlPlaneConfig(hosts=3), found {given!r:.60}")
    reads_dump = trace_format not in (9, 10)
    if reads_dump:
        config = _with_dumped_grace_period(config)
    cluster = cluster_config(config)
    named = given or (cluster and cluster.control_plane)
    if cluster is None or not (named or has_failover(config)):
        return config
    has_raft = cluster is not config
    topology = named or ControlPlaneConfig()
    if reads_dump:
        topology = with_dumped_timeouts(topology, cluster)
    members = _chosen_members(config) if has_raft else None
    if has_raft and not topology.hosts and (trace_format == 9 or _nodes_agree(config, topology)):
        topology = _with_hosts_of_nodes(topology, cluster, members)
    with errors_at("control_plane", ValueError):
        topology = _with_all_hosts(topology, cluster, has_raft)
        _ = topology.first_leader, topology.first_holder  # each rejects an unknown host
        _validate_routes(topology, cluster)
    hosts = len(topology.member_hosts)
    hosts_decide = trace_format == 9 and members is None
    if has_raft and hosts and not hosts_decide and not _agrees(config.raft, "members", hosts):
        raise BadInput(
            f"control_plane: etcd has {format_count(hosts, 'host')}, but "
            f"config has RaftConfig(members={config.raft.members}); leave that out"
        )
    if not has_raft and (topology.member_hosts or topology.quota):
        raise BadInput(
            'control_plane: the etcd of this model never fails; use FullMachine, or etcd="external"'
            " without etcd_hosts and quota"
        )
    config = with_cluster_config(config, **_cluster_fields(cluster, topology))
    return evolve(config, raft=_raft_config(config, topology)) if has_raft else config


def _with_dumped_grace_period(config: Any) -> Any:
    # The grace period of nodes also applies to a control plane that never fails.
    cluster = cluster_config(config)
    if cluster is None:
        return config
    flags = flags_with_dumped_grace_period(cluster)
    return config if flags == cluster.flags else with_cluster_config(config, flags=flags)


def _validate_routes(topology: ControlPlaneConfig, cluster: KubeConfig) -> None:
    """Raise ``ValueError`` if the endpoint or the routes name what the cluster does not have."""
    hosts = [each.name for each in topology.hosts]
    if topology.endpoint != BALANCER and not hosts:
        raise ValueError(f'endpoint: "{topology.endpoint}" needs hosts, as in hosts=3')
    _ = topology.endpoint_position  # rejects an unknown host
    nodes = [each.metadata.name for each in (*cluster.nodes, *cluster.spare_nodes)]
    targets = [*hosts, *api_server_names(len(hosts) or cluster.api_servers)]
    for node, target in topology.routes.items():
        if node in hosts:
            raise ValueError(f"routes: the kubelet of host {node} uses only its own API server")
        if node not in (*nodes, ALL_CLIENTS):
            raise ValueError(f"routes: no node {node!r:.60} exists{valid_names_hint(node, nodes)}")
        if target not in targets:
            raise ValueError(f"routes: expected one of {', '.join(targets)}; found {target!r:.60}")


def _needs_control_plane(model: Model[Any], restrictions: Restrictions) -> bool:
    """Return whether restrictions name a fault or an operation that needs a timed control plane."""
    faults = restrictions.faults if isinstance(restrictions.faults, Mapping) else {}
    names = restrictions.user_operations or ()
    operations = map(operation_named, parse_names(names) if isinstance(names, str) else names)
    named = {*operations, *(fault_named(model, name) for name, count in faults.items() if count)}
    return not named.isdisjoint((*TIMED_FAULTS, *ETCD_OPERATIONS.values()))


def with_control_plane_for(model: Model[Any], config: Any, restrictions: Restrictions) -> Any:
    """Give each member of etcd a host if it has none, and the restrictions need some."""
    cluster = cluster_config(config)
    if cluster is None or cluster is config or not _needs_control_plane(model, restrictions):
        return config
    topology = cluster.control_plane or ControlPlaneConfig()
    if topology.hosts:
        return config
    return with_control_plane(config, evolve(topology, hosts=config.raft.members))


def _chosen_members(config: Any) -> int | None:
    """Return the number of etcd's members, if it is not the default."""
    members: int = config.raft.members
    return None if members == type(config)().raft.members else members


def _agrees(config: Any, count: str, hosts: int) -> bool:
    return getattr(config, count) == hosts or not is_stated(config, count)


def _nodes_agree(config: Any, topology: ControlPlaneConfig) -> bool:
    """Return whether the control-plane Nodes, as hosts, agree with every count that is stated."""
    counts = [(config.kube, "api_servers"), (config.kube, "controller_replicas")]
    if not topology.etcd_hosts:
        if config.raft.learners or config.raft.spares > topology.spare_members:
            return False
        counts.append((config.raft, "members"))
    hosts = len(_control_plane_nodes(config.kube))
    return all(_agrees(part, count, hosts) for part, count in counts)


def _control_plane_nodes(cluster: KubeConfig) -> list[str]:
    return [
        node.metadata.name
        for node in cluster.nodes
        if any(label in node.metadata.labels for label in CONTROL_PLANE_LABELS)
    ]


def _with_hosts_of_nodes(
    topology: ControlPlaneConfig, cluster: KubeConfig, members: int | None
) -> ControlPlaneConfig:
    """Make the control-plane Nodes the hosts, unless their number is impossible or contradicted."""
    names = _control_plane_nodes(cluster)
    fits = len(names) <= MAX_HOSTS and members in (None, len(names))
    with errors_at("control_plane", ValueError):
        return evolve(topology, hosts=names) if fits else topology


def _with_all_hosts(
    topology: ControlPlaneConfig, cluster: KubeConfig, has_raft: bool
) -> ControlPlaneConfig:
    """Return the topology with the hosts that it leaves open, and with a zone for each."""
    hosts = _with_zones(topology.hosts, cluster)
    etcd_hosts = _with_zones(topology.etcd_hosts, cluster)
    if has_raft and topology.etcd == "external" and not etcd_hosts:
        etcd_hosts = tuple(Host(f"etcd{n}", host.zone) for n, host in enumerate(hosts, 1))
    return evolve(topology, hosts=hosts, etcd_hosts=etcd_hosts)


def _with_zones(hosts: Sequence[Host], cluster: KubeConfig) -> tuple[Host, ...]:
    """Put each host without a zone into that of its Node, or else into the nodes' zones in turn."""
    node_zones = {node.metadata.name: zone_of(node) for node in cluster.nodes}
    zones = sorted(set(filter(None, node_zones.values()))) or [""]
    return tuple(
        Host(host.name, host.zone or node_zones.get(host.name, zone))
        for host, zone in zip(hosts, cycle(zones))
    )


def _cluster_fields(cluster: KubeConfig, topology: ControlPlaneConfig) -> dict[str, Any]:
    fields: dict[str, Any] = {"control_plane": topology}
    if topology.hosts:
        fields["api_servers"] = len(topology.hosts)
        # A sole host needs a Lease too. Its second replicas stand for its restarted processes.
        fields["controller_replicas"] = max(len(topology.hosts), 2)
    if topology.all_hosts and cluster.faults == DEFAULT_FAULTS:
        fields["faults"] = cluster.faults.update(DEFAULT_HOST_FAULTS)
    return fields


def _raft_config(config: Any, topology: ControlPlaneConfig) -> Any:
    """Return a group with a member on each of etcd's hosts, and by default with etcd's options."""
    raft = config.raft
    if raft == type(config)().raft:
        raft = evolve(raft, pre_vote=True, check_quorum=True, link_capacity=LINK_CAPACITY)
    if topology.member_hosts:
        raft = evolve(
            raft, members=len(topology.member_hosts), learners=0, spares=topology.spare_members
        )
    # The members' timeouts differ by one tick each, and must stay below twice the shortest.
    ticks = max(raft.election_timeout, len(raft.ids()))
    changes = raft.changes or (0 if raft.minority_stays_down else MAX_MEMBER_CHANGES)
    return evolve(raft, election_timeout=ticks, changes=changes)


def describe_control_plane(config: Any) -> Iterator[str]:
    """Yield what a run assumes about a control plane with hosts, for the notes of a test."""
    cluster = cluster_config(config)
    if cluster is None or (topology := cluster.control_plane) is None:
        return
    if topology.hosts:
        hosts = ", ".join(f"{h.name} in {h.zone}" if h.zone else h.name for h in topology.hosts)
        yield detail(
            f"control plane: {format_count(len(topology.hosts), 'host')} ({hosts}) with "
            f"{topology.etcd} etcd; renewals of Leases that are certain to succeed are skipped"
        )
    elif cluster is not config and _control_plane_nodes(cluster):
        yield "control plane: no hosts, because the control-plane Nodes do not fit `config`"
    yield with_brief(
        f"control plane: assumed {describe_timeouts(config)}", *briefly([describe_timeouts(config)])
    )
    yield from (detail(f"control plane: assumed {each}") for each in describe_routes(config))
    if "restore_snapshot" in (*(cluster.user_operations or ()), *cluster.extra_operations):
        yield "after a restore, the built-in safety invariants of Kubernetes are not checked"


def describe_routes(config: Any) -> Iterator[str]:
    """Yield how the clients of a control plane reach its API servers, if it has several."""
    cluster = cluster_config(config)
    if cluster and cluster.control_plane and cluster.precise_outages and cluster.api_servers > 1:
        yield describe_endpoint(cluster.control_plane)


def describe_timeouts(config: Any) -> str:
    """Return the timeouts of a configuration that has a control plane, by their options' names."""
    cluster = cluster_config(config)
    assert cluster is not None and cluster.control_plane is not None
    topology = cluster.control_plane
    has_election = cluster.controller_replicas > 1
    options = ["request_timeout"]
    if cluster is not config:
        options.append("election_timeout")
    if has_election:
        options += ["lease_duration", "renew_deadline", "retry_period"]
    parts = [f"{option} {getattr(topology, option)} s" for option in options]
    if has_election:
        parts[-1] += " with the most jitter" if topology.late_standbys else " without jitter"
    grace = cluster.flags.get(GRACE_PERIOD_FLAG, FLAG_DEFAULTS[GRACE_PERIOD_FLAG])
    main = (e for e in options if e in ("election_timeout", "lease_duration"))
    brief = (f"assumed: {option} {getattr(topology, option)} s" for option in main)
    return with_brief(", ".join((*parts, f"{GRACE_PERIOD_FLAG} {grace} s")), *brief)
