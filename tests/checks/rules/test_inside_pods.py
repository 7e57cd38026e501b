"""Faults inside pods and Jobs, each with inputs that resemble it and are correct."""

import pytest

from tests.checks.small_inputs import (
    behaviour_annotations,
    budget,
    container,
    findings,
    is_reproduced,
    job,
    node,
    obj,
    service,
    severity,
    workload,
)


def shell_container(script, name="main", **fields):
    return container(name, command=["sh", "-c", script], **fields)


PROXY = container("db", image="gcr.io/cloud-sql-connectors/cloud-sql-proxy:2")
SERVER = container(
    "cache", ports=[{"containerPort": 80}], readinessProbe={"tcpSocket": {"port": 80}}
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (job(container(), PROXY), "wrong"),
        (job(container(), shell_container("tail -F /log/out", "logs"), cron={}), "wrong"),
        (job(container(), SERVER, annotations=behaviour_annotations(main="ends_after=5")), "wrong"),
        (job(container(), SERVER), "warning"),
        (job(container(), container("postgres")), "warning"),
        (job(container(), container("postgres", command=["pg_dump"])), None),
        (job(container(), pod={"initContainers": [PROXY | {"restartPolicy": "Always"}]}), None),
        (job(shell_container("work; curl -XPOST localhost:9091/quitquitquit"), PROXY), None),
        (
            job(
                container(), shell_container("while true; do [ -f /done ] && exit; done", "sidecar")
            ),
            None,
        ),
        (job(container(), container("upload")), None),
    ],
)
def test_sidecars_of_jobs(manifest, expected):
    assert severity("job-sidecar-never-exits", manifest) == expected


RUN = behaviour_annotations(main="ends_after=125")
EVERY_TWO_MINUTES = {"schedule": "*/2 * * * *", "concurrencyPolicy": "Replace"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (job(annotations=RUN, activeDeadlineSeconds=120, cron={}), "wrong"),
        (job(annotations=RUN, activeDeadlineSeconds=130), None),
        (job(annotations=RUN, pod={"activeDeadlineSeconds": 60}), "wrong"),
        (job(annotations=RUN, activeDeadlineSeconds=300, completions=6, parallelism=2), "wrong"),
        (job(annotations=RUN, activeDeadlineSeconds=300, completions=6, parallelism=3), None),
        (job(shell_container("prepare && sleep 2h"), activeDeadlineSeconds=3600), "wrong"),
        (job(shell_container("work || sleep 2h"), activeDeadlineSeconds=3600), None),
        (job(annotations=RUN, cron=EVERY_TWO_MINUTES), "wrong"),
        (job(annotations=RUN, cron=EVERY_TWO_MINUTES | {"schedule": "*/3 * * * *"}), None),
    ],
)
def test_deadlines_of_jobs(manifest, expected):
    assert severity("job-deadline-too-short", manifest) == expected


@pytest.mark.slow
def test_a_job_above_its_memory_limit():
    limited = container(resources={"limits": {"memory": "100Mi"}})
    for memory, expected in (("200Mi", "wrong"), ("50Mi", None)):
        manifest = job(
            limited, annotations=behaviour_annotations(main=f"ends_after=30 memory={memory}")
        )
        assert severity("job-out-of-memory", manifest) == expected


def container_with_pre_stop(script):
    return container(lifecycle={"preStop": {"exec": {"command": ["/bin/sh", "-c", script]}}})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (workload(container_with_pre_stop("sleep 1m")), "warning"),
        (
            workload(
                container_with_pre_stop("sleep ${T}") | {"env": [{"name": "T", "value": "45"}]}
            ),
            "warning",
        ),
        (
            workload(container_with_pre_stop("sleep 20; drain; sleep 15"), kind="StatefulSet"),
            "warning",
        ),
        (workload(container(lifecycle={"preStop": {"sleep": {"seconds": 30}}})), "warning"),
        (
            workload(
                container_with_pre_stop("drain"),
                annotations=behaviour_annotations(main="hook_takes=20 stops_in=20"),
            ),
            "warning",
        ),
        (
            workload(
                container_with_pre_stop("sleep 1m"), pod={"terminationGracePeriodSeconds": 70}
            ),
            None,
        ),
        (workload(container_with_pre_stop("if a; then sleep 20; else sleep 15; fi")), None),
    ],
)
def test_grace_periods(manifest, expected):
    assert severity("grace-period-too-short", manifest) == expected


