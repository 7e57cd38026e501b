"""A Job's startTime changes only while it is suspended, or as it resumes."""

import pytest

from wavetank.model.api.batch import JobSpec, JobStatus
from wavetank.model.api.meta import Condition
from wavetank.model.api.status_validation import validate_status_update
from wavetank.model.cluster.config import batch_job
from wavetank.model.evolve import evolve


@pytest.mark.parametrize(
    ("was", "now", "is_refused"),
    [("True", "False", False), ("False", "False", True), ("True", "True", True)],
)
def test_start_time_of_an_unsuspended_job_changes_only_on_resume(was, now, is_refused):
    def job(suspended, start):
        status = JobStatus(conditions=(Condition("Suspended", suspended),), start_time=start)
        return evolve(batch_job(JobSpec(1, 1)), status=status)

    causes = validate_status_update(job(was, 10), job(now, 20), of_jobs=True)
    assert len(list(causes)) == is_refused
