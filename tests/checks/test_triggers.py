"""Accepting a finding hides no other cause of the same type in the same object."""

import json
from pathlib import Path

import pytest

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.phases import FIX_TRIALS, HUNT, QUESTIONS, ROUTINES, UPGRADE, leave_out
from tests.checks.shared_simulations import own_simulations as own_simulations
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.small_inputs import (
    as_text,
    behaviour_annotations,
    budget,
    container,
    findings,
    job,
    node,
    obj,
    service,
    workload,
)
from wavetank.checks import entry_point
from wavetank.checks.operation_findings import FINDING_TEMPLATES
from wavetank.cli import main

# Their traces have no digests, so other tests must not get them.
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("own_simulations")]

HANGS, EXITS, LEAKS = "hangs_after=60", "ends_after=5", "memory=10Mi leaks=100Ki"
STARVES = "cronjob-starves-workload"
ONLY_TIMELINES = ("--format=json", "--no-save", "--steps=1", "--jobs=1", "--no-questions")
TYPES_OF_ROUTINES = {each.type.id for each in FINDING_TEMPLATES.values()} | {
    *("drain-stuck", "pod-churn", "pods-rejected", "pods-unschedulable", "pvc-unbound"),
    "quota-rejects-pods",
}
"""The types of finding that a routine operation can report or add to."""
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
def results(monkeypatch):
    """The results of a test's checks. Acceptances apply afterwards, so equal inputs share one."""
    results = {}

    def check_once(paths, **options):
        if options["base"]:
            return entry_point.check(paths, **options)
        texts = [Path(each).read_text() for each in (*paths, *options["upgrade_from"])]
        values = [v for name, v in options.items() if name != "renderer" and not callable(v)]
        key = repr((texts, values))
        if key not in results:
            results[key] = entry_point.check(paths, **options)
        return results[key]

    monkeypatch.setattr("wavetank.cli.check.check", check_once)
    return results


@pytest.fixture
def check(tmp_path, monkeypatch, capsys, results):
    """Return the findings that are not accepted. No fix is tried, and no trace has digests."""
    monkeypatch.chdir(tmp_path)
    leave_out(monkeypatch, FIX_TRIALS, HUNT)
    monkeypatch.setattr("wavetank.core.traces.record.state_digests", lambda *_: ())

    def check(objects, *flags):
        write_files({"all.yaml": objects if isinstance(objects, str) else as_text(objects)})
        main(["check", "all.yaml", *ONLY_TIMELINES, "--no-timelines", "--fail-on=note", *flags])
        return json.loads(capsys.readouterr().out)["causes"]

    return check


@pytest.fixture
def only_type(monkeypatch, type_id):
    """Leave out the phases that report only other types of finding."""
    if type_id != "rollout-drops-requests":
        leave_out(monkeypatch, QUESTIONS)
        if type_id not in TYPES_OF_ROUTINES:
            leave_out(monkeypatch, ROUTINES)
    if not type_id.startswith("upgrade-"):
        leave_out(monkeypatch, UPGRADE)


def triggers_of(type_id, causes):
    return [each["trigger"] for each in causes if each["id"] == type_id]


@pytest.mark.costly
@pytest.mark.parametrize(("type_id", "old", "new", "trigger"), CASES, ids=[e[0] for e in CASES])
@pytest.mark.usefixtures("only_type")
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


@pytest.mark.costly
def test_trigger_that_the_base_lacks_is_named(check):
    git("init", "-b", "main")
    commit({"all.yaml": as_text(without_dns("a"))})
    (found,) = check(without_dns("a", "b"), "--base=main")
    assert "but not: Deployment default/b" in json.dumps(found)


@pytest.mark.costly
@pytest.mark.parametrize("build", [sharing, on_host, closed, calling])
def test_fixing_the_first_of_two_ports_is_no_new_finding(check, build):
    git("init", "-b", "main")
    commit({"all.yaml": as_text(build(81, 82))})
    assert not check(build(82), "--base=main")


@pytest.mark.costly
def test_wrong_port_of_one_caller_is_not_accepted_for_another(check, monkeypatch):
    leave_out(monkeypatch, QUESTIONS)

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


@pytest.mark.costly
@pytest.mark.parametrize(("type_id", "inputs", "form", "general"), SHORTAGES)
@pytest.mark.usefixtures("only_type")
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


@pytest.mark.costly
def test_amounts_seeds_and_unrelated_objects_change_no_trigger(check):
    tainted = node("c", "64", taints=[{"key": "gpu", "effect": "NoSchedule"}])
    check([A, B, sized("1500m", replicas=2)], "--write-accepted")
    changed = [A, B, tainted, sized("1700m", "1Gi", replicas=2), workload(name="other")]
    assert not check(changed, "--seed=7")


@pytest.mark.costly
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


@pytest.mark.costly
def test_later_drain_adds_its_own_trigger(check):
    small = node("b", "4")
    small["status"]["allocatable"]["memory"] = "1500Mi"
    other = workload(name="other")  # of nodes with the same workloads, only one is drained
    found = check([A, small, other, sized("1500m", "1Gi", replicas=2, **RECREATED)])
    assert triggers_of("drain-unschedulable", found) == ["scheduling cpu, scheduling memory"]


@pytest.mark.costly
def test_surge_pod_without_a_node_hides_no_quota(check):
    check([A, LARGE], "--write-accepted")
    assert triggers_of("rollout-stuck", check([A, LARGE, ONE_POD])) == ["quota pods"]
    assert not check([A, LARGE, ONE_POD], f"--accept=rollout-stuck={WEB}#scheduling")


@pytest.mark.costly
def test_stalled_upgrade_names_the_resource(check):
    git("init", "-b", "main")
    commit({"all.yaml": as_text([A, sized("1500m")])})
    found = check([A, sized("900m")], "--base=main")
    assert triggers_of("upgrade-stalls", found) == ["scheduling cpu"]


@pytest.mark.costly
def test_stuck_pair_of_operations_names_the_resource(check, capsys):
    scaler = SCALER | {"apiVersion": "autoscaling/v2"}
    web = sized(replicas=2, strategy={"rollingUpdate": {"maxUnavailable": 0}})
    write_files({"all.yaml": as_text([scaler, web, quota("pods", "6")])})

    def stuck(*flags):
        main(["check", "all.yaml", *ONLY_TIMELINES, *flags])
        causes = json.loads(capsys.readouterr().out)["causes"]
        return triggers_of("overlapping-operations-stuck", causes)

    assert "scale then rollout quota pods" in stuck()[0]
    pairs = "rollout then scale, scale then rollout"
    assert not stuck(f"--accept=overlapping-operations-stuck={WEB}#{pairs}")
