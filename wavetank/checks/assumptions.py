"""The assumptions that a finding can depend on, besides the manifests.

``grading.py`` decides how they affect its severity.
"""

from __future__ import annotations

from enum import Enum


class Assumption(Enum):
    """Something that the input does not state. The value completes "assuming that"."""

    # The input
    COMPLETE = "nothing outside the input supplies what is missing"
    UNREAD = "invalid or unread input changes nothing"
    NAMESPACE = "objects without a namespace are applied to default"
    TOGETHER = "their files are applied together"
    BESIDE_RELEASE = "the plain file is applied together with the chart or kustomization"
    APPLIED = "this sample, test data or retired file is applied"
    DEFAULT_VALUES = "Helmfile installs the chart with these values"
    SCALED_DOWN = "the workload is scaled down while this Service remains"
    FINAL = "no tool fills in the value"
    EDITED_IN_PLACE = "the next version edits this object"

    # The cluster
    ATTACHED = "the StorageClass attaches its volumes"
    NO_PROVISIONER = "the cluster has no other volume or provisioner"
    NODES = "the cluster has no other suitable node"
    SEVERAL_NODES = "several nodes have the labels and devices that the pods need"
    NOT_SINGLE_NODE = "pods can run on a second node, although the README suggests only one worker"
    PLACEMENT = "these workloads share a node, as they did on the generated ones"
    NO_MUTATION = "no admission policy adds what is missing"
    NO_LABELS = "nothing else labels the pods or their namespace"
    NO_GRANTS = "no other binding grants the access"
    CONTROLLER = "no other controller handles it"
    LATEST = "the cluster runs the latest version of the operator"
    STRICT_INGRESS = "the Ingress controller accepts no targetPort"

    # The programs
    CALLS = "the program uses this address as it is written"
    CLIENTS = "this traffic is needed"
    PORTS = "containers listen on exactly their declared ports"
    BEHAVIOUR = "the program behaves as its name and settings suggest"
    QUICK_HOOK = "the preStop hook, which cannot be read, does not wait"
    LEASE_LOCK = "the program does not use the ConfigMap or Endpoints lock that its role allows"

    def unless(self, is_evident: object) -> tuple[Assumption, ...]:
        """Return ``(self,)`` for a finding's ``assumes``, or () if the input shows it to hold."""
        return () if is_evident else (self,)


CLUSTER_ASSUMPTIONS = {
    Assumption.ATTACHED,
    Assumption.NO_PROVISIONER,
    Assumption.NODES,
    Assumption.SEVERAL_NODES,
    Assumption.NOT_SINGLE_NODE,
    Assumption.PLACEMENT,
    Assumption.NO_MUTATION,
    Assumption.NO_LABELS,
    Assumption.NO_GRANTS,
    Assumption.CONTROLLER,
    Assumption.LATEST,
    Assumption.STRICT_INGRESS,
}
"""The assumptions about the cluster, which even a complete release does not settle."""
