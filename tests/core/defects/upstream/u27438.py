"""A ReplicaSet is deleted in the foreground."""

from tests.core.defects.upstream.apps_support import REPLICA_SETS, Cluster, replica_set
from wavetank.model.cluster.rare_user_operations import DeleteWith


def harm() -> str | None:
    run = Cluster((*REPLICA_SETS, "garbage-collector"), replica_set(1))
    run.rounds(2)
    run.writes.clear()
    run.do(DeleteWith("ReplicaSet default/web", "Foreground"))
    run.rounds(3)
    created = sum((each.kind, each.verb) == ("Pod", "created") for each in run.writes)
    if created:
        return f"the ReplicaSet created {created} pods after its deletion began"
    return None
