"""Each input in ``gate_cases`` gets the answer that is stated at its top."""

import re
from pathlib import Path

import pytest

from wavetank.cli import main

pytestmark = pytest.mark.slow

CASES = Path(__file__).with_name("gate_cases")

SILENT = (0, "", "")
ANSWERS = {
    "advice-null-does-not-help": (1, "upgrade-rejected", "fix: .*kubectl patch"),
    "argo-anti-affinity": (1, "rollout-stuck drain-unschedulable", "affinity"),
    "argo-header-route": (1, "argo-rollout-invalid", "setHeaderRoute"),
    "argo-pause-in-days": (1, "argo-rollout-invalid", "duration"),
    "argo-step-two-actions": (1, "argo-rollout-invalid", "setWeight"),
    "crd-hides-unsimulated-pods": (3, "custom-kind-has-pods", "Cache shop/hot"),
    "dra-container-claim-typo": (2, "", "'gpus' is not in the pod's resourceClaims"),
    "dra-request-twice": (2, "", "'gpu' is given twice"),
    "external-secret-has-other-target": (1, "missing-dependency", "writes Secret crawler-sync"),
    "external-secret-lacks-key": (1, "missing-key", "no key 'ADMIN_PASSWORD'"),
    "gateway-backend-kind": (1, "route-backend-missing", "InvalidKind"),
    "gateway-cert-missing": (
        1,
        "gateway-certificate-missing rollout-drops-requests node-loss-outage",
        "web-tls",
    ),
    "gateway-listenerset-not-allowed": (
        1,
        "gateway-listener-invalid rollout-drops-requests node-loss-outage",
        "NotAllowed",
    ),
    "helm4-same-port": (1, "upgrade-rejected", "duplicate entries"),
    "hook-creates-named-secret": SILENT,
    "hook-needs-external-secret": (1, "install-waits-for-hook", "from ExternalSecret shop/ledger"),
    "hook-uses-object-of-other-release": SILENT,
    "image-tag-is-empty": (1, "container-refused", "InvalidImageName.*steps to reproduce"),
    "job-name-too-long": (2, "", "has 68 characters"),
    "keda-fallback-cpu-only": (1, "scaled-object-rejected", "fallback.*memory"),
    "keda-long-name": (1, "scaled-object-rejected", "keda-hpa-"),
    "keda-no-triggers": (1, "scaled-object-rejected", "no trigger"),
    "keda-removed-type": (1, "scaled-object-rejected", "metricType"),
    "lease-strategy": (2, "", "CoordinatedLeaderElection"),
    "newline-in-name": (0, "rbac-missing-role", "error::planted"),
    "nfs-volume-is-not-attached": SILENT,
    "null-annotation": SILENT,
    "only-a-release-and-a-gateway": (3, "", "skipped 1 release"),
    "operator-moves-its-primary": (3, "drain-depends-on-operator", "operator of Cluster books"),
    "pdb-wrong-group": (2, "", "use policy/v1"),
    "policy-cidr-host-bits": (2, "", "StrictIPCIDRValidation"),
    "policy-guards-operator-pods": (0, "network-policy-blocks-call", "shop/adapter calls"),
    "probe-with-host-names-unknown-port": (1, "probe-port-undeclared", "container meter"),
    "root-init-under-non-root-pod": (1, "container-refused", "container tune.*steps to reproduce"),
    "scratch-volume-above-storage-limit": (0, "emptydir-exceeds-storage-limit", "10Gi.*1Gi"),
    "service-name-digit": SILENT,
    "sops-secret": SILENT,
    "variable-twice-under-server-side-apply": (1, "upgrade-rejected", "duplicate entries"),
} | {each.stem: SILENT for each in sorted(CASES.glob("*.fixed.yaml"))}
"""The exit code, the ids of all findings above a note, and a pattern for the cause."""


@pytest.mark.parametrize("name", ANSWERS)
def test_check_gives_the_expected_result(name, capsys):
    old = CASES / f"{name.removesuffix('.fixed')}.old.yaml"
    options = ["--from", str(old), "--apply-with", "server-side"] if old.exists() else []
    if name != "newline-in-name":  # whose patch must not print a log command either
        options.append("--no-patch")
    path = str(CASES / f"{name}.yaml")
    code = main(["check", path, "--steps", "1", "--jobs", "1", "--no-save", *options])
    output = "".join(capsys.readouterr())
    ids = re.findall(r"(?m)^(?:error|warning|undecided): .*\[([\w-]+)]", output)
    assert (code, " ".join(ids)) == ANSWERS[name][:2], output
    assert re.search(ANSWERS[name][2], " ".join(output.replace(name, "").split())), output
    assert not re.search(r"(?m)^\s*::", output)


@pytest.mark.parametrize(("question", "code"), [("upgrade", 3), ("drain w1", 3), ("drain w2", 0)])
def test_whatif_leaves_a_primary_to_its_operator(question, code, capsys):
    path = str(CASES / "operator-moves-its-primary.yaml")
    assert main(["whatif", *question.split(), path, "--no-save"]) == code
    output = capsys.readouterr().out
    assert ("operator of Cluster books" in output) == (code == 3)
    assert "blocked" not in output


def test_feasible_leaves_a_primary_to_its_operator(capsys):
    assert main(["feasible", str(CASES / "operator-moves-its-primary.yaml"), "--drain", "w1"]) == 3
    assert "operator must release: books-1" in capsys.readouterr().out


def test_every_case_has_an_expected_result():
    assert {each.stem.removesuffix(".old") for each in CASES.iterdir()} == set(ANSWERS)
