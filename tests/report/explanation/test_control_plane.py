"""A cause in the control plane is named and followed up to the claim, and only if it is one."""

import re
from pathlib import Path

import pytest
import yaml

from tests.docs.output import assert_documented
from tests.report.explanation.scenarios import explain, resource, service, serving, workload
from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from wavetank import ControlPlaneConfig, KubeConfig, read_trace
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.traces.objects_read import recording_reads
from wavetank.core.traces.record import build_trace
from wavetank.invariants.checker import Checker
from wavetank.report.explanation.causes import CauseKind
from wavetank.report.explanation.failures import explain_failure, explain_trace, with_cause
from wavetank.stateful import FullMachine, controllers_reconcile, writes_succeed

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_starts")]

LEASES = {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"]}
BINDINGS = {"apiGroups": [""], "resources": ["pods/binding"]}


def guard(rule):
    webhook = {
        "name": "guard.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "failurePolicy": "Ignore",
        "clientConfig": {"url": "https://guard.example.com/check"},
        "rules": [{"apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], **rule}],
    }
    kind = "ValidatingWebhookConfiguration"
    return resource("admissionregistration.k8s.io/v1", kind, "guard", webhooks=[webhook])


def set_webhook(cluster, behaviour):
    change = {"metadata": {"annotations": {"webhook.wavetank/guard.example.com": behaviour}}}
    assert cluster.kubectl.patch("validatingwebhookconfiguration/guard", change)


@pytest.fixture
def start(tank_simulation, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def start_cluster(*objects, **options):
        Path("app.yaml").write_text(
            yaml.safe_dump_all([workload("web", 2), service("web"), *objects])
        )
        return tank_simulation("app.yaml", check_model=False, **options)

    return start_cluster


@pytest.fixture
def full(start):
    def start_full(**topology):
        config = ControlPlaneConfig(**{"hosts": 3, **topology})
        return start(machine=FullMachine, control_plane=config)

    return start_full


def lines(cluster, check):
    """Return the lines of the cause with which ``check(state)`` fails, or ()."""
    with recording_reads(check.__name__) as reads, pytest.raises(AssertionError) as failure:
        check(cluster.state)
    reads.note_failure(failure.tb)
    found = explain_failure(cluster.current_run, reads)
    return found.lines() if found else ()


def built_in_lines(cluster, name):
    """Return the lines of the cause with which the cluster's run violates a built-in invariant."""
    played = cluster.current_run
    checker = Checker.of(played.model, (lookup_invariant(played.model, name, ""),))
    run = Run(played.model, played.config, checker).play(played.actions, recovers=False)
    (section,) = with_cause(build_trace(run, None, "test", None), run).explanation
    return section.lines


def main_kind(cluster):
    return explain(cluster, serving).causes[0].kind


def has_two_serving(state):
    assert len(state.serving_pods("web")) == 2


def has_three_ready(state):
    assert len(state.ready_pods("web")) == 3


def fails(state):
    assert state is None


def has_quorum(state):
    assert state.leader() == 0  # there is no such member


def test_a_lost_quorum_is_the_cause_and_not_the_node(start):
    cluster = start(machine=FullMachine)
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3)
    assert cluster.inject("crash_node", "n1")
    node, aside = lines(cluster, has_two_serving)[1:3]  # no control plane would have helped yet
    assert "ran on node n1" in node and aside.startswith("meanwhile, etcd has no quorum")
    cluster.run_for(600)
    assert lines(cluster, has_two_serving) == (
        "1 pod of Deployment web (2 replicas) serves",
        "etcd has no quorum, which needs 2 of 3 members: member 2 is down; member 3 is down",
        "so replicaset-controller cannot write",
        "this holds up the recovery: web-0-1 ran on node n1, which went down 600 s ago",
        "triggered by: member 2 crashes and loses its unsynced writes; "
        "member 3 crashes and loses its unsynced writes; node n1 loses power",
        "usual remedy: bring a member back, or restore a snapshot; "
        "5 members would survive the loss of 2",
    )


def test_a_webhook_that_rejects_leases_is_the_cause_and_not_the_user(start):
    cluster = start(guard(LEASES), config=KubeConfig(controller_replicas=2))
    set_webhook(cluster, "deny")
    cluster.run_for(14)
    cluster.kubectl.scale("web", 3)
    cluster.run_for(2)
    _, webhook, lease, consequence, trigger, remedy = lines(cluster, has_three_ready)
    assert "cannot update Lease kube-system/" in webhook
    assert '"guard.example.com" denied the request: Forbidden (app.yaml:' in webhook
    assert lease.startswith("no replica holds the Lease of replicaset-controller, scheduler")
    assert consequence == "this holds up the reconciliation of Deployment web"
    assert "patches ValidatingWebhookConfiguration guard" in trigger and "scales" not in trigger
    assert remedy.startswith("usual remedy: exclude the Leases of kube-system")


@pytest.mark.parametrize(
    ("rule", "behaviour", "replicas", "text"),
    [
        (LEASES, "slow 60", 2, "webhook guard.example.com hangs for longer than the client waits"),
        (BINDINGS, "deny", 1, "scheduler cannot bind Pod default/web-0-3 to node n3: admission"),
    ],
)
def test_a_webhook_that_blocks_in_another_way(start, rule, behaviour, replicas, text):
    cluster = start(guard(rule), config=KubeConfig(controller_replicas=replicas))
    set_webhook(cluster, behaviour)
    cluster.run_for(14)
    cluster.kubectl.scale("web", 3)
    cluster.run_for(1)
    assert text in lines(cluster, has_three_ready)[1]


def test_a_lease_lost_in_a_past_outage_asks_for_a_longer_renew_deadline(full):
    cluster = full(hosts=1)
    assert cluster.inject("crash_api_server", "api-1")
    cluster.run_for(13)
    assert cluster.heal()
    cluster.run_for(5)

    def has_holder(state):
        assert state.controller_leader("scheduler")

    assert "raise the renew_deadline of 10 s" in lines(cluster, has_holder)[-1]


@pytest.mark.costly
def test_a_lost_lease_is_followed_back_to_the_member_until_the_takeover(full):
    cluster = full()
    assert cluster.inject("crash", 1)
    cluster.run_for(13)

    def has_first_holder(state):
        assert state.controller_leader("scheduler") == "scheduler"

    def has_first_leader(state):
        assert state.leader() == 1

    _, member, lease, _, remedy = lines(cluster, has_first_holder)
    assert member == (
        "API server api-1 on cp1 in zone-a cannot use its only etcd member: "
        "member 1 on cp1 in zone-a is down"
    )
    assert lease == (
        "no replica holds the Lease of scheduler, replicaset-controller and 12 others: "
        "its holder on cp1 in zone-a could not renew it, and exited"
    )
    assert "lease_duration of 15 s" in remedy
    cluster.run_for(7)
    assert lines(cluster, has_first_holder)[1].endswith(f" s ago: {member}")
    assert lines(cluster, has_first_leader)[1].startswith("etcd elected member 2 in term 2")
    assert lines(cluster, fails) == ()
    cluster.kubectl.scale("web", 1)
    cluster.run_for(1)
    assert main_kind(cluster) is CauseKind.SCALED


def test_an_outage_that_has_ended_is_the_cause_only_if_it_took_most_of_the_time(start):
    cluster = start(machine=FullMachine)
    assert cluster.inject("crash_node", "n1")
    for seconds, kind in ((15, CauseKind.NODE_DOWN), (90, CauseKind.ETCD_QUORUM)):
        assert cluster.inject("crash", 2) and cluster.inject("crash", 3)
        cluster.run_for(seconds)
        assert cluster.heal("crash", 2) and cluster.heal("crash", 3)
        cluster.run_for(46 if seconds == 15 else 10)
        assert main_kind(cluster) is kind


def test_a_workload_with_its_own_problem_stays_the_cause(start):
    cluster = start(machine=FullMachine)
    cluster.kubectl.scale("web", 1)
    cluster.run_for(1)
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3)
    cluster.run_for(40)
    assert main_kind(cluster) is CauseKind.SCALED


@pytest.mark.costly
def test_a_slow_call_is_explained_by_the_state_in_which_it_waited(full):
    cluster = full(etcd="external")
    names = (f"probe-{number}" for number in range(99))

    def writes_at_once(_):
        assert all(cluster.api_client("cp2").create(next(names)).seconds == 0 for _ in range(3))

    assert cluster.inject("crash", 1)
    headline, election, *_, remedy = lines(cluster, writes_at_once)
    assert remedy.startswith("usual remedy: let clients retry")
    assert headline.startswith("a client creates ConfigMap probe-0 through API server api-2")
    assert "s ago: etcd is electing a leader: member 1 on etcd1 in zone-a is down" in election
    cluster.heal()
    cluster.run_for(1)
    for other in (2, 3):
        assert cluster.inject("cut", 1, other) and cluster.inject("cut", other, 1)
    cluster.run_for(3)
    leaderless = "keeps using etcd member 1, which it reaches but which has no leader"
    assert leaderless in lines(cluster, writes_at_once)[1]


def test_slow_disks(start):
    cluster = start(machine=FullMachine)
    assert cluster.inject("slow_disk", 2, 2) and cluster.inject("slow_disk", 3, 2)

    def writes_at_once(_):
        assert cluster.api_client().create("probe").seconds == 0

    _, cause, _, remedy = lines(cluster, writes_at_once)
    assert cause == (
        "etcd waits for a slow disk, with an election timeout of 1 s: "
        "member 2 takes 2 s for each sync; member 3 takes 2 s for each sync"
    )
    assert "faster disks" in remedy


@pytest.mark.filterwarnings("ignore:.*rejected")
def test_a_member_that_never_started_fails_etcdctl_and_kubectl(full):
    cluster = full(hosts=1, request_timeout=5)
    assert cluster.kubectl.scale("web", 1)
    assert cluster.etcdctl.member_add(start=False)
    cluster.run_for(3)

    def removes(_):
        assert cluster.etcdctl.member_remove(2)

    def scales(_):
        assert cluster.kubectl.scale("web", 3)

    cause = (
        "etcd has no quorum, which needs 2 of 2 members: member 2 was added, but never started",
        "triggered by: a user adds an etcd member",
        "usual remedy: add a member as a learner, and promote it once it has caught up",
    )
    assert lines(cluster, removes) == (
        "a user removes etcd member 2, which fails: context deadline exceeded",
        *cause,
    )
    assert lines(cluster, scales)[1:] == cause


@pytest.mark.costly
def test_a_refused_member_change_and_a_removal(full):
    cluster = full()

    def adds(_):
        assert cluster.etcdctl.member_add()

    assert cluster.inject("crash", 3)
    _, cause, _, remedy = lines(cluster, adds)
    assert cause.endswith("member 3 on cp3 in zone-c is down") and "remove a dead member" in remedy
    assert cluster.etcdctl.member_remove(3) and cluster.inject("cut_host", "cp2")
    cluster.run_for(1)
    assert lines(cluster, has_quorum)[1] == (
        "etcd has no quorum, which needs 2 of 2 members since the removal of member 3: "
        "member 2 on cp2 in zone-b is cut off from the other hosts"
    )


def test_an_alarm(full):
    cluster = full(hosts=0, quota="256Ki")

    def writes(_):
        assert all(cluster.api_client().create(f"big-{n}", size=100_000) for n in range(3))

    _, cause, remedy = lines(cluster, writes)
    assert "NOSPACE: its database has reached the quota of 262,144 bytes" in cause
    assert "compact, defragment every member, and then disarm" in remedy


@pytest.mark.parametrize("bump", [0, 1_000_000])
def test_a_restore_is_the_cause_if_it_left_stale_caches_or_lost_the_object(start, bump):
    cluster = start(machine=FullMachine)
    client, snapshot = cluster.api_client(), cluster.etcdctl.snapshot_save()
    assert all(client.create(f"lost-{n}") for n in range(4))
    cluster.run_for(0)
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=bump)
    cluster.run_for(3)

    def finds(_):
        assert client.get("lost-3")

    def has_status(state):
        assert state.get("Deployment", "web").status is None

    def is_newer(state):
        assert state.plane.store.revision > 2_000_000

    assert lines(cluster, fails) == lines(cluster, has_status) == ()
    is_stale = any("restore with a revision bump" in each for each in lines(cluster, is_newer))
    assert is_stale == (not bump)
    assert lines(cluster, finds)[1].startswith(
        f"etcd was restored 3 s ago, {'with' if bump else 'without'} a revision bump, "
        "and lost the latest writes of ConfigMap lost-3"
    )


def test_a_restore_with_a_small_bump_undoes_a_scaling(start):
    cluster = start(machine=FullMachine)
    snapshot = cluster.etcdctl.snapshot_save()
    assert cluster.kubectl.scale("web", 3)
    cluster.run_for(1)
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1)
    cluster.run_for(3)

    def has_three_replicas(state):
        assert state.get("Deployment", "web").spec.replicas == 3

    cause = " ".join(lines(cluster, has_three_replicas))
    assert "lost the latest writes of Deployment web" in cause
    assert "bump the revision beyond any" in cause


