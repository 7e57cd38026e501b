"""Pod Security, RBAC, webhooks and readiness gates in ``check``: faults, and their fixed twins."""

import json

import pytest

from wavetank.checks.entry_point import check
from wavetank.checks.reproduction import reproduce_finding
from wavetank.checks.rules import pod_security, rbac, readiness_gates, webhooks
from wavetank.cli import main
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.initial_objects import without_finished_and_hooks

ERROR, WARNING, NOTE = Severity.WRONG, Severity.WARNING, Severity.NOTE
RBAC = "rbac.authorization.k8s.io/v1"
HARDENED = {
    "runAsNonRoot": True,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}


def obj(version, kind, name, namespace="shop", **fields):
    metadata = {"name": name} | ({"namespace": namespace} if namespace else {})
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def namespace(name="shop", **modes):
    found = obj("v1", "Namespace", name, "")
    labels = {f"pod-security.kubernetes.io/{k.replace('_', '-')}": v for k, v in modes.items()}
    found["metadata"]["labels"] = labels
    return found


def spec(container=None, **fields):
    return {"containers": [{"name": "c", "image": "a:1", **(container or {})}], **fields}


def deployment(name="web", container=None, space="shop", replicas=1, **fields):
    template = {"metadata": {"labels": {"app": name}}, "spec": spec(container, **fields)}
    selector = {"matchLabels": {"app": name}}
    body = {"replicas": replicas, "selector": selector, "template": template}
    return obj("apps/v1", "Deployment", name, space, spec=body)


def cron_job(container=None, **fields):
    job = {"spec": {"template": {"spec": spec(container, restartPolicy="Never", **fields)}}}
    return obj("batch/v1", "CronJob", "nightly", spec={"schedule": "0 0 * * *", "jobTemplate": job})


def service(name="web", space="shop", port=443, target=8443):
    ports = [{"port": port, "targetPort": target}]
    return obj("v1", "Service", name, space, spec={"selector": {"app": name}, "ports": ports})


def webhook(name="web", resources="pods", verb="CREATE", space="shop", group="", **fields):
    rule = {"apiGroups": [group], "apiVersions": ["*"], "operations": [verb]}
    hook = {
        "name": f"{name}.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"name": name, "namespace": space}},
        "rules": [rule | {"resources": [resources]}],
    }
    version, kind = "admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration"
    return obj(version, kind, name, "", webhooks=[hook | fields])


def excluding_namespaces(*names):
    term = {"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": list(names)}
    return {"namespaceSelector": {"matchExpressions": [term]}}


def account(name="robot", **fields):
    return obj("v1", "ServiceAccount", name, **fields)


def role(resource="leases", verbs="get create update", space="shop", group=None, **fields):
    group = ("coordination.k8s.io" if resource == "leases" else "") if group is None else group
    rule = {"apiGroups": [group], "resources": [resource], "verbs": verbs.split(), **fields}
    return obj(RBAC, "Role", "worker", space, rules=[rule])


def binding(space="shop", kind="Role", name="worker", subject=("shop", "robot")):
    subjects = [{"kind": "ServiceAccount", "namespace": subject[0], "name": subject[1]}]
    reference = {"kind": kind, "name": name}
    return obj(RBAC, "RoleBinding", "worker", space, roleRef=reference, subjects=subjects)


def operator(*args, env=(), **fields):
    container = {"args": list(args), "env": list(env)}
    return deployment("operator", container, serviceAccountName="robot", **fields)


def write(tmp_path, objects):
    path = tmp_path / "input.yaml"
    path.write_text("\n---\n".join(map(json.dumps, objects)))
    return str(path)


def findings(tmp_path, objects):
    manifests = without_finished_and_hooks(read_manifests([write(tmp_path, objects)]))
    config = build_kube_config(manifests)[0]
    modules = (pod_security, rbac, readiness_gates, webhooks)
    static = [found for m in modules for rule in m.STATIC_CHECKS for found in rule(manifests)]
    suspected = [found for rule in webhooks.CONFIRMED_CHECKS for found in rule(manifests)]
    return [reproduce_finding(each, config) for each in (*static, *suspected)]


def gated_deployment(gate="example.com/warm"):
    return deployment(readinessGates=[{"conditionType": gate}])


