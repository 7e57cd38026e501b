"""Observations of events on a node, whether or not they have been reported to the API."""

from __future__ import annotations

from wavetank.model.interface import Observation
from wavetank.model.machines.forwarding import ServiceChain
from wavetank.model.semantic_types import NodeName, ObjectKey, Uid
from wavetank.model.values import frozen


@frozen
class AboutPodOnNode(Observation):
    """An observation about one pod on a node.

    ``node``: the node's name. ``pod``, ``uid``: the pod's key and UID.
    """

    node: NodeName
    pod: ObjectKey
    uid: Uid


@frozen
class PodStarted(AboutPodOnNode):
    """Observation: a pod's containers started on a node."""

    def sentence(self) -> str:
        return f"node {self.node} starts pod {self.pod} ({self.uid})"


@frozen
class PodStopped(AboutPodOnNode):
    """Observation: a pod's containers stopped running on a node.

    ``why``: the reason.
    """

    why: str = "stopped"

    def sentence(self) -> str:
        return f"node {self.node} stops running pod {self.pod} ({self.uid}): {self.why}"


@frozen
class PodRejected(AboutPodOnNode):
    """Observation: the kubelet rejected a pod that was bound to its node.

    ``reason``: the reason in the pod's status, such as ``OutOfcpu``.
    """

    reason: str

    def sentence(self) -> str:
        return f"node {self.node} rejects pod {self.pod} ({self.uid}): {self.reason}"


@frozen
class RulesWritten(Observation):
    """Observation: a node's forwarding rules for a Service changed.

    - ``node``, ``service``: the node's name and the Service's key.
    - ``chains``: (destination, rule) for each port; empty if the Service's rules were removed.
    """

    node: NodeName
    service: ObjectKey
    chains: tuple[tuple[str, ServiceChain], ...]

    def sentence(self) -> str:
        if not self.chains:
            return f"kube-proxy on node {self.node} removes its rules for Service {self.service}"
        addresses = sorted({each.address for _, chain in self.chains for each in chain.backends})
        return (
            f"kube-proxy on node {self.node} routes Service {self.service} to "
            f"{', '.join(addresses) or 'no endpoints'}"
        )
