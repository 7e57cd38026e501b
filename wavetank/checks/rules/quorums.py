"""StatefulSets that never start, because a member is ready only once it has found its peers."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from wavetank.checks.assumptions import Assumption
from wavetank.checks.experiment import Experiment
from wavetank.checks.finding_types import FindingType
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.rules.rollouts import services_of
from wavetank.checks.scripted_pods import pod_annotations_of
from wavetank.invariants.operations.object_intent import workload_pods_are_created_and_scheduled
from wavetank.invariants.statements import (
    FailureReason,
)
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.calls import mounted_files
from wavetank.manifests.inventory.container_settings import (
    command_line_of,
    environment_of,
    image_name_of,
)
from wavetank.manifests.inventory.workloads import Workload, kind_and_key_of, top_level_workloads
from wavetank.model.api.pod import Container, Probe
from wavetank.model.api.untyped_fields import nested_object
from wavetank.model.cluster.containers import PODS_NEEDED_ANNOTATION
from wavetank.model.frozen_map import FrozenMap

QUORUM_DEADLOCK = FindingType(
    "quorum-never-forms", "StatefulSet waits for a quorum that cannot form", is_blocking=True
)

QUORUM_ANNOTATION = "wavetank.dev/quorum"
"""Pod template annotation: the number of members that must run before any becomes ready."""

_QUORUM_PROBE_PATTERN = re.compile(
    r"quorum|endpoint\W+health|/v1/status/leader|/_cluster/health(?!\?local=true)|/health\?ready=1"
    r"|zkServer\.sh\W+status"
)
"""Matches readiness probes that ask about the whole cluster."""

_PEER_BOOTSTRAP_PATTERN = re.compile(
    r"initial[-_]cluster[= ]\S+,|bootstrap[-_]expect[= ][2-9]|initial_master_nodes=\S+,\w"
    r"|quorum[._]voters=\S+,|--join[= ]\S+,|\bserver\.2=",
    re.IGNORECASE,
)
"""Matches settings with which a member cannot bootstrap alone."""

_JETSTREAM_FLAG_PATTERN = re.compile(
    r"""(?<!\S)--?(js|jetstream)(?!\S)"""
    r"""|\bjetstream"?\s*[:=]?\s*(\{(?![^}]*\benabled?"?\W+false)|"?enabled?\b|true)"""
)
"""Matches the settings that turn on NATS JetStream."""


