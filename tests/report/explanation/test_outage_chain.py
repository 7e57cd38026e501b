"""A missed deadline is divided into the obstacles that made up the outage."""

import re
import textwrap
from pathlib import Path

import pytest
import yaml

from tests.docs.output import assert_documented
from tests.report.explanation.scenarios import resource, service, workload
from tests.support.apart import run_pytest_in_fork
from wavetank import ControlPlaneConfig, read_trace
from wavetank.core.traces.objects_read import recording_reads
from wavetank.core.traces.outage_section import OutagePart, format_outage, parse_outage
from wavetank.model.cluster import control_plane_health
from wavetank.model.cluster.obstacles import Obstacle, ObstacleKind
from wavetank.model.cluster.restarts import back_off_end, why_backing_off
from wavetank.report.explanation.failures import explain_failure
from wavetank.report.page_data import build_page_data
from wavetank.stateful import (
    FullMachine,
    controllers_reconcile,
    no_acknowledged_write_is_lost,
    requests_succeed,
    writes_succeed,
)


@pytest.fixture
def start(tank_simulation, shared_starts, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def start_cluster(replicas=1, strategy="RollingUpdate", topology=None, **options):
        web = workload("web", replicas)
        (container,) = web["spec"]["template"]["spec"]["containers"]
        container["readinessProbe"] = {"httpGet": {"path": "/", "port": 8080}, "periodSeconds": 1}
        web["spec"]["strategy"] = {"type": strategy}
        Path("app.yaml").write_text(yaml.safe_dump_all([web, service("web")]))
        if topology is not None:
            options |= {"machine": FullMachine, "control_plane": ControlPlaneConfig(**topology)}
        return tank_simulation("app.yaml", check_model=False, **options)

    return start_cluster


def explain(cluster, function, play):
    """Return the cause and the outage's parts of the failure of ``function`` during ``play``."""
    with recording_reads(function) as reads, pytest.raises(AssertionError) as failure:
        play()
    reads.note_failure(failure.tb)
    evidence = failure.value.args
    found = explain_failure(cluster.current_run, reads, evidence)
    parts = parse_outage(found.outage)
    if parts and (overdue := re.search(r"false for (\d+) s", evidence[0])):
        assert sum(seconds for seconds, _ in parts) == int(overdue[1])
        assert found.outage[-1].startswith(f"{overdue[1]} s in all")
    return "\n".join(found.lines()), parts


def explain_requests(cluster, seconds):
    return explain(cluster, "check_requests", lambda: cluster.run_for(seconds))


def node_of_web(cluster):
    return cluster.state.pods_of("web")[0].spec.node_name


@pytest.mark.slow
def test_a_node_loss_has_detection_eviction_and_start(start):
    cluster = start(durations={"startup": 20})
    cluster.claim(requests_succeed("web", within=365))
    cluster.inject("crash_node", node_of_web(cluster))
    _, (detection, eviction, starting) = explain_requests(cluster, 500)
    assert "is down, but not yet marked NotReady (after node n1 loses power)" in detection[1]
    assert eviction[0] == 300 and "toleration" in eviction[1]
    assert starting[1] == "web-0-2 is starting (after node n1 loses power)"


@pytest.mark.slow
def test_each_part_names_its_own_disturbance(start):
    cluster = start(durations={"startup": 20})
    cluster.claim(requests_succeed("web", within=30))
    cluster.inject("crash_process", "scheduler")
    cluster.kubectl.delete(cluster.state.pods_of("web")[0])
    cluster.run_for(15)
    cluster.heal()
    cause, (scheduler, starting) = explain_requests(cluster, 60)
    assert scheduler == (15, "scheduler is down (after scheduler crashes)")
    assert "is starting (after a user deletes pod" in starting[1]
    assert "scheduler crashes" in cause


@pytest.mark.slow
def test_a_pod_that_fits_no_node_is_a_part(start):
    cluster = start(durations={"startup": 20})
    cluster.claim(requests_succeed("web", within=40))
    for node in ("n1", "n2", "n3"):
        cluster.kubectl.cordon(node)
    cluster.kubectl.delete(cluster.state.pods_of("web")[0])
    cluster.run_for(30)
    cluster.kubectl.uncordon("n2")
    _, (pending, _) = explain_requests(cluster, 60)
    assert pending[0] == 30 and "3 node(s) were unschedulable" in pending[1]


@pytest.mark.slow
def test_a_wait_that_times_out_is_divided_too(start):
    cluster = start(replicas=2)
    cluster.inject("crash_node", node_of_web(cluster))

    def is_whole(state):
        return len(state.ready_endpoints("web")) == 2 and len(state.serving_pods("web")) == 2

    def waits():
        assert cluster.run_until(is_whole, within=100)

    _, parts = explain(cluster, "waits", waits)
    assert "not yet marked NotReady" in parts[0][1]
    assert len(parts) == 2 and sum(seconds for seconds, _ in parts) == 100


@pytest.mark.costly
def test_an_election_that_delays_no_timer_is_no_part(start):
    cluster = start(topology={"hosts": 3, "etcd": "external"})
    cluster.claim(requests_succeed("web", within=70))
    cluster.inject("crash_node", node_of_web(cluster))
    cluster.run_for(10)
    cluster.inject("crash", 1)
    cause, parts = explain_requests(cluster, 70)
    assert len(parts) == 2 and "etcd" not in f"{cause}{parts}"


@pytest.mark.costly
def test_a_lost_quorum_is_not_blamed_while_the_pod_starts(start):
    cluster = start(strategy="Recreate", topology={"hosts": 3}, durations={"startup": 60})
    cluster.claim(requests_succeed("web", within=25))
    cluster.kubectl.rollout_restart("web")
    cluster.run_for(8)
    cluster.inject("crash_host", "cp2")
    cluster.inject("crash_host", "cp3")
    cause, parts = explain_requests(cluster, 30)
    assert "Recreate" in cause and "quorum" not in f"{cause}{parts}"


@pytest.mark.costly
def test_a_rollout_and_a_failover_are_both_named(start):
    cluster = start(strategy="Recreate", topology={"hosts": 3}, durations={"startup": 10})
    cluster.claim(requests_succeed("web", within=24))
    cluster.kubectl.rollout_restart("web")
    cluster.run_for(11)
    cluster.inject("crash_host", "cp1")
    cause, parts = explain_requests(cluster, 30)
    assert "strategy Recreate" in cause and "no replica holds the Lease" in cause
    assert "after a user restarts" in parts[0][1] and "after host cp1" in parts[-1][1]


@pytest.mark.costly
def test_two_elections_are_two_parts(start):
    cluster = start(topology={"hosts": 5})
    cluster.claim(writes_succeed(within=2))

    def play():
        cluster.inject("crash_host", "cp1")
        cluster.run_for(2)
        cluster.inject("crash_host", cluster.state.host_of(cluster.state.leader()))
        cluster.run_for(6)

    cause, (first, second) = explain(cluster, "writes_succeed", play)
    assert first == (2, "etcd has no leader (after host cp1 loses power)")
    assert second[1].startswith("etcd has no leader (after host") and "cp1" not in second[1]
    assert "retry" not in cause


@pytest.mark.costly
def test_a_free_lease_counts_only_once_a_replica_could_take_it(start):
    cluster = start(topology={"hosts": 3})
    cluster.claim(controllers_reconcile(within=32))

    def play():
        cluster.inject("crash_host", "cp1")
        cluster.inject("crash_host", "cp2")
        cluster.run_for(30)
        cluster.heal("crash_host", "cp2")
        cluster.run_for(20)

    _, (quorum, *_, lease) = explain(cluster, "controllers_reconcile", play)
    assert quorum[0] == 30 and quorum[1].startswith("etcd has no quorum")
    assert lease[1].startswith("no replica holds the Lease")


@pytest.mark.slow
def test_the_back_off_of_an_api_server_follows_a_long_outage(start):
    cluster = start(topology={"hosts": 1})
    cluster.inject("crash", 1)

    def has_long_back_off(state):
        is_long = (back_off_end(state.plane, "api-1") or 0) > state.clock + 12
        return is_long and "back-off" in why_backing_off(state.plane, "api-1")

    assert cluster.run_until(has_long_back_off, within=300)
    cluster.claim(writes_succeed(within=9))

    def play():
        cluster.run_for(5)
        cluster.heal("crash", 1)
        cluster.run_for(20)

    cause, (quorum, *_, back_off) = explain(cluster, "writes_succeed", play)
    assert quorum[0] == 5 and quorum[1].startswith("etcd has no quorum")
    assert "api-1 is in its restart back-off" in back_off[1] and "member 1 crashes" in back_off[1]
    assert "s ago: etcd has no quorum" in cause and "resets the back-off" in cause


@pytest.mark.slow
def test_the_remedy_is_for_a_lost_quorum_and_not_for_its_aftermath(start):
    cluster = start(topology={"hosts": 3})
    cluster.claim(writes_succeed(within=20))

    def play():
        cluster.inject("crash", 1)
        cluster.inject("crash", 2)
        cluster.run_for(20)
        cluster.heal()
        cluster.run_for(10)

    cause, (quorum, aftermath) = explain(cluster, "writes_succeed", play)
    assert quorum[0] == 20 and "(after member 2 crashes" in aftermath[1]
    assert "for 20 s of the outage: etcd has no quorum" in cause
    assert "member 1 crashes" in cause and "member 2 crashes" in cause
    assert "usual remedy: bring a member back sooner" in cause and "snapshot" not in cause


@pytest.mark.costly
def test_one_host_at_a_time_is_not_advised_if_only_one_was_stopped(start):
    cluster = start(topology={"hosts": 2})
    cluster.claim(writes_succeed(within=3))
    cluster.hosts.shut_down("cp2")
    cause, _ = explain(cluster, "writes_succeed", lambda: cluster.run_for(5))
    assert "3 members would survive the loss of 1" in cause and "all others" not in cause


@pytest.mark.slow
def test_an_operation_during_an_election_has_not_caused_it(start):
    cluster = start(topology={"hosts": 5})
    cluster.claim(writes_succeed(within=0))
    cluster.inject("crash_host", "cp1")
    cluster.hosts.shut_down("cp5")
    cause, _ = explain(cluster, "writes_succeed", lambda: cluster.run_for(5))
    assert "allow for an election" in cause and "move_leader" not in cause


@pytest.mark.slow
def test_a_repeated_fault_is_marked(start):
    cluster = start(durations={"startup": 20})
    cluster.claim(requests_succeed("web", within=25))
    cluster.inject("container_crashes", "default/web-0-1")
    cluster.run_for(10)
    cluster.inject("container_crashes", "default/web-0-1")
    _, parts = explain_requests(cluster, 40)
    assert parts[0][1].endswith("crashes)") and parts[-1][1].endswith("crashes again)")


@pytest.mark.slow
def test_a_webhook_without_pods_is_divided_by_their_recovery(tank_simulation, tmp_path):
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"]}
    webhook = {
        "name": "guard.example.com",
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"name": "web", "namespace": "default", "port": 80}},
        "rules": [rule | {"resources": ["configmaps"]}],
    }
    kind = "ValidatingWebhookConfiguration"
    guard = resource("admissionregistration.k8s.io/v1", kind, "guard", webhooks=[webhook])
    path = tmp_path / "app.yaml"
    path.write_text(yaml.safe_dump_all([workload("web", 1), service("web"), guard]))
    hosts = ControlPlaneConfig(hosts=1)
    cluster = tank_simulation(
        str(path), machine=FullMachine, control_plane=hosts, check_model=False
    )
    cluster.claim(writes_succeed(within=90))
    cluster.inject("crash_node", node_of_web(cluster))
    cause, (detection, eviction) = explain(cluster, "writes_succeed", lambda: cluster.run_for(100))
    assert "guard.example.com" in cause
    assert "not yet marked NotReady" in detection[1] and "toleration" in eviction[1]


