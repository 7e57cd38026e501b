"""First installations and restarts of all pods that wait for themselves."""

import pytest

from tests.checks.small_inputs import (
    claim,
    claim_volumes,
    container,
    findings,
    is_reproduced,
    job,
    obj,
    service,
    severity,
    workload,
)
from wavetank.checks.rules.cold_start import COLD_START_FINDINGS

TCP = {"tcpSocket": {"port": 80}}


def with_metadata(manifest, **fields):
    return manifest | {"metadata": manifest["metadata"] | fields}


def variables(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


@pytest.mark.parametrize(
    ("hook_image", "env", "is_reported"),
    [
        ("tools", variables(QUEUE_ADDRESS="web:80"), True),
        ("console", variables(QUEUE_ADDRESS="web:80"), False),
        ("tools", variables(QUEUE_ADDRESS="web:80", MAIL_ADDRESS="mail:587"), False),
        ("console", variables(DB_HOST="web"), True),
    ],
)
def test_hook_calls_later_service_unless_it_inherits_the_address(hook_image, env, is_reported):
    hook = with_metadata(
        job(container(hook_image, env=env)), annotations={"helm.sh/hook": "pre-install"}
    )
    console = workload(container("console", env=env), name="console")
    found = findings(hook, console, workload(), service())
    assert ("install-waits-for-hook" in found) == is_reported


HOOK = {"helm.sh/hook": "pre-install"}
ARGO_CD = {"argocd.argoproj.io/tracking-id": "shop:x"}


@pytest.mark.parametrize(
    ("secret_name", "secret_annotations", "job_annotations", "is_reported"),
    [
        ("secrets", {}, {}, True),
        ("keys", {}, {}, False),
        ("run", {}, {}, False),
        ("secrets", {"helm.sh/hook-weight": "-1"}, {}, False),
        ("keys", {"helm.sh/hook-weight": "+1"}, {}, True),
        ("secrets", ARGO_CD, ARGO_CD, False),
    ],
)
def test_helm_orders_hooks_by_weight_then_name_then_kind(
    secret_name, secret_annotations, job_annotations, is_reported
):
    secret = with_metadata(obj("Secret", secret_name), annotations=HOOK | secret_annotations)
    run = job(container(envFrom=[{"secretRef": {"name": secret_name}}]))
    found = findings(secret, with_metadata(run, annotations=HOOK | job_annotations))
    assert ("helm-hook-deadlock" in found) == is_reported
    if is_reported:
        is_by_name = "order of their names" in found["helm-hook-deadlock"].story[0]
        assert is_by_name == (not secret_annotations)


@pytest.mark.parametrize(("deployer", "is_reported"), [(ARGO_CD, True), ({}, False)])
def test_only_argo_cd_runs_an_upgrade_hook_in_a_first_installation(deployer, is_reported):
    secret = with_metadata(obj("Secret", "keys"), annotations=deployer)
    run = job(container(envFrom=[{"secretRef": {"name": "keys"}}]))
    hook = with_metadata(run, annotations={"helm.sh/hook": "pre-upgrade"} | deployer)
    assert ("helm-hook-deadlock" in findings(secret, hook)) == is_reported


BESIDE_WEB = {
    "topologyKey": "kubernetes.io/hostname",
    "labelSelector": {"matchLabels": {"app": "web"}},
}
TOGETHER = {
    "affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [BESIDE_WEB]}}
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mode", "second", "expected"),
    [
        ("ReadWriteOnce", workload(name="worker", pod=claim_volumes()), "warning"),
        ("ReadWriteOnce", workload(name="worker", pod=claim_volumes() | TOGETHER), None),
        ("ReadWriteOnce", workload(name="worker", pod=claim_volumes(used_as=None)), None),
        ("ReadWriteOnce", workload(name="worker", pod=claim_volumes(), replicas=0), None),
        ("ReadWriteOnce", job(pod=claim_volumes()), None),
        ("ReadWriteOncePod", workload(name="worker", pod=claim_volumes() | TOGETHER), "wrong"),
        ("ReadWriteMany", workload(name="worker", pod=claim_volumes()), None),
    ],
)
def test_workloads_that_share_a_single_node_claim(mode, second, expected):
    found = findings(
        claim(mode=mode, storageClassName="gp3"), workload(pod=claim_volumes()), second
    )
    blocked = found.get("install-blocked-by-volume")
    assert (blocked and blocked.weight.value) == expected
    if blocked:
        assert blocked.is_a(*COLD_START_FINDINGS)
        assert blocked.mentions == ("Deployment default/web", "Deployment default/worker")
        assert "first install works" not in " ".join(found["rollout-blocked-by-volume"].story)


def webhook(resources, group="", operations=("CREATE", "UPDATE"), managed_by="Helm", **fields):
    rule = {"apiGroups": [group], "apiVersions": ["*"], "operations": operations}
    hook = {
        "name": "guard.example.com",
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"name": "web", "namespace": "default", "port": 80}},
        "rules": [rule | {"resources": resources}],
    }
    found = obj("MutatingWebhookConfiguration", "guard", webhooks=[hook | fields])
    found["apiVersion"] = "admissionregistration.k8s.io/v1"
    return with_metadata(found, labels={"app.kubernetes.io/managed-by": managed_by})


