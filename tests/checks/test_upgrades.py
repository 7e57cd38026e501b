"""``check NEW --from OLD``: each fault is named with its cause, and sound upgrades are silent."""

import pytest

from tests.checks.upgrade_inputs import claim, job, node, obj, service, template, workload, write
from wavetank.checks.entry_point import check
from wavetank.checks.rules.upgrades import check_version_labels
from wavetank.checks.upgrade.plan import plan_upgrade
from wavetank.checks.upgrade.simulation import check_upgrade
from wavetank.cli import main
from wavetank.core.traces.replay import replay
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.manifests import read_manifests
from wavetank.manifests.adapters.translation import with_adapted_objects

CHART = {"labels": {"helm.sh/chart": "web-1.0.0"}}
HOOK = {"annotations": {"helm.sh/hook": "pre-install,pre-upgrade"}}
KEPT = {"annotations": {"helm.sh/resource-policy": "keep"}}
RELEASE = {"uid": "u1", "annotations": {"meta.helm.sh/release-name": "web"}}
TIERED = template({"tier": "api"})
READS = {"envFrom": [{"configMapRef": {"name": "settings"}}]}
MOUNTS = template(pod={"volumes": [{"name": "d", "persistentVolumeClaim": {"claimName": "data"}}]})
NODES = [node("a", 1), node("b", 1)]
NO_DOWNTIME = {"rollingUpdate": {"maxUnavailable": 0}}
APART = {"labelSelector": {"matchLabels": {"app": "web"}}, "topologyKey": "kubernetes.io/hostname"}
ANTI = {
    "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [APART]}}
}
PORT_9090 = template(ports=[{"name": "http", "containerPort": 9090}])


def settings(value="1", meta=None, **more):
    return obj("ConfigMap", "settings", meta=meta, data={"a": value}, **more)


def secret(value):
    return obj("Secret", "key", immutable=True, stringData={"password": value})


def stateful_set(size="1Gi", name="web", **spec):
    volume = {"metadata": {"name": "data"}, "spec": claim(size)["spec"]}
    return workload(name, "StatefulSet", volumeClaimTemplates=[volume], **spec)


def binding(role):
    ref = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": role}
    return obj("RoleBinding", "b", "rbac.authorization.k8s.io/v1", roleRef=ref)


def storage_class(expands):
    return obj(
        "StorageClass", "disk", "storage.k8s.io/v1", provisioner="a.b", allowVolumeExpansion=expands
    )


def quota(pods):
    return obj("ResourceQuota", "q", spec={"hard": {"pods": pods}})


REJECTED, OUTAGE, STALLS = "upgrade-rejected", "upgrade-outage", "upgrade-stalls"
REMOVED = "upgrade-removes-used-object"
TWO_LABELS = {"matchLabels": {"app": "web", "tier": "api"}}
CALLER = workload(pods=template(env=[{"name": "DB", "value": "postgres://db:5432"}]))
ACCOUNT_USER = workload(pods=template(pod={"serviceAccountName": "web"}))
ROLLOUT = workload(kind="Rollout", strategy={"canary": {}})
TAKES_OVER = {"kind": "Deployment", "name": "web", "scaleDown": "onsuccess"}
SECURED = obj(
    "Ingress",
    "i",
    "networking.k8s.io/v1",
    spec={"rules": [{"host": "a.org"}], "tls": [{"secretName": "key"}]},
)
DISK = {"metadata": {"name": "data"}, "spec": claim(storageClassName="disk")["spec"]}
ON_DISK = workload(kind="StatefulSet", volumeClaimTemplates=[DISK])

KEPT_HOOK = {
    "annotations": {"helm.sh/hook": "post-install,post-upgrade", "helm.sh/resource-policy": "keep"}
}

