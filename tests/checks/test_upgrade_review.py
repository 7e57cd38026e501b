"""Upgrade findings that need no simulation: lost roles, replaced scalers, and the choice of fix."""

import pytest

from tests.checks.test_adapters import autoscaler, scaled_object
from tests.checks.test_upgrades import findings, stateful_set
from tests.checks.upgrade_inputs import obj, template, workload, write
from wavetank.checks.upgrade.advice import check_upgrade_statically
from wavetank.checks.upgrade.plan import plan_upgrade
from wavetank.manifests import read_manifests
from wavetank.manifests.adapters.translation import with_adapted_objects

pytestmark = pytest.mark.slow

RBAC = "rbac.authorization.k8s.io/v1"
LOST, REJECTED = "upgrade-removes-permissions", "upgrade-rejected"


def controller(account="robot"):
    return workload(pods=template(pod={"serviceAccountName": account}))


def role_and_binding(name="a", kind="ClusterRole", resource="secrets", verbs=("get", "create")):
    rules = [{"apiGroups": [""], "resources": [resource], "verbs": list(verbs)}]
    subjects = [{"kind": "ServiceAccount", "name": "robot", "namespace": "default"}]
    reference = {"kind": kind, "name": name}
    binding = obj(f"{kind}Binding", name, RBAC, roleRef=reference, subjects=subjects)
    return [obj(kind, name, RBAC, rules=rules), binding]


def with_metadata(manifest, **metadata):
    return manifest | {"metadata": manifest["metadata"] | metadata}


def reader(meta=None, image="web:1", **data):
    env = [{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "db", "key": "a"}}}]
    secret = obj("Secret", "db", stringData={"a": "1", "b": "1"} | data)
    return [workload(pods=template(env=env, image=image), meta=meta), secret]


def sized(limit=None, request=None, **container):
    amounts = {"limits": limit, "requests": request}
    resources = {key: {"memory": amount} for key, amount in amounts.items() if amount}
    return [workload(pods=template(resources=resources, **container))]


LOWERED = "upgrade-lowers-memory-limit"
STALE = "upgrade-keeps-old-env"
RELOADED = {"annotations": {"reloader.stakater.com/auto": "true"}}
DUMPED = reader(meta={"uid": "0a1b", "resourceVersion": "7"})
DUMPED[0]["spec"]["template"]["metadata"] |= {
    "annotations": {"kubectl.kubernetes.io/restartedAt": "2024-01-01T00:00:00Z"},
    "creationTimestamp": None,
}
DUMPED[0]["spec"]["template"]["spec"] |= {"dnsPolicy": "ClusterFirst", "securityContext": {}}
BOUND = [controller(), *role_and_binding()]
ADOPTING = with_metadata(
    scaled_object(advanced={"horizontalPodAutoscalerConfig": {"name": "web"}}),
    annotations={"scaledobject.keda.sh/transfer-hpa-ownership": "true"},
)
UPGRADES = {
    "secret rotated": (reader(), reader(a="2"), STALE),
    "secret rotated in a dump": (DUMPED, reader(a="2"), STALE),
    "other key rotated": (reader(), reader(b="2"), None),
    "secret rotated with a rollout": (reader(), reader(a="2", image="web:2"), None),
    "secret rotated with Reloader": (reader(), reader(a="2", meta=RELOADED), None),
    "limit below the old request": (sized("4Gi", "1Gi"), sized("512Mi"), LOWERED),
    "limit below the old limit, which was the request": (sized("4Gi"), sized("1Gi"), LOWERED),
    "first limit below the old request": (sized(request="1Gi"), sized("512Mi"), LOWERED),
    "limit of the pod below the old request": (
        sized("1Gi"),
        sized(pod={"resources": {"limits": {"memory": "512Mi"}}}),
        LOWERED,
    ),
    "limit at the old request": (sized("4Gi", "1Gi"), sized("1024Mi"), None),
    "only the request lowered": (sized("4Gi", "1Gi"), sized("4Gi", "1Mi"), None),
    "first limit without an old request": (sized(), sized("1Mi"), None),
    "limit removed": (sized("1Gi"), sized(), None),
    "role deleted": (BOUND, [controller()], LOST),
    "account renamed": (BOUND, [controller("other"), *role_and_binding()], LOST),
    "one of two roles deleted": ([*BOUND, *role_and_binding("b", resource="pods")], BOUND, LOST),
    "role renamed": (BOUND, [controller(), *role_and_binding("b")], None),
    "role narrowed": (BOUND, [controller(), *role_and_binding(kind="Role", verbs=["get"])], None),
    "wildcard narrowed": ([controller(), *role_and_binding("b", resource="*")], BOUND, None),
    "workload deleted too": (BOUND, [workload("other")], None),
    "scaler renamed": (
        [workload(), scaled_object()],
        [workload(), with_metadata(scaled_object(), name="b")],
        REJECTED,
    ),
    "autoscaler replaced": ([workload(), autoscaler()], [workload(), scaled_object()], REJECTED),
    "autoscaler adopted": ([workload(), autoscaler()], [workload(), ADOPTING], None),
    "scaler changed": (
        [workload(), scaled_object()],
        [workload(), scaled_object(minReplicaCount=3)],
        None,
    ),
}


@pytest.mark.parametrize("name", UPGRADES)
def test_static_upgrade_findings(name, tmp_path):
    old, new, expected = UPGRADES[name]
    manifests = with_adapted_objects(read_manifests([write(tmp_path, "new", new)]))
    found = check_upgrade_statically(plan_upgrade([write(tmp_path, "old", old)], manifests))
    assert [each.type.id for each in found] == [expected] * bool(expected)


def test_the_fix_for_a_claim_template_fits_the_changed_field(tmp_path):
    labelled = stateful_set()
    labelled["spec"]["volumeClaimTemplates"][0]["metadata"]["labels"] = {"team": "a"}
    (label,) = findings(tmp_path, [stateful_set()], [labelled])
    (size,) = findings(tmp_path, [stateful_set()], [stateful_set("2Gi")])
    assert "labels" in label.suggestion
    assert "resize" not in label.suggestion
    assert "resize" in size.suggestion
