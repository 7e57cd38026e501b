"""Accepting a finding hides no other cause of the same type in the same object."""

import json
from pathlib import Path

import pytest

from tests.checks.git_inputs import commit, git, write_files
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
from wavetank.cli import main

pytestmark = pytest.mark.slow

HANGS, EXITS, LEAKS = "hangs_after=60", "ends_after=5", "memory=10Mi leaks=100Ki"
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
    ("service-unreachable", closed(81), closed(81, 82), "Service default/web port 82"),
    ("host-port-conflict", on_host(81), on_host(81, 82), "port 82 of DaemonSet default/a"),
    ("container-port-conflict", sharing(81), sharing(81, 82), "port 82"),
    ("duplicate-key", repeating("host"), repeating("host", "port"), "port"),
    (
        "rollout-outage",
        rolled_out(type="Recreate"),
        rolled_out(rollingUpdate={"maxUnavailable": 2}),
        "maxUnavailable",
    ),
    ("rollout-stuck", [node("a"), LARGE], [node("a", "4"), LARGE, ONE_POD], "quota"),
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


def test_restart_by_a_probe_has_its_own_trigger():
    probed = container(livenessProbe={"tcpSocket": {"port": 80}})
    found = findings(workload(probed, annotations=behaviour_annotations(main="opens_after=45")))
    assert found["containers-killed"].triggers == {"container main probe"}
