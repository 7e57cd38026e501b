"""Every fix that ``check`` calls verified passes ``check --base --strict``.

The availability table takes most of the time, so only some cases compare it. With ``ALL_TABLES=1``
in the environment, all do.
"""

import ast
import json
import os
import subprocess
from collections import Counter
from pathlib import Path

import pytest
import yaml

from tests.checks import small_inputs as small
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.test_fixes import SCALER
from tests.checks.test_patch import as_yaml
from tests.checks.zone_inputs import (
    OVER_ZONES,
    REQUIRED,
    SPREAD,
    ZONE,
    application,
    disk,
    in_values,
    with_claim,
)
from wavetank import checks
from wavetank.checks.entry_point import check
from wavetank.checks.finding_causes import _MAPPINGS, fixes_for
from wavetank.checks.patch import TrialBudget
from wavetank.checks.patch_gate import PatchGate
from wavetank.checks.recheck import FixEffect, FixTrial, try_fix
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.engine.fixes import remedies
from wavetank.engine.fixes.candidates import suggested_remedies
from wavetank.manifests.fixes.edits import apply_edits
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.repository import Renderer
from wavetank.report.explanation.causes import Cause

pytestmark = pytest.mark.slow


def quota(pods):
    return small.obj("ResourceQuota", "pods", spec={"hard": {"pods": str(pods)}})


def surging_daemons():
    server = small.container(ports=[{"containerPort": 80, "hostPort": 80}])
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    return [small.workload(server, kind="DaemonSet", updateStrategy=strategy)]


def one_on_each_node(*others):
    term = OVER_ZONES | {"topologyKey": "kubernetes.io/hostname"}
    pod = {"affinity": {"podAntiAffinity": {REQUIRED: [term]}}}
    return [small.node("a"), small.node("b"), small.workload(replicas=2, pod=pod), *others]


def killed(behaviour, **fields):
    probed = small.container(livenessProbe={"httpGet": {"port": 80}}, **fields)
    return [small.workload(probed, annotations=small.behaviour_annotations(main=behaviour))]


def together(key, nodes, *others, **pod):
    terms = [{"weight": 100, "podAffinityTerm": OVER_ZONES | {"topologyKey": key}}]
    affinity = {"podAffinity": {PREFERRED: terms}}
    return application(*nodes, *others, replicas=2, pod={"affinity": affinity, **pod})


def nodes_in(zones):
    nodes = [small.node(f"n{index}") for index in range(len(zones))]
    for node, zone in zip(nodes, zones, strict=True):
        node["metadata"]["labels"][ZONE] = zone
    return nodes


def pair(*others, **spec):
    return [small.workload(replicas=2, **spec), *others]


def on_node(name):
    pod = {"nodeSelector": {HOST: name}}
    return with_claim(disk(), *nodes_in("aa"), pod=pod, storageClassName="disk")


PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
HOST = "kubernetes.io/hostname"
BUDGET = small.budget(maxUnavailable=1)
RECREATE = {"type": "Recreate"}
ALL_AT_ONCE = {"rollingUpdate": {"maxUnavailable": 2, "maxSurge": 0}}
SCALED = {"containers": [small.container(cpu="100m")]}
SPREAD_OUT = [
    *nodes_in("abc"),
    small.workload(replicas=3, pod={"topologySpreadConstraints": [SPREAD]}),
]
TAINTED = small.node("d", taints=[{"key": "dedicated", "effect": "NoSchedule"}])
FIRST_NODE = {"weight": 100, "preference": in_values(HOST, "n0")["nodeSelectorTerms"][0]}
PREFERS_FIRST_NODE = {"nodeAffinity": {PREFERRED: [FIRST_NODE]}}
ON_ONE_NODE = [
    small.workload(name="api", replicas=2, pod={"affinity": PREFERS_FIRST_NODE}),
    small.service("api", {"app": "api"}),
]
"""The loss of a node is simulated only if it has all pods of a Service."""

OF_OTHER_PODS = SPREAD | {"topologyKey": HOST, "labelSelector": {"matchLabels": {"app": "other"}}}

