"""The topology and the timing of a control plane.

The defaults are those of kubeadm: etcd's ``embed/config.go``, the API server's
``server/config.go``, and the ``--leader-elect`` flags of kube-controller-manager.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from attrs import field

from wavetank.model.api.quantity import parse_quantity
from wavetank.model.client.election_state import (
    JITTER_FACTOR,
    LEASE_DURATION,
    RENEW_DEADLINE,
    RETRY_PERIOD,
)
from wavetank.model.cluster.edits import one_of_validator
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.stated_fields import records_stated
from wavetank.model.values import frozen

MAX_HOSTS = 7
MAX_SECONDS = 3600

HOST_BOOT_SECONDS = 30
"""The time from the power-on of a host until its processes start, unless a test sets another."""

SPARE_MEMBERS = 3
MAX_SPARE_MEMBERS = 9

BALANCER = "balancer"
VIRTUAL_IP = "virtual_ip"
FIXED_HOST = "host"
"""The kinds of control-plane endpoint."""

READINESS = "readiness"
PORT = "port"
"""What an endpoint's health check tests."""

ALL_CLIENTS = "*"
"""The key of ``routes`` under which one API server for all clients is stored."""


@frozen
class Host:
    """A machine of the control plane.

    - ``name``: its name. A host with the name of a Node is that node.
    - ``zone``: its availability zone. A machine replaces "" with a zone of the cluster's nodes.
    """

    name: str
    zone: str = ""


Hosts = int | Mapping[str, str] | Iterable[Host | str]
"""A number of hosts, the zone of each by its name, or their names."""


def _to_hosts(given: Hosts, option: str, prefix: str) -> tuple[Host, ...]:
    hosts: list[Any] = [given]
    if type(given) is int and 0 <= given <= MAX_HOSTS:
        hosts = [Host(f"{prefix}{number + 1}") for number in range(given)]
    elif isinstance(given, Mapping):
        hosts = [Host(name, zone) for name, zone in given.items()]
    elif isinstance(given, list | tuple):
        hosts = [Host(each) if isinstance(each, str) else each for each in given]
    if len(hosts) > MAX_HOSTS or not all(map(_is_valid_host, hosts)):
        raise ValueError(
            f"{option}: expected a number up to {MAX_HOSTS}, or the zone of each host as in "
            f'{{"{prefix}1": "zone-a"}}; found {given!r:.60}'
        )
    return tuple(hosts)


def _is_valid_host(host: object) -> bool:
    if not isinstance(host, Host):
        return False
    return isinstance(host.name, str) and isinstance(host.zone, str) and bool(host.name)


def _to_control_plane_hosts(given: Hosts) -> tuple[Host, ...]:
    return _to_hosts(given, "hosts", "cp")


def _to_etcd_hosts(given: Hosts) -> tuple[Host, ...]:
    return _to_hosts(given, "etcd_hosts", "etcd")


def _position(hosts: tuple[Host, ...], name: str, option: str) -> int:
    """Return the position of a host, or 0 for "". Raises ``ValueError`` if there is none."""
    names = [each.name for each in hosts]
    if name != "" and name not in names:
        expected = f"one of {', '.join(names)}" if names else "nothing, as there is no such host"
        raise ValueError(f"{option}: expected {expected}; found {name!r:.60}")
    return names.index(name) if name else 0


def _to_bytes(given: int | str) -> int:
    try:
        size = parse_quantity(str(given))
    except ValueError:
        size = -1
    if size < 0:
        raise ValueError(f'quota: expected bytes or a quantity such as "1Mi"; found {given!r:.60}')
    return size


def _to_routes(given: str | Mapping[str, str]) -> FrozenMap[str, str]:
    routes = {ALL_CLIENTS: given} if isinstance(given, str) else given
    if isinstance(routes, Mapping) and all(isinstance(e, str) for e in (*routes, *routes.values())):
        return FrozenMap(routes)
    raise ValueError(
        f'routes: expected a host, or the host of each node as in {{"n1": "cp1"}}; '
        f"found {given!r:.60}"
    )


