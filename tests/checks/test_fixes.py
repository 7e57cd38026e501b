"""Mechanical fixes are tried before they are advised, and none repeats what a manifest has."""

import json

import pytest

from tests.checks import small_inputs as small
from tests.checks.test_upgrades import CHART, HOOK, READS, settings
from tests.checks.test_upgrades import findings as upgrade_findings
from tests.checks.upgrade_inputs import job, node, obj, service, template, workload, write
from wavetank.checks.entry_point import check
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.recheck import FixEffect, adds_static_finding, try_fix
from wavetank.checks.upgrade.plan import plan_upgrade
from wavetank.cli import main
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.manifests import read_manifests
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.inventory.configuration import build_kube_config

TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
SCALER = obj(
    "HorizontalPodAutoscaler",
    "web",
    "autoscaling/v2",
    spec={"scaleTargetRef": TARGET, "maxReplicas": 3},
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "effect"), [(1, FixEffect.WORKS), ("100%", FixEffect.NONE), (-1, FixEffect.NONE)]
)
def test_only_a_fix_that_helps_is_verified(value, effect, tmp_path):
    objects = [workload(), small.budget(minAvailable=2)]
    finding = small.findings(*objects)["pdb-blocks-drain"]
    assert "setting maxUnavailable to 1" in finding.verification[0]
    manifests = read_manifests([write(tmp_path, "all", objects)])
    edits = [Edit(finding.about, "spec.minAvailable", value)]
    assert try_fix(finding, edits, manifests, build_kube_config(manifests)[0]).effect is effect


@pytest.mark.parametrize(
    ("objects", "advised", "not_advised"),
    [
        ([workload(replicas=None), SCALER], "minReplicas: 2", "2 replicas"),
        ([workload(replicas=1), small.budget(maxUnavailable=1)], "2 replicas", "Budget"),
        ([workload(replicas=1, pods=template(image="shop/user-db:1"))], "own replication", "2 rep"),
    ],
)
def test_single_pod_advice_names_only_missing_settings(objects, advised, not_advised):
    suggestion = small.findings(*objects, service())["drain-outage"].suggestion
    assert advised in suggestion
    assert not_advised not in suggestion


@pytest.mark.costly
@pytest.mark.parametrize(
    ("budgets", "outage", "fix"),
    [
        ([], "drain-outage", "add a PodDisruptionBudget"),
        ([small.budget(maxUnavailable=1)], "node-loss-outage", "add a spread over nodes"),
    ],
)
def test_the_fixes_of_operations_are_simulated(budgets, outage, fix, tmp_path):
    near = {
        "labelSelector": {"matchLabels": {"app": "web"}},
        "topologyKey": "kubernetes.io/hostname",
    }
    terms = [{"weight": 100, "podAffinityTerm": near}]
    affinity = {"podAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}
    objects = [workload(pods=template(pod={"affinity": affinity})), service()]
    path = write(tmp_path, "all", [*objects, *budgets, node("a", 4), node("b", 4), node("c", 4)])
    found = {
        each.type.id: each
        for each in check([path], budget="1", verify_notes=True, all_traces=False).causes
    }
    assert found[outage].suggestion.startswith(fix)
    assert "rollout-drops-requests" in found
    assert [name for name, each in found.items() if not each.verified] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("behaviour", "cause", "fix"),
    [
        ("opens_after=90", "livenessProbe kills main, which needs 90", "add a startupProbe"),
        ("opens_after=2 answers_in=3", "livenessProbe kills main, which answers", "timeoutSeconds"),
    ],
)
def test_verified_fix_names_the_cause_of_a_container_kill(behaviour, cause, fix):
    probed = small.container(livenessProbe={"httpGet": {"port": 80}})
    found = small.findings(
        small.workload(probed, annotations=small.behaviour_annotations(main=behaviour))
    )
    killed = found["containers-killed"]
    assert cause in killed.story[-1]
    assert fix in killed.suggestion
    assert killed.verified


def test_a_hook_deadlock_has_one_id():
    assert len(small.findings(job(HOOK, **READS), settings())) == 1


@pytest.mark.slow
def test_a_switch_to_recreate_needs_a_patch_of_the_live_object(tmp_path):
    new = workload(strategy={"type": "Recreate", "rollingUpdate": None})
    (found,) = upgrade_findings(tmp_path, [workload()], [new], "server-side")
    assert "null" not in found.suggestion
    assert [each.is_live for each in found.verified] == [True]


