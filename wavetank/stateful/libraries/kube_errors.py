"""The errors with which an API server can answer any request, under ``lost_replies``."""

from __future__ import annotations

from wavetank.core.traces.places import QUICK_FAILURE_SECONDS, Interruption, When
from wavetank.http_api.handler import ServerResponse, error_response
from wavetank.model.cluster.request_handling import SERVER_DOWN_RESPONSE
from wavetank.model.etcd.errors import LEADER_CHANGED, REQUEST_TIMED_OUT
from wavetank.stateful.clients.network import ETCD_TIMEOUT_SECONDS, ErrorStatus
from wavetank.stateful.libraries.calls import Outcome

_TOO_MANY_REQUESTS = ServerResponse(
    429,
    b"Too many requests, please try again later.\n",
    "text/plain; charset=utf-8",
    (("Retry-After", "1"), ("X-Content-Type-Options", "nosniff")),
)
"""A 429 without a Status (``tooManyRequests`` in apiserver/pkg/server/filters/server.go)."""


def _etcd_error(when: When, seconds: float, message: str) -> ErrorStatus[Outcome[ServerResponse]]:
    """Return etcd's error, without a reason (``ErrorToAPIStatus``, responsewriters/status.go)."""
    outcome = Outcome(error_response(500, message, ""), f"500 {message}", is_ok=False)
    return ErrorStatus(Interruption.INTERNAL_ERROR, when, seconds, outcome)


READ_ERRORS = (
    ErrorStatus(
        Interruption.TOO_MANY_REQUESTS,
        When.BEFORE,
        0,
        Outcome(_TOO_MANY_REQUESTS, "429 Too Many Requests", is_ok=False),
    ),
    _etcd_error(When.BEFORE, QUICK_FAILURE_SECONDS, LEADER_CHANGED),
)

WRITE_ERRORS = (*READ_ERRORS, _etcd_error(When.AFTER, ETCD_TIMEOUT_SECONDS, REQUEST_TIMED_OUT))

SERVER_GONE = error_response(503, SERVER_DOWN_RESPONSE.message, SERVER_DOWN_RESPONSE.reason)
"""What the model answers in place of a server that is down. A library's connection breaks."""