def check_quorum_deadlocks(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Find ordered starts, and headless Services that omit the members that are not ready."""
    for workload in top_level_workloads(manifests):
        owner = workload.template_of
        if workload.kind != "StatefulSet" or workload.replicas < 2 or owner.status.ready_replicas:
            continue
        for container in workload.spec.containers:
            if (is_declared := _quorum_certainty(manifests, workload, container)) is not None:
                yield from _report_quorum_deadlock(manifests, workload, container, is_declared)
                break


def _probe_handlers(probe: Probe | None) -> list[Any]:
    return [probe and probe.rest.get(name) for name in ("httpGet", "exec", "tcpSocket", "grpc")]


def _quorum_certainty(
    manifests: Manifests, workload: Workload, container: Container
) -> bool | None:
    """Return how certain it is that the container needs a quorum to become ready.

    True means that this is declared or known, False that its probe only suggests it, and None that
    nothing does.
    """
    settings = _container_config_text(manifests, workload, container)
    if _needs_jetstream_leader(workload, container, settings):
        return not re.search(r"\b(gateway|leafnodes)\b", settings)  # other clusters may vote
    if container.readiness_probe is None:
        return None
    annotations, handlers = pod_annotations_of(workload), _probe_handlers(container.readiness_probe)
    probes_cluster = bool(_QUORUM_PROBE_PATTERN.search(repr(handlers)))
    declared = annotations.get(QUORUM_ANNOTATION, "")
    if (
        probes_cluster
        or container.liveness_probe is None
        or handlers == _probe_handlers(container.liveness_probe)
    ):
        declared = declared or annotations.get(PODS_NEEDED_ANNOTATION, "")
    if declared.isdecimal():
        # Only a quorum of at least 2 members can deadlock.
        return declared.lstrip("0") not in ("", "1") or None
    path = (handlers[0] or {}).get("path")
    probes_cluster |= image_name_of(container) == "etcd" and path in ("/health", "/readyz")
    is_likely = "quorum" in repr(handlers) or (
        probes_cluster and _PEER_BOOTSTRAP_PATTERN.search(settings)
    )
    return False if is_likely else None


def _container_config_text(manifests: Manifests, workload: Workload, container: Container) -> str:
    """Return the command line, the variables and the mounted ConfigMaps, without comments."""
    environment = environment_of(manifests, workload.namespace, container)
    files = (text for _, _, text in mounted_files(manifests, workload))
    return " ".join((command_line_of(container), *map("=".join, environment.items()), *files))


def _healthz_probe_type(container: Container) -> str:
    """Return the kind of probe that gets ``/healthz`` without parameters, or ""."""
    readiness = container.readiness_probe or Probe()
    probes = {"readiness": readiness.rest, "startup": nested_object(container.rest, "startupProbe")}
    return next(
        (k for k, v in probes.items() if nested_object(v, "httpGet").get("path") == "/healthz"), ""
    )


def _needs_jetstream_leader(workload: Workload, container: Container, settings: str) -> bool:
    """Return whether this is a JetStream cluster whose probe fails without an elected leader.

    ``/healthz`` without parameters does (nats-io/k8s issues 594 and 622).
    """
    routes = re.findall(r"nats(?:-route)?://(?:[^\s@/]*@)?([\w-]+)", settings)
    return (
        image_name_of(container) == "nats"
        and bool(_healthz_probe_type(container))
        and bool(_JETSTREAM_FLAG_PATTERN.search(settings))
        and bool(routes)
        and all(each.startswith(workload.name) for each in routes)
    )


def _report_quorum_deadlock(
    manifests: Manifests, workload: Workload, container: Container, is_declared: bool
) -> Iterator[ManifestFinding]:
    owner, settings = workload.template_of, {"quorums": FrozenMap({container.image: 2})}
    probe_type = _healthz_probe_type(container) if image_name_of(container) == "nats" else ""
    probe = (
        f"the {probe_type or 'readiness'} probe of container {container.name} of {workload.title}"
    )
    lead_in = (
        f"{probe} needs a quorum, but" if is_declared else f"{probe} seems to need a quorum, but"
    )
    headless = [s for s in services_of(manifests, workload) if s.spec.cluster_ip == "None"]
    hides_unready_pods = headless and not any(s.spec.publish_not_ready_addresses for s in headless)
    publish_advice = (
        f"set publishNotReadyAddresses: true on Service {headless[0].metadata.name}"
        if hides_unready_pods
        else ""
    )
    if owner.spec.pod_management_policy == "OrderedReady":
        yield ManifestFinding(
            QUORUM_DEADLOCK,
            (f"{lead_in} OrderedReady starts no second pod until the first is ready",),
            "set podManagementPolicy: Parallel" + (publish_advice and f", and {publish_advice}"),
            Severity.WRONG if is_declared else Severity.WARNING,
            assumes=Assumption.BEHAVIOUR.unless(is_declared),
            about=kind_and_key_of(owner),
            field_path="spec.podManagementPolicy",
            experiment=Experiment(
                workload_pods_are_created_and_scheduled,
                (owner,),
                (),
                FailureReason.NOT_READY,
                settings,
            ),
        )
    elif hides_unready_pods:
        yield ManifestFinding(
            QUORUM_DEADLOCK,
            (
                f"{lead_in} Service {headless[0].metadata.name} "
                f"has DNS records only for ready pods: "
                "members that find each other by name never become ready",
            ),
            publish_advice,
            Severity.WRONG if is_declared else Severity.WARNING,
            mentions=(workload.kind_and_key,),
            triggers=[workload.kind_and_key],
            assumes=Assumption.BEHAVIOUR.unless(is_declared),
            about=kind_and_key_of(headless[0]),
            field_path="spec.publishNotReadyAddresses",
            experiment=Experiment(
                workload_pods_are_created_and_scheduled,
                (owner, *headless),
                (),
                FailureReason.NOT_READY,
                settings,
            ),
        )


FINDING_TYPES = (QUORUM_DEADLOCK,)
CONFIRMED_CHECKS = (check_quorum_deadlocks,)
