# test_lock.py
import time
from functools import partial

from wavetank.etcd import Compare, Put
from wavetank.stateful import EtcdMachine, procedure


class Lock(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False  # only the procedure runs

    def keep_alive(self, lease):
        while self.etcd_client().lease_keep_alive(lease).ttl:
            time.sleep(2)

    def deposit(self):
        etcd = self.etcd_client()
        lease = etcd.lease_grant(ttl=5).id
        self.in_background(partial(self.keep_alive, lease))
        is_free = Compare("lock", "create_revision", 0)
        while (lock := etcd.txn([is_free], [Put("lock", "", lease)])) and not lock.succeeded:
            time.sleep(3)
        if not lock:  # the lease has ended
            return 0
        balance = int(etcd.get("balance").kvs[0].value)
        is_written = etcd.put("balance", str(balance + 10))
        etcd.lease_revoke(lease)
        return 10 if is_written else 0

    @procedure
    def two_deposits(self):
        etcd = self.etcd_client()
        etcd.put("balance", "0")
        paid = self.concurrently(self.deposit, self.deposit)
        assert int(etcd.get("balance").kvs[0].value) == sum(paid)


TestLock = Lock.TestCase