def _validate_bool(config: Any, attribute: Any, value: object) -> None:
    if type(value) is not bool:
        raise ValueError(f"{attribute.name}: expected True or False; found {value!r:.60}")


def _validate_seconds(config: Any, attribute: Any, seconds: Any) -> None:
    if type(seconds) is not int or not 1 <= seconds <= MAX_SECONDS:
        raise ValueError(
            f"{attribute.name}: expected whole seconds from 1 to {MAX_SECONDS}; "
            f"found {seconds!r:.60}"
        )


def _validate_spares(config: Any, attribute: Any, count: object) -> None:
    if type(count) is not int or not 0 <= count <= MAX_SPARE_MEMBERS:
        raise ValueError(
            f"spare_members: expected a number up to {MAX_SPARE_MEMBERS}; found {count!r:.60}"
        )


@records_stated(
    "election_timeout", "request_timeout", "lease_duration", "renew_deadline", "retry_period"
)
@frozen(kw_only=True)
class ControlPlaneConfig:
    """The hosts of a control plane, the place of its etcd, and its timeouts in seconds.

    - ``hosts``: a number (``cp1``, ``cp2`` and so on), or the zone of each host by its name. Each
      runs an API server and one replica of every controller and of the scheduler. Without hosts,
      the Nodes with a control-plane role are the hosts. If there are none either, etcd is external
      and every client uses the balancer.
    - ``etcd``: ``stacked`` puts a member on each host, and its API server knows only that member.
      With ``external``, every API server sends its requests to all members in turn.
    - ``etcd_hosts``: the hosts of an external etcd, in the same form. By default there is one for
      each control-plane host, in the same zone: ``etcd1``, ``etcd2`` and so on.
    - ``election_timeout``: etcd's ``--election-timeout``. An election takes up to twice as long,
      and etcd gives up on a request after 5 seconds plus twice this time.
    - ``request_timeout``: the API server's ``--request-timeout``. A write gets at most 34 seconds.
    - ``lease_duration``, ``renew_deadline``, ``retry_period``: the ``--leader-elect`` flags.
      Each timeout that is left out comes from the control plane's pods, if a dump has them.
    - ``late_standbys``: whether standbys have the jitter that delays a takeover most, or none. By
      default they have it in a machine's search, and not in a plain test.
    - ``quota``: etcd's ``--quota-backend-bytes``, as bytes or a quantity; 0 for no limit.
    - ``etcd_leader``, ``lease_holder``: the host whose member wins etcd's first election, and the
      one whose controllers acquire the Leases first. Without them, a machine's search tries each
      distinct host, and a plain test starts with the first.
    - ``spare_members``: how many members a run can add to an etcd with hosts. Each slows the run.
    - ``endpoint``: what is at the address of kubectl, the kubelets and kube-proxy: a ``balancer``,
      a ``virtual_ip`` that one host holds at a time, or one fixed ``host``.
    - ``endpoint_host``: that fixed host, or the one that holds the virtual IP whenever it passes
      the health check. By default it is the first.
    - ``health_check``: what the balancer or the virtual IP tests: ``readiness``, or only the
      ``port``.
    - ``closes_connections``: the balancer closes the connections to an API server that it drops.
    - ``routes``: the host or API server on which the kubelet and kube-proxy of each node start, as
      in ``{"n1": "cp2"}``, or one for all clients. By default they take the API servers in turn.
    """

    stated_defaults: tuple[str, ...] = field(
        default=(), kw_only=True, eq=False, repr=False, metadata={"digest": False}
    )
    hosts: tuple[Host, ...] = field(default=(), converter=_to_control_plane_hosts)
    etcd: str = field(default="stacked", validator=one_of_validator("stacked", "external"))
    etcd_hosts: tuple[Host, ...] = field(default=(), converter=_to_etcd_hosts)
    election_timeout: int = field(default=1, validator=_validate_seconds)
    request_timeout: int = field(default=60, validator=_validate_seconds)
    lease_duration: int = field(default=LEASE_DURATION, validator=_validate_seconds)
    renew_deadline: int = field(default=RENEW_DEADLINE, validator=_validate_seconds)
    retry_period: int = field(default=RETRY_PERIOD, validator=_validate_seconds)
    late_standbys: bool | None = field(default=None, validator=one_of_validator(None, True, False))
    quota: int = field(default=0, converter=_to_bytes)
    etcd_leader: str = ""
    lease_holder: str = ""
    spare_members: int = field(default=SPARE_MEMBERS, validator=_validate_spares)
    endpoint: str = field(
        default=BALANCER, validator=one_of_validator(BALANCER, VIRTUAL_IP, FIXED_HOST)
    )
    endpoint_host: str = ""
    health_check: str = field(default=READINESS, validator=one_of_validator(READINESS, PORT))
    closes_connections: bool = field(default=False, validator=_validate_bool)
    routes: FrozenMap[str, str] = field(default=FrozenMap(), converter=_to_routes)

    def __attrs_post_init__(self) -> None:
        names = [each.name for each in self.all_hosts]
        if len(set(names)) < len(names):
            raise ValueError(f"hosts: each needs a name of its own; found {', '.join(names)}")
        if self.etcd_hosts and self.etcd != "external":
            raise ValueError('etcd_hosts: needs etcd="external"')
        # client-go's NewLeaderElector rejects the same values.
        if self.lease_duration <= self.renew_deadline:
            raise ValueError("lease_duration: must be greater than renew_deadline")
        if self.renew_deadline <= JITTER_FACTOR * self.retry_period:
            raise ValueError("renew_deadline: must be greater than 1.2 times retry_period")
        self._validate_endpoint()

    def _validate_endpoint(self) -> None:
        if self.endpoint == BALANCER:
            if self.endpoint_host:
                raise ValueError('endpoint_host: needs endpoint="host" or endpoint="virtual_ip"')
            return
        conflict = f'cannot be set with endpoint="{self.endpoint}"'
        if self.closes_connections:
            raise ValueError(f"closes_connections: {conflict}, which has no balancer")
        if self.routes:
            raise ValueError(f"routes: {conflict}, whose clients all start on endpoint_host")
        if self.endpoint == FIXED_HOST and self.health_check != READINESS:
            raise ValueError(f"health_check: {conflict}, which nothing checks")

    @property
    def all_hosts(self) -> tuple[Host, ...]:
        """The control-plane hosts, followed by those of an external etcd."""
        return (*self.hosts, *self.etcd_hosts)

    @property
    def is_stacked(self) -> bool:
        """Whether each API server knows only the etcd member on its own host."""
        return self.etcd == "stacked" and bool(self.hosts)

    @property
    def member_hosts(self) -> tuple[Host, ...]:
        """The hosts of etcd's initial members, in the order of their IDs."""
        return self.hosts if self.is_stacked else self.etcd_hosts

    @property
    def first_leader(self) -> int:
        """The ID of the member that wins etcd's first election."""
        return 1 + _position(self.member_hosts, self.etcd_leader, "etcd_leader")

    @property
    def first_holder(self) -> int:
        """The position of the host that acquires the Leases first, from 0."""
        return _position(self.hosts, self.lease_holder, "lease_holder")

    @property
    def endpoint_position(self) -> int:
        """The position of ``endpoint_host`` among the hosts, from 0."""
        return _position(self.hosts, self.endpoint_host, "endpoint_host")

    @property
    def hosts_of_routes(self) -> set[str]:
        """The hosts that the endpoint or ``routes`` may prefer to the others."""
        if self.endpoint != BALANCER and self.hosts:
            return {self.hosts[self.endpoint_position].name}
        return {each.name for each in self.hosts} if self.routes else set()

    @property
    def etcd_request_timeout(self) -> int:
        """The seconds for which etcd works on a request (``ServerConfig.ReqTimeout``)."""
        return 5 + 2 * self.election_timeout
