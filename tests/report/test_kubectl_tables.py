"""The pods' table and the Events, in a plain test and in ``wavetank show --get``."""

import re

import pytest
import yaml

from tests.docs.output import assert_documented
from tests.support.shipped_traces import shipped_traces
from wavetank import Behaviour, FrozenMap, evolve, load_manifest_model
from wavetank.cli import main
from wavetank.core.traces.trace_file import read_trace, save_trace
from wavetank.model.cluster.events import EventRecord, involved_pod
from wavetank.report.focus import EventRanker
from wavetank.report.kubectl.event_log import TimedEvent
from wavetank.report.kubectl.pod_cells import format_pod_status, format_readiness_gates
from wavetank.report.kubectl.tables import format_events
from wavetank.report.kubectl.trace_tables import format_step_tables
from wavetank.report.viewer.session import empty_trace

PROBE = {"httpGet": {"port": 80}}


def deployment(name, pod=(), **container):
    labels = {"app": name}
    spec = {"containers": [{"name": name, "image": f"{name}:v1", **container}], **dict(pod)}
    template = {"metadata": {"labels": labels}, "spec": spec}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name},
        "spec": {"replicas": 1, "selector": {"matchLabels": labels}, "template": template},
    }


def node(name, cpu="2"):
    room = {"cpu": cpu, "memory": "4Gi", "pods": "10"}
    status = {"capacity": room, "allocatable": room}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status}


def rows(table):
    """Return each row as a dict, by cutting it at the positions of the headings."""
    heading, *lines = table.splitlines()
    columns = [(found[0], found.start()) for found in re.finditer(r"\S+( \S+)*", heading)]
    ends = [start for _, start in columns[1:]] + [None]
    return [
        {name: line[start:end].strip() for (name, start), end in zip(columns, ends, strict=True)}
        for line in lines
    ]


def events(cluster):
    return [(e["TYPE"], e["REASON"], e["MESSAGE"]) for e in rows(cluster.kubectl.get_events())]


def trace_of(cluster):
    run = cluster._wavetank.run
    return evolve(empty_trace("kube", run.config), actions=tuple(run.actions))


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start_cluster(*objects, **behaviours):
        (tmp_path / "app.yaml").write_text(yaml.safe_dump_all([node("n1"), *objects]))
        config = load_manifest_model([str(tmp_path / "app.yaml")]).config
        images = FrozenMap({name.replace("_", ":"): each for name, each in behaviours.items()})
        return tank_simulation(config=evolve(config, behaviours=images))

    return start_cluster


@pytest.mark.slow
def test_a_container_that_is_oom_killed_goes_into_crash_loop_back_off(start):
    cache = deployment("cache", resources={"limits": {"memory": "90Mi"}})
    cluster = start(cache, cache_v1=Behaviour(memory=50 << 20, leaks=1 << 20))
    assert cluster.run_until(lambda: "CrashLoopBackOff" in cluster.kubectl.get_pods(), within=200)
    cluster.run_for(3)
    (pod,) = rows(cluster.kubectl.get_pods())
    assert (pod["READY"], pod["RESTARTS"], pod["NODE"]) == ("0/1", "1 (3s ago)", "n1")
    assert events(cluster)[-1][:2] == ("Warning", "BackOff")
    text = format_step_tables(EventRanker.of(trace_of(cluster)), None, ("pods",))
    assert cluster.kubectl.get_pods() in text
    assert text.endswith(f"note: pod {pod['NAME']}: last state: OOMKilled, exit code 137")
    assert_documented(
        format_step_tables(EventRanker.of(trace_of(cluster)), None, ("pods", "events"))
    )