FAULTS = {
    "a workload that is a hook": (
        [workload(meta=KEPT_HOOK), service()],
        [workload(meta=KEPT_HOOK, pods=template(image="web:2")), service()],
        OUTAGE,
        "Deployment default/web is a hook, so helm upgrade deletes it",
    ),
    "a Service that is a hook": (
        [workload(), service(meta=KEPT_HOOK)],
        [workload(), service(meta=KEPT_HOOK)],
        OUTAGE,
        "Service default/web is a hook",
    ),
    "selector": (
        [workload()],
        [workload(pods=TIERED, selector=TWO_LABELS)],
        REJECTED,
        "matchLabels.tier",
    ),
    "selector of a dump": (
        [workload(pods=TIERED, selector=TWO_LABELS, meta=RELEASE)],
        [workload()],
        REJECTED,
        "spec.selector",
    ),
    "claim template": ([stateful_set()], [stateful_set("2Gi")], REJECTED, "from '1Gi' to '2Gi'"),
    "serviceName": (
        [stateful_set(serviceName="a")],
        [stateful_set(serviceName="b")],
        REJECTED,
        "serviceName",
    ),
    "Job": ([job()], [job(image="web:2")], REJECTED, "containers[0].image"),
    "headless": ([service()], [service(clusterIP="None")], REJECTED, "clusterIP"),
    "ConfigMap": ([settings(immutable=True)], [settings("2", immutable=True)], REJECTED, "data"),
    "Secret": ([secret("one")], [secret("two")], REJECTED, "data"),
    "roleRef": ([binding("a")], [binding("b")], REJECTED, "roleRef"),
    "smaller claim": ([claim()], [claim("1Gi")], REJECTED, "storage"),
    "class": (
        [claim(storageClassName="a")],
        [claim(storageClassName="b")],
        REJECTED,
        "storageClassName",
    ),
    "no expansion": (
        [storage_class(False), claim(storageClassName="disk")],
        [storage_class(False), claim("3Gi", storageClassName="disk")],
        REJECTED,
        "resize",
    ),
    "hook becomes regular": ([settings(meta=HOOK)], [settings()], REJECTED, "ownership"),
    "hook": (
        [workload()],
        [workload(), settings(), job(HOOK, **READS)],
        "upgrade-hook-stuck",
        "settings",
    ),
    "Service selector": (
        [workload(), service()],
        [workload(pods=TIERED), service(selector={"tier": "api"})],
        OUTAGE,
        "tier=api",
    ),
    "targetPort": (
        [workload(), service()],
        [workload(pods=PORT_9090), service(target=9090)],
        OUTAGE,
        "9090",
    ),
    "rename": ([workload(), service()], [workload("api"), service()], OUTAGE, "deletes Deployment"),
    "Rollout": ([workload(), service()], [ROLLOUT, service()], OUTAGE, "the old Deployment"),
    "account that a dump lacks": (
        [workload(meta=RELEASE), obj("ServiceAccount", "default", meta={"uid": "u2"})],
        [ACCOUNT_USER],
        STALLS,
        "web",
    ),
    "used ConfigMap": (
        [settings(), workload(pods=template(**READS))],
        [workload(pods=template(**READS))],
        REMOVED,
        "settings",
    ),
    "used account": (
        [obj("ServiceAccount", "web"), ACCOUNT_USER],
        [ACCOUNT_USER],
        REMOVED,
        "API access",
    ),
    "used claim": (
        [claim(), workload(pods=MOUNTS)],
        [workload(pods=MOUNTS)],
        REMOVED,
        "data is lost",
    ),
    "used certificate": ([secret("a"), SECURED], [SECURED], REMOVED, "Ingress default/i"),
    "used class": ([storage_class(True), ON_DISK], [ON_DISK], REMOVED, "never bind"),
    "called Service": ([service("db"), CALLER], [CALLER], REMOVED, "Service default/db"),
    "quota": ([quota(2), workload()], [quota(2), workload(pods=TIERED)], STALLS, "exceeded quota"),
    "capacity": (
        [*NODES, workload()],
        [workload(pods=template(resources={"requests": {"cpu": 1}}))],
        STALLS,
        "insufficient",
    ),
    "anti-affinity": (
        [*NODES, workload(pods=template(pod=ANTI))],
        [workload(pods=TIERED)],
        STALLS,
        "affinity",
    ),
    "reference that a dump lacks": (
        [workload(meta=RELEASE), obj("ConfigMap", "other", meta={"uid": "u2"})],
        [workload(pods=template(**READS))],
        STALLS,
        "not found",
    ),
}

SOUND = {
    "a hook beside a workload that stays": (
        [workload(), workload("extra", meta=KEPT_HOOK), service()],
    )
    * 2,
    "image": ([workload(), service()], [workload(pods=template(image="web:2")), service()]),
    "pod label": ([workload(), service()], [workload(pods=TIERED), service()]),
    "named port": (
        [workload(), service(target="http")],
        [workload(pods=PORT_9090), service(target="http")],
    ),
    "larger claim": ([claim(), workload(pods=MOUNTS)], [claim("3Gi"), workload(pods=MOUNTS)]),
    "StatefulSet image": ([stateful_set()], [stateful_set(pods=template(image="web:2"))]),
    "migration by workloadRef": (
        [workload(), service()],
        [
            workload(),
            service(),
            workload(
                "next", "Rollout", strategy={"canary": {}}, template=None, workloadRef=TAKES_OVER
            ),
        ],
    ),
    "hook Job": ([job(HOOK)], [job(HOOK, image="web:2")]),
    "Job with a TTL": ([job(spec={"ttlSecondsAfterFinished": 0})], [job(image="web:2")]),
    "same Secret": ([secret("one")], [secret("one") | {"metadata": {"name": "key", **CHART}}]),
    "kept": (
        [settings(meta=KEPT), workload(pods=template(**READS))],
        [workload(pods=template(**READS))],
    ),
    "no longer used": ([settings(), workload(pods=template(**READS))], [workload()]),
    "everything goes": ([settings(), workload(pods=template(**READS)), service()], [quota(5)]),
    "dump with other objects": (
        [
            workload(meta=RELEASE),
            service(meta=RELEASE, clusterIP="10.0.0.7"),
            settings(meta={"uid": "u"}),
        ],
        [workload(pods=template(**READS)), service()],
    ),
    "address left out": ([service(clusterIP="10.0.0.7")], [service(type="NodePort")]),
    "no longer a node port": (
        [service(meta=RELEASE, type="NodePort", ports=[{"port": 80, "nodePort": 30080}])],
        [service()],
    ),
    "ExternalName": ([service()], [service(type="ExternalName", externalName="a.org")]),
    "Recreate with a patch": ([workload()], [workload(strategy={"type": "Recreate"})]),
}