@pytest.mark.slow
def test_the_old_selector_alone_is_not_advised_if_the_labels_changed_too(tmp_path):
    new = workload(pods=template({"app": "shop"}), selector={"matchLabels": {"app": "shop"}})
    (found,) = upgrade_findings(tmp_path, [workload()], [new])
    assert "and its labels" in found.suggestion
    assert found.verified


@pytest.mark.slow
@pytest.mark.parametrize(
    "twice",
    [
        {"ports": [{"name": name, "containerPort": 8080} for name in ("http", "metrics")]},
        {"env": [{"name": "A", "value": value} for value in "12"]},
    ],
)
@pytest.mark.parametrize(
    ("tool", "expected"),
    [("server-side", [Severity.WRONG]), ("helm", [Severity.WARNING]), ("kubectl", [])],
)
def test_server_side_apply_rejects_duplicate_keys(twice, tool, expected, tmp_path):
    found = upgrade_findings(tmp_path, [workload()], [workload(pods=template(**twice))], tool)
    assert [each.weight for each in found] == expected
    assert all(each.verified and each.field_path.endswith("[1]") for each in found)


@pytest.mark.slow
def test_helm_deletes_in_install_order_and_runs_a_hook_for_each_event(tmp_path):
    notes = {
        "helm.sh/hook": "pre-upgrade,post-upgrade",
        "helm.sh/hook-delete-policy": "hook-failed",
    }
    old, new = [workload(meta=CHART), service(), settings()], [job({"annotations": notes})]
    plan = plan_upgrade([write(tmp_path, "a", old)], read_manifests([write(tmp_path, "b", new)]))
    kinds = [each.entry.obj.kind for each in plan.changes]
    assert kinds == ["Job", "ConfigMap", "Service", "Deployment", "Job"]
    (found,) = upgrade_findings(tmp_path, old, new)
    assert "already exists" in found.story[0]


@pytest.mark.slow
@pytest.mark.parametrize(("owner", "is_stuck"), [("web", True), ("shared", False)])
def test_a_hook_waits_only_for_its_own_release(owner, is_stuck, tmp_path):
    def of(release, **more):
        return {"annotations": {"meta.helm.sh/release-name": release, **more}}

    old = [obj("Secret", name, meta=of(name)) for name in ("web", "shared")]
    hook = job(of("web", **{"helm.sh/hook": "pre-upgrade"}), **READS)
    new = write(tmp_path, "new", [*old, hook, settings(meta=of(owner))])
    found = check([new], budget="1", upgrade_from=[write(tmp_path, "old", old)]).causes
    assert ("upgrade-hook-stuck" in [each.type.id for each in found]) == is_stuck


@pytest.mark.slow
def test_a_name_is_neither_a_log_command_nor_a_link(tmp_path, capsys):
    role = {"kind": "Role", "name": "x\n::error::a ##[error]b [link](mailto:x) {0}"}
    binding = obj("RoleBinding", "b", "rbac.authorization.k8s.io/v1", roleRef=role)
    path = write(
        tmp_path,
        "all",
        [workload(replicas=0), binding | {"subjects": [{"kind": "User", "name": "u"}]}],
    )
    for form in ("text", "junit", "sarif"):
        main(["check", path, "--steps", "1", "--no-save", "--format", form])
        out = capsys.readouterr().out
        assert "mailto" in out
        assert "##[" not in out
        assert not any(line.lstrip().startswith("::") for line in out.splitlines())
    text = json.loads(out)["runs"][0]["results"][0]["message"]["text"]
    assert r"\[link\](mailto:x) {{0}}" in text


@pytest.mark.slow
def test_no_fix_is_verified_among_too_many_objects(tmp_path, monkeypatch):
    manifests = read_manifests([write(tmp_path, "all", [workload(), service()])])
    config, _ = build_kube_config(manifests)
    finding = ManifestFinding(
        "drain-outage", (), "", Severity.WARNING, about="Deployment default/web"
    )
    harmless = [Edit(finding.about, "spec.revisionHistoryLimit", 3)]
    harmful = [Edit(finding.about, "spec.paused", True)]
    assert not adds_static_finding(manifests, harmless)
    assert adds_static_finding(manifests, harmful)
    assert try_fix(finding, harmful, manifests, config).effect is FixEffect.HARMS
    monkeypatch.setattr("wavetank.checks.recheck.MAX_OBJECTS", 1)
    assert adds_static_finding(manifests, harmless)
    assert try_fix(finding, harmful, manifests, config).effect is FixEffect.UNKNOWN