@pytest.mark.slow
def test_a_terminating_pod_has_a_note_once_its_containers_have_exited(start):
    cluster = start(deployment("web"))
    (pod,) = cluster.state.pods_of("web")
    cluster.kubectl.drain("n1")
    cluster.run_for(5)
    focus = EventRanker.of(trace_of(cluster))
    texts = (format_step_tables(focus, n, ("pods",)) for n in range(len(focus.timeline.steps)))
    terminating = [each for each in texts if re.search("1/1 +Terminating", each)]
    assert "note:" not in terminating[0]
    note = f"note: pod {pod.metadata.name}: really stopped: its containers have exited"
    assert terminating[-1].endswith(note)


@pytest.mark.slow
def test_a_pod_that_is_not_restarted_shows_oom_killed(start):
    cluster = start(deployment("web"), job_v1=Behaviour(memory=200 << 20))
    container = {"name": "job", "image": "job:v1", "resources": {"limits": {"memory": "90Mi"}}}
    spec = {"restartPolicy": "Never", "containers": [container]}
    cluster.kubectl.apply(
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "job"}, "spec": spec}
    )
    cluster.run_for(5)
    assert [pod["STATUS"] for pod in rows(cluster.kubectl.get_pods())] == ["OOMKilled", "Running"]


@pytest.mark.slow
def test_init_containers_are_counted_and_a_started_sidecar_is_not_one(start):
    sidecar = {"name": "proxy", "image": "proxy", "restartPolicy": "Always"}
    cluster = start(deployment("web", {"initContainers": [sidecar]}), slow=Behaviour(ends_after=99))
    cluster.kubectl.apply(deployment("db", {"initContainers": [{"name": "a", "image": "slow"}]}))
    cluster.run_for(20)
    db, web = rows(cluster.kubectl.get_pods())
    assert (db["READY"], db["STATUS"], db["AGE"]) == ("0/1", "Init:0/1", "20s")
    assert (web["READY"], web["STATUS"]) == ("2/2", "Running")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("probe", "behaviour"),
    [("liveness", Behaviour(hangs_after=5)), ("startup", Behaviour(opens_after=999))],
)
def test_a_failed_probe_kills_the_container(start, probe, behaviour):
    cluster = start(deployment("web", **{f"{probe}Probe": PROBE}), web_v2=behaviour)
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(45)
    found = events(cluster)
    assert ("Warning", "Unhealthy", f"{probe.capitalize()} probe failed") in found
    assert ("Normal", "Killing", f"Container web failed {probe} probe, will be restarted") in found


@pytest.mark.slow
def test_a_readiness_probe_fails_until_the_container_responds(start):
    cluster = start(deployment("web", readinessProbe=PROBE), web_v2=Behaviour(opens_after=25))
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(60)
    ages = {each["MESSAGE"]: each["LAST SEEN"] for each in rows(cluster.kubectl.get_events())}
    assert ages["Readiness probe failed"] == "37s", "the probe at 23 s is the last to fail"
    assert ages["Stopping container web"] == "27s"


@pytest.mark.slow
def test_a_pod_that_does_not_fit_preempts_another(start):
    large = {"requests": {"cpu": "1500m"}}
    priority = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "value": 100}
    cluster = start(priority | {"metadata": {"name": "high"}}, deployment("low", resources=large))
    cluster.kubectl.apply(deployment("high", {"priorityClassName": "high"}, resources=large))
    cluster.run_for(40)
    uid, found = cluster.state.pods_of("high")[0].metadata.uid, events(cluster)
    assert ("Normal", "Preempted", f"Preempted by pod {uid} on node n1") in found
    assert ("Warning", "FailedScheduling", "0/1 nodes are available: 1 Insufficient cpu.") in found


@pytest.mark.slow
def test_a_quota_gives_failed_create(start):
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "few"}}
    cluster = start(quota | {"spec": {"hard": {"pods": "1"}}}, deployment("web"))
    cluster.kubectl.scale("web", 2)
    cluster.run_for(5)
    scaled, *_, failed = events(cluster)
    assert scaled[1] == "ScalingReplicaSet" and scaled[2].endswith("from 1 to 2")
    assert failed[1] == "FailedCreate" and "exceeded quota: few" in failed[2]


