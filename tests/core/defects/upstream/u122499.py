"""A StatefulSet with whenDeleted=Delete uses a claim whose own controller is then deleted."""

from attrs import evolve

from tests.core.defects.upstream.apps_support import STATEFUL_SETS, Cluster, stateful_set
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, is_deleting
from wavetank.model.api.stateful_set import ClaimRetentionPolicy
from wavetank.model.cluster.users import DeleteObject, Scale
from wavetank.model.controllers.stateful_set.claims import build_pod_claims


def harm() -> str | None:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    web = stateful_set(
        1,
        volume_claim_templates=(freeze({"metadata": {"name": "data"}, "spec": spec}),),
        persistent_volume_claim_retention_policy=ClaimRetentionPolicy(when_deleted="Delete"),
    )
    other = evolve(stateful_set(0), metadata=ObjectMeta("other"))
    stored = Cluster(STATEFUL_SETS, other).all("StatefulSet")[0]  # UIDs are deterministic
    (claim,) = build_pod_claims(web, 0)
    claim = evolve(claim, metadata=evolve(claim.metadata, owner_references=(owner_of(stored),)))
    run = Cluster((*STATEFUL_SETS, "sets-garbage-collector"), other, claim, web)
    run.rounds(3)
    run.do(Scale("StatefulSet default/web", 0))
    run.rounds(2)
    assert run.all("PersistentVolumeClaim")
    run.do(DeleteObject("StatefulSet default/other"))
    run.rounds(2)
    for left in run.all("PersistentVolumeClaim"):
        if not is_deleting(left):
            owners = [each.name for each in left.metadata.owner_references]
            return f"the unused claim outlives its controller, because {owners} became its owner"
    return None