CASES = {
    "volume": (with_claim(), "rollout-blocked-by-volume", "NO_SURGE"),
    "quota": (application(quota(2), replicas=2), "rollout-stuck", "NO_SURGE"),
    "budget": (
        application(small.budget(maxUnavailable=0), kind="StatefulSet"),
        "pdb-blocks-drain",
        "BUDGET",
    ),
    "host port": (surging_daemons(), "rollout-stuck", "NO_SURGE"),
    "full nodes": (one_on_each_node(small.budget(minAvailable=2)), "rollout-stuck", "NO_SURGE"),
    "guarded pod": (
        [small.workload(), small.budget(minAvailable=1)],
        "pdb-blocks-drain",
        "MORE_REPLICAS",
    ),
    "weak budget": (pair(small.budget(minAvailable=0)), "pdb-allows-all-evictions", "BUDGET"),
    "unready": (pair(BUDGET), "drain-blocked-by-unready-pods", "EVICT_UNREADY"),
    "slow start": (killed("opens_after=90"), "containers-killed", "STARTUP_PROBE"),
    "slow answer": (killed("opens_after=2 answers_in=3"), "containers-killed", "PROBE_TIMEOUTS"),
    "wrong port": (killed("ports=81"), "containers-killed", "PROBE_PORTS"),
    "memory": (
        killed("memory=200Mi", resources={"limits": {"memory": "100Mi"}}),
        "containers-killed",
        "HIGHER_MEMORY_LIMIT",
    ),
    "paused": ([small.workload(paused=True)], "deployment-paused", ""),
    "hung job": (
        [small.job(cron={"concurrencyPolicy": "Forbid"})],
        "job-deadline-missing",
        "JOB_DEADLINE",
    ),
    "scaled": (
        [small.workload(replicas=1, pod=SCALED), SCALER],
        "hpa-replicas-conflict",
        "WITHOUT_REPLICAS",
    ),
    "one pod": (application(), "drain-outage", "MORE_REPLICAS BUDGET"),
    "low minimum": (
        application(SCALER, BUDGET, replicas=2, pod=SCALED),
        "drain-outage",
        "HIGHER_MINIMUM",
    ),
    "two drains": (application(*nodes_in("aaa"), replicas=2), "drain-two-nodes-outage", "BUDGET"),
    "one node": (together(HOST, nodes_in("aaa"), BUDGET), "node-loss-outage", "NODE_SPREAD"),
    "one zone": (together(ZONE, nodes_in("aabc"), BUDGET), "zone-loss-outage", "ZONE_SPREAD"),
    "recreate": (application(replicas=2, strategy=RECREATE), "rollout-outage", "SURGE"),
    "all at once": (
        application(quota(2), replicas=2, strategy=ALL_AT_ONCE),
        "rollout-outage",
        "ONE_AT_A_TIME",
    ),
    "no hooks": (
        [small.workload(small.container(ports=[{"containerPort": 80}])), small.service()],
        "rollout-drops-requests",
        "PRE_STOP_SLEEP READINESS_PROBE",
    ),
    "spread drain": (SPREAD_OUT, "drain-unschedulable", "HONOUR_TAINTS"),
    "spread zone loss": ([*SPREAD_OUT, TAINTED], "zone-loss-unschedulable", "HONOUR_TAINTS"),
    "spread node loss": (
        [*SPREAD_OUT, TAINTED, *ON_ONE_NODE],
        "node-loss-unschedulable",
        "HONOUR_TAINTS",
    ),
    "weak spread": (
        together(HOST, nodes_in("aaa"), BUDGET, topologySpreadConstraints=[OF_OTHER_PODS]),
        "node-loss-outage",
        "ANTI_AFFINITY",
    ),
}
"""The objects, the id of a finding, and the remedies of its verified fix."""

WITH_TABLE = {"volume", "quota", "budget", "host port", "full nodes", "low minimum", "no hooks"}

NEVER_ADVISED = {"REPLACE_JOB"}
"""``job-deadline-missing`` has advice of its own, so it tries only the first of its remedies."""

TWICE = small.container(env=[{"name": "A", "value": value} for value in "12"])
RELABELLED = pair(name="shop")[0] | {"metadata": {"name": "web"}}

