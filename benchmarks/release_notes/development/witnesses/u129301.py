"""A StatefulSet has a negative revisionHistoryLimit."""

from benchmarks.release_notes.development.witnesses.support import Cluster, workload
from wavetank.model.program import ProgramError


def harm() -> str | None:
    run = Cluster(
        workload("StatefulSet", revisionHistoryLimit=-1),
        controllers=("statefulset-controller", "scheduler"),
    )
    panics = False
    try:
        run.rounds(1)
    except ProgramError as error:
        panics = isinstance(error.__cause__, IndexError)
        assert panics, error
    if panics:
        return "a negative revisionHistoryLimit crashes the StatefulSet controller"
    return None
