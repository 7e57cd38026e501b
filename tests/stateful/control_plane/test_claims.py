"""The claims about a control plane fail exactly when real requests do, and say what is missing."""

import re
from pathlib import Path

import pytest
from hypothesis.errors import InvalidDefinition

from tests.stateful.apps import run_test
from tests.stateful.control_plane.observe import holder, scales, seconds_until
from wavetank import (
    ControlPlaneConfig,
    controllers_reconcile,
    no_acknowledged_write_is_lost,
    read_trace,
    writes_succeed,
)
from wavetank.core.traces.objects_read import recording_reads
from wavetank.model.cluster.control_plane_health import why_controllers_stall, why_writes_fail
from wavetank.stateful import FullMachine, RaftMachine

pytestmark = pytest.mark.slow

TRACES = Path(__file__).parents[3] / "traces"
WEBHOOK = "validatingwebhookconfiguration/guard"


@pytest.fixture
def kube(tank_simulation):
    """Start a cluster that checks only its claims."""

    def start(*manifests, **options):
        return tank_simulation(["web.yaml", *manifests], check_model=False, **options)

    return start


@pytest.fixture
def full(kube):
    def start(*manifests, **topology):
        config = ControlPlaneConfig(**{"hosts": 3, **topology})
        return kube(*manifests, machine=FullMachine, control_plane=config)

    return start