def test_a_restore_of_the_atomic_store(start):
    cluster = start()
    cluster.kubectl.scale("web", 3)
    cluster.run_for(1)
    assert cluster.inject("restore_etcd", 8)
    cluster.run_for(1)
    restore, caches = lines(cluster, has_three_ready)[1:3]
    assert restore.startswith("etcd was restored 1 s ago, without a revision bump")
    assert caches.startswith("watches resume 8 revisions in the future")
    guarantee = built_in_lines(cluster, "object_change_increases_resource_version")
    assert guarantee[1].startswith("etcd was restored, without a revision bump")


def test_an_injected_bug_that_loses_an_object():
    trace = read_trace(next((ROOT / "traces").glob("full-R3-*")))
    (section,) = explain_trace(trace).explanation
    assert section.lines[1:] == (
        "injected bug R3: A follower acknowledges entries before persisting them.",
        "member 3 was elected in term 2 without the committed entry 6, and has overwritten it",
        "so etcd lost the latest writes of Pod web-1-1, ReplicaSet web-1",
        "triggered by: member 2 crashes and loses its unsynced writes",
    )


@pytest.mark.costly
def test_an_availability_guarantee(start):
    cluster = start(machine=FullMachine)
    edit = SourceEdit(
        "wavetank.model.etcd.ticks", "_follower_needs_ticks", "not is_promotable(node)", "node"
    )
    with apply_edits([edit]):  # no follower ever campaigns
        assert cluster.inject("crash", 1)
        cluster.run_for(40)
        found = built_in_lines(cluster, "etcd_has_leader_while_quorum_is_healthy")
    assert found[:2] == (
        "etcd has no leader that can commit, although members [2, 3] are healthy",
        "etcd is electing a leader: member 1 is down",
    )


