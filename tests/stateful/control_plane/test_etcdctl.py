"""``etcdctl`` returns etcd's answers, and its operations reach Kubernetes."""

import pytest

from tests.stateful.control_plane.observe import holder, scales, seconds_until
from wavetank import BadInput, ControlPlaneConfig
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.slow

UNHEALTHY = "etcdserver: unhealthy cluster"
NO_SPACE = "etcdserver: mvcc: database space exceeded"


@pytest.mark.costly
def test_a_dead_member_must_be_removed_before_its_replacement_is_added(full):
    cluster = full()
    etcdctl = cluster.etcdctl
    assert cluster.inject("crash", 3)
    assert etcdctl.member_add().error == UNHEALTHY
    assert etcdctl.member_add(learner=True).error == UNHEALTHY
    assert etcdctl.member_remove(2).error == UNHEALTHY
    assert etcdctl.member_remove(3).members == (1, 2)
    added = etcdctl.member_add(start=False)
    assert (added.member, added.members) == (4, (1, 2, 4))
    assert cluster.state.host_of(4) == "cp3"
    waiting = cluster.api_client("cp3").create("probe", wait=False)
    cluster.run_for(6)
    assert waiting.code is None and cluster.api_client("cp1").create("other")
    assert cluster.heal("crash", 4)
    assert waiting.wait()


@pytest.mark.costly
def test_a_learner_joins_is_promoted_and_leaves(full):
    cluster = full(etcd="external")
    etcdctl = cluster.etcdctl
    learner = etcdctl.member_add(learner=True, start=False).member
    assert etcdctl.member_add(learner=True).error == (
        "etcdserver: too many learner members in cluster"
    )
    assert etcdctl.member_promote(learner).error == (
        "etcdserver: can only promote a learner member which is in sync with leader"
    )
    cluster.heal()
    cluster.run_for(2)
    assert etcdctl.get(endpoint=learner).error == "etcdserver: rpc not supported for learner"
    assert etcdctl.member_promote(learner).members == (1, 2, 3, 4)
    assert etcdctl.member_remove(learner).members == (1, 2, 3)
    assert holder(cluster) == "cp1" and scales(cluster, within=0)


@pytest.mark.costly
def test_a_second_member_that_does_not_start_costs_the_quorum(full):
    cluster = full(hosts=1)
    assert cluster.etcdctl.member_add(start=False)
    cluster.run_for(3)
    start = cluster.state.clock
    assert cluster.etcdctl.member_remove(2).error == "context deadline exceeded"
    assert cluster.state.clock - start == 5


def test_a_host_that_has_a_member_gets_no_second_one(full):
    assert full().etcdctl.member_add(host="cp2").error == "etcdserver: Peer URLs already exists"


def test_moving_the_leader_takes_no_time(full):
    cluster = full()
    start = cluster.state.clock
    assert cluster.etcdctl.move_leader(3, endpoint=2).error == "etcdserver: not leader"
    assert cluster.etcdctl.move_leader(3).leader == cluster.state.leader() == 3
    assert cluster.state.clock == start


@pytest.mark.costly
def test_removing_the_leader_of_stacked_etcd_moves_the_leases(full):
    cluster = full()
    assert cluster.etcdctl.member_remove(1)
    assert 15 <= seconds_until(cluster, lambda: holder(cluster) == "cp2") <= 20
    assert scales(cluster)


@pytest.mark.costly
def test_a_full_database_needs_compaction_defragmentation_and_disarming(full):
    cluster = full(quota="1Mi")
    client, etcdctl = cluster.api_client("cp1"), cluster.etcdctl
    assert client.create("spare")
    while call := client.create("filler", size=100_000):
        assert client.delete("filler")
    assert (call.code, call.message, call.seconds) == (500, NO_SPACE, 0)
    while client.create("small") and client.delete("small"):
        pass
    assert seconds_until(cluster, lambda: holder(cluster) is None) <= 12
    assert client.is_ready() and client.get("spare") and client.delete("spare")
    assert etcdctl.endpoint_status().alarms == ((1, "NOSPACE"),)

    assert etcdctl.compact() and etcdctl.alarm_disarm().alarms
    assert client.create("filler", size=100_000).message == NO_SPACE
    assert etcdctl.defrag()
    status = etcdctl.endpoint_status()
    assert status.db_size == status.db_size_in_use < 100_000
    assert client.create("probe").message == NO_SPACE
    assert etcdctl.alarm_disarm()
    assert scales(cluster)