@pytest.mark.costly
def test_a_past_outage_is_described_by_its_longest_obstacle(start):
    cluster = start(topology={"hosts": 3})
    cluster.claim(requests_succeed("web", within=80))
    cluster.inject("crash_host", "cp1")
    cluster.inject("crash_host", "cp2")
    cluster.inject("crash_node", node_of_web(cluster))
    cluster.run_for(40)
    cluster.heal("crash_host", "cp2")
    cause, _ = explain_requests(cluster, 45)
    assert "etcd has no quorum" in cause.splitlines()[1]


@pytest.mark.costly
def test_a_failover_is_not_blamed_on_a_kubelet_that_reconnects_late(start):
    cluster = start(topology={"hosts": 3, "routes": "cp1"})
    cluster.claim(requests_succeed("web", within=65))
    cluster.inject("crash_node", node_of_web(cluster))
    cluster.inject("crash_host", "cp1")
    cause, _ = explain_requests(cluster, 70)
    assert "no replica holds the Lease" in cause and "kubelet" not in cause


@pytest.mark.costly
def test_a_kubelet_that_stays_on_a_broken_api_server(start):
    cluster = start(topology={"hosts": 3, "routes": {"n1": "cp2"}})
    assert node_of_web(cluster) == "n1"
    cluster.claim(requests_succeed("web", within=5))
    cluster.inject("crash", 2)
    cause, _ = explain_requests(cluster, 90)
    assert "member 2 on cp2 in zone-b is down" in cause
    assert "kubelet-n1 keeps its connection to API server api-2" in cause
    assert "closes_connections=True" in cause


