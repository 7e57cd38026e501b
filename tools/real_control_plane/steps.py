"""The steps of a scenario. Each one starts when the previous one has returned.

In YAML, a step is its verb (``heal``), or a mapping from its verb to its fields
(``crash: {hosts: victim, components: etcd}``) or to its first field (``wait: 25``).
``scenario.py`` explains how a step names a host.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

Host = int | str
"""A host's number, or a role such as ``victim``."""

Component = Literal["etcd", "api", "manager", "scheduler"]
COMPONENTS: tuple[Component, ...] = ("etcd", "api", "manager", "scheduler")

Machine = Literal["etcd", "api"]
"""With external etcd, a host is two machines: its member's, and that of its other components."""


@dataclass(frozen=True)
class Step:
    """The base of all steps."""


@dataclass(frozen=True)
class Wait(Step):
    seconds: float


@dataclass(frozen=True)
class ProcessStep(Step):
    hosts: tuple[Host, ...]
    components: tuple[Component, ...] = COMPONENTS


class Crash(ProcessStep):
    """Send SIGKILL. The process stays down until ``start`` or ``heal``."""


class Stop(ProcessStep):
    """Send SIGTERM, and SIGKILL after 30 s. This returns at once, and the process stays down."""


class Start(ProcessStep):
    """Start a process that is down. If it is still stopping, this first waits for its exit."""


class Pause(ProcessStep):
    """Send SIGSTOP. The process continues at ``heal``."""


@dataclass(frozen=True)
class Cut(Step):
    """Silently drop the packets between some machines and all others. Clients still reach both.

    - ``peers_only``: drop only the traffic between etcd members.
    - ``from_clients``: also drop the traffic of the balancer and the probes.
    - ``direction``: drop only the packets to the machines (``inbound``), or from them. TCP needs
      its acknowledgements, so the other direction soon stalls too.
    """

    hosts: tuple[Host, ...]
    peers_only: bool = False
    direction: Literal["both", "inbound", "outbound"] = "both"
    machine: Machine = "etcd"
    from_clients: bool = False


@dataclass(frozen=True)
class PowerOff(Step):
    """Cut machines from everything, and crash their processes. No written data is lost."""

    hosts: tuple[Host, ...]
    machine: Machine = "etcd"


class Heal(Step):
    """End every cut and pause of a host, and start every process that a step has ended."""


@dataclass(frozen=True)
class Wipe(Step):
    """Delete the data directories of members that are down."""

    hosts: tuple[Host, ...]


@dataclass(frozen=True)
class MemberStep(Step):
    """An etcdctl command about ``member``, which is sent to the member ``at``."""

    member: Host
    at: Host = "leader"


@dataclass(frozen=True)
class MemberAdd(MemberStep):
    """``etcdctl member add``. The member joins when ``start`` or ``heal`` starts it."""

    learner: bool = False


class MemberPromote(MemberStep):
    """``etcdctl member promote``."""


class MemberRemove(MemberStep):
    """``etcdctl member remove``. A removed member exits by itself, and is not restarted."""


class MoveLeader(MemberStep):
    """``etcdctl move-leader``."""


@dataclass(frozen=True)
class RequestStep(Step):
    """A request to the member, or to the API server, of the host ``at``."""

    at: Host = "leader"


class Put(RequestStep):
    """``etcdctl put key value``."""


class AlarmList(RequestStep):
    """``etcdctl alarm list``."""


class AlarmDisarm(RequestStep):
    """``etcdctl alarm disarm``."""


class Compact(RequestStep):
    """``etcdctl compact --physical``, up to the present revision."""


class Defrag(RequestStep):
    """``etcdctl defrag``."""


class Snapshot(RequestStep):
    """``etcdctl snapshot save``."""


class FillQuota(RequestStep):
    """Rewrite one key of 1 MiB until the member refuses. The quota is 96 MiB."""


class DeleteObject(RequestStep):
    """Delete a ConfigMap that exists from the start."""


class CheckLivez(RequestStep):
    """Get the API server's ``/livez``."""


class Inspect(RequestStep):
    """Compare the API server's list, cached list and watcher with what etcd has."""


@dataclass(frozen=True)
class Restore(Step):
    """Crash the original members, and give each the last snapshot. They stay down.

    With ``bump``, the revision is raised by a billion and marked as compacted.
    """

    bump: bool


@dataclass(frozen=True)
class HangWebhook(Step):
    """Register a validating webhook on Leases that never answers, through API server 1."""

    failure_policy: Literal["Fail", "Ignore"] = "Fail"
    timeout_seconds: int = 10

    def webhook(self, url: str) -> dict[str, object]:
        rule = {
            "apiGroups": ["coordination.k8s.io"],
            "apiVersions": ["*"],
            "resources": ["leases"],
            "operations": ["CREATE", "UPDATE"],
        }
        return {
            "name": "hangs.example.com",
            "failurePolicy": self.failure_policy,
            "timeoutSeconds": self.timeout_seconds,
            "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
            "clientConfig": {"url": url},
            "rules": [rule],
        }


class DeleteWebhook(Step):
    """Delete that webhook, through API server 1."""


@dataclass(frozen=True)
class NodeStep(Step):
    """A fault of the worker node with this number."""

    node: int


class CrashContainer(NodeStep):
    """Send SIGKILL to the node's containers."""


class PowerOffNode(NodeStep):
    """End all its processes silently. It never returns."""


class CutNode(NodeStep):
    """Silently drop the packets between its kubelet and the balancer, until ``heal_node``."""


class HealNode(NodeStep):
    """End that cut."""


class PauseServerOf(NodeStep):
    """Send SIGSTOP to the API server that its kubelet uses now. It continues at ``heal``."""


class DeletePod(NodeStep):
    """Delete one of its pods. The request is retried in the background until it succeeds."""


@dataclass(frozen=True)
class Scale(Step):
    """Scale the Deployment. The request is retried in the background until it succeeds."""

    replicas: int


VERBS: dict[str, type[Step]] = {
    "wait": Wait,
    "crash": Crash,
    "stop": Stop,
    "start": Start,
    "pause": Pause,
    "cut": Cut,
    "power_off": PowerOff,
    "heal": Heal,
    "wipe": Wipe,
    "member_add": MemberAdd,
    "member_promote": MemberPromote,
    "member_remove": MemberRemove,
    "move_leader": MoveLeader,
    "put": Put,
    "alarm_list": AlarmList,
    "alarm_disarm": AlarmDisarm,
    "compact": Compact,
    "defrag": Defrag,
    "snapshot": Snapshot,
    "restore": Restore,
    "fill_quota": FillQuota,
    "delete_object": DeleteObject,
    "check_livez": CheckLivez,
    "inspect": Inspect,
    "hang_webhook": HangWebhook,
    "delete_webhook": DeleteWebhook,
    "crash_container": CrashContainer,
    "power_off_node": PowerOffNode,
    "cut_node": CutNode,
    "heal_node": HealNode,
    "pause_server_of": PauseServerOf,
    "delete_pod": DeletePod,
    "scale": Scale,
}