def restored(cluster, **options):
    """Lose ten writes in a restore, and return the client that has seen them."""
    client = cluster.api_client("cp2")
    snapshot = cluster.etcdctl.snapshot_save()
    assert all(client.create(f"lost-{n}") for n in range(10))
    cluster.run_for(0)
    assert cluster.etcdctl.snapshot_restore(snapshot, **options)
    cluster.run_for(3)
    assert client.create("new") and client.get("lost-0").code == 404
    cluster.run_for(0)
    return client


@pytest.mark.parametrize("etcd", ["stacked", "external"])
def test_a_restore_with_a_bump_corrects_every_view(full, etcd):
    cluster = full(etcd=etcd)
    client = restored(cluster, bump_revision=1_000_000_000)
    assert client.list(cached=True).names == client.watched() == ("new",)
    assert scales(cluster)


def test_a_restore_without_a_bump_leaves_lost_objects_in_caches(full):
    cluster = full()
    client = restored(cluster)
    lost = tuple(f"lost-{n}" for n in range(10))
    assert client.list().names == client.list(cached=True).names == client.watched() == lost


def test_restarting_the_api_servers_corrects_their_caches(full):
    client = restored(full(), restart_api_servers=True)
    assert client.list(cached=True).names == ("new",)


@pytest.mark.costly
def test_a_restore_recovers_from_the_loss_of_two_hosts(full):
    cluster = full()
    assert cluster.inject("crash_host", "cp1") and cluster.inject("crash_host", "cp2")
    cluster.run_for(120)
    snapshot = cluster.etcdctl.snapshot_save()
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1000).members == (1,)
    cluster.run_for(10)
    assert cluster.state.host_of(1) == "cp3" and scales(cluster)


@pytest.mark.costly
def test_it_works_without_a_topology(tank_simulation):
    cluster = tank_simulation("web.yaml", machine=FullMachine)
    assert cluster.etcdctl.member_remove(3).members == (1, 2)
    with pytest.raises(BadInput, match="no spare etcd server is left"):
        cluster.etcdctl.member_add()
    assert scales(cluster)


@pytest.mark.parametrize(
    ("call", "error"),
    [
        (lambda etcdctl: etcdctl.member_remove("cp1"), "expected a member's ID from 1 to 6"),
        (lambda etcdctl: etcdctl.move_leader(2, endpoint=9), "expected a member's ID"),
        (lambda etcdctl: etcdctl.member_add(host="cp9"), "unknown host 'cp9'"),
        (lambda etcdctl: etcdctl.compact(-1), "revision"),
        (lambda etcdctl: etcdctl.snapshot_restore("backup.db"), "the answer of snapshot_save"),
    ],
)
def test_a_mistake_in_a_call_is_an_error(full, call, error):
    with pytest.raises(BadInput, match=error):
        call(full().etcdctl)


@pytest.mark.costly
def test_a_restore_ends_the_faults_of_the_old_members(full):
    cluster = full()
    snapshot = cluster.etcdctl.snapshot_save()
    assert cluster.inject("pause_member", 2) and cluster.inject("crash_host", "cp1")
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1000).members == (1, 2)
    cluster.run_for(30)
    assert scales(cluster)


@pytest.mark.costly
@pytest.mark.parametrize("member", [1, 3])
def test_the_cluster_converges_without_a_removed_member(tank_simulation, member):
    topology = ControlPlaneConfig(hosts=3)
    cluster = tank_simulation(
        "web.yaml", machine=FullMachine, control_plane=topology, check_model=True
    )
    assert cluster.etcdctl.member_remove(member)
    cluster.run_for(25)
    assert scales(cluster) and cluster.converge()


def test_a_dead_learner_still_has_most_of_an_old_log(full):
    cluster = full(etcd="external")
    learner = cluster.etcdctl.member_add(learner=True).member
    cluster.run_for(1)
    assert cluster.inject("crash", learner)
    log = cluster.state.etcd.group.running(1).log
    for number in range(log.last_index // 5):
        assert cluster.api_client().create(f"item-{number}")
    assert cluster.etcdctl.member_promote(learner)