@pytest.mark.costly
def test_a_server_that_is_not_back_in_the_rotation_is_named(start):
    cluster = start(topology={"hosts": 2, "etcd": "external", "etcd_hosts": 3})
    cluster.claim(writes_succeed(within=1))
    cluster.inject("crash_host", "cp1")
    cluster.run_for(20)
    cluster.heal()
    assert cluster.run_until(lambda state: state.host("cp1").is_ready, within=60)
    cluster.inject("crash_host", "cp2")
    cause, parts = explain(cluster, "writes_succeed", lambda: cluster.run_for(10))
    assert "api-1 on cp1 in zone-a is not yet back in the balancer's rotation" in cause
    assert (
        "host cp2 has no power" in cause and "host cp1 loses power; host cp2 loses power" in cause
    )
    assert "retry" not in cause and not parts


@pytest.mark.slow
@pytest.mark.parametrize("topology", [None, {"hosts": 1}])
def test_a_stalled_api_server_is_the_cause(start, topology):
    cluster = start(topology=topology)
    cluster.inject("stall_api_server", "api-1")
    cluster.kubectl.scale("web", 2)

    def waits():
        assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 2, within=70)

    cause, _ = explain(cluster, "waits", waits)
    assert cause.splitlines()[1].startswith("API server api-1 gets no events from etcd")
    assert "the etcd watch of API server api-1 stalls" in cause


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "text"),
    [(("isolate", 3), "is cut off"), (("cut", 1, 3), "cannot send to member 3")],
)
def test_a_snapshot_of_a_member_that_was_cut_off(start, fault, text):
    cluster = start(topology={"hosts": 3})
    cluster.claim(no_acknowledged_write_is_lost())
    cluster.inject(*fault)
    assert cluster.api_client("cp1").create("probe")
    snapshot = cluster.etcdctl.snapshot_save(endpoint=3)
    claim = "no_acknowledged_write_is_lost"
    cause, _ = explain(cluster, claim, lambda: cluster.etcdctl.snapshot_restore(snapshot))
    assert "the snapshot came from member 3" in cause and text in cause
    assert "usual remedy: save snapshots from the leader" in cause