UPGRADES = {
    "duplicate key": (pair(), [small.workload(TWICE, replicas=2)], "upgrade-rejected"),
    "immutable field": (
        pair(kind="StatefulSet"),
        pair(kind="StatefulSet", podManagementPolicy="Parallel", minReadySeconds=1),
        "upgrade-rejected",
    ),
    "selector": (
        pair(),
        [RELABELLED],
        "upgrade-rejected",
    ),
    "live strategy": (pair(), pair(strategy=RECREATE), "upgrade-rejected"),
    "no room": (
        pair(small.node("a"), pod={"containers": [small.container(cpu="1")]}),
        pair(small.node("a"), pod=SCALED),
        "upgrade-stalls",
    ),
    "no room for one": (
        application(small.node("a"), pod={"containers": [small.container(cpu="2")]}),
        application(small.node("a"), pod=SCALED),
        "upgrade-stalls",
    ),
}
"""The old objects, the new ones, of which the first is fixed, and the id of the finding."""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check_objects(objects, **options):
    Path("app.yaml").write_text(as_yaml(objects))
    return check(["app.yaml"], budget="1", all_traces=False, timelines=False, **options)


@pytest.fixture
def try_only(monkeypatch):
    """``try_only(type_id)``: the fixes of other findings are not simulated."""

    def restrict(type_id):
        def try_own_fix(finding, *arguments, **options):
            if finding.type.id != type_id:
                return FixTrial(FixEffect.UNKNOWN)
            return try_fix(finding, *arguments, **options)

        monkeypatch.setattr("wavetank.checks.advice.try_fix", try_own_fix)

    return restrict


def commit():
    for command in ("init", "add .", "-c user.name=t -c user.email=t@example.com commit -m old"):
        subprocess.run(["git", *command.split()], check=True, capture_output=True)


def gate_failures(objects, **options):
    causes = check_objects(objects, **options).causes
    return [each.type.id for each in causes if each.weight is not Severity.NOTE]


def finding_of(checked, type_id):
    found = {each.type.id: each for each in checked.causes}
    assert type_id in list(found)
    return found[type_id]


def harm_of(checked, finding, edits, questions=True):
    """Return why the gate refuses the edits, or ""."""
    gate = PatchGate(checked, Renderer(), TrialBudget(10**7, lambda text: None))
    targets = finding.planned.targets
    name = targets.among([finding.about])[0]
    patch = build_patch([(targets.source_of(name), name, list(edits))])
    verdicts = [verdict for _, verdict in gate.judge(patch, questions)]
    if not verdicts:  # the edit removes a default value, so no workload differs
        commit()
        (text,) = patch.new_texts.values()
        return "".join(gate_failures(list(yaml.safe_load_all(text)), base="HEAD"))
    return "".join(verdict.harm for verdict in verdicts)


def names_of(used):
    return {name for name, each in vars(remedies).items() if any(each is e for e in used)}


@pytest.mark.costly
@pytest.mark.parametrize("name", CASES)
def test_a_verified_fix_passes_the_gate(name, try_only):
    objects, type_id, expected = CASES[name]
    try_only(type_id)
    questions = name in WITH_TABLE or "ALL_TABLES" in os.environ
    checked = check_objects(objects, verify_notes=True, questions=questions)
    finding = finding_of(checked, type_id)
    assert finding.verified, finding.suggestion
    assert harm_of(checked, finding, finding.verified, questions) == ""
    assert names_of([each.remedy for each in finding.planned.candidate]) == set(expected.split())


@pytest.mark.costly
def test_a_fix_that_stops_the_only_pod_is_suggested_but_not_verified(try_only):
    try_only("rollout-stuck")
    finding = finding_of(check_objects(application(quota(1)), questions=False), "rollout-stuck")
    assert "maxUnavailable: 1" in finding.suggestion
    assert not finding.verified


