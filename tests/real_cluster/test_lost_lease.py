"""A real manager is restarted only if it has exited for the loss of its Lease."""

from tools.real_cluster.cluster import has_lost_lease

CAMPAIGN = b"attempting to acquire leader lease kube-system/kube-controller-manager...\n"
LOST = CAMPAIGN + b'"leaderelection lost"\n' + b'"Shutting down"\n' * 500


def test_the_loss_counts_however_much_is_logged_after_it():
    assert has_lost_lease(LOST)


def test_an_earlier_loss_excuses_no_crash():
    assert not has_lost_lease(LOST + CAMPAIGN + b"panic\n")