@pytest.mark.costly
def test_more_members_are_not_advised_against_the_loss_of_two_zones(start):
    cluster = start(topology={"hosts": 3})
    cluster.claim(writes_succeed(within=5))
    cluster.inject("lose_zone", "zone-b")
    cluster.inject("lose_zone", "zone-c")
    cause, _ = explain(cluster, "writes_succeed", lambda: cluster.run_for(10))
    assert "no quorum" in cause and "members would survive" not in cause


@pytest.mark.slow
def test_overlapping_reboots_get_the_advice_to_wait(start):
    cluster = start(topology={"hosts": 3})
    cluster.claim(writes_succeed(within=5))
    assert cluster.hosts.reboot("cp2") and cluster.hosts.reboot("cp3")
    cause, _ = explain(cluster, "writes_succeed", lambda: cluster.run_for(10))
    assert "no quorum" in cause and "wait until it is ready again" in cause


@pytest.mark.slow
def test_an_obstacle_without_an_explanation_is_its_own_cause(start, monkeypatch):
    cluster = start()
    obstacle = Obstacle(ObstacleKind.CLOSED_WATCH, "api-1 is haunted", "api-1", remedy="move house")
    monkeypatch.setattr(
        control_plane_health, "event_obstacle", lambda plane, _: obstacle if plane.stalled else None
    )
    cluster.claim(controllers_reconcile(within=5))
    cluster.inject("stall_api_server", "api-1")
    cluster.kubectl.scale("web", 2)
    cause, _ = explain(cluster, "controllers_reconcile", lambda: cluster.run_for(10))
    _, own, trigger, remedy = cause.splitlines()
    assert own.startswith("api-1 is haunted, so ")
    assert trigger == "triggered by: the etcd watch of API server api-1 stalls"
    assert remedy == "usual remedy: move house"