def container_with_port(name, port=80, protocol="TCP", **fields):
    return container(name, ports=[{"containerPort": port, "protocol": protocol}], **fields)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (workload(SERVER, shell_container("nc -l -p 80", "side")), "wrong"),
        (workload(SERVER, container_with_port("side", args=["--web.listen-address=:80"])), "wrong"),
        (
            workload(
                SERVER, pod={"initContainers": [container_with_port("s", restartPolicy="Always")]}
            ),
            "warning",
        ),
        (job(container_with_port("a"), container_with_port("b")), "warning"),
        (workload(SERVER, container("side", env=[{"name": "PORT", "value": "80"}])), "warning"),
        (workload(SERVER, container_with_port("side", protocol="UDP")), None),
        (workload(SERVER, pod={"initContainers": [container_with_port("setup")]}), None),
        (workload(SERVER, container("side", args=["--upstream=localhost:80"])), None),
    ],
)
def test_ports_within_a_pod(manifest, expected):
    assert severity("container-port-conflict", manifest) == expected


def host_network_workload(name, kind="DaemonSet", **selector):
    pod = {"hostNetwork": True, "nodeSelector": selector}
    return workload(container_with_port(name, 9100), kind=kind, name=name, pod=pod)


@pytest.mark.slow
def test_host_ports_clash_on_any_nodes():
    clash = host_network_workload("a"), host_network_workload("b", "StatefulSet")
    assert {k: f.weight.value for k, f in findings(*clash).items()} == {
        "host-port-conflict": "wrong"
    }
    assert is_reproduced("host-port-conflict", *clash)
    assert not findings(host_network_workload("a", pool="x"), host_network_workload("b", pool="y"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("other", "limit", "expected"),
    [
        (job(app="web", cron={}), {"maxUnavailable": 1}, "wrong"),
        (job(app="web", cron={}), {"minAvailable": "50%"}, "wrong"),
        (job(app="web", cron={}), {"minAvailable": 1}, "warning"),
        (job(app="web"), {"maxUnavailable": 1}, "warning"),
        (job(app="web", ttlSecondsAfterFinished=60), {"maxUnavailable": 1}, None),
        (job(cron={}), {"maxUnavailable": 1}, None),
    ],
)
def test_budgets_over_job_pods(other, limit, expected):
    assert (
        severity("pdb-selects-job-pods", workload(replicas=2), other, budget(**limit)) == expected
    )


def quorum_stateful_set(policy, path="/ready", annotations=None):
    probed = container(readinessProbe={"httpGet": {"path": path, "port": 80}})
    spec = {"replicas": 3, "serviceName": "web", "podManagementPolicy": policy}
    return workload(probed, kind="StatefulSet", annotations=annotations, **spec)


QUORUM = {"wavetank.dev/quorum": "2"}
MEMORY = {"behaviour.wavetank.dev/main": "memory=100Mi"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "is_published", "expected"),
    [
        (quorum_stateful_set("OrderedReady", annotations=QUORUM), True, "wrong"),
        (
            quorum_stateful_set("OrderedReady", annotations={"wavetank.dev/pods-needed": "2"}),
            True,
            "wrong",
        ),
        (quorum_stateful_set("OrderedReady", "/health/quorum"), True, "warning"),
        (quorum_stateful_set("Parallel", annotations=QUORUM), False, "wrong"),
        (quorum_stateful_set("Parallel", annotations=QUORUM), True, None),
        (quorum_stateful_set("OrderedReady", annotations=QUORUM | MEMORY), True, "wrong"),
        (quorum_stateful_set("OrderedReady"), False, None),
    ],
)
def test_quorum_that_never_forms_is_reported(manifest, is_published, expected):
    headless = service(clusterIP="None", publishNotReadyAddresses=is_published)
    assert severity("quorum-never-forms", manifest, headless) == expected


