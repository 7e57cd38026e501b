"""For a member change, etcd needs five seconds to count a peer, and to miss a silent one."""

import pytest

pytestmark = pytest.mark.slow

UNHEALTHY = "etcdserver: unhealthy cluster"


@pytest.mark.parametrize(
    ("fault", "target", "seconds"), [("crash", 3, 10), ("crash", 3, 0), ("cut_host", "cp3", 10)]
)
def test_a_member_that_is_back_counts_after_five_seconds(full, fault, target, seconds):
    cluster = full()
    assert cluster.inject(fault, target)
    if seconds:
        cluster.run_for(seconds)
    cluster.heal()
    cluster.run_for(4)
    assert cluster.etcdctl.member_add(learner=True).error == UNHEALTHY
    assert cluster.etcdctl.member_remove(2).error == UNHEALTHY
    cluster.run_for(1)
    assert cluster.etcdctl.member_remove(2)


@pytest.mark.costly
def test_a_new_voter_delays_the_next_addition(full):
    cluster = full(etcd="external")
    assert cluster.etcdctl.member_add()
    assert cluster.etcdctl.member_add().error == UNHEALTHY
    cluster.run_for(5)
    assert cluster.etcdctl.member_add().members == (1, 2, 3, 4, 5)


SILENCES = [("pause_member", 2), ("pause_host", "cp2"), ("cut_host", "cp2"), ("crash_host", "cp2")]


@pytest.mark.parametrize(("fault", "target"), SILENCES)
def test_a_removal_beside_an_unnoticed_silence_costs_the_quorum(full, fault, target):
    cluster = full()
    assert cluster.inject(fault, target)
    cluster.run_for(4)
    assert cluster.etcdctl.member_remove(3)
    cluster.run_for(3)
    assert not cluster.etcdctl.get()


@pytest.mark.parametrize(
    ("fault", "target", "seconds"),
    [("pause_member", 2, 5), ("crash_host", "cp2", 5), ("crash", 2, 0)],
)
def test_a_timeout_or_a_closed_connection_is_noticed(full, fault, target, seconds):
    cluster = full()
    assert cluster.inject(fault, target)
    cluster.run_for(seconds)
    assert cluster.etcdctl.member_remove(3).error == UNHEALTHY


@pytest.mark.parametrize(("fault", "error"), [("pause_host", ""), ("crash_host", UNHEALTHY)])
def test_a_connection_survives_a_short_pause_but_no_power_loss(full, fault, error):
    cluster = full()
    assert cluster.inject(fault, "cp2")
    cluster.run_for(2)
    cluster.heal()
    cluster.run_for(1)
    assert cluster.etcdctl.member_remove(3).error == error
