"""A Job's pods always fail with an exit code that its failure policy ignores."""

from tests.core.defects.upstream.batch_support import Run, job


def harm() -> str | None:
    rule = {"action": "Ignore", "onExitCodes": {"operator": "In", "values": [1]}}
    work = job(exit_codes="1", podFailurePolicy={"rules": [rule]})
    run = Run(work, nodes=1, controllers=("job-controller", "scheduler"))
    run.rounds(8)
    times = [each.metadata.creation_timestamp for each in run.created("Pod")]
    # Backoff delays of 10, 20 and 40 seconds separate the first four pods.
    if len(times) > 3 and times[3] - times[0] < 70:
        return f"four failing pods were created within {times[3] - times[0]} seconds"
    return None