NOT_HELM = {"matchExpressions": [{"key": "owner", "operator": "NotIn", "values": ["helm"]}]}
POLICY = obj("Policy", "strict") | {"apiVersion": "example.com/v2"}
CERTIFICATE = obj("Certificate", "web", spec={"secretName": "tls", "issuerRef": {"name": "ca"}})
CERTIFICATE["apiVersion"] = "cert-manager.io/v1"
VALIDATING = {"kind": "ValidatingWebhookConfiguration"}
EARLY = {"argocd.argoproj.io/sync-wave": "-1"}


@pytest.mark.parametrize(
    ("objects", "blocked"),
    [
        ([webhook(["secrets"])], "Helm's release Secret"),
        ([webhook(["secrets"], failurePolicy="Ignore")], None),
        ([webhook(["secrets"], objectSelector=NOT_HELM)], None),
        ([webhook(["secrets"], managed_by="kustomize")], None),
        ([webhook(["secrets"], objectSelector=NOT_HELM), CERTIFICATE], "Secret default/tls"),
        ([webhook(["policies"], "example.com"), POLICY], "Policy default/strict"),
        ([webhook(["policies"], "example.com") | VALIDATING, POLICY], "Policy default/strict"),
        ([webhook(["policies"], "example.com", ["DELETE"]), POLICY], None),
        ([webhook(["deployments"], "apps")], None),
        ([with_metadata(webhook(["deployments"], "apps"), annotations=EARLY)], "Deployment"),
    ],
)
def test_webhook_that_blocks_its_installation(objects, blocked):
    server = workload(pod={"volumes": [{"name": "tls", "secret": {"secretName": "tls"}}]})
    server["spec"]["template"]["spec"]["containers"][0]["volumeMounts"] = [
        {"name": "tls", "mountPath": "/tls"}
    ]
    found = findings(server, service(), *objects).get("webhook-blocks-install")
    assert (found is None) == (blocked is None)
    if found:
        assert blocked in found.story[0].partition(" while ")[0]
        assert found.is_a(*COLD_START_FINDINGS) and found.mentions == ("Deployment default/web",)


def members(policy="Parallel", probe=TCP, **fields):
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return workload(
        container(**{"readinessProbe": probe} if probe else {}, **fields),
        kind="StatefulSet",
        replicas=3,
        serviceName="peers",
        podManagementPolicy=policy,
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": storage}],
    )


def four_letter_probe(*words):
    script = " && ".join(f"echo {each} | nc localhost 2181" for each in words)
    return {"exec": {"command": ["sh", "-c", script]}}


BOOTSTRAP = ["--bootstrap=http://web-0.peers:80", "--advertise=http://$(POD).peers:80"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "is_published", "expected"),
    [
        (members(args=BOOTSTRAP), False, "warning"),
        (members(args=["--join", "web-0.peers,web-1.peers"]), False, "warning"),
        (members(args=BOOTSTRAP), True, None),
        (members(args=BOOTSTRAP, probe=None), False, None),
        (members(args=BOOTSTRAP, probe=four_letter_probe("ruok")), False, None),
        (members(args=BOOTSTRAP, probe=four_letter_probe("ruok", "srvr")), False, "warning"),
        (members("OrderedReady", args=BOOTSTRAP), False, "note"),
        (members(env=variables(RETRY_JOIN="peers.default.svc")), False, "note"),
        (members(args=BOOTSTRAP[:1]), False, None),
        (members(args=BOOTSTRAP[1:]), False, None),
    ],
)
def test_members_that_find_each_other_only_when_ready(manifest, is_published, expected):
    headless = service("peers", clusterIP="None", publishNotReadyAddresses=is_published)
    assert severity("members-wait-for-peers", manifest, headless) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "check", "force_boot", "expected"),
    [
        ("OrderedReady", "check_running", "no", "warning"),
        ("Parallel", "check_running", "no", None),
        ("OrderedReady", "ping", "no", None),
        ("OrderedReady", "check_running", "yes", None),
    ],
)
def test_first_member_that_waits_for_its_peers(policy, check, force_boot, expected):
    probe = {"exec": {"command": ["rabbitmq-diagnostics", check]}}
    env = variables(RABBITMQ_FORCE_BOOT=force_boot)
    manifest = members(policy, probe, image="rabbitmq:4", env=env)
    assert severity("members-wait-for-peers", manifest) == expected


JVM = {"env": variables(JAVA_OPTS="-server")}
LATE = {"readinessProbe": TCP | {"initialDelaySeconds": 90}}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, None),
        (JVM, "note"),
        (LATE, "note"),
        ({"command": ["sh", "-c", "app migrate && exec app serve"]}, "note"),
        (JVM | LATE, "warning"),
        (JVM | LATE | {"startupProbe": TCP | {"failureThreshold": 30}}, None),
        (JVM | {"livenessProbe": TCP | {"initialDelaySeconds": 120}}, None),
        (JVM | {"livenessProbe": {"exec": {"command": ["pgrep", "java"]}}}, None),
    ],
)
def test_liveness_probe_is_reported_only_with_a_sign_of_a_slow_start(fields, expected):
    manifest = workload(container(**{"livenessProbe": TCP} | fields))
    assert severity("probe-kills-slow-start", manifest) == expected
    assert expected != "warning" or is_reproduced("probe-kills-slow-start", manifest)
