"""Storage."""

from tests.conformance_list.objects import (
    labels_patch,
    manifest,
)


def test_399_persistent_volume_and_claim_lifecycle(cluster):
    """A volume and a claim can be created, labelled, deleted and created again."""
    size = {"storage": "1Gi"}
    common = {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
    specs = {
        "PersistentVolumeClaim": {"resources": {"requests": size}},
        "PersistentVolume": {
            "capacity": size,
            "csi": {"driver": "example.com", "volumeHandle": "a"},
        },
    }
    uids = set()
    for state in ("patched", "updated"):
        cluster.apply(
            *(manifest(kind, "data", spec=common | specs[kind]) for kind in reversed(specs))
        )
        cluster.run_for(20)
        for kind in specs:
            cluster.patch(f"{kind}/data", labels_patch(state=state))
            [found] = cluster.list(kind, state=state)
            uids.add(found.uid)
            cluster.delete(f"{kind}/data")
        cluster.wait(lambda: not any(map(cluster.list, specs)))
    assert len(uids) == 4