PLAIN_TESTS = """
from wavetank import ControlPlaneConfig, controllers_reconcile, no_acknowledged_write_is_lost
from wavetank import writes_succeed
from wavetank.stateful import FullMachine

def test_zone(tank_simulation):
    hosts = ControlPlaneConfig(hosts={"cp1": "zone-a", "cp2": "zone-a", "cp3": "zone-b"})
    cluster = tank_simulation("app.yaml", machine=FullMachine, control_plane=hosts)
    cluster.inject("lose_zone", "zone-a")
    cluster.run_for(70)
    assert not cluster.state.failing_requests("web")

def test_writes(tank_simulation):
    cluster = tank_simulation("app.yaml", machine=FullMachine)
    cluster.claim(writes_succeed(within=0))
    cluster.inject("crash", 1)
    cluster.run_for(5)

def test_reconcile(tank_simulation):
    cluster = tank_simulation("app.yaml", machine=FullMachine)
    cluster.claim(controllers_reconcile(within=1))
    cluster.inject("crash_api_server", "api-1")
    cluster.run_for(5)

def test_durable(tank_simulation):
    cluster = tank_simulation("app.yaml", machine=FullMachine)
    cluster.claim(no_acknowledged_write_is_lost())
    snapshot = cluster.etcdctl.snapshot_save()
    cluster.api_client().create("probe")
    cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1000)

def test_no_query(tank_simulation):
    cluster = tank_simulation("app.yaml", machine=FullMachine)
    cluster.inject("pause_member", 2) and cluster.inject("crash", 3)
    assert cluster.state.leader() == 2
"""