def set_webhook(cluster, behaviour, resources=None, policy="Fail"):
    """Change the webhook of ``lease_webhook.yaml``, and with ``resources`` what it intercepts."""
    patch = {"metadata": {"annotations": {"webhook.wavetank/guard.example.com": behaviour}}}
    if resources:
        hook = {
            "name": "guard.example.com",
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
            "failurePolicy": policy,
            "timeoutSeconds": 30,
            "clientConfig": {"url": "https://guard.example.com/check"},
            "rules": [
                {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"]}
                | {"resources": resources}
            ],
        }
        patch["webhooks"] = [hook]
    assert cluster.kubectl.patch(WEBHOOK, patch)


def failure_within(cluster, seconds):
    """Return the message of the claim that fails in that time."""
    with pytest.raises(AssertionError) as raised:
        cluster.run_for(seconds)
    return str(raised.value)


@pytest.mark.costly
def test_an_election_counts_to_the_second(full):
    def crash_leader(limit):
        cluster = full()
        cluster.claim(writes_succeed(within=limit))
        assert cluster.inject("crash_host", "cp1")
        return cluster

    cluster = crash_leader(60)
    seconds = seconds_until(cluster, lambda state: state.leader() is not None)
    assert seconds in (1, 2) and cluster.api_client("cp2").create("probe").seconds == 0
    crash_leader(seconds).run_for(5)
    assert failure_within(crash_leader(seconds - 1), 60) == (
        f"false for {seconds} s, and the limit is {seconds - 1} s\n"
        "no write can succeed: host cp1 has no power; etcd has no leader"
    )


@pytest.mark.costly
def test_a_takeover_counts_to_the_second(full):
    def crash_holder(limit):
        cluster = full(closes_connections=True)
        cluster.claim(controllers_reconcile(within=limit))
        assert cluster.inject("crash", 1)
        return cluster

    seconds = seconds_until(cluster := crash_holder(60), lambda: holder(cluster) == "cp2")
    assert 15 <= seconds <= 20 and scales(cluster, within=0)
    cluster.run_for(0)
    crash_holder(seconds).run_for(30)
    message = failure_within(crash_holder(seconds - 1), 60)
    assert f"false for {seconds} s" in message and "no replica holds the Lease" in message
    assert "api-1 reaches no etcd member" in failure_within(crash_holder(5), 60)


def test_an_outage_that_a_step_of_time_ends_counts_in_full(full):
    def restart_dropped_server(limit):
        cluster = full(hosts=2, etcd="external", etcd_hosts=1)
        assert cluster.inject("crash_api_server", "api-1")
        cluster.run_for(10)
        cluster.claim(writes_succeed(within=limit))
        assert cluster.heal() and cluster.inject("crash_api_server", "api-2")
        return cluster

    restart_dropped_server(4).run_for(30)
    message = failure_within(restart_dropped_server(3), 30)
    assert "false for 4 s" in message and "the balancer has dropped api-1" in message


@pytest.mark.parametrize(
    ("topology", "faults", "obstacle"),
    [
        ({}, [("pause_host", "cp2")], ""),
        ({}, [("slow_disk", 2, 10)], ""),
        ({"etcd": "external"}, [("cut_host", "etcd1")], ""),
        ({}, [("crash", 2), ("cut_host", "cp3")], "no quorum, with 1 of 3 members"),
        ({}, [("slow_disk", 2, 10), ("slow_disk", 3, 10)], "etcd"),
        ({}, [("crash", 1), *(("crash_api_server", f"api-{n}") for n in (2, 3))], "api-2 is down"),
        ({"hosts": 0}, [("crash_api_server", "api-1")], "api-1 is down"),
    ],
)
def test_writes_fail_exactly_if_no_api_server_completes_one(full, topology, faults, obstacle):
    cluster = full(**topology)
    assert all(cluster.inject(*each) for each in faults)
    cluster.run_for(3)
    reason = why_writes_fail(cluster.state.plane)
    servers = [*cluster.state.plane.servers] * 3
    calls = [cluster.api_client(e).create(f"p{n}", wait=False) for n, e in enumerate(servers)]
    cluster.run_for(8)
    assert any(calls) == (not reason) == (not obstacle) and obstacle in reason


@pytest.mark.costly
def test_a_full_database_stops_writes_until_it_is_repaired(full):
    cluster = full(quota="300Ki")
    client = cluster.api_client("cp1")
    cluster.claim(writes_succeed(within=5))
    while client.create("filler", size=100_000):
        assert client.delete("filler")
    cluster.run_for(5)
    assert cluster.etcdctl.compact() and cluster.etcdctl.defrag() and cluster.etcdctl.alarm_disarm()
    cluster.run_for(6)
    assert not client.create("filler", size=400_000)
    assert "etcd has a NOSPACE alarm" in failure_within(cluster, 6)


def test_disarming_does_not_help_a_database_that_is_still_full(full):
    cluster = full(quota="100Ki")
    client = cluster.api_client("cp1")
    for size in (20_000, 2_000, 0):
        while client.create("filler", size=size):
            assert client.delete("filler")
        assert cluster.etcdctl.alarm_disarm()
    assert "has reached its quota" in why_writes_fail(cluster.state.plane)


@pytest.mark.costly
def test_a_webhook_that_hangs_on_leases_stops_only_reconciliation(full):
    cluster = full("lease_webhook.yaml")
    cluster.claim(writes_succeed(within=0))
    cluster.claim(controllers_reconcile(within=10))
    set_webhook(cluster, "slow 60")
    cluster.run_for(20)
    assert re.search("no replica holds the Lease .*scheduler", failure_within(cluster, 5))


@pytest.mark.parametrize(
    ("behaviour", "policy", "obstacle"),
    [
        ("down", "Fail", 'failed calling webhook "guard.example.com"'),
        ("deny", "Fail", "denied the request"),
        ("slow 25", "Fail", "its webhooks take 25 s"),
        ("slow 5", "Fail", ""),
        ("down", "Ignore", ""),
    ],
)
def test_a_webhook_counts_if_it_blocks_the_write(kube, behaviour, policy, obstacle):
    topology = ControlPlaneConfig(request_timeout=20)
    cluster = kube("lease_webhook.yaml", control_plane=topology)
    set_webhook(cluster, behaviour, ["configmaps"], policy)
    cluster.run_for(0)
    reason = why_writes_fail(cluster.state)
    assert not why_controllers_stall(cluster.state)
    assert bool(cluster.api_client().create("probe")) == (not reason) == (not obstacle)
    assert obstacle in reason


@pytest.mark.parametrize(
    ("disturb", "obstacle"),
    [
        (lambda c: c.inject("crash_process", "scheduler"), "the process is down (scheduler)"),
        (lambda c: c.inject("crash_api_server"), "api-1 is down"),
        (lambda c: c.inject("stall_api_server"), "api-1 gets no events from etcd"),
        (lambda c: c.inject("restore_etcd", 8), "the caches are ahead of etcd"),
        (lambda c: set_webhook(c, "down", ["pods"]), "a new Pod is rejected"),
    ],
)
def test_controllers_stall_over_the_atomic_store(kube, disturb, obstacle):
    cluster = kube("lease_webhook.yaml")
    cluster.claim(controllers_reconcile(within=0))
    cluster.run_for(30)
    disturb(cluster)
    assert obstacle in failure_within(cluster, 1)


@pytest.mark.parametrize("bump", [0, 1000])
def test_controllers_recover_from_a_restore_only_with_a_bump(full, bump):
    cluster = full()
    snapshot = cluster.etcdctl.snapshot_save()
    assert scales(cluster)
    cluster.claim(controllers_reconcile(within=20 if bump else 3))
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=bump)
    if bump:
        cluster.run_for(60)
        assert scales(cluster, 4)
        cluster.run_for(0)
    else:
        assert "the caches are ahead of etcd" in failure_within(cluster, 5)


def test_caches_stay_wrong_after_the_revision_has_caught_up(kube):
    cluster = kube()
    assert scales(cluster) and cluster.inject("restore_etcd", 8)
    for _ in range(10):
        cluster.run_for(10)
    assert "differs from etcd" in why_controllers_stall(cluster.state)


def test_a_false_claim_records_a_query_for_the_report(kube):
    cluster = kube()
    cluster.claim(writes_succeed(within=0))
    assert cluster.inject("crash_api_server")
    with recording_reads("writes_succeed") as reads:
        assert "no write can succeed: API server api-1 is down" in failure_within(cluster, 1)
    (query,) = (each.latest for each in reads)
    assert (query.name, query.state) == ("writes_succeed", cluster.state)
    assert query.args == ("no write can succeed",)


