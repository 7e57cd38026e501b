"""Accepting a finding hides no other cause of the same type in the same object."""

import json
from pathlib import Path

import pytest
import yaml

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.small_inputs import (
    as_text,
    behaviour_annotations,
    budget,
    claim,
    container,
    findings,
    job,
    node,
    obj,
    service,
    workload,
)
from tests.checks.timeline_inputs import apart, cron_job, nodes, server
from wavetank.checks.acceptance import Acceptance
from wavetank.checks.call_graph import merge_similar_findings
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.cli import main
from wavetank.invariants.operations import diagnosis
from wavetank.invariants.statements import FailureReason, attach_facts

pytestmark = pytest.mark.slow

HANGS, EXITS, LEAKS = "hangs_after=60", "ends_after=5", "memory=10Mi leaks=100Ki"
STARVES = "cronjob-starves-workload"
NETWORKING = {"apiVersion": "networking.k8s.io/v1"}


def behaving(**behaviours):
    fields = {"resources": {"limits": {"memory": "64Mi"}}}
    containers = (container(name, **fields) for name in ("main", "proxy"))
    return [workload(*containers, annotations=behaviour_annotations(**behaviours))]


def with_containers(names, **fields):
    return [workload(*(container(name, **fields) for name in names), progressDeadlineSeconds=60)]


def preempting(*victims):
    run = job(container(cpu="2"), pod={"priorityClassName": "urgent"}, cron={})
    servers = (workload(container(cpu="500m"), name=name) for name in victims)
    return [node("a"), obj("PriorityClass", "urgent", value=100), run, *servers]


def spread_over(*apps):
    spread = {"maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}
    spreads = [
        spread | {"topologyKey": app, "labelSelector": {"matchLabels": {"app": app}}}
        for app in apps
    ]
    return [workload(replicas=2, pod={"topologySpreadConstraints": spreads})]


def routed_to(*ports):
    backends = ({"service": {"name": "web", "port": {"number": port}}} for port in ports)
    paths = [{"path": f"/{n}", "pathType": "Prefix", "backend": e} for n, e in enumerate(backends)]
    ingress = obj("Ingress", "web", spec={"rules": [{"http": {"paths": paths}}]})
    return [workload(), service(), ingress | NETWORKING]


def calling(*ports):
    env = [{"name": f"API{port}_URL", "value": f"http://web:{port}"} for port in ports]
    return [workload(), service(), workload(container(env=env), name="client")]


def policy(**spec):
    return obj("NetworkPolicy", "all", spec={"podSelector": {}, **spec}) | NETWORKING


def without_dns(*names):
    only_https = policy(policyTypes=["Egress"], egress=[{"ports": [{"port": 443}]}])
    return [only_https, *(workload(name=name) for name in names)]


def closed(*ports):
    exposed = service(ports=[{"name": f"p{port}", "port": port} for port in (80, *ports)])
    return [workload(), exposed, policy(ingress=[{"ports": [{"port": 80}]}])]


def on_host(*ports):
    agent = container(ports=[{"containerPort": port, "hostPort": port} for port in ports])
    return [workload(agent, kind="DaemonSet", name=name) for name in "ab"]


def sharing(*ports):
    return with_containers("ab", ports=[{"containerPort": port} for port in ports])


def rolled_out(**strategy):
    return [workload(replicas=2, strategy=strategy), service()]


def repeating(*keys):
    data = "".join(f"\n  {key}: {value}" for key in keys for value in "ab")
    head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}"
    return f"{as_text([workload()])}\n---\n{head}\ndata:{data}"


