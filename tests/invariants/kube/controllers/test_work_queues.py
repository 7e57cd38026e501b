"""A controller retries after a server error, and only then."""

import pytest

from wavetank.invariants.reference.controllers.work_queues import (
    SyncErrors,
    controller_requeues_on_error_not_on_success,
)
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.observed import Answered, ReconcileRan
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import ProcessName

ME = ProcessName("job-controller")
ASK = Get("Job", "default/work")
DONE, CONFLICT, DOWN = Response(), Response(409, "Conflict"), Response(503, "ServiceUnavailable")


@pytest.mark.parametrize(
    ("answers", "again", "complaint"),
    [
        ((DONE,), None, ""),
        ((CONFLICT,), None, ""),
        ((DOWN,), 0, ""),
        ((DOWN, DONE), None, ""),
        ((DOWN,), None, "default/work, but does not requeue the key after this server error"),
        ((DONE,), 0, "requeues the key immediately, although no request failed"),
    ],
)
def test_controller_retries_only_after_a_server_error(
    answers: tuple[Response, ...], again: int | None, complaint: str
) -> None:
    syncs: FrozenMap[ProcessName, SyncErrors] = FrozenMap()
    for answer in answers:
        heard = controller_requeues_on_error_not_on_success(syncs, Answered(ME, ASK, answer))
        with pytest.raises(StopIteration) as end:
            next(heard)
        syncs = end.value.value
    ran = ReconcileRan(ME, "default/work", "", again)
    said = list(controller_requeues_on_error_not_on_success(syncs, ran))
    assert said == [] if not complaint else complaint in said[0]