def test_a_planned_outage_is_not_counted(full):
    cluster = full(hosts=1)
    cluster.claim(writes_succeed(within=3))
    with cluster.unchecked():
        assert cluster.inject("crash_host", "cp1")
        cluster.run_for(10)
    assert "false for 4 s" in failure_within(cluster, 4)


@pytest.mark.costly
@pytest.mark.parametrize("bump", [0, 1000])
def test_a_restore_loses_the_writes_since_its_snapshot(full, bump):
    cluster = full()
    client = cluster.api_client("cp2")
    assert client.create("deleted")
    snapshot = cluster.etcdctl.snapshot_save()
    assert client.create("created") and client.delete("deleted")
    assert client.create("temporary") and client.delete("temporary")
    cluster.claim(no_acknowledged_write_is_lost())
    with pytest.raises(AssertionError) as raised:
        cluster.etcdctl.snapshot_restore(snapshot, bump_revision=bump)
    headline, *lines = str(raised.value).splitlines()
    assert headline == "etcd has lost acknowledged writes of 2 objects:"
    assert sorted(each.split(" by ")[0].strip() for each in lines) == [
        "ConfigMap default/created created",
        "ConfigMap default/deleted deleted",
    ]


@pytest.mark.costly
def test_a_restore_may_lose_a_write_that_was_never_acknowledged(full):
    cluster = full()
    cluster.claim(no_acknowledged_write_is_lost())
    snapshot = cluster.etcdctl.snapshot_save()
    call = cluster.api_client("cp2").create("unanswered", wait=False)
    assert cluster.inject("crash_api_server", "api-2")
    assert cluster.run_until(lambda state: state.get("ConfigMap", "unanswered"), within=0)
    assert not call.wait()
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1000)
    assert cluster.state.get("ConfigMap", "unanswered") is None
    cluster.heal()
    cluster.run_for(10)
    assert cluster.api_client("cp1").create("later")
    with pytest.raises(AssertionError, match="ConfigMap default/later created"):
        cluster.etcdctl.snapshot_restore(snapshot, bump_revision=2000)


@pytest.mark.costly
def test_a_correct_etcd_loses_nothing_in_crashes(full):
    cluster = full()
    cluster.claim(no_acknowledged_write_is_lost())
    assert scales(cluster) and cluster.etcdctl.compact()
    assert all(cluster.inject("crash_host", each) for each in ("cp1", "cp2", "cp3"))
    cluster.heal()
    cluster.run_for(30)
    assert scales(cluster, 1)
    cluster.run_for(0)


def test_a_restore_of_the_atomic_store_loses_writes(kube):
    cluster = kube()
    assert scales(cluster) and cluster.inject("restore_etcd", 2)
    with pytest.raises(AssertionError, match="etcd has lost acknowledged writes"):
        cluster.claim(no_acknowledged_write_is_lost())


@pytest.mark.costly
@pytest.mark.parametrize(("bug", "hosts"), [("E2", 1), ("R3", 3), (None, 3)])
def test_an_acknowledgement_before_the_sync_loses_the_write(kube, bug, hosts):
    class Buggy(FullMachine):
        defect = bug
        start_converged = True
        control_plane = ControlPlaneConfig(hosts=hosts)
        only_invariants = ["election_safety"]
        durable = no_acknowledged_write_is_lost()

    cluster, slow = kube(machine=Buggy), min(hosts, 2)
    assert hosts == 1 or cluster.inject("pause_member", 3)
    assert cluster.inject("slow_disk", slow, 10)
    call = cluster.api_client("cp1").create("precious", wait=False)
    assert cluster.run_until(lambda: call, within=0) == bool(bug)
    assert cluster.inject("crash", slow)
    if hosts > 1:
        assert cluster.inject("crash", 3) and cluster.inject("crash_host", "cp1")
    assert cluster.heal("crash") and cluster.heal("slow_disk")
    if bug:
        assert "ConfigMap default/precious created" in failure_within(cluster, 3)
    else:
        cluster.run_for(3)
        assert cluster.state.leader() and not cluster.state.get("ConfigMap", "precious")


def test_a_member_that_skips_an_entry_loses_its_write(tank_simulation):
    trace = read_trace(min(TRACES.glob("full-E1-*.json")))

    class Buggy(FullMachine):
        defect, config = "E1", trace.config
        only_invariants = ["election_safety"]
        start_converged = False
        durable = no_acknowledged_write_is_lost()

    cluster = tank_simulation(machine=Buggy)
    with pytest.raises(AssertionError, match="has lost acknowledged writes"):
        for action in trace.actions:
            assert cluster.take(action)


@pytest.mark.parametrize("claim", [writes_succeed, controllers_reconcile])
@pytest.mark.parametrize("within", [-1, 1.5, "30s", None])
def test_a_deadline_is_whole_seconds(claim, within):
    with pytest.raises(InvalidDefinition, match="expected whole seconds"):
        claim(within=within)


def test_a_model_without_kubernetes_rejects_the_claims():
    class Raft(RaftMachine):
        durable = no_acknowledged_write_is_lost()

    with pytest.raises(InvalidDefinition, match=r"lost\(\) needs KubeMachine"):
        run_test(Raft)
