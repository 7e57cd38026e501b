"""Every fix that ``check`` calls verified passes ``check --base --strict``."""

from pathlib import Path

import pytest

from tests.checks import small_inputs as small
from tests.checks.test_patch import as_yaml
from tests.checks.zone_inputs import OVER_ZONES, REQUIRED, application, with_claim
from wavetank.checks.entry_point import check
from wavetank.checks.patch import TrialBudget
from wavetank.checks.patch_gate import PatchGate
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.repository import Renderer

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


CASES = {
    "volume": (with_claim(), "rollout-blocked-by-volume"),
    "quota": (application(quota(1)), "rollout-stuck"),
    "budget": (application(small.budget(maxUnavailable=0), kind="StatefulSet"), "pdb-blocks-drain"),
    "host port": (surging_daemons(), "rollout-stuck"),
    "full nodes": (one_on_each_node(small.budget(minAvailable=2)), "rollout-stuck"),
}


def harms_of_verified_fixes(objects, verify_notes=False):
    """Return why the gate refuses each verified fix, by the id of its finding."""
    Path("app.yaml").write_text(as_yaml(objects))
    checked = check(
        ["app.yaml"], budget="1", verify_notes=verify_notes, all_traces=False, timelines=False
    )
    gate = PatchGate(checked, Renderer(), TrialBudget(10**7, lambda text: None))
    harms = {}
    for each in (each for each in checked.causes if each.verified):
        targets = each.planned.targets
        name = targets.among([each.about])[0]
        patch = build_patch([(targets.source_of(name), name, list(each.verified))])
        verdicts = [verdict for _, verdict in gate.judge(patch, True)]
        assert verdicts
        harms[each.type.id] = "".join(verdict.harm for verdict in verdicts)
    return harms


@pytest.mark.parametrize("name", CASES)
def test_a_verified_fix_passes_the_gate(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    objects, expected = CASES[name]
    harms = harms_of_verified_fixes(objects)
    assert expected in harms
    assert harms == dict.fromkeys(harms, "")
