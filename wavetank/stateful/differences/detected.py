"""The differences that leave a test undecided if one of its runs meets them."""

from __future__ import annotations

from wavetank.stateful.differences import (
    admission,
    controllers,
    deletions,
    invalid_objects,
    jobs,
    services,
    stored_data,
    volumes,
)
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
"""The difference that ``set_load`` itself reports, since the overload may end before the run."""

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
        "timeouts](control-plane.md#times)",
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
    Difference(
        "full-service-range",
        "Adds Services until over 254 have a cluster IP. The limit is higher if a ServiceCIDR or "
        "the number of initial Services shows a larger range.",
        "Assigns the addresses after its /24",
        "Rejects a Service if the Service CIDR is full",
        "pkg/registry/core/service",
        services.full_service_ranges,
    ),
    Difference(
        "held-endpoint-slice",
        "Deletes an EndpointSlice that has a finalizer",
        "Replaces the slice",
        "Writes no slice of that Service while the deleted one exists",
        "k8s.io/endpointslice",
        services.held_slices,
    ),
    Difference(
        "truncated-endpoints",
        "Has a Service whose Endpoints object has over 1,000 addresses",
        "Keeps all",
        "Leaves out the rest",
        "pkg/controller/endpoint/endpoints_controller.go",
        services.large_endpoints,
    ),
    Difference(
        "inconsistent-job-status",
        "Has a Job that finishes without having started, or an index that both fails and succeeds",
        "Writes the Job's status",
        "Rejects the status, so the Job stalls",
        "pkg/apis/batch/validation",
        jobs.rejected_job_statuses,
    ),
    Difference(
        "skipped-midnight",
        "Runs a CronJob that is due on the day before its time zone skips midnight, and not on "
        "the day after",
        "Follows the wall clock",
        "Also starts a Job on the day after",
        "robfig/cron",
        jobs.runs_after_skipped_midnight,
    ),
    Difference(
        "late-dependent",
        "Creates a dependent a second or more after its owner's foreground deletion has begun",
        "Deletes the dependent",
        "Keeps both until the owner or another dependent changes",
        "pkg/controller/garbagecollector",
        deletions.late_dependents,
    ),
    Difference(
        "ended-mirror-pod",
        "Has a static pod that terminates, or an ordinary pod with a static pod's name",
        "Replaces the terminated mirror pod after a reboot, and replaces the ordinary pod at once",
        "Keeps the existing Pod object",
        "pkg/kubelet/kubelet.go",
        deletions.replaced_mirror_pods,
    ),
    Difference(
        "revision-with-spaces",
        "Patches a ControllerRevision whose data a library has sent with spaces",
        "Accepts the patch",
        "Rejects it",
        "pkg/apis/apps/validation",
        stored_data.patched_revisions_with_spaces,
    ),
    Difference(
        "stored-defaults",
        "Changes or removes a default in the storage schema of a CustomResourceDefinition, while "
        "an object that was written in another version has that default",
        "Keeps the former default in the object",
        "Loses it",
        "k8s.io/apiextensions-apiserver/pkg/apiserver",
        stored_data.lost_defaults,
    ),
)
"""The differences that leave a test undecided, in the order of the manual."""
