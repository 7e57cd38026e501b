"""etcd counts a peer for a member change only after five seconds of connection."""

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


def test_a_new_voter_delays_the_next_addition(full):
    cluster = full(etcd="external")
    assert cluster.etcdctl.member_add()
    assert cluster.etcdctl.member_add().error == UNHEALTHY
    cluster.run_for(5)
    assert cluster.etcdctl.member_add().members == (1, 2, 3, 4, 5)
