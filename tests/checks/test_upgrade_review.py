"""Upgrade findings that need no simulation: lost roles, replaced scalers, and the choice of fix."""

import pytest

from tests.checks.test_adapters import autoscaler, scaled
from tests.checks.test_upgrades import findings, stateful
from tests.checks.upgrade_inputs import obj, template, workload, write
from wavetank.checks.upgrade.advice import review_upgrade
from wavetank.checks.upgrade.plan import plan_upgrade
from wavetank.manifests import read_manifests
from wavetank.manifests.adapters.translation import with_stand_ins

RBAC = "rbac.authorization.k8s.io/v1"
LOST, REJECTED = "upgrade-removes-permissions", "upgrade-rejected"


def controller(account="robot"):
    return workload(pods=template(pod={"serviceAccountName": account}))


def granted(name="a", kind="ClusterRole", resource="secrets", verbs=("get", "create")):
    rules = [{"apiGroups": [""], "resources": [resource], "verbs": list(verbs)}]
    subjects = [{"kind": "ServiceAccount", "name": "robot", "namespace": "default"}]
    reference = {"kind": kind, "name": name}
    binding = obj(f"{kind}Binding", name, RBAC, roleRef=reference, subjects=subjects)
    return [obj(kind, name, RBAC, rules=rules), binding]


def named(manifest, **metadata):
    return manifest | {"metadata": manifest["metadata"] | metadata}


BOUND = [controller(), *granted()]
ADOPTING = named(
    scaled(advanced={"horizontalPodAutoscalerConfig": {"name": "web"}}),
    annotations={"scaledobject.keda.sh/transfer-hpa-ownership": "true"},
)
UPGRADES = {
    "role deleted": (BOUND, [controller()], LOST),
    "account renamed": (BOUND, [controller("other"), *granted()], LOST),
    "one of two roles deleted": ([*BOUND, *granted("b", resource="pods")], BOUND, LOST),
    "role renamed": (BOUND, [controller(), *granted("b")], None),
    "role narrowed": (BOUND, [controller(), *granted(kind="Role", verbs=["get"])], None),
    "wildcard narrowed": ([controller(), *granted("b", resource="*")], BOUND, None),
    "workload deleted too": (BOUND, [workload("other")], None),
    "scaler renamed": ([workload(), scaled()], [workload(), named(scaled(), name="b")], REJECTED),
    "autoscaler replaced": ([workload(), autoscaler()], [workload(), scaled()], REJECTED),
    "autoscaler adopted": ([workload(), autoscaler()], [workload(), ADOPTING], None),
    "scaler changed": ([workload(), scaled()], [workload(), scaled(minReplicaCount=3)], None),
}


@pytest.mark.parametrize("name", UPGRADES)
def test_review(name, tmp_path):
    old, new, expected = UPGRADES[name]
    manifests = with_stand_ins(read_manifests([write(tmp_path, "new", new)]))
    found = review_upgrade(plan_upgrade([write(tmp_path, "old", old)], manifests))
    assert [each.type.id for each in found] == [expected] * bool(expected)


@pytest.mark.slow
def test_the_fix_for_a_claim_template_fits_the_changed_field(tmp_path):
    labelled = stateful()
    labelled["spec"]["volumeClaimTemplates"][0]["metadata"]["labels"] = {"team": "a"}
    (label,) = findings(tmp_path, [stateful()], [labelled])
    (size,) = findings(tmp_path, [stateful()], [stateful("2Gi")])
    assert "labels" in label.suggestion
    assert "resize" not in label.suggestion
    assert "resize" in size.suggestion