@pytest.mark.costly
def test_a_budget_that_blocks_the_drain_of_the_only_node_is_no_fix():
    checked = check_objects(application(small.node("only"), replicas=2), questions=False)
    finding = finding_of(checked, "drain-outage")
    assert "add a second node" in finding.suggestion
    assert not finding.verified
    (workload,) = all_pod_sources(checked.manifests)
    budget = next(fixes_for(finding, workload, finding.planned.targets))
    trial = try_fix(finding, budget.edits, checked.manifests, checked.config)
    assert "PodDisruptionBudget" in budget.text
    assert (trial.effect, trial.caused.type.id) == (FixEffect.HARMS, "drain-stuck")


def with_edits(objects, edits):
    return [apply_edits(json.loads(json.dumps(objects[0])), edits), *objects[1:]]


def deploy(objects):
    Path("app.yaml").write_text(as_yaml(objects))
    commit()


@pytest.mark.costly
@pytest.mark.parametrize("name", UPGRADES)
def test_the_verified_fix_of_an_upgrade_passes_the_gate(name, try_only):
    old, new, type_id = UPGRADES[name]
    try_only(type_id)
    deploy(old)
    options = {"base": "HEAD", "apply_with": "server-side"}
    finding = finding_of(check_objects(new, questions=False, **options), type_id)
    assert finding.verified, finding.suggestion
    if live := [each for each in finding.verified if each.is_live]:
        deploy(with_edits(old, live))
    fixed = with_edits(new, [each for each in finding.verified if not each.is_live])
    assert gate_failures(fixed, **options) == []


@pytest.mark.costly
@pytest.mark.parametrize(
    ("objects", "type_id", "advice"),
    [
        (application(strategy=RECREATE), "drain-outage", "2 replicas"),
        (together(HOST, nodes_in("aa"), BUDGET), "node-loss-outage", "minDomains"),
    ],
    ids=["guessed replica", "minDomains"],
)
def test_a_fix_that_the_gate_refuses_is_not_verified(objects, type_id, advice, try_only):
    try_only(type_id)
    checked = check_objects(objects, verify_notes=True)
    finding = finding_of(checked, type_id)
    assert advice in finding.suggestion
    assert not finding.verified
    targets, candidate = finding.planned
    edits = targets.edits(candidate, targets.source_of("Deployment default/web"))
    assert harm_of(checked, finding, edits)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("old", "new", "type_id", "advice"),
    [
        (on_node("n0"), on_node("n1"), "upgrade-stalls", "to Recreate with kubectl patch"),
        (
            pair(small.service()),
            [RELABELLED, small.service(selector={"app": "shop"})],
            "upgrade-rejected",
            "keep the old selector and its labels",
        ),
    ],
    ids=["attached volume", "selected labels"],
)
def test_an_upgrades_fix_that_needs_more_than_its_edit_is_not_verified(old, new, type_id, advice):
    deploy(old)
    checked = check_objects(new, base="HEAD", apply_with="server-side", questions=False)
    finding = finding_of(checked, type_id)
    assert advice in finding.suggestion
    assert not finding.verified


def test_each_mapped_type_and_remedy_has_a_case():
    assert set(_MAPPINGS) - {type_id for _, type_id, _ in CASES.values()} == set()
    kinds = {kind for each in _MAPPINGS.values() for kind in each.causes}
    causes = [Cause(kind=each, text="", workload="web") for each in kinds]
    offered = names_of([remedy for remedy, _ in suggested_remedies(causes)])
    covered = {name for _, _, names in CASES.values() for name in names.split()}
    assert offered - covered == NEVER_ADVISED


def test_each_rule_with_edits_of_its_own_is_known():
    """A new ``Fix`` with edits can be verified, so it needs a case above."""
    root = Path(checks.__file__).parent
    found = Counter(
        path.relative_to(root).as_posix()
        for path in root.rglob("*.py")
        if "Fix(" in (text := path.read_text())
        for call in ast.walk(ast.parse(text))
        if isinstance(call, ast.Call) and getattr(call.func, "id", "") == "Fix"
        if call.args[1:] or any(each.arg == "edits" for each in call.keywords)
    )
    assert found == {
        "container_trials.py": 1,  # rests on an assumption, so it is only called tried
        "finding_causes.py": 1,
        "rules/rollouts.py": 1,
        "upgrade/advice.py": 3,
        "upgrade/list_keys.py": 1,
        "upgrade/simulation.py": 2,
    }
