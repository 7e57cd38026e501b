"""The differences that can make a false claim pass, and of which a test warns."""

from __future__ import annotations

from wavetank.stateful.differences import controllers, invalid_objects
from wavetank.stateful.differences.entry import Difference

# The objects alone show these, so they are named where a test loads or writes objects.

SHARED_LOCAL_VOLUME = Difference(
    "shared-local-volume",
    "Has a ReadWriteMany or ReadOnlyMany PVC of a class with local disks",
    "Provisions a volume on one node",
    "Depends on the provisioner. By default, `rancher.io/local-path` leaves the PVC Pending.",
    "rancher/local-path-provisioner",
)
UNPINNED_LOCAL_VOLUME = Difference(
    "unpinned-local-volume",
    "Has a StorageClass with local disks and `Immediate` binding",
    "Puts a volume on the node of its first pod",
    "The provisioner may choose any node",
    "kubernetes-csi/external-provisioner",
)
SHORT_NAMES = Difference(
    "short-generated-names",
    "Adds a selector for a `pod-template-hash` that several workloads share, or a "
    "StatefulSet whose pod names another workload has generated",
    "Has [short hashes and names](kubernetes-model.md#pod-names-and-hashes), which can collide",
    "Has long hashes and random names",
    "pkg/controller/controller_utils.go",
)

WARNED = (
    Difference(
        "pod-rate-limit",
        "Creates or deletes over 130 pods in one second",
        "Has no client rate limit",
        "Handles 20 a second, after a burst of 30",
        "kube-controller-manager --kube-api-qps",
        controllers.bursts_of_pods,
    ),
    Difference(
        "uncompiled-cel",
        "Has a CEL expression that wavetank cannot compile, in a policy, a webhook, a device "
        "selector or an initial CustomResourceDefinition",
        "Stores the object",
        "Rejects the object if the expression is wrong",
        "pkg/apis/admissionregistration/validation",
        invalid_objects.doubtful_expressions,
    ),
    SHARED_LOCAL_VOLUME,
    UNPINNED_LOCAL_VOLUME,
    SHORT_NAMES,
)
"""In the order of the manual."""
