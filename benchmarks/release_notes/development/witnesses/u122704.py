"""An unbound claim has an empty storageClassName, and there is a default class."""

from benchmarks.release_notes.development.witnesses.support import (
    BINDER,
    Cluster,
    claim,
    storage_class,
)


def harm() -> str | None:
    run = Cluster(
        storage_class("disks", is_default=True), claim(storageClassName=""), controllers=(BINDER,)
    )
    run.rounds(3)
    binder = run.plane.processes[BINDER]
    if binder.queue or binder.retries:
        return (
            "the volume controller keeps trying to give the default class to a claim "
            "that wants none"
        )
    return None