def workload_with_affinity(kind, app, **term):
    term |= {
        "labelSelector": {"matchLabels": {"app": app}},
        "topologyKey": "kubernetes.io/hostname",
    }
    rules = {kind: {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    return workload(replicas=2, pod={"affinity": rules})


SPREAD = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (workload_with_affinity("podAffinity", "cahce"), {"affinity-unsatisfiable": "wrong"}),
        (
            workload_with_affinity("podAffinity", "cache", namespaces=["x"]),
            {"affinity-unsatisfiable": "wrong"},
        ),
        (workload_with_affinity("podAffinity", "ledger"), {"affinity-unsatisfiable": "warning"}),
        (
            workload_with_affinity("podAntiAffinity", "wbe"),
            {"scheduling-rule-ineffective": "warning"},
        ),
        (
            workload(replicas=2, pod={"topologySpreadConstraints": [SPREAD]}),
            {"scheduling-rule-ineffective": "warning"},
        ),
        (workload_with_affinity("podAffinity", "cache"), {}),
        (workload_with_affinity("podAffinity", "web"), {}),
    ],
)
def test_affinity_terms(manifest, expected):
    objects = manifest, workload(name="cache")
    assert {key: each.weight.value for key, each in findings(*objects).items()} == expected
    assert all(is_reproduced(key, *objects) for key in expected)


def with_env(*pairs, **fields):
    env = [{"name": name, "value": value} for name, value in pairs]
    return workload(container(env=env, resources={"limits": {"memory": "1Gi"}}, **fields))


def test_a_variable_set_twice():
    finding = findings(with_env(("A", "hunter2"), ("A", "other")))["env-duplicate"]
    assert "sets A twice" in finding.story[0]
    assert "not simulated" in finding.story[0]
    assert "hunter2" not in finding.story[0]
    assert not findings(with_env(("PATH", "/a"), ("PATH", "$(PATH):/b")))


@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (with_env(("JAVA_OPTS", "-Xmx1024m")), "warning"),
        (with_env(("JAVA_OPTS", "-XX:MaxRAMPercentage=100.0")), "warning"),
        (with_env(args=["node", "--max-old-space-size=4096"]), "warning"),
        (with_env(("GOMEMLIMIT", "2GiB")), "warning"),
        (with_env(envFrom=[{"configMapRef": {"name": "jvm"}}]), "warning"),
        (with_env(("JAVA_TOOL_OPTIONS", "-Xmx2g"), args=["-Xmx512m"]), None),
        (with_env(("GOMEMLIMIT", "1GiB"), ("NODE_OPTIONS", "--max_old_space_size=700")), None),
    ],
)
def test_heap_size_against_the_memory_limit(manifest, expected):
    settings = obj("ConfigMap", "jvm", data={"ES_JAVA_OPTS": "-Xms2G"})
    assert severity("heap-exceeds-memory-limit", manifest, settings) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cpu", "policy", "expected"),
    [("1500m", "PreemptLowerPriority", "warning"), ("1500m", "Never", None), ("500m", None, None)],
)
def test_job_pods_that_preempt_servers_are_reported(cpu, policy, expected):
    urgent = obj("PriorityClass", "urgent", value=100, preemptionPolicy=policy)
    run = job(container(cpu=cpu), pod={"priorityClassName": "urgent"}, cron={})
    servers = workload(container(cpu="1"), replicas=2)
    assert severity("pod-preemption", node("a"), node("b"), urgent, run, servers) == expected


LATE_LIVENESS = {"initialDelaySeconds": 15, "periodSeconds": 30, "failureThreshold": 2}


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "expected"), [(45, None), (58, "wrong")])
def test_a_start_up_must_fit_every_phase_of_its_liveness_probe(seconds, expected):
    main = container(livenessProbe={"httpGet": {"port": 80}} | LATE_LIVENESS)
    manifest = workload(main, annotations=behaviour_annotations(main=f"opens_after={seconds}"))
    assert severity("containers-killed", manifest) == expected
