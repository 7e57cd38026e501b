"""Failing machines with concurrent clients, whose traces ``freeze_release.py`` keeps.

Together, the traces have a switch, a pause, a wait of a part of a second, and ``kubectl.create``.
"""

import time
from functools import partial

from wavetank.etcd import Compare, Put
from wavetank.stateful import EtcdMachine, RunbookMachine, procedure

LEASE = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "leader"}}


class UnfencedLock(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False

    def deposit(self):
        etcd = self.etcd_client()
        time.sleep(0.25)
        lease = etcd.lease_grant(ttl=3).id
        is_free = Compare("lock", "create_revision", 0)
        while (lock := etcd.txn([is_free], [Put("lock", "", lease)])) and not lock.succeeded:
            time.sleep(1.5)
            lease = etcd.lease_grant(ttl=3).id
        if not lock:  # the lease has ended
            return 0
        etcd.put("balance", str(int(etcd.get("balance").kvs[0].value) + 10))
        etcd.lease_revoke(lease)
        return 10

    @procedure
    def two_deposits(self):
        etcd = self.etcd_client()
        etcd.put("balance", "0")
        paid = self.concurrently(self.deposit, self.deposit)
        assert int(etcd.get("balance").kvs[0].value) == sum(paid)


class Election(RunbookMachine):
    built_in_rules = False

    def campaign(self, name):
        if self.state.get("Lease", "leader").spec.holder_identity:
            return False
        return self.kubectl.patch("lease/leader", {"spec": {"holderIdentity": name}})

    @procedure
    def elect(self):
        self.kubectl.create(LEASE)
        won = self.concurrently(partial(self.campaign, "a"), partial(self.campaign, "b"))
        assert won.count(True) == 1


TestUnfencedLock = UnfencedLock.TestCase
TestElection = Election.TestCase
