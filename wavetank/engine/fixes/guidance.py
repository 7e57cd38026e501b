"""Which remedies each kind of cause suggests, the likeliest first."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.engine.fixes import remedies
from wavetank.engine.fixes.proposals import Remedy
from wavetank.report.explanation.causes import Cause, CauseKind

GENERAL_REMEDIES = (
    remedies.PRE_STOP_SLEEP,
    remedies.READINESS_PROBE,
    remedies.BUDGET,
    remedies.NODE_SPREAD,
    remedies.ZONE_SPREAD,
    remedies.SURGE,
    remedies.MORE_REPLICAS,
)
"""The remedies that are tried last for a failure's workloads, even if no cause suggests them."""

FOR_A_SECOND_REPLICA = (
    remedies.NODE_SPREAD,
    remedies.ZONE_SPREAD,
    remedies.BUDGET,
    remedies.READINESS_PROBE,
    remedies.PRE_STOP_SLEEP,
)
"""What two replicas need to survive a lost node or zone, two drains and a rollout."""

_APART = (remedies.NODE_SPREAD, remedies.ZONE_SPREAD, remedies.ANTI_AFFINITY)
_PROBE_FAILURE = (remedies.PROBE_TIMEOUTS, remedies.PROBE_PORTS, remedies.STARTUP_PROBE)

_FOR_THE_WORKLOAD: dict[CauseKind, tuple[Remedy, ...]] = {
    CauseKind.STALE_ROUTE: (remedies.PRE_STOP_SLEEP,),
    CauseKind.NO_READINESS_PROBE: (remedies.READINESS_PROBE,),
    CauseKind.LIVENESS_PROBE: _PROBE_FAILURE,
    CauseKind.STARTUP_PROBE: (remedies.STARTUP_PROBE, *_PROBE_FAILURE[:2]),
    CauseKind.READINESS_PROBE: (remedies.PROBE_TIMEOUTS, remedies.PROBE_PORTS),
    CauseKind.HUNG: (remedies.LIVENESS_PROBE, remedies.READINESS_PROBE),
    CauseKind.NO_BUDGET: (remedies.BUDGET,),
    CauseKind.WEAK_BUDGET: (remedies.BUDGET,),
    CauseKind.EVICTION_REFUSED: (remedies.BUDGET, remedies.MORE_REPLICAS),
    CauseKind.UNREADY_EVICTION_REFUSED: (
        remedies.EVICT_UNREADY,
        remedies.MORE_REPLICAS,
        remedies.BUDGET,
    ),
    CauseKind.COLOCATED: _APART,
    CauseKind.SAME_ZONE: (remedies.ZONE_SPREAD,),
    CauseKind.UNSCHEDULABLE: (remedies.HONOUR_TAINTS,),
    CauseKind.NODE_DOWN: (*_APART, remedies.MORE_REPLICAS),
    CauseKind.NODE_UNREACHABLE: (*_APART, remedies.MORE_REPLICAS),
    CauseKind.ALL_ON_SPOT: (
        remedies.CAPACITY_TYPE_SPREAD,
        remedies.OFF_SPOT_NODES,
        remedies.MORE_REPLICAS,
    ),
    CauseKind.SPOT_RECLAIMED: (remedies.CAPACITY_TYPE_SPREAD, remedies.OFF_SPOT_NODES),
    CauseKind.NODE_SUPPLY: (remedies.HEADROOM,),
    CauseKind.SINGLE_REPLICA: (remedies.MORE_REPLICAS,),
    CauseKind.RECREATE: (remedies.SURGE,),
    CauseKind.MAX_UNAVAILABLE: (remedies.SURGE, remedies.ONE_AT_A_TIME),
    CauseKind.NEW_REVISION: (remedies.ROLLING_UPDATE,),
    CauseKind.BLOCKED_SURGE: (remedies.NO_SURGE,),
    CauseKind.BLOCKED_SCHEDULE: (remedies.JOB_DEADLINE, remedies.REPLACE_JOB),
    CauseKind.SCALED: (remedies.WITHOUT_REPLICAS,),
    CauseKind.OOM_KILLED: (remedies.HIGHER_MEMORY_LIMIT,),
    CauseKind.NODE_PRESSURE: (remedies.MEMORY_REQUEST, remedies.FIRST_MEMORY_LIMIT),
    CauseKind.ORDERED_READY: (remedies.PARALLEL_PODS,),
    CauseKind.PREEMPTED: (remedies.PRIORITY,),
    CauseKind.CAPACITY_TAKEN: (remedies.PRIORITY,),
}

_FOR_THE_CULPRIT: dict[CauseKind, tuple[Remedy, ...]] = {
    CauseKind.OVERLOADED: (remedies.MORE_CPU, remedies.MORE_REPLICAS),
    CauseKind.MEMORY_EXHAUSTED: (remedies.REQUEST_UP_TO_LIMIT, remedies.FITTING_MEMORY_LIMIT),
    CauseKind.OVERLAPPING_JOBS: (remedies.FORBID_OVERLAP,),
    CauseKind.CAPACITY_TAKEN: (remedies.FIRST_MEMORY_LIMIT,),
}
"""Remedies for the workload that a cause is about, which may be another. They go first."""


_TOO_FEW_REPLICAS = (CauseKind.SINGLE_REPLICA, CauseKind.OVERLOADED, CauseKind.EVICTION_REFUSED)


def lacks_replicas(causes: Iterable[Cause]) -> bool:
    """Return whether the causes show that a workload has too few, whatever a client does."""
    return any(each.kind in _TOO_FEW_REPLICAS for each in causes)


def suggested_remedies(causes: Iterable[Cause]) -> Iterator[tuple[Remedy, str]]:
    """Yield each remedy that the causes suggest, with the kind and key of its workload."""
    causes = list(causes)
    for cause in causes:
        yield from ((each, cause.about) for each in _FOR_THE_CULPRIT.get(cause.kind, ()))
    for cause in causes:
        yield from ((each, cause.workload) for each in _FOR_THE_WORKLOAD.get(cause.kind, ()))