def findings(folder, old, new, tool="auto"):
    manifests = with_adapted_objects(read_manifests([write(folder, "new", new)]))
    return list(check_upgrade(plan_upgrade([write(folder, "old", old)], manifests, tool)))


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_is_an_error_with_its_cause(name, tmp_path):
    old, new, expected, cause = FAULTS[name]
    (found,) = [each for each in findings(tmp_path, old, new) if each.weight is Severity.WRONG]
    assert found.type.id == expected
    assert cause in " ".join(found.story)


@pytest.mark.slow
@pytest.mark.parametrize("name", SOUND)
def test_valid_upgrade_has_no_findings(name, tmp_path):
    assert [each.story for each in findings(tmp_path, *SOUND[name])] == []


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Secret", "rename", "quota", "used ConfigMap"])
def test_the_trace_replays_without_secret_values(name, tmp_path):
    (found,) = findings(tmp_path, *FAULTS[name][:2])
    assert replay(found.shown).outcome == "same"
    assert "two" not in repr(found.shown.config.patches) + repr(found.story)


@pytest.mark.slow
def test_a_rejection_by_a_quota_has_the_resource_as_its_trigger(tmp_path):
    old = [obj("ResourceQuota", "q", spec={"hard": {"services": 1}}), workload(), service()]
    (found,) = findings(tmp_path, old, [*old, service("db")])
    assert (found.type.id, found.triggers) == (REJECTED, {"quota services"})


@pytest.mark.slow
def test_the_tool_decides_about_deletions_and_defaulted_fields(tmp_path):
    assert not findings(tmp_path, *FAULTS["used ConfigMap"][:2], "kubectl")
    (found,) = findings(tmp_path, *SOUND["Recreate with a patch"], "server-side")
    assert (found.weight, found.field_path[:13]) == (Severity.WRONG, "spec.strategy")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ([workload(replicas=3)], [workload(replicas=None)], "upgrade-resets-replicas"),
        ([stateful_set()], [stateful_set(name="db")], "upgrade-loses-data"),
    ],
)
def test_side_effects_are_warnings(old, new, expected, tmp_path):
    assert [(e.type.id, e.weight) for e in findings(tmp_path, old, new)] == [
        (expected, Severity.WARNING)
    ]


@pytest.mark.parametrize(
    ("labels", "warns"),
    [
        ({"helm.sh/chart": "web-1.2.3"}, True),
        ({"chart": "web-1.2.3"}, True),
        ({"version": "v1"}, False),
    ],
)
def test_a_version_in_a_selector_is_a_warning(labels, warns, tmp_path):
    objects = [
        workload(pods=template(labels), selector={"matchLabels": labels}),
        service(selector=labels),
    ]
    found = list(check_version_labels(read_manifests([write(tmp_path, "one", objects)])))
    assert len(found) == 2 * warns


@pytest.mark.costly
def test_leftover_cluster_objects_are_not_reported_as_missing(tmp_path):
    old = [
        workload(meta=RELEASE),
        claim() | {"metadata": {"name": "data", "uid": "u"}},
        service("db", meta={"uid": "v"}),
    ]
    pods = template(
        pod={"volumes": MOUNTS["spec"]["volumes"]},
        env=[{"name": "A", "value": "db.default.svc:80"}],
    )
    new = write(tmp_path, "new", [workload(pods=pods)])
    checked = check([new], budget="1", upgrade_from=[write(tmp_path, "old", old)])
    assert [each.story for each in checked.causes] == []


@pytest.mark.costly
def test_the_command_names_the_line_of_the_field(tmp_path, capsys):
    old, new = (write(tmp_path, *each) for each in zip("ab", FAULTS["selector"], strict=False))
    assert main(["check", new, "--from", old, "--steps", "1", "--no-save"]) == 1
    assert "b.yaml:10" in capsys.readouterr().out
    assert main(["check", new, "--apply-with", "helm"]) == 2