@pytest.mark.costly
def test_pytest_reports_the_cause_first_and_tries_no_fix(tmp_path, monkeypatch, no_digests):
    monkeypatch.chdir(tmp_path)
    Path("app.yaml").write_text(yaml.safe_dump_all([workload("web", 2), service("web")]))
    Path("test_plane.py").write_text(PLAIN_TESTS)
    monkeypatch.setattr(FullMachine, "check_model", False)
    output = run_pytest_in_fork(tmp_path, "-q", "--tank-fix-seconds=60").stdout.str()
    reports = re.split(r"_+ test_\w+ _+\n", output)[1:]
    causes = (
        "member 1 on cp1 in zone-a has no power; member 2 on cp2 in zone-a has no power",
        "etcd is electing a leader: member 1 is down",
        "API server api-1 is down",
        "with a revision bump, and lost the latest writes of ConfigMap probe",
        "etcd has no quorum, which needs 2 of 3 members: member 2 is paused; member 3 is down",
    )
    for report, cause in zip(reports, causes, strict=True):
        assert report.splitlines()[1] == "  Failed check:"
        assert cause in report.partition("  Cause:\n")[2].splitlines()[1]
        assert "Fix:" not in report
    assert_documented(reports[0])
    assert "3 control-plane hosts (cp1 in zone-a, cp2 in zone-a, cp3 in zone-b)" in reports[0]


