"""A node's kernel forwarding rules for Services, with session affinity and open connections.

Models the chains that kube-proxy writes (KUBE-SERVICES, KUBE-SVC-*, KUBE-SEP-*; pkg/proxy) as plain
values. The rules survive the proxy process, but not a power failure. They contain only addresses,
whatever is or is not running there.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.map_index import MapIndex
from wavetank.model.semantic_types import Address, Count, Moment, NodeName, ObjectKey, Uid
from wavetank.model.values import frozen

NODE_ADDRESS_PLACEHOLDER = "node"
"""The placeholder for the node's own address in a destination, as in ``node:30080``."""


@frozen
class Backend:
    """A connection target: a pod's IP ``address`` and a ``port``."""

    address: Address
    port: int


@frozen
class ServiceChain:
    """The forwarding rule for one destination.

    - ``service``: the key of the Service that the rule belongs to.
    - ``backends``: the backends to choose from, sorted by address.
    - ``is_dropped``: without backends, connections are silently dropped instead of refused. This
      applies when only other nodes have endpoints and they must not be used.
    - ``is_near``: the node has local endpoints. Load balancers check this before choosing the node.
    - ``sticky_seconds``: the session affinity timeout; 0 disables session affinity.
    """

    service: ObjectKey
    backends: tuple[Backend, ...] = ()
    is_dropped: bool = False
    is_near: bool = False
    sticky_seconds: int = 0


@frozen
class SessionAffinity:
    """A client's session affinity: its last ``backend``, and the time it is idle ``since``."""

    backend: Backend
    since: Moment


@frozen
class Connection:
    """A connection that a client on the node keeps open.

    - ``backend``: the connection's target.
    - ``uid``: the UID of the pod that accepted it.
    - ``restarts``: the restart count of that pod's containers at the time.
    """

    backend: Backend
    uid: Uid
    restarts: Count = 0


@frozen
class ForwardingState:
    """A node's forwarding rules and connection tracking state.

    - ``chains``: the rules by destination, such as ``10.96.0.10:80``.
    - ``affinities``: session affinity entries, by client and destination.
    - ``connections``: open connections by the target that the client requested, such as
      ``web.default:80``. Later rule changes do not affect them.
    """

    chains: FrozenMap[str, ServiceChain] = FrozenMap()
    affinities: FrozenMap[str, SessionAffinity] = FrozenMap()
    connections: FrozenMap[str, Connection] = FrozenMap()


NO_RULES = ForwardingState()


def format_destination(address: str, port: int, protocol: str = "TCP") -> str:
    """Format a destination, such as ``10.96.0.10:53/UDP``. The protocol is omitted for TCP."""
    return f"{address}:{port}" + ("" if protocol == "TCP" else f"/{protocol}")


@lru_cache(1024)
def _destinations_by_service(_node: NodeName) -> MapIndex[ServiceChain]:
    """Return the index that follows one node's rules."""
    return MapIndex(lambda chain: (chain.service,))


def with_service_chains(
    rules: ForwardingState, service: str, chains: Mapping[str, ServiceChain], node: NodeName = ""
) -> ForwardingState:
    """Replace one Service's rules, and drop session affinity to backends that were removed."""
    new_chains = rules.chains
    for destination in _destinations_by_service(node).keys_with(new_chains, (service,)):
        if destination not in chains:
            new_chains = new_chains.discard(destination)
    for destination, chain in chains.items():
        if new_chains.get(destination) != chain:
            new_chains = new_chains.set(destination, chain)
    if new_chains is rules.chains:
        return rules
    return evolve(
        rules, chains=new_chains, affinities=prune_stale_affinities(rules.affinities, new_chains)
    )


def prune_stale_affinities(
    affinities: FrozenMap[str, SessionAffinity], chains: FrozenMap[str, ServiceChain]
) -> FrozenMap[str, SessionAffinity]:
    """Return the session affinity entries whose backend is still in its chain."""
    if not affinities:
        return affinities
    return FrozenMap(
        {
            key: each
            for key, each in affinities.items()
            if each.backend in chains.get(key.rpartition(" ")[2], _EMPTY_CHAIN).backends
        }
    )


_EMPTY_CHAIN = ServiceChain("")


def choose_backend(
    rules: ForwardingState, client: str, at: str, nth: int, now: Moment
) -> tuple[ForwardingState, Backend | None]:
    """Choose the backend for a client's connection to the destination ``at``.

    Return (updated rules, backend or None). ``nth`` stands in for the random choice: an index into
    the backends, modulo their number.
    """
    chain = rules.chains[at]
    if not chain.backends:
        return rules, None
    backend = chain.backends[nth % len(chain.backends)]
    if not chain.sticky_seconds:
        return rules, backend
    key = f"{client} {at}"
    previous = rules.affinities.get(key)
    if previous is not None and now - previous.since < chain.sticky_seconds:
        backend = previous.backend
    affinities = rules.affinities.set(key, SessionAffinity(backend, now))
    return evolve(rules, affinities=affinities), backend