def dumped_pod(name, *conditions):
    gates = [{"conditionType": "example.com/warm"}]
    pod = obj("v1", "Pod", name, spec=spec(readinessGates=gates, nodeName="n1"))
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1"}
    pod["metadata"] |= {"uid": name, "ownerReferences": [owner | {"controller": True}]}
    listed = [{"type": each, "status": "True"} for each in ("ContainersReady", *conditions)]
    return pod | {"status": {"phase": "Running", "conditions": listed}}


def target_group(target_type="ip"):
    fields = {"serviceRef": {"name": "web", "port": 443}, "targetType": target_type}
    return obj("elbv2.k8s.aws/v1beta1", "TargetGroupBinding", "web", spec=fields)


NAMED_ROLE = role(verbs="get update", resourceNames=["a"])
NAMED_ROLE["rules"] += role(verbs="create")["rules"]
SERVED = [deployment(), service()]
OTHER = [deployment("other", space="policy"), service("other", "policy")]
GRANTED = [account(), role(), binding()]
HOST_PATH = [{"name": "v", "hostPath": {"path": "/var/log"}}]
OWN_NAMESPACE = {"name": "NS", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}}
RESTART = {"command": ["sh", "-c", "kubectl -n shop rollout restart deploy/web && echo done"]}
ELECTION = "leaderElection:\n  leaderElect: true\n  resourceNamespace: kube-system\n"
CONFIGURATION = obj("v1", "ConfigMap", "settings", data={"a.yaml": ELECTION})
MOUNTED = [{"name": "v", "configMap": {"name": "settings"}}]
OPEN = ("Ready", "example.com/warm")

