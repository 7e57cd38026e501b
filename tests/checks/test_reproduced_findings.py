"""Static findings are reproduced by a run, and harmless ones are not reported."""

import pytest

from tests.checks.pairs import PAIRS, SERVICE, budget, job, nodes, scaler, shop, shop_with_behaviour
from tests.checks.small_inputs import suspected_findings as all_suspected
from tests.checks.test_user_regressions import CLAIM, FOUND
from wavetank.checks.linters import linter_verdicts
from wavetank.checks.operation_findings import POD_CHURN, merge_findings
from wavetank.checks.reproduction import reproduce_finding
from wavetank.checks.routine_operations import simulate_operations
from wavetank.checks.rules.rollout_traffic import check_rollout_traffic
from wavetank.checks.runner import run_static_checks
from wavetank.cli import main
from wavetank.core.traces.replay import replay
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.read import read_manifests, read_manifests_text
from wavetank.search.reduction.partitions import partition_cluster


def read(text: str):
    manifests = read_manifests_text([("shop.yaml", text)])
    return manifests, build_kube_config(manifests)[0]


def all_suspected_findings(manifests):
    return all_suspected(manifests)


def minimal_manifest(kind: str, name: str, more: str = "", version: str = "v1") -> str:
    return f"\n{{apiVersion: {version}, kind: {kind}, metadata: {{name: {name}}}, {more}}}\n---"


def webhook_manifest(more: str = "") -> str:
    said = f"""webhooks: [{{name: pods.example.org, sideEffects: None, {more}
      admissionReviewVersions: [v1],
      clientConfig: {{service: {{namespace: default, name: shop, port: 80}}}},
      rules: [{{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}}]}}]"""
    return minimal_manifest(
        "ValidatingWebhookConfiguration", "g", said, "admissionregistration.k8s.io/v1"
    )


KEY = "env: [{name: A, valueFrom: {secretKeyRef: {name: keys, key: passwd}}}]"
KEYS = minimal_manifest("Secret", "keys", "stringData: {password: hunter2}")
LEAKING = nodes(4).replace("status:", "spec: {taints: [{key: leak, effect: NoExecute}]}\nstatus:")
STANDS = "tolerations: [{key: leak, operator: Exists, effect: NoExecute, tolerationSeconds: 600}]"
OTHER = shop().replace("{name: shop}", "{name: other}").replace("80", "90").replace("p:1", "p:2")
SURGE = (FOUND / "report-autoscaler-and-rolling-update.yaml").read_text()
ELSEWHERE = """namespaceSelector: {matchExpressions: [
  {key: kubernetes.io/metadata.name, operator: NotIn, values: [default]}]},"""
LOCAL = SERVICE.replace("spec: {", "spec: {internalTrafficPolicy: Local, ")
LIMIT = minimal_manifest("LimitRange", "l", "spec: {limits: [{type: Container, max: {cpu: 50m}}]}")

