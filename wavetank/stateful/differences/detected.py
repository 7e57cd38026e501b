"""The differences that leave a test undecided if one of its runs meets them."""

from __future__ import annotations

from wavetank.stateful.differences import admission, controllers, invalid_objects, volumes
from wavetank.stateful.differences.entry import Difference

UNDECLARED_OVERLOAD = Difference(
    "undeclared-overload",
    "Calls `set_load` with more CPU than the pods of an autoscaled workload can use, without "
    "`cpu_load`. The test claims that requests succeed, or the pods have probes and the test has "
    "any claim or invariant.",
    "Only the autoscaler notices",
    "Answers requests and probes late",
    "pkg/kubelet/cm",
)
"""``set_load`` itself reports this, because the overload may be over when the run ends."""

DETECTED = (
    Difference(
        "pod-rate-limit",
        "Has a built-in controller create or delete over 130 pods in one second",
        "Has no client rate limit",
        "Handles 20 a second, after a burst of 30",
        "kube-controller-manager --kube-api-qps",
        controllers.bursts_of_pods,
    ),
    Difference(
        "request-rate-limit",
        "Has a built-in controller update over 230 objects of one kind in one second",
        "Has no client rate limit",
        "Sends 20 requests a second from each controller, after a burst of 30",
        "kube-controller-manager --kube-api-qps",
        controllers.bursts_of_updates,
    ),
    Difference(
        "retry-rate-limit",
        "Has the pods of over 15 ReplicaSets rejected in one second",
        "Limits only the [retries](kubernetes-model.md#retries) of each key",
        "Also retries at most ten keys a second, after a burst of 100",
        "k8s.io/client-go/util/workqueue",
        controllers.bursts_of_retries,
    ),
    Difference(
        "uncompiled-cel",
        "Has a CEL expression that wavetank cannot compile, in a policy, a webhook, a device "
        "selector or an initial CustomResourceDefinition. An object from a dump does not count.",
        "Stores the object",
        "Rejects the object if the expression is wrong",
        "pkg/apis/admissionregistration/validation",
        invalid_objects.doubtful_expressions,
    ),
    Difference(
        "unevaluated-cel",
        "Has a write that an admission policy or a validation rule may deny, but the `cel` extra "
        "is not installed, or the expression uses `authorizer` or an unsupported library",
        "Admits the write",
        "Evaluates the expression",
        "k8s.io/apiserver/pkg/admission/plugin/policy/validating",
        admission.unevaluated_expressions,
    ),
    Difference(
        "untimed-webhook",
        "Has a write that a `slow` webhook admits, without a [control plane with "
        "timeouts](reference/control-plane.md#times)",
        "Makes the write at once",
        "Waits for the webhook",
        "k8s.io/apiserver/pkg/admission/plugin/webhook",
        admission.skipped_webhook_delays,
    ),
    UNDECLARED_OVERLOAD,
    Difference(
        "shared-local-volume",
        "Provisions a volume for a ReadWriteMany or ReadOnlyMany PVC of a class with local disks",
        "Provisions the volume on one node",
        "Depends on the provisioner. By default, `rancher.io/local-path` leaves the PVC Pending.",
        "rancher/local-path-provisioner",
        volumes.shared_local_volumes,
    ),
    Difference(
        "unpinned-local-volume",
        "Has several nodes, and a pod uses a new volume of a StorageClass with local disks and "
        "`Immediate` binding",
        "Puts the volume on the node of its first pod",
        "The provisioner may choose any node",
        "kubernetes-csi/external-provisioner",
        volumes.unpinned_local_volumes,
    ),
    Difference(
        "short-generated-names",
        "Adds a selector for a `pod-template-hash` that several workloads share, or a "
        "StatefulSet that needs a pod name which another workload has generated",
        "Has [short hashes and names](kubernetes-model.md#pod-names-and-hashes), which can collide",
        "Has long hashes and random names",
        "pkg/controller/controller_utils.go",
        controllers.colliding_names,
    ),
)
"""In the order of the manual."""