PLAIN_TEST = """
from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, requests_succeed

def test_two_faults(tank_simulation):
    hosts = ControlPlaneConfig(hosts=3)
    cluster = tank_simulation("app.yaml", machine=FullMachine, control_plane=hosts)
    cluster.claim(requests_succeed("web", within=30))
    cluster.inject("crash_node", "n1")
    cluster.inject("crash_host", "cp1")
    cluster.run_for(35)
"""


@pytest.mark.slow
def test_the_report_and_the_saved_trace_have_the_parts(tmp_path, monkeypatch, no_digests):
    monkeypatch.setattr(FullMachine, "check_model", False)
    (tmp_path / "app.yaml").write_text(yaml.safe_dump_all([workload("web", 1), service("web")]))
    (tmp_path / "test_web.py").write_text(PLAIN_TEST)
    output = run_pytest_in_fork(tmp_path, "-q", "--tank-fix-seconds=0").stdout.str()
    (trace,) = map(read_trace, tmp_path.glob("traces/*.json"))
    cause, outage = trace.explanation[:2]
    assert "cp1" in "".join(cause.lines) and "n1" in "".join(cause.lines)
    section = "Outage:\n" + textwrap.indent("\n".join(outage.lines), "  ")
    assert textwrap.indent(section, "  ") in output
    assert_documented(section)
    assert [seconds for seconds, _ in build_page_data(trace)["outage"]] == [20, 15]


@pytest.mark.parametrize("texts", ["ab" * 9, "abcdefghijk", "abcdefgabcdefg"])
def test_a_long_chain_is_condensed_and_keeps_its_sum_and_its_last_part(texts):
    parts = [OutagePart(len(texts) - index, text) for index, text in enumerate(texts)]
    lines = format_outage(parts, has_ended=True)
    shown = parse_outage(lines)
    total = sum(each.seconds for each in parts)
    assert 1 < len(shown) <= 6 and shown[-1][1].startswith(texts[-1])
    assert sum(seconds for seconds, _ in shown) == total and lines[-1] == f"{total} s in all"


def test_a_line_break_in_a_text_adds_no_part():
    lines = format_outage([OutagePart(1, "a\n99 s: b"), OutagePart(20, "c", "d")], False)
    assert lines == [
        " 1 s: a 99 s: b",
        "20 s: c (after d)",
        "21 s in all; the last part had not ended",
    ]
    assert parse_outage(["1 s: a", "edited by hand", "2 s in all"]) == []
