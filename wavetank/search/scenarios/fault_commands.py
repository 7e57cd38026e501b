"""The script commands that inject faults, grouped by what each fault declares that it affects."""

from __future__ import annotations

from wavetank.model.assembled.kube import KUBE
from wavetank.model.fault_impact import (
    faults_that_stop,
    impact_of,
    request_failures,
    response_delays,
)

REQUEST_FAILURES = tuple(row.name for row in request_failures(KUBE.rules))
RESPONSE_DELAYS = tuple(row.name for row in response_delays(KUBE.rules))
PROCESS_CRASHES = tuple(row.name for row in faults_that_stop(KUBE.rules, "process"))
WATCH_BREAKS = tuple(row.name for row in faults_that_stop(KUBE.rules, "watch"))

HANDLER_FAULTS = {
    row.name: str(row.fault) for row in KUBE.rules if impact_of(row.action).target == "handler"
}
"""The budget of each command that suspends a request inside the API server."""

EVENT_FAULTS = tuple(
    row.name
    for row in KUBE.rules
    if row.fault
    and not impact_of(row.action).is_opt_in
    and row.name not in (*REQUEST_FAILURES, *RESPONSE_DELAYS, *HANDLER_FAULTS, *WATCH_BREAKS)
)
"""The faults that a script injects at any time, because they need no request or watch."""
