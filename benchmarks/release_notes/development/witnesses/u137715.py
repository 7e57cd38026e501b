"""A client sends a ServiceCIDR with a status."""

from benchmarks.release_notes.development.witnesses.support import Cluster, cluster_object


def harm() -> str | None:
    status = {"conditions": [{"type": "Ready", "status": "True"}]}
    response = Cluster().create(
        cluster_object(
            "networking.k8s.io/v1",
            "ServiceCIDR",
            "more",
            spec={"cidrs": ["10.9.0.0/24"]},
            status=status,
        )
    )
    if response.obj.status.rest:
        return "a write to a ServiceCIDR can change its status"
    return None
