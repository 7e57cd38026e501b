"""Maps the checks of other manifest linters to the findings of ``wavetank check``.

The names are those of kube-linter (docs/generated/checks.md), kube-score (README_CHECKS.md) and
polaris (its default configuration), as of the end of 2025. Each check is listed under the one
finding that it is mainly meant to prevent.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.checks.finding_types import GENERATED_NODES_SUFFIX
from wavetank.checks.findings import ManifestFinding

KUBE_LINTER = "kube-linter"
KUBE_SCORE = "kube-score"
POLARIS = "polaris"

INVALID_MANIFEST = "the API server refuses the manifest"
"""``check`` validates manifests as the API server does, and reports these as bad input."""

ChecksByTool = Mapping[str, tuple[str, ...]]


def checks_by_linter(
    kube_linter: str = "", kube_score: str = "", polaris: str = ""
) -> ChecksByTool:
    """Return the checks by linter, from a space-separated list for each."""
    by_tool = {KUBE_LINTER: kube_linter, KUBE_SCORE: kube_score, POLARIS: polaris}
    return {tool: tuple(names.split()) for tool, names in by_tool.items() if names}


CHECKS_BY_FINDING: Mapping[str, ChecksByTool] = {
    "a drain is an outage": checks_by_linter(
        "minimum-three-replicas hpa-minimum-three-replicas",
        "deployment-replicas horizontalpodautoscaler-replicas",
        "deploymentMissingReplicas hpaMinAvailability",
    ),
    "a drain of two nodes at once is an outage": checks_by_linter(
        "",
        "deployment-has-poddisruptionbudget statefulset-has-poddisruptionbudget",
        "missingPodDisruptionBudget",
    ),
    "a budget blocks every drain": checks_by_linter(
        "pdb-max-unavailable pdb-min-available",
        "poddisruptionbudget-has-policy",
        "pdbDisruptionsIsZero pdbMinAvailableGreaterThanHPAMinReplicas",
    ),
    "a drain waits for pods that fail": checks_by_linter("pdb-unhealthy-pod-eviction-policy"),
    "the loss of a node is an outage": checks_by_linter(
        "no-anti-affinity",
        "deployment-has-host-podantiaffinity statefulset-has-host-podantiaffinity",
    ),
    "the loss of a zone is an outage": checks_by_linter(polaris="topologySpreadConstraint"),
    "a rollout takes all pods at once": checks_by_linter(
        "no-rolling-update-strategy", "deployment-strategy"
    ),
    "requests fail during a rollout": checks_by_linter(
        "no-readiness-probe", "pod-probes", "readinessProbeMissing"
    ),
    "a rollout never completes": checks_by_linter("host-network", "", "hostNetworkSet hostPortSet"),
    "a service selects nobody": checks_by_linter("dangling-service", "service-targets-pod"),
    "an ingress leads nowhere": checks_by_linter("dangling-ingress", "ingress-targets-service"),
    "an autoscaler scales nothing": checks_by_linter(
        "dangling-horizontalpodautoscaler", "horizontalpodautoscaler-has-target"
    ),
    "an autoscaler never scales": checks_by_linter(polaris="hpaMaxAvailability"),
    "an autoscaler fights the manifest": checks_by_linter(
        "", "deployment-targeted-by-hpa-does-not-have-replicas-configured"
    ),
    "an autoscaler cannot measure": checks_by_linter(
        "unset-cpu-requirements", "container-resources", "cpuRequestsMissing"
    ),
    "a quota refuses pods": checks_by_linter(
        "unset-memory-requirements",
        "",
        "memoryRequestsMissing memoryLimitsMissing cpuLimitsMissing",
    ),
    "a pod needs what is not there": checks_by_linter(
        "non-existent-service-account env-value-from"
    ),
    "pods cannot be found by name": checks_by_linter("", "statefulset-has-servicename"),
    "a probe asks a port that nobody lists": checks_by_linter(
        "liveness-port readiness-port startup-port"
    ),
    "a container that hangs stays": checks_by_linter(
        "no-liveness-probe", "", "livenessProbeMissing"
    ),
    INVALID_MANIFEST: checks_by_linter(
        "mismatching-selector invalid-target-ports no-extensions-v1beta restart-policy",
        "deployment-pod-selector-labels-match-template-metadata-labels "
        "statefulset-pod-selector-labels-match-template-metadata-labels "
        "label-values stable-version cronjob-restartpolicy container-ports-check "
        "pod-topology-spread-constraints",
    ),
}
"""By the ``name`` of a finding, the linter checks meant to prevent it.

