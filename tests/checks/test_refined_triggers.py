"""A trigger names the container, bound or rule, and entries without those still accept it."""

import json
from pathlib import Path

import pytest
import yaml

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.phases import QUESTIONS, leave_out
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
from tests.checks.test_triggers import (
    ONLY_TIMELINES,
    QUOTAS,
    RECREATED,
    SCALER,
    STARVES,
    WEB,
    A,
    B,
    policy,
    quota,
    sized,
    triggers_of,
    with_containers,
    without_dns,
)
from tests.checks.test_triggers import check as check
from tests.checks.test_triggers import only_type as only_type
from tests.checks.test_triggers import results as results
from tests.checks.timeline_inputs import apart, cron_job, nodes, server
from wavetank.checks.call_graph import merge_similar_findings
from wavetank.checks.findings import ManifestFinding
from wavetank.cli import main
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.invariants.operations import diagnosis
from wavetank.invariants.statements import FailureReason, attach_facts

pytestmark = pytest.mark.slow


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


@pytest.mark.costly
@pytest.mark.parametrize(("type_id", "old", "new", "trigger", "earlier"), REFINED)
@pytest.mark.usefixtures("only_type")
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


@pytest.mark.costly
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


@pytest.mark.costly
def test_accepted_error_hides_no_warning_and_a_warning_in_the_base_no_error(check, monkeypatch):
    leave_out(monkeypatch, QUESTIONS)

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


@pytest.mark.costly
def test_new_first_workload_of_a_merged_finding_changes_no_other_id(check):
    check(served(), "--write-accepted")
    (found,) = (e for e in check([*served(), *served("api")]) if "drops" in e["id"])
    assert (found["about"], found["also_affects"]) == ("Service default/api", [])


@pytest.mark.costly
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


@pytest.mark.costly
def test_overlapping_budgets_hide_no_other_stuck_drain(check):
    second = budget(maxUnavailable=1) | {"metadata": {"name": "second"}}
    overlapping = [workload(replicas=2), budget(maxUnavailable=1), second]
    full = [workload(container(cpu="900m"), name="db", replicas=4), budget("db", maxUnavailable=1)]
    assert triggers_of("drain-stuck", check([A, B, *full, *overlapping])) == [""]


@pytest.mark.costly
def test_starved_workload_has_a_trigger_for_each_cron_job_and_resource(check, capsys, monkeypatch):
    leave_out(monkeypatch, QUESTIONS)

    def starved(objects, *flags):
        write_files({"all.yaml": as_text([*server("web"), *objects])})
        main(["check", "all.yaml", *ONLY_TIMELINES, "--strict", *flags])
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


@pytest.mark.costly
def test_cron_job_outside_the_namespace_takes_no_quota(check, capsys, monkeypatch):
    leave_out(monkeypatch, QUESTIONS)
    (report,) = cron_job("0 * * * *", "sleep 14400", "200m")
    (other,) = cron_job("0 * * * *", "sleep 14400", "1m", concurrencyPolicy="Forbid")
    other["metadata"]["namespace"] = "other"
    objects = [*nodes(3, "4"), *server("web"), report, other, quota("requests.cpu", "800m")]
    write_files({"all.yaml": as_text(objects)})
    main(["check", "all.yaml", *ONLY_TIMELINES])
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
@pytest.mark.usefixtures("only_type")
def test_renamed_container_is_no_new_finding_but_a_replaced_one_is(check, type_id, objects):
    text = as_text(objects).replace('"stdin": true', '\n"stdin": false,\n"stdin": true')
    git("init", "-b", "main")
    commit({"all.yaml": text})
    renamed = text.replace('"main"', '"app"').replace("main:1", "main:2")
    assert not triggers_of(type_id, check(renamed, "--base=main"))
    assert triggers_of(type_id, check(renamed.replace("main:2", "proxy:1"), "--base=main"))


@pytest.mark.costly
def test_renamed_container_hides_no_added_one(check):
    git("init", "-b", "main")
    commit({"all.yaml": as_text(privileged("a"))})
    text = as_text(privileged("a", "b")).replace('"a"', '"c"').replace("example/b", "example/a")
    (found,) = check(text, "--base=main")
    assert found["story"][-1].endswith("but not: privileged in container b")


@pytest.mark.costly
def test_drain_that_fails_for_another_reason_is_another_finding(check, monkeypatch, results):
    explain = diagnosis._explain_unschedulable

    def lose_volume_on_b(plane, waiting):
        if any(e.spec.unschedulable and e.metadata.name == "b" for e in plane.objects("Node")):
            return [attach_facts("its volume is not attached", FailureReason.NOT_ATTACHED)]
        return explain(plane, waiting)

    objects = [A, B, workload(name="other"), sized("1500m", replicas=2, **RECREATED)]
    check(objects, "--write-accepted")
    assert not check(objects)
    monkeypatch.setattr(diagnosis, "_explain_unschedulable", lose_volume_on_b)
    results.clear()
    (found,) = (each for each in check(objects) if each["id"] == "drain-unschedulable")
    assert found["trigger"] == "volume attachment"
    assert found["story"][0].endswith("drains node b")
