"""Well-known process names, labels, annotations and finalizers.

They are restated here instead of imported from the controllers, so that a wrong name in the model
is detected.
"""

from __future__ import annotations

from wavetank.model.semantic_types import ProcessName

SCHEDULER_PROCESS = ProcessName("scheduler")
KUBELET_PREFIX = "kubelet-"
"""Prefix of a kubelet's process name. The node name follows."""
DEPLOYMENT_CONTROLLER = ProcessName("deployment-controller")
REPLICA_SET_CONTROLLER = ProcessName("replicaset-controller")
STATEFUL_SET_CONTROLLER = ProcessName("statefulset-controller")
DAEMON_SET_CONTROLLER = ProcessName("daemonset-controller")
SERVICE_ACCOUNT_CONTROLLER = ProcessName("serviceaccount-controller")
ENDPOINT_SLICE_CONTROLLER = ProcessName("endpointslice-controller")
ENDPOINTS_CONTROLLER = ProcessName("endpoint-controller")
NAMESPACE_CONTROLLER = ProcessName("namespace-controller")
NODE_LIFECYCLE_CONTROLLER = ProcessName("node-lifecycle-controller")
BINDER_CONTROLLER = ProcessName("persistentvolume-binder-controller")
ATTACH_CONTROLLER = ProcessName("attachdetach-controller")
DISRUPTION_CONTROLLER = ProcessName("disruption-controller")
JOB_CONTROLLER = ProcessName("job-controller")
CRON_JOB_CONTROLLER = ProcessName("cronjob-controller")
TTL_CONTROLLER = "ttl-after-finished-controller"
HPA_CONTROLLER = ProcessName("horizontal-pod-autoscaler")
POD_GC = ProcessName("pod-garbage-collector")
GARBAGE_COLLECTOR = ProcessName("garbage-collector")
GARBAGE_COLLECTORS = (
    GARBAGE_COLLECTOR,
    *(ProcessName(f"{each}-garbage-collector") for each in ("batch", "sets", "config")),
)
ZONE_LABEL = "topology.kubernetes.io/zone"
REVISION_HASH_LABEL = "controller-revision-hash"
COMPLETION_INDEX_ANNOTATION = "batch.kubernetes.io/job-completion-index"

LAST_APPLIED_ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration"

JOB_TRACKING_FINALIZER = "batch.kubernetes.io/job-tracking"
TERMINAL_PHASES = ("Succeeded", "Failed")
MIN_SERVER_ERROR_CODE = 500
"""The lowest HTTP status code that indicates a server error."""

REACTIVE_CONTROLLERS = frozenset(
    {
        "attachdetach-controller",
        "cordon-taint-controller",
        "daemonset-controller",
        "deployment-controller",
        "disruption-controller",
        "endpoint-controller",
        "endpointslice-controller",
        "job-controller",
        "namespace-controller",
        "node-lifecycle-controller",
        "persistentvolume-binder",
        "persistentvolume-binder-controller",
        "replicaset-controller",
        "resourceclaim-controller",
        "resourcequota-controller",
        "scheduler",
        "serviceaccount-controller",
        "statefulset-controller",
        "ttl-after-finished-controller",
        *GARBAGE_COLLECTORS,
    }
)
"""The built-in controllers that become idle unless something else writes."""

NON_REACTIVE_CONTROLLERS = frozenset(
    {
        "address-repair",
        "claim-garbage-collector",
        "clusterrole-aggregation-controller",
        "crd-finalizer",
        "cronjob-controller",
        "csi-attacher",
        "csi-provisioner",
        "descheduler",
        "endpointslice-mirroring-controller",
        "ephemeral-volume-controller",
        "horizontal-pod-autoscaler",
        "persistentvolume-protection-controller",
        "persistentvolumeclaim-protection-controller",
        "pod-garbage-collector",
        "root-ca-certificate-publisher-controller",
        "scheduler-2",
        "scheduler-3",
    }
)
"""The other built-in controllers, such as those that schedules, metrics or sweeps drive."""

MAX_DAEMON_SET_NAME_LENGTH = 242
"""With a longer name, a DaemonSet may have no valid name for its ControllerRevisions."""

EXPECTATIONS_TIMEOUT = 300
"""The seconds after which a controller no longer waits to observe its own writes."""


def is_built_in_process(process: str) -> bool:
    """Return whether a process is part of Kubernetes, not a user or a user's controller."""
    # A standby replica has the component's name followed by a suffix that starts with #.
    name = process.partition("#")[0]
    return (
        name in REACTIVE_CONTROLLERS
        or name in NON_REACTIVE_CONTROLLERS
        or name.startswith(KUBELET_PREFIX)
    )