SHOWN = [
    (
        "containers do not stay up",
        shop(container="resources: {limits: {memory: 512m}}"),
        "restarted repeatedly",
    ),
    ("a budget guards nothing", shop() + budget("minAvailable: 0"), "allows 2 disruptions of 2"),
    (
        "an autoscaler cannot measure",
        shop(pod="initContainers: [{name: s, image: s, restartPolicy: Always}]") + scaler(),
        "missing request",
    ),
    (
        "a rollout never completes",
        shop(
            "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}",
            "hostNetwork: true",
            kind="DaemonSet",
        ),
        "free ports for the requested pod ports",
    ),
    ("a service selects nobody", "", "have no endpoints for the Service"),
    (
        "a service names a port that nobody has",
        shop() + SERVICE.replace("port: 80", "port: 80, protocol: UDP, targetPort: dns"),
        "80/UDP refused",
    ),
    ("an ingress leads nowhere", "", "(503)"),
    ("an autoscaler scales nothing", "", "unable to get the target's current scale"),
    ("an autoscaler never scales", "", "does not scale up under full load"),
    ("an autoscaler cannot measure", "", "missing request for cpu"),
    ("a quota refuses pods", "", "must specify requests.memory"),
    ("pods cannot be found by name", "", "cannot resolve shop-0.shop.default.svc"),
    ("a probe asks a port that nobody lists", "", "restarted repeatedly"),
    ("a probe asks", shop(container="livenessProbe: {httpGet: {port: htp}}"), "is not restarted"),
    ("a pod needs what is not there", "", 'serviceaccount "shop" not found'),
    ("a pod needs what", shop(container=KEY), 'secret "keys" not found'),
    ("a pod needs what", shop(pod="priorityClassName: high"), "no PriorityClass"),
    ("a pod needs what", CLAIM.split("---")[1], "Claim default/data does not exist"),
    ("a pod needs a key", shop(container=KEY) + KEYS, "couldn't find key passwd"),
    ("a rollout waits for a volume", CLAIM, "is not attached"),
    ("a claim never", CLAIM.replace("{access", "{storageClassName: '', access"), "still Pending"),
    ("a service names a port", shop() + SERVICE.replace("80", "81"), "does not listen"),
    ("a service sends requests to pods", shop() + OTHER + SERVICE, "does not listen"),
    ("a workload selects", shop() + OTHER, "its selector matches 4"),
    ("a budget guards nobody", budget("minAvailable: 1"), "selects 0 pods"),
    ("a deployment is paused", shop("paused: true"), "0 of 1 pods"),
    (
        "a namespace is never",
        (FOUND / "report-namespace-with-finalizer.yaml").read_text(),
        "blocked by",
    ),
    ("a bad version", shop(kind="StatefulSet"), "shop-1 has started but is not ready"),
    ("an autoscaler fights a rollout", SURGE, "the load is unchanged"),
    ("a webhook keeps", shop() + SERVICE + webhook_manifest(), "failed calling webhook"),
    ("two autoscalers", shop() + scaler() + scaler().replace("{name: shop}", "{name: b}"), "HPAs"),
    ("a budget blocks", shop("replicas: 3") + scaler() + budget("minAvailable: 2"), "still on"),
    (
        "a quota refuses man",
        SERVICE + minimal_manifest("ResourceQuota", "q", "spec: {hard: {services: 0}}"),
        "exceeded",
    ),
    ("a service has no pods", shop("replicas: 0") + SERVICE, "no endpoints"),
    ("requests from some", shop() + LOCAL, "request from n3"),
    (
        "no node is for",
        nodes(4) + shop(" ", "nodeSelector: {a: b}", kind="DaemonSet"),
        "desiredNumberScheduled=0",
    ),
    (
        "pods are refused",
        job().replace("main,", "main, resources: {limits: {cpu: 1}},") + LIMIT,
        "50m",
    ),
    ("a rollout is declared", shop_with_behaviour("opens_after=700"), "ProgressDeadlineExceeded"),
    (
        "containers do",
        shop_with_behaviour("leaks=1Mi", "resources: {limits: {memory: 64Mi}}"),
        "OOMKilled",
    ),
    ("pods are replaced", LEAKING + shop("replicas: 1", STANDS), "in an endless loop"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "text", "ends"), SHOWN, ids=[each[2] for each in SHOWN])
def test_a_finding_is_shown_by_a_run_that_can_be_replayed(name: str, text: str, ends: str) -> None:
    manifests, config = read(text or PAIRS[name].bad)
    found = (*run_static_checks(manifests, config), *all_suspected_findings(manifests))
    cause = reproduce_finding(next(each for each in found if each.name.startswith(name)), config)
    assert ends in "\n".join(cause.happened)
    assert replay(cause.shown).outcome == "same"


OLD = shop().replace("apps/v1", "v1").replace("Deployment", "ReplicationController")
HARMLESS = {
    "requests of the pod as a whole": shop(
        pod="resources: {requests: {cpu: 1}}", container="args: []"
    )
    + scaler(),
    "replicas by a ScaledObject": shop("minReadySeconds: 0")
    + budget("minAvailable: 1")
    + minimal_manifest(
        "ScaledObject",
        "s",
        "spec: {minReplicaCount: 3, scaleTargetRef: {name: shop}}",
        "keda.sh/v1alpha1",
    ),
    "a ReplicationController": OLD.replace("selector: {matchLabels: {app: shop}}", "") + SERVICE,
    "a Secret that a Job makes": shop(container=KEY)
    + job().replace("main,", "main, args: [create, --secret-name=keys],"),
    "a Secret that an operator makes": shop(container=KEY.replace("passwd", "tls.key"))
    + minimal_manifest("Certificate", "c", "spec: {secretName: keys}", "cert-manager.io/v1"),
    "a budget over daemons": shop("minReadySeconds: 0", kind="DaemonSet")
    + budget("minAvailable: 1"),
    "a Service of one stateful pod": shop(
        "replicas: 2\n  podManagementPolicy: Parallel", kind="StatefulSet"
    )
    + SERVICE.replace("app: shop", "statefulset.kubernetes.io/pod-name: shop-1"),
    "a port of the command line": shop(
        container="args: ['--health=:8081']\n          livenessProbe: {httpGet: {port: 8081}}"
    ),
    "requests by a LimitRange": shop(container="args: []")
    + scaler()
    + minimal_manifest(
        "LimitRange", "l", "spec: {limits: [{type: Container, default: {cpu: 100m}}]}"
    ),
    "a webhook that leaves itself out": shop() + SERVICE + webhook_manifest(ELSEWHERE),
    "an autoscaler that waits": SURGE + "  behavior: {scaleUp: {stabilizationWindowSeconds: 300}}",
    "a quota of whole cpus": shop()
    + minimal_manifest("ResourceQuota", "q", "spec: {hard: {cpu: 4}}"),
    "pools and devices without nodes": shop(pod="nodeSelector: {pool: a}")
    + shop("", "nodeSelector: {pool: b}", "resources: {limits: {a.org/gpu: 1}}").replace(
        "shop", "b"
    ),
    "many pods without nodes": shop("replicas: 400"),
    "large pods without nodes": shop(container="resources: {requests: {memory: 8Gi}}"),
}