def claim_lines(cluster, claim):
    def check(_):
        cluster.claim(claim)
        cluster.run_for(10)

    check.__name__ = claim.function  # the claim's queries are recorded under that name
    return lines(cluster, check)


def test_a_harmless_slow_disk_does_not_hide_a_stopped_api_server(full):
    cluster = full(hosts=1)
    assert cluster.inject("slow_disk", 1, 1) and cluster.inject("crash_api_server")
    cause = claim_lines(cluster, writes_succeed(within=5))[1]
    assert cause == "API server api-1 on cp1 in zone-a is down"


def test_every_stopped_api_server_is_named_if_none_is_left(full):
    cluster = full(hosts=2)
    assert all(cluster.inject("crash_api_server", name) for name in ("api-1", "api-2"))
    _, cause, _, remedy = claim_lines(cluster, writes_succeed(within=5))
    assert "api-1" in cause and "api-2" in cause and "one API server at a time" in remedy


def test_the_removal_of_a_learner_is_not_blamed_for_a_lost_quorum(full):
    cluster = full(hosts=2)
    assert cluster.etcdctl.member_remove(cluster.etcdctl.member_add(learner=True).member)
    assert cluster.inject("crash_host", "cp2")
    cause = claim_lines(cluster, writes_succeed(within=5))[1]
    assert cause.startswith("etcd has no quorum, which needs 2 of 2 members: member 2")


def test_a_sole_crashed_replica_is_the_cause_in_kube(start):
    cluster = start()
    assert cluster.inject("crash_process", "scheduler")
    cause = claim_lines(cluster, controllers_reconcile(within=5))[1]
    assert cause == "scheduler is down, and has no standby"


WITHOUT_STANDBYS = """
from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, controllers_reconcile


def test_without_standbys(tank_simulation):
    hosts = ControlPlaneConfig(hosts=3)
    cluster = tank_simulation(machine=FullMachine, control_plane=hosts, check_model=False)
    cluster.claim(controllers_reconcile(within=40))
    assert cluster.inject("crash_process", "scheduler#2")
    assert cluster.inject("crash_process", "scheduler#3")
    assert cluster.inject("crash_host", "cp1")
    cluster.run_for(60)
"""


@pytest.mark.costly
def test_crashed_standbys_are_the_reason_that_nobody_takes_the_lease(tmp_path, no_digests):
    (tmp_path / "test_plane.py").write_text(WITHOUT_STANDBYS)
    report = run_pytest_in_fork(tmp_path, "-q").stdout.str()
    assert "because a crash has stopped scheduler#2 and scheduler#3" in report
    assert "usual remedy: restart a crashed replica" in report
    assert "lease_duration" not in report
    assert "test_plane.py:13: cluster.run_for(60)" in report
    assert "raise AssertionError" not in report