@pytest.mark.slow
def test_a_kubelet_without_power_reports_nothing(start):
    cluster = start(node("n2"), deployment("web"))
    (pod,) = cluster.state.pods_of("web")
    cluster.inject("crash_node", pod.spec.node_name)
    cluster.run_for(400)
    found = events(cluster)
    assert ("Warning", "NodeNotReady", "Node is not ready") in found
    marked = f"Marking for deletion Pod default/{pod.metadata.name}"
    assert ("Normal", "TaintManagerEviction", marked) in found
    assert "Killing" not in [reason for _, reason, _ in found]
    assert rows(cluster.kubectl.get_pods())[0]["STATUS"] == "Terminating"
    assert cluster.kubectl.get_pods("shop") == "No resources found in shop namespace."


def test_cells_follow_print_pod():
    gates = {"readinessGates": [{"conditionType": "a"}, {"conditionType": "b"}]}
    status = {"phase": "Failed", "conditions": [{"type": "a", "status": "True"}]}
    pod = {"metadata": {"deletionTimestamp": "x"}, "spec": gates, "status": status}
    assert (format_pod_status(pod), format_readiness_gates(pod)) == ("Failed", "1/2")


def test_repeats_are_merged_and_a_message_stays_in_its_cell():
    forged = EventRecord(involved_pod("shop/a", "1"), "", "Warning", "Failed", "x\n\x1b[2Jy")
    other = EventRecord(involved_pod("default/b", "2"), "", "Normal", "Started", "z")
    table = format_events([TimedEvent(1, forged), TimedEvent(2, other), TimedEvent(5, forged)], 9)
    assert table.splitlines() == [
        "NAMESPACE   LAST SEEN   TYPE      REASON    OBJECT   MESSAGE",
        "default     7s          Normal    Started   pod/b    z",
        r"shop        4s          Warning   Failed    pod/a    x\n\x1b[2Jy",
    ]


def show(capsys, *arguments, trace="kube-B1-"):
    path = shipped_traces(trace)[0] if isinstance(trace, str) else trace
    code = main(["show", str(path), *arguments])
    printed = capsys.readouterr()
    return code, printed.out + printed.err


@pytest.mark.slow
def test_show_prints_the_tables_after_a_step(capsys):
    heading, pods, reported = show(capsys, "--step", "2")[1].split("\n\n")
    assert heading.startswith("step 2 of 4, after 0 s: ")
    assert [pod["STATUS"] for pod in rows(pods)] == ["Pending"] * 3
    assert [e["REASON"] for e in rows(reported)] == ["ScalingReplicaSet", *["SuccessfulCreate"] * 3]
    assert show(capsys, "--get", "po", "--step", "0")[1].endswith("\n\nNo resources found\n")
    assert show(capsys, "--get", "events")[1].startswith("step 4 of 4")


@pytest.mark.slow
def test_show_prints_the_events_of_other_objects_on_request(capsys, tmp_path):
    trace = evolve(read_trace(shipped_traces("kube-B1-")[0]), objects_read=("Pod default/db",))
    path = save_trace(trace, tmp_path)
    assert "--verbose adds 4 events of other objects" in show(capsys, "--step", "2", trace=path)[1]
    assert "SuccessfulCreate" in show(capsys, "--step", "2", "-v", trace=path)[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "trace", "error"),
    [
        (["--step", "5"], "kube-B1-", "--step 5: expected a step from 0 to 4"),
        (["--step", "-1"], "kube-B1-", "expected a step from 0 to 4"),
        (["--get", "evnts"], "kube-B1-", "unknown resource 'evnts'"),
        (["--get", "pods", "--interactive"], "kube-B1-", "remove --interactive"),
        (["--get", "pods"], "raft-R3-leader", "the raft model has no pods or events"),
    ],
)
def test_show_rejects_bad_input(capsys, arguments, trace, error):
    code, text = show(capsys, *arguments, trace=trace)
    assert code == 2 and error in text
