"""What the tests of this folder measure. At first, host cp1 has etcd's leader and all Leases."""

WRITE_TIMEOUT = (
    "Timeout: request did not complete within requested timeout - context deadline exceeded"
)


def seconds_until(cluster, condition, within=300):
    """Return the simulated seconds until the condition holds, or None if it does not in time."""
    start = cluster.state.clock
    return cluster.state.clock - start if cluster.run_until(condition, within=within) else None


def holder(cluster, controller="replicaset-controller"):
    """Return the host of the replica that holds a controller's Lease, or None."""
    process = cluster.state.controller_leader(controller)
    return process and cluster.state.host_of(process)


def scales(cluster, replicas=3, within=120):
    """Return whether a user can scale the Deployment, and its pods become ready."""
    return cluster.kubectl.scale("web", replicas) and cluster.run_until(
        lambda state: len(state.ready_pods("web")) == replicas, within=within
    )


def not_ready(state):
    """Return the names of the nodes that are not Ready."""
    return [each.metadata.name for each in state.objects("Node") if each.status.ready != "True"]
