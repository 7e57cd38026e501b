"""B16: a controller waits for a pod event that a relist skipped, and nothing ends the wait.

The ReplicaSet, DaemonSet and Job controllers expect to observe each pod that they create. A pod
that is gone or terminating at the next relist never counts as created. The expectation expires
after five minutes, but no timer requeues the owner: that takes another event, a restart, or the
informer's resync after 12 to 24 hours, which the model leaves out.

A real controller keeps expectations by name, unlike the model. It also stalls if the owner is
recreated during a sync that then creates a pod for the old one.

In issue 129795 a maintainer describes the missed event, and expects the expiry to end the wait. The
stall itself is unconfirmed upstream.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set

DEFECT = Anomaly(
    id="B16",
    name="unmet-expectations-stall",
    title="If a new pod is deleted while its controller's watch is broken, the ReplicaSet, "
    "DaemonSet or Job gets no replacement until a later event or a resync, hours later.",
    source="controller_utils.go: SatisfiedExpectations; replica_set.go: addPod (unconfirmed "
    "upstream)",
    model="kube",
    breaks=(
        "replicaset_converges_to_desired_replicas",
        "daemonset_converges_to_one_pod_per_node",
        "job_finishes_when_containers_succeed",
    ),
    holds=("replicaset_creates_no_surplus_pods",),
    faults="a broken watch",
    is_bug=True,
    config=minimal_config(
        web_replica_set(1),
        nodes=0,
        warm_up=0,
        faults={"break watch": 1},
        controllers=("replicaset-controller",),
        user_operations=("delete_pod",),
    ),
)