FAULTS = {
    "restricted": ([namespace(enforce="restricted"), deployment()], ERROR, "runAsNonRoot"),
    "host path in a CronJob": (
        [namespace(enforce="baseline"), cron_job(volumes=HOST_PATH)],
        ERROR,
        "hostPath",
    ),
    "bare pod": (
        [namespace(enforce="baseline"), obj("v1", "Pod", "p", spec=spec(hostPID=True))],
        ERROR,
        "hostPID",
    ),
    "warn only": ([namespace(warn="restricted"), deployment()], NOTE, "warn level"),
    "invalid level": ([namespace(enforce="strict")], ERROR, "must be one of"),
    "missing role": ([account(), binding()], WARNING, "Role worker is not"),
    "role of the wrong kind": (
        [account(), role(), binding(kind="ClusterRole")],
        WARNING,
        "have Role shop/worker",
    ),
    "account elsewhere": (
        [account(), role(), binding(subject=("default", "robot"))],
        WARNING,
        "is in namespace shop",
    ),
    "misspelt account": (
        [account(), role(), binding(subject=("shop", "robott"))],
        WARNING,
        "did you mean",
    ),
    "account not used": ([*GRANTED, deployment("robot")], WARNING, "default ServiceAccount"),
    "lease elsewhere": (
        [*GRANTED, operator("--leader-elect", "--leader-election-namespace", "kube-system")],
        WARNING,
        "in namespace kube-system",
    ),
    "lease by environment": (
        [account(), operator(env=[{"name": "ENABLE_LEADER_ELECTION", "value": "true"}])],
        WARNING,
        "may not get, create, update leases",
    ),
    "lease of another name": (
        [account(), NAMED_ROLE, binding(), operator("--election-id=b")],
        WARNING,
        "resourceNames in Role shop/worker lack b",
    ),
    "create limited to a name": (
        [account(), role(resourceNames=["a"]), binding(), operator("--leader-elect")],
        ERROR,
        "never match a create request",
    ),
    "lease rule without update": (
        [account(), role(verbs="get create"), binding(), operator("--leader-elect")],
        ERROR,
        "lacks update",
    ),
    "lease rule in the core group": (
        [account(), role(group=""), binding(), operator("--leader-elect")],
        ERROR,
        "another API group",
    ),
    "lease in another namespace of the input": (
        [*GRANTED, namespace("locks"), operator("--leader-election-namespace=locks")],
        ERROR,
        "only in namespace shop",
    ),
    "gate of another TargetGroupBinding": (
        [gated_deployment("target-health.elbv2.k8s.aws/old"), service(), target_group()],
        WARNING,
        "that of its Service is web",
    ),
    "gate of a TargetGroupBinding for nodes": (
        [gated_deployment("target-health.elbv2.k8s.aws/web"), service(), target_group("instance")],
        WARNING,
        "targetType: instance",
    ),
    "lease by configuration file": (
        [*GRANTED, CONFIGURATION, operator("--config=/etc/a.yaml", volumes=MOUNTED)],
        WARNING,
        "in namespace kube-system",
    ),
    "watched namespace": (
        [*GRANTED, operator(env=[{"name": "WATCH_NAMESPACE", "value": "team"}])],
        WARNING,
        "in namespace team",
    ),
    "default account elsewhere": (
        [deployment(), role(), binding(subject=("default", "default"))],
        WARNING,
        "is in namespace shop",
    ),
    "no token": (
        [*GRANTED, operator("--leader-elect", automountServiceAccountToken=False)],
        WARNING,
        "no token",
    ),
    "kubectl": (
        [*GRANTED, cron_job(RESTART, serviceAccountName="robot")],
        WARNING,
        "may not patch deployments.apps",
    ),
    "no Service": ([namespace(), deployment(), webhook("gone")], ERROR, "not in the manifests"),
    "Service of another release": ([deployment(), webhook("a", space="b")], WARNING, "b/a"),
    "Service elsewhere": ([*SERVED, webhook(space="system")], ERROR, "is in namespace shop"),
    "wrong port": ([deployment(), service(port=8443), webhook()], ERROR, "no port 443"),
    "wrong port name": ([deployment(), service(target="tls"), webhook()], ERROR, "targetPort"),
    "no pods": ([service(), webhook(resources="secrets")], ERROR, "selects no pods"),
    "pods elsewhere": (
        [
            service(),
            webhook(resources="secrets"),
            obj("v1", "Pod", "web", spec=spec())
            | {"metadata": {"name": "web", "namespace": "other", "labels": {"app": "web"}}},
        ],
        ERROR,
        "selects no pods",
    ),
    "no replicas": ([deployment(replicas=0), service(), webhook()], ERROR, "0 replicas"),
    "own pods": ([*SERVED, webhook(resources="*", verb="*")], ERROR, "the creation"),
    "bindings": ([*SERVED, webhook(resources="pods/binding")], ERROR, "pods/binding"),
    "status": ([*SERVED, webhook(resources="pods/status", verb="UPDATE")], ERROR, "pods/status"),
    "endpoints": (
        [*SERVED, webhook(resources="endpointslices", verb="*", group="discovery.k8s.io")],
        ERROR,
        "EndpointSlices",
    ),
    "cycle": (
        [
            *(*SERVED, webhook(**excluding_namespaces("shop"))),
            *(*OTHER, webhook("other", space="policy", **excluding_namespaces("policy"))),
        ],
        ERROR,
        "each other",
    ),
    "leases": (
        [*SERVED, webhook(resources="*", verb="*", group="*", **excluding_namespaces("shop"))],
        WARNING,
        "Leases in kube-system",
    ),
    "unknown gate": ([gated_deployment()], WARNING, "example.com/warm"),
    "gate on Ready": ([gated_deployment("Ready")], ERROR, "their own readiness"),
    "closed in a dump": ([dumped_pod("a"), dumped_pod("b")], ERROR, "2 of 2 pods"),
    "closed for one pod": ([dumped_pod("a"), dumped_pod("b", *OPEN)], WARNING, "1 of 2 pods"),
}

