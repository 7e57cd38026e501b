"""A claim names its class in the beta annotation, and there is a default class."""

from benchmarks.release_notes.development.witnesses.support import (
    BINDER,
    Cluster,
    claim,
    storage_class,
)


def harm() -> str | None:
    data = claim({"annotations": {"volume.beta.kubernetes.io/storage-class": "fast"}})
    run = Cluster(
        storage_class("disks", is_default=True), storage_class("fast"), data, controllers=(BINDER,)
    )
    run.rounds(3)
    stored = run.get("PersistentVolumeClaim", "default/data")
    if stored.spec.storage_class_name or stored.status.phase != "Bound":
        return (
            "the volume controller assigns the default class to a claim with the beta"
            " class annotation"
        )
    return None
