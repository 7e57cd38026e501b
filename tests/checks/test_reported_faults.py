"""Manifests after public fault reports get the right finding, and their fixed twins none."""

import json

import pytest

from tests.checks.phases import FIX_TRIALS, ask_only_for_findings, leave_out
from tests.support.paths import TESTS
from wavetank.cli import main

CASES = TESTS / "checks" / "reported_faults"

ERRORS = {
    "budget-selects-cronjob-pods": "pdb-selects-job-pods",
    "devices-two-asked-one-per-node": "pods-unschedulable",
    "exam-claim-name-misspelt": "missing-dependency",
    "exam-policy-isolates-a-service": "service-unreachable",
    "exam-webhook-without-backend": "webhook-no-backend",
    "job-with-ordinary-sidecar": "job-sidecar-never-exits",
    "keda-minimum-and-budget": "pdb-blocks-drain",
    "ordered-start-needs-quorum": "quorum-never-forms",
    "pod-security-restricted": "pods-rejected",
    "policy-blocks-dns": "network-policy-blocks-dns",
    "policy-names-service-port": "service-unreachable",
    "readiness-gate-never-opens": "readiness-gate-closed",
    "rollout-spread-counts-tainted-nodes": "pods-unschedulable",
    "route-without-reference-grant": "reference-grant-missing",
    "upgrade-selector-changes": "upgrade-rejected",
    "webhook-on-bindings": "webhook-deadlock",
}
WARNINGS = {
    "chart-two-services-turn-a-warning-into-a-problem": "rollout-outage",
    "daemon-preempts-and-victims-move": "pod-preemption",
    "exam-called-service-is-missing": "called-service-missing",
    "exam-dns-policy-none": "dns-policy-hides-services",
    "exam-heap-above-memory-limit": "heap-exceeds-memory-limit",
    "exam-init-waits-for-missing-service": "called-service-missing",
    "exam-variable-set-twice": "env-duplicate",
    "hook-awaited-by-init-container": "install-waits-for-hook",
    "prestop-outlasts-grace": "grace-period-too-short",
    "priority-runs-preempt-servers": "pod-preemption",
    "rbac-lease-in-another-namespace": "rbac-missing-permission",
    "upgrade-version-in-claim-template": "version-label-breaks-upgrade",
}
CORRECT = [
    "chart-default-probe-port",
    "chart-objects-without-namespace",
    "drain-with-honoured-taints",
    "rollout-with-workload-ref",
    "shared-claim-is-pinned-to-a-zone",
]
TWINS = [f"{name}.fixed" for name in ERRORS | WARNINGS if (CASES / f"{name}.fixed.yaml").exists()]
OPTIONS = {
    "chart-objects-without-namespace": ["-n", "shop"],
    "upgrade-selector-changes": ["--from", str(CASES / "upgrade-selector-changes.old.yaml")],
}


@pytest.fixture
def check(capsys, monkeypatch):
    """Return the exit code, and the ids of the findings by their severity."""
    leave_out(monkeypatch, FIX_TRIALS)
    ask_only_for_findings(monkeypatch)

    def run(name, *flags):
        options = [*OPTIONS.get(name.removesuffix(".fixed"), ()), "--steps=1", "--jobs=1", *flags]
        code = main(["check", str(CASES / f"{name}.yaml"), *options, "--no-save", "--format=json"])
        found = {}
        for cause in json.loads(capsys.readouterr().out)["causes"]:
            found.setdefault(cause["weight"], []).append(cause["id"])
        return code, found

    return run


@pytest.mark.costly
@pytest.mark.parametrize("name", ERRORS)
def test_a_certain_failure_is_one_error(check, name):
    code, found = check(name, "--quick", "--no-questions")  # no error may need the table or faults
    assert (code, found["wrong"]) == (1, [ERRORS[name]])


@pytest.mark.costly
@pytest.mark.parametrize("name", WARNINGS)
def test_a_likely_failure_is_one_warning(check, name):
    code, found = check(name)
    assert (code, found["warning"]) == (0, [WARNINGS[name]])


@pytest.mark.costly
@pytest.mark.parametrize("name", [*CORRECT, *TWINS])
def test_correct_manifests_have_only_the_notes_of_unspread_replicas(check, name):
    code, found = check(name)
    assert set(found.pop("note", ())) <= {"node-loss-outage", "zone-loss-outage"}
    assert (code, found) == (0, {})


@pytest.mark.costly
@pytest.mark.parametrize("name", ["chart-advice-leads-in-a-circle", "chart-spare-budget"])
def test_routine_findings_are_notes(check, name):
    code, found = check(name)
    assert (code, list(found)) == (0, ["note"])


@pytest.mark.parametrize(
    ("name", "is_blocked"),
    [("karpenter-do-not-disrupt", True), ("karpenter-do-not-disrupt.fixed", False)],
)
def test_an_upgrade_names_the_annotation_that_stops_karpenter(name, is_blocked, capsys):
    assert main(["whatif", "upgrade", str(CASES / f"{name}.yaml"), "--no-save"]) == 0
    assert ("karpenter.sh/do-not-disrupt" in capsys.readouterr().out) is is_blocked


def test_scaling_within_the_limit_of_a_node_pool_does_not_fail():
    path = str(CASES / "karpenter-pool-has-room.yaml")
    assert main(["whatif", "scale", "deployment/crunch=5", path, "--no-save"]) in (0, 3)


def test_an_infeasible_resize_holds_no_room():
    assert main(["feasible", str(CASES / "resize-infeasible-holds-no-room.yaml")]) == 0