CORRECT = {
    "hardened": [namespace(enforce="restricted"), deployment("web", {"securityContext": HARDENED})],
    "baseline": [namespace(enforce="baseline"), deployment()],
    "privileged": [namespace(enforce="privileged"), cron_job(volumes=HOST_PATH)],
    "default role": [account(), binding(kind="ClusterRole", name="view")],
    "another application's account": [account(), role(), binding(subject=("monitoring", "agent"))],
    "lease": [*GRANTED, operator("--leader-elect", "--lease-namespace=$(NS)", env=[OWN_NAMESPACE])],
    "lease by edit": [
        account(),
        binding(kind="ClusterRole", name="edit"),
        operator("-leader-elect"),
    ],
    "election off": [account(), operator("--leader-elect=false", "--leader-election-id=a")],
    "election disabled": [account(), operator("--disable-leader-election")],
    "release namespace": [account(), operator("--release-namespace=shop")],
    "account of the cluster": [operator("--leader-elect")],
    "kubectl": [
        *(account(), role("deployments", "get patch", group="apps"), binding()),
        cron_job(RESTART, serviceAccountName="robot"),
    ],
    "kubectl in text": [cron_job({"args": ["# kubectl get pods\necho 'try kubectl get pods'"]})],
    "watched namespace": [
        *(account(), role("pods", "list watch", "team"), binding("team")),
        operator("--watch-namespace=team"),
    ],
    "fails open": [deployment(), webhook("gone", failurePolicy="Ignore")],
    "own namespace excluded": [
        *SERVED,
        webhook(resources="pods/*", **excluding_namespaces("shop")),
    ],
    "labelled pods only": [*SERVED, webhook(objectSelector={"matchLabels": {"inject": "yes"}})],
    "chain": [
        *(*SERVED, webhook(**excluding_namespaces("shop", "policy"))),
        *(*OTHER, webhook("other", space="policy", **excluding_namespaces("policy"))),
    ],
    "well-known gate": [gated_deployment("target-health.elbv2.k8s.aws/web")],
    "bound gate": [gated_deployment("target-health.elbv2.k8s.aws/web"), service(), target_group()],
    "account that an operator creates": [
        *(account(), role(), binding(subject=("shop", "logs-collector"))),
        obj("example.com/v1", "Collector", "logs", spec={}),
    ],
    "included controller": [
        gated_deployment(),
        account(),
        role("pods/status", "patch"),
        binding(),
        operator(),
    ],
    "open in a dump": [dumped_pod("a", *OPEN)],
}


@pytest.mark.costly
@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_is_reported_once_with_its_cause(name, tmp_path):
    objects, severity, cause = FAULTS[name]
    (found,) = findings(tmp_path, objects)
    assert found.weight is severity
    assert cause in " ".join(found.story)
    assert (found.shown is None) == (found.experiment is None)


@pytest.mark.parametrize("name", CORRECT)
def test_correct_input_is_silent(name, tmp_path):
    assert findings(tmp_path, CORRECT[name]) == []


def test_a_subject_in_the_wrong_namespace_stops_a_leader_election(tmp_path):
    objects = [account(), role(), binding(subject=("old", "robot")), operator("--leader-elect")]
    (error,) = [each for each in findings(tmp_path, objects) if each.weight is ERROR]
    assert error.suggestion == "set the subject's namespace to shop"


def test_an_account_with_its_own_binding_is_not_suggested(tmp_path):
    other = binding(subject=("shop", "robo-workflow-runner"))
    other["metadata"]["name"] = "other"
    (found,) = findings(tmp_path, [*GRANTED, other])
    assert found.weight is NOTE
    assert "did you mean" not in found.story[0]


@pytest.mark.costly
def test_check_reports_rejected_pods_once(tmp_path):
    objects = [namespace(enforce="restricted"), deployment(replicas=2), service(), cron_job()]
    result = check([write(tmp_path, objects)], budget="20")
    errors = [each.about for each in result.causes if each.weight is ERROR]
    assert sorted(errors) == ["CronJob shop/nightly", "Deployment shop/web"]
    assert result.problems == 2
    assert not [each for each in result.causes if each.about in errors and each.weight is not ERROR]


@pytest.mark.slow
@pytest.mark.parametrize(("volumes", "code"), [([], 0), (HOST_PATH, 1)])
def test_whatif_finds_an_evicted_pod_that_cannot_come_back(
    volumes, code, tmp_path, monkeypatch, capsys
):
    room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
    nodes = [obj("v1", "Node", name, "", status={"allocatable": room}) for name in ("n1", "n2")]
    pod = dumped_pod("a", "Ready")
    pod["spec"] = spec({"securityContext": HARDENED}, nodeName="n1", volumes=volumes)
    path = write(tmp_path, [*nodes, namespace(enforce="restricted"), pod])
    monkeypatch.chdir(tmp_path)
    assert main(["whatif", "drain", "n1", path]) == code
    assert ('violates PodSecurity "restricted:latest"' in capsys.readouterr().out) == bool(code)
