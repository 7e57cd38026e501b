"""The pod that ``check`` compared a rollout with, before the engine reported why requests fail."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.pod import Container, PodSpec, Probe
from wavetank.model.cluster.endpoint_lag import DEFAULT_ENDPOINT_LAG
from wavetank.model.services.load_balancer import MAX_HEALTH_CHECK_SECONDS, MIN_HEALTH_CHECK_SECONDS

WARM_UP_ROUNDS = 8
PRE_STOP_SLEEP = freeze({"preStop": {"sleep": {"seconds": 10}}})
TCP_PROBE = Probe(rest=freeze({"tcpSocket": {"port": 80}}))

HEALTH_CHECK_LAG = DEFAULT_ENDPOINT_LAG + MAX_HEALTH_CHECK_SECONDS
HEALTH_CHECK_SLEEP = HEALTH_CHECK_LAG + 3
HEALTH_CHECK_GRACE = HEALTH_CHECK_LAG + 28
HEALTH_CHECK_SUGGESTION = (
    f"give each container a preStop sleep of {HEALTH_CHECK_SLEEP} seconds, and set "
    f"terminationGracePeriodSeconds: {HEALTH_CHECK_GRACE}; with externalTrafficPolicy Local, a "
    f"cloud load balancer takes {MIN_HEALTH_CHECK_SECONDS} to {MAX_HEALTH_CHECK_SECONDS} seconds "
    "to drop a node"
)
"""The former advice for all load balancers. It now depends on the Service."""


def with_graceful_lifecycle(spec: PodSpec) -> PodSpec:
    """Return the spec with a readiness probe, a preStop sleep and a sufficient grace period."""
    grace = max(spec.termination_grace_period_seconds, 30)
    containers = tuple(map(_with_probe_and_sleep, spec.containers))
    return evolve(spec, containers=containers, termination_grace_period_seconds=grace)


def _with_probe_and_sleep(container: Container) -> Container:
    probe = container.readiness_probe or TCP_PROBE
    return evolve(
        container, readiness_probe=probe, rest=container.rest.set("lifecycle", PRE_STOP_SLEEP)
    )
