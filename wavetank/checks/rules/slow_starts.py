"""Liveness probes that may restart a container before it has started.

Many containers are given little time, and need less. One is therefore reported only if its manifest
suggests a slow start. That is a note, unless the readiness probe's delay and another sign agree.
A limit that is too short for most programs is a note without any such sign.
One that is shorter than the start-up that a dump shows is an error.
``containers.py`` checks those whose start-up is declared.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from wavetank.checks.container_trials import Shortage, with_fix_to_try
from wavetank.checks.experiment import scripted_experiment, wait_seconds
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.scripted_pods import declares_startup
from wavetank.engine.acceptance.finding_ids import FindingType, Severity
from wavetank.invariants.operations.object_intent import healthy_container_does_not_restart_loop
from wavetank.invariants.plurals import format_count
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.container_settings import (
    concurrent_containers_of,
    files_of,
    image_name_of,
    is_database,
    workload_containers,
)
from wavetank.manifests.inventory.startup_times import UNOBSERVED, ObservedStartup, startups_of
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Container, Probe
from wavetank.model.kubelet.container_scripts import arguments_of
from wavetank.model.kubelet.durations import startup_limits
from wavetank.model.kubelet.probes import startup_probe
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.shell_scripts import endless_wait, read_script

PROBE_KILLS_SLOW_START = FindingType(
    "probe-kills-slow-start", "Liveness probe may restart a slow start"
)
START_LIMIT_SHORT = FindingType("start-limit-short", "Probe allows only seconds for a start")

MIN_START_SECONDS = 10
"""A limit below this is short for any program, at least on a busy node."""

SHORT_START_SECONDS = 60
"""A limit below this is short for a program that has work to do before it listens."""

_JVM_VARIABLE = re.compile(r"JAVA_(\w+_)?OPT|JVM_|_HEAP_|^SPRING_")
_JVM_IMAGE = re.compile(
    r"keycloak|(elastic|open)search|logstash|kafka|cassandra|jenkins|sonarqube|nexus3?|solr|trino"
)
_MIGRATION = re.compile(r"(?<![-/\w])(migrate|db:migrate|db upgrade|alembic upgrade|flyway)\b")


def check_slow_starts(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Report each startup or liveness probe that allows little time for the start."""
    observed = startups_of(manifests)
    for workload, path, container in workload_containers(manifests, concurrent_containers_of):
        startup = startup_probe(container)
        if not _needs_listening(startup or container.liveness_probe):
            continue
        if declares_startup(workload, container):
            continue
        (limit,) = startup_limits(container)
        in_dump = observed.get(key_of(workload.template_of), UNOBSERVED)
        if in_dump.measured.get(container.name, 0) > limit:
            yield _report_measured_start(manifests, workload, path, container, in_dump)
            continue
        signs = list(_signs_of_slow_start(manifests, workload, container, limit))
        if startup or not signs:
            if limit < MIN_START_SECONDS:
                yield _report_short_limit(manifests, workload, path, container)
            continue
        is_likely = len(signs) > 1 and _readiness_delay(container) > limit
        slow = Behaviour(opens_after=2 * limit + SHORT_START_SECONDS)
        yield ManifestFinding(
            PROBE_KILLS_SLOW_START,
            (
                f"container {container.name} of {workload.title} {' and '.join(signs)}, but "
                f"its liveness probe restarts it if it needs over {limit:,} seconds to start",
            ),
            "add a startupProbe that covers the longest start",
            Severity.WARNING if is_likely else Severity.NOTE,
            about=workload.kind_and_key,
            subject=f"container {container.name}",
            field_path=f"{path}.livenessProbe",
            is_conditional=True,
            experiment=scripted_experiment(
                healthy_container_does_not_restart_loop,
                workload,
                {container.name: slow},
                wait_seconds(slow.opens_after) * 8,
            ),
        )


def _report_measured_start(
    manifests: Manifests,
    workload: Workload,
    path: str,
    container: Container,
    observed: ObservedStartup,
) -> ManifestFinding:
    """Report a start that outlasts its probe: an error, unless the dump is too imprecise."""
    name = "startup" if startup_probe(container) else "liveness"
    (limit,) = startup_limits(container)
    seconds = observed.measured[container.name]
    story = (
        f"container {container.name} of {workload.title} was ready after {seconds:,} seconds in "
        f"the dump, but its {name} probe restarts it if it needs over {limit:,} seconds to start"
    )
    if len(observed.measured) > 1:
        story += "; the time is that of the pod, so another container may be the slow one"
    is_certain = len(observed.measured) == 1 and seconds - observed.precision >= limit
    finding = ManifestFinding(
        PROBE_KILLS_SLOW_START,
        (story,),
        f"let a startupProbe allow more than {seconds:,} seconds",
        Severity.WRONG if is_certain else Severity.WARNING,
        about=workload.kind_and_key,
        subject=f"container {container.name}",
        field_path=f"{path}.{name}Probe",
    )
    return with_fix_to_try(
        finding, manifests, workload, container, Shortage.START_TIME, startup=seconds
    )


def _report_short_limit(
    manifests: Manifests, workload: Workload, path: str, container: Container
) -> ManifestFinding:
    name = "startup" if startup_probe(container) else "liveness"
    limit = format_count(Shortage.START_TIME.allowed_to(container), "second")
    finding = ManifestFinding(
        START_LIMIT_SHORT,
        (
            f"the {name} probe of container {container.name} of {workload.title} restarts it if "
            f"it needs over {limit} to start",
        ),
        "raise the probe's failureThreshold",
        Severity.NOTE,
        about=workload.kind_and_key,
        subject=f"container {container.name}",
        field_path=f"{path}.{name}Probe",
    )
    return with_fix_to_try(finding, manifests, workload, container, Shortage.START_TIME)


def _needs_listening(probe: Probe | None) -> bool:
    """Return whether there is a probe that asks the server, and not only for a process."""
    return probe is not None and not re.search(
        r"\b(pgrep|pidof|ps|true|test|cat|ls|stat)\b", repr(probe.rest.get("exec"))
    )


def _readiness_delay(container: Container) -> int:
    return container.readiness_probe.initial_delay_seconds if container.readiness_probe else 0


def _signs_of_slow_start(
    manifests: Manifests, workload: Workload, container: Container, limit: int
) -> Iterator[str]:
    """Yield what suggests a start of over ``limit`` seconds, the strongest first."""
    if (delay := _readiness_delay(container)) > limit:
        yield f"is not expected to be ready for {delay:,} seconds"
    if limit >= SHORT_START_SECONDS:
        return
    script = read_script(arguments_of(container), files_of(manifests, workload, container))
    if program := script and endless_wait(script):
        yield f"first waits for {program} without a limit"
    if script and _MIGRATION.search(script.text):
        yield "first runs migrations"
    variables = (each["name"] for each in container.rest.get("env") or ())
    if _JVM_IMAGE.fullmatch(image_name_of(container)) or any(map(_JVM_VARIABLE.search, variables)):
        yield "runs a JVM"
    has_volume = workload.kind == "StatefulSet" and workload.template_of.spec.volume_claim_templates
    if has_volume and is_database(container):
        yield "recovers its data when it starts"


FINDING_TYPES = (PROBE_KILLS_SLOW_START, START_LIMIT_SHORT)
STATIC_CHECKS = (check_slow_starts,)