SLOW_PROBE = {"readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 90}}
LARGE = workload(container(cpu="1500m"))
ONE_POD = obj("ResourceQuota", "pods", spec={"hard": {"pods": "1"}})
ON_ONE_NODE = workload(replicas=2, pod={"nodeSelector": {"kubernetes.io/hostname": "a"}})

# The finding type, the accepted input, one with another cause, and the trigger of that cause.
CASES = [
    (
        "liveness-probe-missing",
        behaving(main=HANGS),
        behaving(main=HANGS, proxy=HANGS),
        "container proxy",
    ),
    (
        "containers-killed",
        behaving(main=EXITS),
        behaving(main=EXITS, proxy=LEAKS),
        "container proxy memory",
    ),
    (
        "containers-killed",
        behaving(main=LEAKS),
        behaving(main=HANGS, proxy=EXITS),
        "container proxy exit",
    ),
    (
        "container-refused",
        with_containers("a", image="A B"),
        with_containers("ab", image="A B"),
        "container b image",
    ),
    (
        "rollout-deadline-exceeded",
        with_containers("a", **SLOW_PROBE),
        with_containers("ab", **SLOW_PROBE),
        "container b",
    ),
    ("pod-preemption", preempting("cache"), preempting("cache", "db"), "preempts Deployment db"),
    (
        "scheduling-rule-ineffective",
        spread_over("x"),
        spread_over("x", "y"),
        "topology spread constraint app=y",
    ),
    ("ingress-backend-missing", routed_to(81), routed_to(81, 82), "Service default/web port 82"),
    ("called-port-missing", calling(81), calling(81, 82), "web:82"),
    ("network-policy-blocks-dns", without_dns("a"), without_dns("a", "b"), "Deployment default/b"),
    (
        "service-unreachable",
        closed(81),
        closed(81, 82),
        "Service default/web port 82 from any client",
    ),
    ("host-port-conflict", on_host(81), on_host(81, 82), "port 82 of DaemonSet default/a"),
    ("container-port-conflict", sharing(81), sharing(81, 82), "port 82"),
    ("duplicate-key", repeating("host"), repeating("host", "port"), "data.port"),
    (
        "rollout-outage",
        rolled_out(type="Recreate"),
        rolled_out(rollingUpdate={"maxUnavailable": 2}),
        "maxUnavailable",
    ),
    ("rollout-stuck", [node("a"), LARGE], [node("a", "4"), LARGE, ONE_POD], "quota pods"),
    (
        "drain-outage",
        [workload(), service()],
        [node("a"), node("b"), ON_ONE_NODE, service()],
        "placement",
    ),
    (
        "pdb-blocks-drain",
        [workload(), budget(minAvailable=1)],
        [workload(replicas=3), budget(maxUnavailable=0)],
        "maxUnavailable for Deployment default/web",
    ),
]


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def check(objects, *flags):
        write_files({"all.yaml": objects if isinstance(objects, str) else as_text(objects)})
        quick = "--steps=1", "--no-timelines", "--no-save", "--jobs=1"
        main(["check", "all.yaml", "--format=json", "--fail-on=note", *quick, *flags])
        return json.loads(capsys.readouterr().out)["causes"]

    return check


def triggers_of(type_id, causes):
    return [each["trigger"] for each in causes if each["id"] == type_id]


@pytest.mark.parametrize(("type_id", "old", "new", "trigger"), CASES, ids=[e[0] for e in CASES])
def test_another_cause_is_not_accepted(check, type_id, old, new, trigger):
    check(old, "--write-accepted")
    assert type_id in Path(".wavetank.yaml").read_text()
    assert not triggers_of(type_id, check(old))
    assert triggers_of(type_id, check(new)) == [trigger]


@pytest.mark.parametrize("version", ["", "version: 2\n"])
def test_entry_of_an_earlier_version_accepts_every_trigger(check, version):
    entry = "accept: [{id: liveness-probe-missing, object: Deployment default/web}]"
    write_files({".wavetank.yaml": version + entry})
    assert not check(behaving(main=HANGS, proxy=HANGS))


def test_trigger_that_the_base_lacks_is_named(check):
    git("init", "-b", "main")
    commit({"all.yaml": as_text(without_dns("a"))})
    (found,) = check(without_dns("a", "b"), "--base=main")
    assert "but not: Deployment default/b" in json.dumps(found)


@pytest.mark.parametrize("build", [sharing, on_host, closed, calling])
def test_fixing_the_first_of_two_ports_is_no_new_finding(check, build):
    git("init", "-b", "main")
    commit({"all.yaml": as_text(build(81, 82))})
    assert not check(build(82), "--base=main")


def test_wrong_port_of_one_caller_is_not_accepted_for_another(check):
    def callers(*ports):
        env = [{"name": "API_URL", "value": "http://web:82"}]
        return [*calling(*ports), workload(container(env=env), name="other")]

    git("init", "-b", "main")
    commit({"all.yaml": as_text(callers(81))})
    assert triggers_of("called-port-missing", check(callers(81, 82), "--base=main")) == ["web:82"]
    check(callers(81), "--write-accepted")
    assert triggers_of("called-port-missing", check(callers(81, 82))) == ["web:82"]


def sized(cpu="100m", memory="100Mi", build=workload, **spec):
    return build(container(resources={"limits": {"cpu": cpu, "memory": memory}}), **spec)


def quota(resource, amount):
    return obj("ResourceQuota", resource, spec={"hard": {resource: amount}})


def growing(others, cpu, memory, **spec):
    """Inputs that lack cpu, both resources, and memory."""
    amounts = ((cpu, "100Mi"), (cpu, memory), ("100m", memory))
    return [[*others, sized(*each, **spec)] for each in amounts]


A, B = node("a"), node("b")
WEB = "Deployment default/web"
RECREATED = {"strategy": {"type": "Recreate"}}
MAXIMA = {"type": "Container", "max": {"cpu": "1", "memory": "1Gi"}}
LIMITS = obj("LimitRange", "limits", spec={"limits": [MAXIMA]})
QUOTAS = [quota("cpu", "2"), quota("memory", "2Gi")]
TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
SCALER = obj("HorizontalPodAutoscaler", "web", spec={"scaleTargetRef": TARGET, "maxReplicas": 6})

# The finding type, its inputs, the form of its triggers, and the general trigger of existing files.
SHORTAGES = [
    ("pods-unschedulable", growing([A], "3", "9Gi"), "{} for " + WEB, f"capacity for {WEB}"),
    (
        "pods-unschedulable",
        growing([A], "3", "9Gi", kind="DaemonSet"),
        "{} for DaemonSet default/web",
        "constraints",
    ),
    ("rollout-stuck", growing([A], "1500m", "5Gi"), "scheduling {}", "scheduling"),
    ("rollout-stuck", growing(QUOTAS, "1500m", "1500Mi"), "quota {}", "quota"),
    (
        "drain-unschedulable",
        growing([A, B], "1500m", "5Gi", replicas=2, **RECREATED),
        "scheduling {}",
        "scheduling",
    ),
    (
        "hpa-exceeds-capacity",
        growing([A, SCALER | {"apiVersion": "autoscaling/v2"}], "900m", "2Gi"),
        "scheduling {}",
        "scheduling",
    ),
    (
        "hpa-exceeds-capacity",
        growing([*QUOTAS, SCALER | {"apiVersion": "autoscaling/v2"}], "900m", "400Mi"),
        "quota {}",
        "quota",
    ),
    (
        "pods-rejected",
        growing([LIMITS], "2", "2Gi"),
        "admission max {} in container main",
        "admission",
    ),
    (
        "pods-rejected",
        growing(QUOTAS, "3", "3Gi", build=job, cron={}),
        "admission quota {}",
        "admission",
    ),
]


@pytest.mark.parametrize(("type_id", "inputs", "form", "general"), SHORTAGES)
def test_each_lacking_resource_is_a_trigger(check, type_id, inputs, form, general):
    lacks_cpu, lacks_both, lacks_memory = inputs
    cpu, memory = form.format("cpu"), form.format("memory")
    git("init", "-b", "main")
    commit({"all.yaml": as_text(lacks_cpu)})
    assert triggers_of(type_id, check(lacks_both, "--base=main")) == [f"{cpu}, {memory}"]
    commit({})
    assert not triggers_of(type_id, check(lacks_memory, "--base=main"))
    check(lacks_cpu, "--write-accepted")
    assert triggers_of(type_id, check(lacks_both)) == [memory]
    write_files({".wavetank.yaml": f"version: 3\naccept: [{{id: {type_id}, trigger: {general}}}]"})
    assert not triggers_of(type_id, check(lacks_both))


def test_amounts_seeds_and_unrelated_objects_change_no_trigger(check):
    tainted = node("c", "64", taints=[{"key": "gpu", "effect": "NoSchedule"}])
    check([A, B, sized("1500m", replicas=2)], "--write-accepted")
    changed = [A, B, tainted, sized("1700m", "1Gi", replicas=2), workload(name="other")]
    assert not check(changed, "--seed=7")


def test_added_node_that_is_too_small_is_no_new_finding(check):
    check([A, sized("3")], "--write-accepted")
    small = node("b", "4")
    small["status"]["allocatable"]["memory"] = "50Mi"
    assert not check([A, small, sized("3")])
    found = findings(A, small, sized("3"))["pods-unschedulable"]
    assert found.triggers == {f"cpu+memory for {WEB}"}
    check([A, sized()], "--write-accepted")
    assert not triggers_of("drain-unschedulable", check([A, small, sized()]))


def test_each_scheduling_rule_is_a_trigger():
    term = {
        "topologyKey": "kubernetes.io/hostname",
        "labelSelector": {"matchLabels": {"app": "web"}},
    }
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    web = workload(replicas=2, pod={"affinity": apart, "nodeSelector": {"disk": "ssd"}})
    expected = {f"anti-affinity for {WEB}", f"node selection for {WEB}"}
    assert findings(A, web)["pods-unschedulable"].triggers == expected


def test_later_drain_adds_its_own_trigger(check):
    small = node("b", "4")
    small["status"]["allocatable"]["memory"] = "1500Mi"
    other = workload(name="other")  # of nodes with the same workloads, only one is drained
    found = check([A, small, other, sized("1500m", "1Gi", replicas=2, **RECREATED)])
    assert triggers_of("drain-unschedulable", found) == ["scheduling cpu, scheduling memory"]


def test_surge_pod_without_a_node_hides_no_quota(check):
    check([A, LARGE], "--write-accepted")
    assert triggers_of("rollout-stuck", check([A, LARGE, ONE_POD])) == ["quota pods"]
    assert not check([A, LARGE, ONE_POD], f"--accept=rollout-stuck={WEB}#scheduling")


def test_stalled_upgrade_names_the_resource(check):
    git("init", "-b", "main")
    commit({"all.yaml": as_text([A, sized("1500m")])})
    found = check([A, sized("900m")], "--base=main")
    assert triggers_of("upgrade-stalls", found) == ["scheduling cpu"]


def test_stuck_pair_of_operations_names_the_resource(check, capsys):
    scaler = SCALER | {"apiVersion": "autoscaling/v2"}
    web = sized(replicas=2, strategy={"rollingUpdate": {"maxUnavailable": 0}})
    check([scaler, web, quota("pods", "6")])

    def stuck(*flags):
        main(["check", "all.yaml", "--format=json", "--no-save", *flags])
        causes = json.loads(capsys.readouterr().out)["causes"]
        return triggers_of("overlapping-operations-stuck", causes)

    assert "scale then rollout quota pods" in stuck()[0]
    pairs = "rollout then scale, scale then rollout"
    assert not stuck(f"--accept=overlapping-operations-stuck={WEB}#{pairs}")


def limit_range(kind="Container", **bounds):
    return obj("LimitRange", kind.lower(), spec={"limits": [{"type": kind, **bounds}]})


def limited(**cpus):
    return workload(*(container(n, resources={"limits": {"cpu": c}}) for n, c in cpus.items()))


def requesting(**requests):
    defaults = limit_range(default={"cpu": "1", "memory": "1Gi"})
    return [defaults, workload(container(resources={"requests": requests}))]


def storing(**sizes):
    claims = [claim(name) for name in sizes]
    for each, size in zip(claims, sizes.values(), strict=True):
        each["spec"]["resources"]["requests"]["storage"] = size
    database = workload(kind="StatefulSet", volumeClaimTemplates=claims)
    return [limit_range("PersistentVolumeClaim", max={"storage": "2Gi"}), database]


def privileged(*names):
    namespace = obj("Namespace", "default")
    namespace["metadata"]["labels"] = {"pod-security.kubernetes.io/enforce": "baseline"}
    return [namespace, *with_containers(names, securityContext={"privileged": True})]


def scheduled(cpu="100m", **pod):
    return [A, job(container(cpu=cpu), pod=pod, cron={})]


def scaled_on_cpu(*names):
    return [SCALER | {"apiVersion": "autoscaling/v2"}, *with_containers(names)]


def guarded(kind="ClusterIP", **rule):
    return [workload(), service(type=kind), policy(ingress=[rule])]


def with_jobs(*names):
    jobs = [job(app="web", cron={}) | {"metadata": {"name": name}} for name in names]
    return [workload(replicas=2), budget(maxUnavailable=1), *jobs]


def overdue(**spec):
    sleeper = container(command=["sleep", "100"])
    return [job(sleeper, pod={"activeDeadlineSeconds": 50}, **spec)]


def served(name="web", **fields):
    return [workload(container(**fields), name=name, replicas=2), service(name, {"app": name})]


def labelled_twice(*places):
    text = as_text([workload()]).replace("{", "{\n")
    for each in places:
        text = text.replace(f'"{each}": {{', f'"{each}": {{"app": "x",')
    return text


def validated_by(*names):
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"]}
    hook = {
        "rules": [rule | {"resources": ["pods"]}],
        "clientConfig": {"service": {"namespace": "default", "name": "web", "port": 80}},
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    hooks = [hook | {"name": f"{name}.example.com"} for name in names]
    configuration = obj("ValidatingWebhookConfiguration", "hooks", webhooks=hooks)
    return [*served(), configuration | {"apiVersion": "admissionregistration.k8s.io/v1"}]


def versioned(*keys):
    return [workload(replicas=0), service(selector=dict.fromkeys(keys, "1.2.3"))]


def failing(reason):
    status = {"name": "main", "restartCount": 3, "state": {"waiting": {"reason": reason}}}
    spec = {"containers": [container()], "nodeName": "a"}
    return [A, obj("Pod", "web", spec=spec, status={"containerStatuses": [status]})]


def on_each_node(**pod):
    ports = [] if pod else [{"containerPort": 80, "hostPort": 80}]
    return [workload(container(ports=ports), replicas=2, pod=pod)]


def blue_green(cpu, memory):
    strategy = {"blueGreen": {"activeService": "web"}}
    rollout = sized(cpu, memory, replicas=2, strategy=strategy)
    return [*QUOTAS, service(), rollout | {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout"}]


def attached(sections=("http",), ports=(80,)):
    api = {"apiVersion": "gateway.networking.k8s.io/v1"}
    listeners = [{"name": "http", "port": 80, "protocol": "HTTP"}]
    gateway = obj("Gateway", "edge", spec={"gatewayClassName": "any", "listeners": listeners})
    spec = {
        "parentRefs": [{"name": "edge", "sectionName": each} for each in sections],
        "rules": [{"backendRefs": [{"name": "web", "port": each} for each in ports]}],
    }
    return [workload(), service(), gateway | api, obj("HTTPRoute", "web", spec=spec) | api]


def scaled_by(*names):
    scalers = (SCALER | {"apiVersion": "autoscaling/v2", "metadata": {"name": e}} for e in names)
    return [sized(), *scalers]


MAX_CPU = limit_range(max={"cpu": "1"})
SSD = {"nodeSelector": {"disk": "ssd"}}
TAINTED = node("a", taints=[{"key": "gpu", "effect": "NoSchedule"}])
SLEEPS = {"lifecycle": {"preStop": {"sleep": {"seconds": 10}}}}
PROBED = {"readinessProbe": {"tcpSocket": {"port": 80}}}
AS_ROOT = {"securityContext": {"runAsNonRoot": True, "runAsUser": 0}}

# As in CASES, followed by a trigger of earlier versions that covers both causes, or "" for none.
REFINED = [
    (
        "route-backend-missing",
        attached(ports=[81]),
        attached(ports=[81, 82]),
        "spec.rules[0].backendRefs[web:82].port",
        "spec.rules[0].backendRefs[web].port",
    ),
    (
        "route-not-accepted",
        attached("a"),
        attached("ab"),
        "spec.parentRefs[edge:b]",
        "spec.parentRefs[edge]",
    ),
    ("hpa-overlap", scaled_by(*"ac"), scaled_by(*"abc"), "HorizontalPodAutoscaler default/a", ""),
    (
        "pods-rejected",
        [MAX_CPU, limited(a="2", b="1")],
        [MAX_CPU, limited(a="2", b="2")],
        "admission max cpu in container b",
        "admission max cpu",
    ),
    (
        "pods-rejected",
        [MAX_CPU, limited(a="2")],
        [MAX_CPU, limit_range("Pod", max={"cpu": "1"}), limited(a="2")],
        "admission max cpu in pod",
        "admission max cpu",
    ),
    (
        "pods-rejected",
        requesting(cpu="2"),
        requesting(cpu="2", memory="2Gi"),
        "admission default memory in container main",
        "spec.containers[].resources.requests",
    ),
    (
        "pods-rejected",
        storing(data="3Gi", logs="1Gi"),
        storing(data="3Gi", logs="3Gi"),
        "admission max storage in claim logs",
        "admission",
    ),
    (
        "pods-rejected",
        privileged("a"),
        privileged("a", "b"),
        "privileged in container b",
        "privileged",
    ),
    (
        "pods-rejected",
        privileged("a"),
        [*privileged("a"), limit_range("Pod", max={"cpu": "1"})],
        "admission max cpu in pod",
        "",
    ),
    (
        "quota-rejects-pods",
        [quota("cpu", "2"), *with_containers("a")],
        [quota("cpu", "2"), *with_containers("ab")],
        "cpu in container b",
        "cpu",
    ),
    ("no-eligible-node", scheduled(**SSD), scheduled("3", **SSD), "scheduling cpu", ""),
    (
        "no-eligible-node",
        [A, workload(kind="DaemonSet", pod=SSD)],
        [TAINTED, workload(container(cpu="3"), kind="DaemonSet", pod=SSD)],
        "scheduling taint",
        "",
    ),
    (
        "hpa-metric-unavailable",
        scaled_on_cpu("a"),
        scaled_on_cpu("a", "b"),
        "cpu in container b",
        "cpu",
    ),
    (
        "service-unreachable",
        guarded("NodePort", **{"from": [{"podSelector": {}}]}),
        guarded("NodePort", ports=[{"port": 81}]),
        "Service default/web port 80 from any client",
        "Service default/web port 80",
    ),
    ("pdb-selects-job-pods", with_jobs("a"), with_jobs("a", "b"), "CronJob default/b", ""),
    (
        "job-deadline-too-short",
        overdue(),
        overdue(activeDeadlineSeconds=60),
        "spec.activeDeadlineSeconds",
        "",
    ),
    (
        "container-refused",
        with_containers("a", image="A B"),
        with_containers("a", image="A B", **AS_ROOT),
        "container a securityContext",
        "",
    ),
    ("rollout-drops-requests", served(**SLEEPS), served(), "early exit", "shutdown"),
    ("rollout-drops-requests", served(**PROBED), served(), "early readiness", "shutdown"),
    (
        "duplicate-key",
        labelled_twice("labels"),
        labelled_twice("labels", "matchLabels"),
        "spec.selector.matchLabels.app",
        "app",
    ),
    ("webhook-deadlock", validated_by("a"), validated_by("a", "b"), "webhook b.example.com", ""),
    (
        "version-label-breaks-upgrade",
        versioned("chart"),
        versioned("chart", "version"),
        "version in spec.selector",
        "spec.selector",
    ),
    (
        "containers-failing",
        failing("ImagePullBackOff"),
        failing("CrashLoopBackOff"),
        "container main CrashLoopBackOff",
        "main",
    ),
    (
        "rollout-needs-spare-node",
        on_each_node(),
        on_each_node(**apart("web")),
        "podAntiAffinity",
        "",
    ),
    (
        "surge-does-not-fit",
        blue_green("600m", "1Mi"),
        blue_green("600m", "600Mi"),
        "quota memory",
        "",
    ),
]


@pytest.mark.parametrize(("type_id", "old", "new", "trigger", "earlier"), REFINED)
def test_second_cause_is_new_unless_an_earlier_entry_covers_it(
    check, type_id, old, new, trigger, earlier
):
    check(old, "--write-accepted")
    assert type_id in Path(".wavetank.yaml").read_text()
    assert not triggers_of(type_id, check(old))
    assert triggers_of(type_id, check(new)) == [trigger]
    entry = {"id": type_id} | ({"trigger": earlier} if earlier else {})
    write_files({".wavetank.yaml": json.dumps({"version": 3, "accept": [entry]})})
    assert not triggers_of(type_id, check(new))


def test_objects_do_not_share_their_triggers():
    def found(name, port, severity=Severity.WARNING):
        about = f"Service default/{name}"
        return None, ManifestFinding(
            "duplicate-key", ("",), "", severity, about=about, subject=port
        )

    merged = merge_similar_findings(
        [found("a", "x"), found("b", "y"), found("c", "x"), found("b", "z", Severity.NOTE)]
    )
    assert [(each.about[-1], each.others, each.triggers, each.weight) for each in merged] == [
        ("a", ("Service default/c",), {"x"}, Severity.WARNING),
        ("b", (), {"y"}, Severity.WARNING),
        ("b", (), {"z"}, Severity.NOTE),
    ]


def test_closed_port_under_one_policy_is_not_accepted_for_another(check):
    def closed_by(**ports):
        """Each port reaches one workload, whose policy closes it."""
        objects = [
            service(ports=[{"name": n, "port": p, "targetPort": n} for n, p in ports.items()])
        ]
        for name, port in ports.items():
            pods = workload(container(ports=[{"name": name, "containerPort": port}]), name=name)
            pods["spec"]["template"]["metadata"]["labels"]["tier"] = "web"
            selector = {"matchLabels": {"app": name}}
            objects += pods, policy(podSelector=selector) | {"metadata": {"name": name}}
        objects[0]["spec"]["selector"] = {"tier": "web"}
        return objects

    check(closed_by(a=81, b=82), "--write-accepted")
    entries = yaml.safe_load(Path(".wavetank.yaml").read_text())["accept"]
    assert [(e["object"], e["trigger"]) for e in entries if e["id"] == "service-unreachable"] == [
        ("NetworkPolicy default/a", "Service default/web port 81 from any client"),
        ("NetworkPolicy default/b", "Service default/web port 82 from any client"),
    ]
    assert len(triggers_of("service-unreachable", check(closed_by(a=82, b=81)))) == 2


def test_accepted_error_hides_no_warning_and_a_warning_in_the_base_no_error(check):
    def caller(name):
        return workload(container(env=[{"name": "API_URL", "value": "http://a:80"}]), name=name)

    only_https, a, b = without_dns("a", "b")
    common = [only_https, a, service("a", {"app": "a"}), caller("c")]
    dns = "network-policy-blocks-dns"
    git("init", "-b", "main")
    commit({"all.yaml": as_text([*common, b])})
    (found,) = (e for e in check([*common, caller("b")], "--base=main") if e["id"] == dns)
    assert "but not: Deployment default/b" in json.dumps(found)
    check(common, "--write-accepted")
    assert triggers_of(dns, check([*common, b])) == ["Deployment default/b"]


def test_new_first_workload_of_a_merged_finding_changes_no_other_id(check):
    check(served(), "--write-accepted")
    (found,) = (e for e in check([*served(), *served("api")]) if "drops" in e["id"])
    assert (found["about"], found["also_affects"]) == ("Service default/api", [])


def test_replica_counts_change_no_id_of_workloads_that_share_a_shortage(check):
    def competing(**replicas):
        return [
            A,
            *(workload(container(cpu="700m"), name=n, replicas=r) for n, r in replicas.items()),
        ]

    check(competing(a=1, b=2), "--write-accepted")
    assert not triggers_of("pods-unschedulable", check(competing(a=1, b=3)))
    assert triggers_of("pods-unschedulable", check(competing(b=2, c=1))) == [
        "cpu for Deployment default/c"
    ]


def test_trigger_may_contain_the_separator():
    entry = Acceptance("duplicate-key", trigger="a, b, c")
    assert all(map(entry.has_trigger, ("a, b", "c")))
    assert not entry.has_trigger("a, c")


def test_cause_without_a_name_accepts_no_other(check):
    pinned = workload(container(cpu="3"), pod={"nodeName": "a"})
    assert triggers_of("pod-churn", check([A, pinned])) == ["other"]


def test_overlapping_budgets_hide_no_other_stuck_drain(check):
    second = budget(maxUnavailable=1) | {"metadata": {"name": "second"}}
    overlapping = [workload(replicas=2), budget(maxUnavailable=1), second]
    full = [workload(container(cpu="900m"), name="db", replicas=4), budget("db", maxUnavailable=1)]
    assert triggers_of("drain-stuck", check([A, B, *full, *overlapping])) == [""]


def test_starved_workload_has_a_trigger_for_each_cron_job_and_resource(check, capsys):
    def starved(objects, *flags):
        write_files({"all.yaml": as_text([*server("web"), *objects])})
        main(["check", "all.yaml", "--format=json", "--no-save", "--steps=1", "--strict", *flags])
        return triggers_of(STARVES, json.loads(capsys.readouterr().out)["causes"])

    (report,) = cron_job("0 * * * *", "sleep 14400", "200m")
    (small,) = cron_job("0 * * * *", "sleep 14400", "1m", concurrencyPolicy="Forbid")
    small["metadata"]["name"] = "small"
    cpu = quota("requests.cpu", "801m")
    assert not starved([report, cpu], "--write-accepted")
    assert starved([report, quota("pods", "5")]) == ["CronJob default/report quota pods"]
    assert starved([report, small, cpu]) == ["CronJob default/small quota requests.cpu"]
    assert not starved([report, small, cpu], f"--accept={STARVES}={WEB}#CronJob default/report")


def test_restart_by_a_probe_has_its_own_trigger():
    probed = container(livenessProbe={"tcpSocket": {"port": 80}})
    found = findings(workload(probed, annotations=behaviour_annotations(main="opens_after=45")))
    assert found["containers-killed"].triggers == {"container main probe"}


def test_cron_job_outside_the_namespace_takes_no_quota(check, capsys):
    (report,) = cron_job("0 * * * *", "sleep 14400", "200m")
    (other,) = cron_job("0 * * * *", "sleep 14400", "1m", concurrencyPolicy="Forbid")
    other["metadata"]["namespace"] = "other"
    objects = [*nodes(3, "4"), *server("web"), report, other, quota("requests.cpu", "800m")]
    write_files({"all.yaml": as_text(objects)})
    main(["check", "all.yaml", "--format=json", "--no-save", "--steps=1"])
    causes = json.loads(capsys.readouterr().out)["causes"]
    assert triggers_of(STARVES, causes) == ["CronJob default/report quota requests.cpu"]


@pytest.mark.parametrize(
    ("type_id", "objects"),
    [
        ("pods-rejected", privileged("main")),
        ("quota-rejects-pods", [quota("cpu", "2"), workload()]),
        ("hpa-metric-unavailable", scaled_on_cpu("main")),
        ("container-refused", with_containers(["main"], **AS_ROOT)),
        ("duplicate-key", [workload(container(stdin=True))]),
    ],
)
def test_renamed_container_is_no_new_finding_but_a_replaced_one_is(check, type_id, objects):
    text = as_text(objects).replace('"stdin": true', '\n"stdin": false,\n"stdin": true')
    git("init", "-b", "main")
    commit({"all.yaml": text})
    renamed = text.replace('"main"', '"app"').replace("main:1", "main:2")
    assert not triggers_of(type_id, check(renamed, "--base=main"))
    assert triggers_of(type_id, check(renamed.replace("main:2", "proxy:1"), "--base=main"))


def test_renamed_container_hides_no_added_one(check):
    git("init", "-b", "main")
    commit({"all.yaml": as_text(privileged("a"))})
    text = as_text(privileged("a", "b")).replace('"a"', '"c"').replace("example/b", "example/a")
    (found,) = check(text, "--base=main")
    assert found["story"][-1].endswith("but not: privileged in container b")


def test_drain_that_fails_for_another_reason_is_another_finding(check, monkeypatch):
    explain = diagnosis._explain_unschedulable

    def lose_volume_on_b(plane, waiting):
        if any(e.spec.unschedulable and e.metadata.name == "b" for e in plane.objects("Node")):
            return [attach_facts("its volume is not attached", FailureReason.NOT_ATTACHED)]
        return explain(plane, waiting)

    objects = [A, B, workload(name="other"), sized("1500m", replicas=2, **RECREATED)]
    check(objects, "--write-accepted")
    assert not check(objects)
    monkeypatch.setattr(diagnosis, "_explain_unschedulable", lose_volume_on_b)
    (found,) = (each for each in check(objects) if each["id"] == "drain-unschedulable")
    assert found["trigger"] == "volume attachment"
    assert found["story"][0].endswith("drains node b")


FAILING = "containers-failing"


def controlled(child, kind, name):
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": name, "controller": True}
    child["metadata"]["ownerReferences"] = [owner]
    return child


def failing_pod(name, reason="CrashLoopBackOff", kind="ReplicaSet"):
    owner = name.rpartition("-")[0]
    pod = controlled(failing(reason)[1], kind, owner)
    labels = {"app": "web", "pod-template-hash": owner.rpartition("-")[2]}
    pod["metadata"] |= {"name": name, "labels": labels}
    return pod


def failing_run(name):
    run = controlled(job() | {"metadata": {"name": name, "uid": name}}, "CronJob", "run")
    return [job(cron={}), run, failing_pod(f"{name}-x", kind="Job")]


def gated_pod(name):
    pod = failing_pod(name)
    pod["spec"]["readinessGates"] = [{"conditionType": "example.com/open"}]
    pod["status"] = {"conditions": [{"type": "ContainersReady", "status": "True"}]}
    return pod


@pytest.mark.parametrize(
    ("first", "second", "stable_id"),
    [
        (
            [failing_pod("web-1-a", "ErrImagePull")],
            [failing_pod("web-2-b", "ImagePullBackOff"), failing_pod("web-2-c", "ErrImagePull")],
            f"{FAILING}={WEB}#container main ImagePullBackOff",
        ),
        (
            failing_run("run-1"),
            failing_run("run-2"),
            f"{FAILING}=CronJob default/run#container main CrashLoopBackOff",
        ),
        (
            [gated_pod("web-1-a")],
            [gated_pod("web-2-b")],
            f"readiness-gate-closed={WEB}#example.com/open",
        ),
    ],
)
def test_id_is_the_same_in_the_next_dump(check, first, second, stable_id):
    type_id = stable_id.partition("=")[0]
    for pods in (first, second):
        assert [e["stable_id"] for e in check([A, *pods]) if e["id"] == type_id] == [stable_id]
    assert not triggers_of(type_id, check([A, *second], f"--accept={stable_id}"))
    by_pod = f"--accept={type_id}=Pod default/{first[-1]['metadata']['name']}"
    assert not triggers_of(type_id, check([A, *first], by_pod))
    assert triggers_of(type_id, check([A, *second], by_pod))


def test_static_pod_keeps_its_own_name(check):
    (found,) = (e for e in check([A, failing_pod("a-etcd", kind="Node")]) if e["id"] == FAILING)
    assert found["about"] == "Pod default/a-etcd"


def test_failing_container_hides_no_startup_failure_of_another_workload(check):
    def about(*others):
        found = check([node("a", "8"), workload(), failing_pod("web-1-a"), *others])
        return {(each["id"], each["about"]) for each in found if each["severity"] == "error"}

    assert about(workload(name="same-image")) == {(FAILING, WEB)}
    rejected = sized("2", name="db")
    assert about(MAX_CPU, rejected) == {(FAILING, WEB), ("pods-rejected", "Deployment default/db")}


NO_BACKEND = "webhook-no-backend"


def calling_absent(**services):
    *_, configuration = validated_by(*services)
    for hook, name in zip(configuration["webhooks"], services.values(), strict=True):
        hook["clientConfig"] = {"service": {"namespace": "hooks", "name": name}}
    return [workload(name="api"), workload(), configuration]


def test_webhooks_without_a_backend_have_an_id_for_each_service(check):
    both = calling_absent(a="x", b="y", c="y")
    assert triggers_of(NO_BACKEND, check(both)) == ["Service hooks/x", "Service hooks/y"]
    check(calling_absent(a="x"), "--write-accepted")
    assert triggers_of(NO_BACKEND, check(both)) == ["Service hooks/y"]
    check(both, "--write-accepted")
    assert not triggers_of(NO_BACKEND, check(calling_absent(b="y", c="y")))
    assert triggers_of(NO_BACKEND, check(calling_absent(a="x", b="z"))) == ["Service hooks/z"]


def test_entries_for_merged_webhooks_still_accept_and_are_in_use(check, capsys):
    names = ("ValidatingWebhookConfiguration hooks", "webhook b.example.com", WEB)
    entries = [{"id": NO_BACKEND, "object": e, "trigger": "Service hooks/x"} for e in names]
    write_files({".wavetank.yaml": json.dumps({"version": 3, "accept": entries})})
    assert not triggers_of(NO_BACKEND, check(calling_absent(a="x", b="y")))
    main(["check", "all.yaml", "--format=json", "--no-save", "--steps=1"])
    assert json.loads(capsys.readouterr().out)["unused_acceptances"] == []


def listening(*targets):
    ports = [{"name": f"p{n}", "port": n, "targetPort": e} for n, e in enumerate(targets, 80)]
    pods = container(ports=[{"containerPort": each} for each in targets])
    return [workload(pods, replicas=2), service(ports=ports)]


def selecting(*labels):
    added, web = dict.fromkeys(labels, "x"), workload(replicas=2)
    web["spec"]["template"]["metadata"]["labels"] |= added
    return [web, service(selector={"app": "web"} | added)]


def hooked(*needs):
    """A pre-upgrade hook needs these ConfigMaps, or keys of the one that the old version has."""
    keys = [each.removeprefix("settings.") for each in needs if "." in each]
    names = [each for each in needs if "." not in each]
    refs = ({"configMapKeyRef": {"name": "settings", "key": key}} for key in keys)
    env = [{"name": f"V{n}", "valueFrom": ref} for n, ref in enumerate(refs)]
    hook = job(container(env=env, envFrom=[{"configMapRef": {"name": each}} for each in names]))
    hook["metadata"]["annotations"] = {"helm.sh/hook": "pre-upgrade"}
    settings = obj("ConfigMap", "settings", data=dict.fromkeys(("old", *keys), "1"))
    return [hook, settings, *(obj("ConfigMap", each) for each in names)]


def renamed_to(name, objects):
    return [objects[0] | {"metadata": {"name": name}}, *objects[1:]]


@pytest.mark.parametrize(
    ("type_id", "running", "old", "new", "trigger", "earlier"),
    [
        (
            "upgrade-outage",
            listening(1, 2),
            listening(3, 2),
            listening(3, 4),
            "port 81/TCP",
            "#spec.ports",
        ),
        (
            "upgrade-outage",
            selecting(),
            selecting("a"),
            selecting(*"ab"),
            "label b",
            "#spec.selector",
        ),
        (
            "upgrade-outage",
            listening(1, 2),
            listening(3, 2),
            renamed_to("next", listening(3, 2)),
            f"deletion of {WEB}",
            "",
        ),
        ("upgrade-hook-stuck", hooked(), hooked("a"), hooked(*"ab"), "ConfigMap default/b", ""),
        (
            "upgrade-hook-stuck",
            hooked(),
            hooked("settings.a"),
            hooked("settings.a", "settings.b"),
            "ConfigMap default/settings key b",
            "",
        ),
    ],
)
def test_second_cause_in_an_upgrade_is_new(check, type_id, running, old, new, trigger, earlier):
    write_files({"running.yaml": as_text(running)})
    flags = "--from=running.yaml", "--apply-with=helm"
    check(old, *flags, "--write-accepted")
    assert type_id in Path(".wavetank.yaml").read_text()
    assert not triggers_of(type_id, check(old, *flags))
    assert triggers_of(type_id, check(new, *flags)) == [trigger]
    Path(".wavetank.yaml").unlink()
    assert not triggers_of(type_id, check(new, *flags, f"--accept={type_id}=*{earlier}"))


def test_hook_deadlock_hides_only_the_objects_that_it_names(check):
    def stuck(*needs):
        objects = hooked(*needs)
        objects[0]["metadata"]["annotations"] = {"helm.sh/hook": "pre-install,pre-upgrade"}
        objects[1]["metadata"]["annotations"] = {
            "helm.sh/hook": "pre-install",
            "helm.sh/hook-weight": "-1",
        }
        found = check(objects, "--from=running.yaml", "--apply-with=helm")
        assert triggers_of("helm-hook-deadlock", found) == ["ConfigMap default/a"]
        return triggers_of("upgrade-hook-stuck", found)

    write_files({"running.yaml": as_text(hooked())})
    assert not stuck("a")
    assert stuck("a", "settings.b") == ["ConfigMap default/a, ConfigMap default/settings key b"]


def test_deleted_object_hides_no_stalled_rollout_of_another_workload(check):
    reader = workload(container(envFrom=[{"configMapRef": {"name": "settings"}}]), name="reader")
    write_files(
        {"running.yaml": as_text([A, sized("1500m"), reader, obj("ConfigMap", "settings")])}
    )
    reader["spec"]["template"]["spec"]["containers"][0]["image"] = "example/main:2"
    found = check([A, sized("900m"), reader], "--from=running.yaml", "--apply-with=helm")
    assert triggers_of("upgrade-removes-used-object", found) == ["deletion"]
    assert [each["about"] for each in found if each["id"] == "upgrade-stalls"] == [WEB]
