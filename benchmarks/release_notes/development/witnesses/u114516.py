"""A Job's pods keep failing."""

from benchmarks.release_notes.development.witnesses.support import Cluster
from tests.core.defects.upstream.batch_support import job


def harm() -> str | None:
    run = Cluster(job(exit_codes="1", backoffLimit=20), controllers=("job-controller", "scheduler"))
    run.rounds(14)
    if len(run.created("Pod")) > 4:
        return "a Job replaces its failed pods without a backoff delay"
    return None