A simulation or static check confirms them.
"""

FIELD_BY_CHECK: Mapping[str, str] = {
    check: blamed
    for blamed, checks in {
        "minReplicas": "hpa-minimum-three-replicas horizontalpodautoscaler-replicas "
        "hpaMinAvailability pdbMinAvailableGreaterThanHPAMinReplicas",
        "maxUnavailable": "pdb-max-unavailable",
        "minAvailable": "pdb-min-available",
        "neither": "poddisruptionbudget-has-policy",
        "Recreate": "no-rolling-update-strategy deployment-strategy",
        "readinessProbe": "no-readiness-probe pod-probes readinessProbeMissing readiness-port",
        "livenessProbe": "liveness-port",
        "startupProbe": "startup-port",
        "hostNetwork": "host-network hostNetworkSet",
        "hostPort": "hostPortSet",
        "requests.cpu": "unset-cpu-requirements cpuRequestsMissing",
        "requests.memory": "unset-memory-requirements memoryRequestsMissing",
        "limits.cpu": "cpuLimitsMissing",
        "limits.memory": "memoryLimitsMissing",
        "ServiceAccount": "non-existent-service-account",
        "env": "env-value-from",
        "Deployment": "deployment-has-poddisruptionbudget deployment-has-host-podantiaffinity",
        "StatefulSet": "statefulset-has-poddisruptionbudget statefulset-has-host-podantiaffinity",
    }.items()
    for check in checks.split()
}
"""The field or kind that a finding must blame to confirm a linter check.

Most findings have several causes.
"""

HARMLESS_CHECKS: ChecksByTool = checks_by_linter(
    "latest-tag job-ttl-seconds-after-finished "
    "duplicate-env-var priority-class-name no-node-affinity dnsconfig-options "
    "dangling-networkpolicy dangling-networkpolicypeer-podselector dangling-servicemonitor",
    "pod-probes-identical container-image-tag container-image-pull-policy "
    "cronjob-has-deadline environment-variable-key-duplication networkpolicy-targets-pod "
    "container-resource-requests-equal-limits container-cpu-requests-equal-limits "
    "container-memory-requests-equal-limits container-ephemeral-storage-request-and-limit "
    "container-ephemeral-storage-request-equals-limit",
    "tagNotSpecified pullPolicyNotAlways priorityClassNotSet",
)
"""Checks about possible failures, none of which occurs in what is explored here."""


def linter_checks_for(cause: str) -> tuple[str, ...]:
    """Return the linter checks for the finding with the name ``cause``, if there are any.

    Each has the form ``kube-score/deployment-replicas``.
    """
    name = cause.removesuffix(GENERATED_NODES_SUFFIX)
    return tuple(
        f"{tool}/{check}"
        for tool, names in CHECKS_BY_FINDING.get(name, {}).items()
        for check in names
    )


def confirmed_linter_checks(cause: ManifestFinding) -> tuple[str, ...]:
    """Return the linter checks for this finding that concern a field which it blames."""
    # None admits the checks that are not tied to a field.
    blamed = (None, *cause.blames)
    return tuple(
        check
        for check in linter_checks_for(cause.name)
        if FIELD_BY_CHECK.get(check.partition("/")[2]) in blamed
    )


CONFIRMED = "confirmed"
HARMLESS = "no harm in what was explored"
NOT_EXPLORED = "not explored"


def linter_verdicts(causes: Iterable[ManifestFinding], *, is_whole: bool) -> dict[str, str]:
    """Return the verdict on each linter check that predicts a failure, given the findings.

    ``is_whole``: whether everything was simulated. If not, no check is called harmless.
    """
    verdicts = {
        f"{tool}/{check}": HARMLESS if is_whole else NOT_EXPLORED
        for checks in (*CHECKS_BY_FINDING.values(), HARMLESS_CHECKS)
        for tool, names in checks.items()
        for check in names
    }
    for finding in causes:
        verdicts |= dict.fromkeys(confirmed_linter_checks(finding), f"{CONFIRMED}: {finding.name}")
    return dict(sorted(verdicts.items()))
