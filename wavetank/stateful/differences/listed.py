"""The differences that no detector looks for. Only the manual reads these entries."""

from __future__ import annotations

from wavetank.stateful.differences.entry import Difference

LISTED = (
    Difference(
        "automatic-zone-hints",
        "Changes endpoints that have hints from `topology-mode: Auto`",
        "Recalculates the hints",
        "Keeps the existing hints while the zones are balanced enough, and may assign different "
        "endpoints to a zone",
        "k8s.io/endpointslice/topologycache",
    ),
    Difference(
        "racing-dependent",
        "Creates a dependent in the second in which its owner's foreground deletion begins, or "
        "later through a built-in controller with a stale cache",
        "Deletes the dependent",
        "May keep both until the owner or another dependent changes",
        "pkg/controller/garbagecollector",
    ),
    Difference(
        "quota-race",
        "Has ReplicaSets that compete for a quota",
        "Syncs one ReplicaSet after another",
        "Has concurrent [workers](kubernetes-model.md#workers), which may divide the quota "
        "differently",
        "pkg/controller/replicaset",
    ),
    Difference(
        "first-finalizer",
        "Deletes an object whose last write added its first finalizer, either seconds earlier "
        "with a replicated etcd, or with the fault `suspend_handler`",
        "Waits for the finalizer",
        "Removes the object if the two requests overlap",
        "k8s.io/apiserver/pkg/registry/generic/registry",
    ),
)
"""The differences that can make a false claim pass."""

EARLY = (
    Difference(
        "equal-priority",
        "Frees room for only one of two pending pods with equal priority and different owners",
        "Follows the order of its queue",
        "May choose the other pod",
        "pkg/scheduler/backend/queue",
    ),
    Difference(
        "nominated-anti-affinity",
        "Creates a pod that only the anti-affinity of a preempting pod keeps off a node",
        "Respects the anti-affinity",
        "May bind the new pod, and then preempt it too",
        "pkg/scheduler/framework/runtime",
    ),
)
"""The differences by which the model only recovers earlier, so that a missed deadline can pass."""

FIXED_UPSTREAM = (
    Difference(
        "recreate-beside-ended-pod",
        "Rolls out a `Recreate` Deployment that has a Failed or Succeeded pod",
        "Starts the new pods when the last old one is gone",
        "Up to 1.34, may miss the exit of the last old pod, and wait for another watch event or "
        "the progress deadline",
        "pkg/controller/deployment/deployment_controller.go",
    ),
    Difference(
        "restarted-kubelet",
        "Restarts a kubelet",
        "Keeps its pods ready, as 1.35 does",
        "Up to 1.34, makes its pods unready, so requests fail",
        "feature gate ChangeContainerStatusOnKubeletRestart",
    ),
    Difference(
        "second-preemption",
        "Removes a pod or adds a node while the deletion of a preempted pod is delayed",
        "Holds the preempting pod back",
        "May start a second preemption in 1.34 ([F22](bugs.md))",
        "kubernetes/kubernetes#134730",
    ),
    Difference(
        "statefulset-min-ready",
        "Has a StatefulSet pod that becomes available, with `minReadySeconds` above 5",
        "Counts the pod as available after exactly `minReadySeconds`",
        "Can take twice as long in 1.34",
        "kubernetes/kubernetes#135428",
    ),
    Difference(
        "anti-affinity-requeue",
        "Unblocks a pending pod by removing or relabelling another pod, unless the pending pod "
        "has anti-affinity terms that all match the other pod; or satisfies an affinity that "
        "selects namespaces by label",
        "Retries the pending pod at once",
        "Retries it after up to 330 s in 1.34",
        "kubernetes/kubernetes#135325 and #139161",
    ),
    Difference(
        "job-keeps-deleted-pod",
        "Deletes one pod of a Job that has other ready pods",
        "Removes the pod when it has stopped",
        "Keeps the pod until the Job's back-off ends, in 1.34.3",
        "kubernetes/kubernetes#139428",
    ),
)
"""The differences that exist only from Kubernetes 1.34, on which the recordings were made."""

HARMLESS = (
    Difference(
        "stale-registration",
        "Starts a kubelet whose first list request returns its Node",
        "Does not register the Node, even if the response is stale",
        "The Node is missing for longer in the model than in Kubernetes.",
        "pkg/kubelet/kubelet_node_status.go",
    ),
    Difference(
        "no-resync",
        "Has an object that has stalled",
        "Informers never resync, except for an object that a controller has [stopped "
        "retrying](kubernetes-model.md#retries)",
        "The object stays stalled, whereas a real resync ends the stall after 12 to 24 hours.",
        "kube-controller-manager --min-resync-period",
    ),
    Difference(
        "daemonset-backoff",
        "Deletes a DaemonSet",
        "Immediately forgets the backoff for its failed pods",
        "Kubernetes stores the backoff by the DaemonSet's UID, so a later DaemonSet does not "
        "inherit the backoff there either.",
        "pkg/controller/daemon",
    ),
    Difference(
        "late-unmount-report",
        "Mounts a volume that was just unmounted",
        "A kubelet's late report of the unmounted volume can race with the next mount",
        "That only adds a possible race. The runs without it are still possible.",
        "pkg/kubelet/volumemanager",
    ),
    Difference(
        "mirror-pod-uid",
        "Has a static pod",
        "Status updates of its mirror pod carry no UID",
        "That only adds a possible race. The runs without it are still possible.",
        "pkg/kubelet/status",
    ),
)
"""The differences that cannot make a false claim pass. The column ``kubernetes`` says why."""