@pytest.mark.parametrize("what", HARMLESS)
def test_harmless_manifest_is_not_reported(what: str) -> None:
    manifests, config = read(HARMLESS[what])
    assert not list(run_static_checks(manifests, config))
    assert not any(
        reproduce_finding(each, config).shown for each in all_suspected_findings(manifests)
    )


@pytest.mark.costly
def test_clients_of_a_headless_service_choose_their_pod() -> None:
    headless = SERVICE.replace("spec: {", "spec: {clusterIP: None, ")
    assert not list(
        check_rollout_traffic(*read(shop("minReadySeconds: 0", kind="DaemonSet") + headless))
    )


def test_states_and_traces_omit_secret_values() -> None:
    (secret,) = read(KEYS)[1].objects
    assert (dict(secret.data), dict(secret.rest)) == ({"password": "e30="}, {})


@pytest.mark.costly
def test_pod_churn_is_reported_without_hiding_other_findings() -> None:
    pinned = shop("replicas: 1", "nodeName: w1", "resources: {requests: {cpu: 5}}")
    _, config = read(nodes(4, 4) + pinned.replace("shop", "big") + shop("replicas: 1") + SERVICE)
    causes = list(
        merge_findings((), simulate_operations(config, None, lambda progress: None).outcomes)
    )
    assert [each.name for each in causes[:2]] == [POD_CHURN.name, "a drain is an outage"]
    assert "fails (OutOfcpu) on node w1" in causes[0].story[1]


def test_identical_workloads_are_simulated_once() -> None:
    usual = "".join((shop() + SERVICE).replace("shop", name) for name in "abc")
    found = partition_cluster(*read(usual + shop("strategy: {type: Recreate}") + SERVICE))
    assert [each.others for each in found] == [("Deployment b", "Deployment c"), ()]
    assert [obj.metadata.name for obj in found[1].config.objects] == ["shop", "shop"]


def test_linter_verdict_needs_a_complete_simulation() -> None:
    said = linter_verdicts(run_static_checks(*read(shop("replicas: 1") + SERVICE)), is_whole=True)
    assert said["polaris/hpaMinAvailability"] == "no harm in what was explored"
    assert said["kube-score/deployment-replicas"] == "confirmed: a drain is an outage"
    assert said["kube-linter/dangling-service"] == "no harm in what was explored"
    assert set(linter_verdicts([], is_whole=False).values()) == {"not explored"}


def test_scheduling_gates_are_removed() -> None:
    (web,) = read(shop(pod="schedulingGates: [{name: example.org/quota}]"))[1].objects
    assert "schedulingGates" not in web.spec.template.spec.rest


def test_a_manifest_with_braces_in_a_text_is_no_template(tmp_path) -> None:
    (tmp_path / "alerts.yaml").write_text(
        minimal_manifest("ConfigMap", "a", "data: {say: '{{ $value }}'}")
    )
    assert len(read_manifests([str(tmp_path)]).objects) == 1


@pytest.mark.costly
def test_warning_fails_the_check_with_strict(tmp_path) -> None:
    (tmp_path / "shop.yaml").write_text(shop("paused: true"))
    assert main(["check", str(tmp_path), "--steps", "1", "--no-save", "--strict"]) == 1
