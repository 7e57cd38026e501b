"""Failing machines with concurrent clients, whose traces ``freeze_release.py`` keeps.

Together, the traces have a switch, a pause, a cut-off, a late write, a stale read, a wait of a part
of a second, a jump over a long lease, ``kubectl.create``, and the requests of a library.
"""

import json
import time
from functools import partial
from urllib.request import Request, urlopen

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


class OnEtcd(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False


class LateWrite(OnEtcd):
    @procedure(lost_replies=True)
    def overwrite(self):
        etcd = self.etcd_client()
        etcd.put("mode", "old")
        if etcd.put("mode", "new") and (reply := etcd.get("mode")):
            assert reply.kvs[0].value == "new"


class StaleRead(OnEtcd):
    @procedure
    def read_own_write(self):
        etcd = self.etcd_client()
        etcd.put("mode", "new")
        assert etcd.get("mode", serializable=True).kvs


class CutOff(OnEtcd):
    @procedure
    def announce(self):
        etcd = self.etcd_client()
        writes = [partial(etcd.put, name, "up") for name in "ab"]
        assert all(self.concurrently(*writes, cut_off=30, pause=0))


class LongLease(OnEtcd):
    @procedure
    def outlast_lease(self):
        etcd = self.etcd_client()
        etcd.put("session", "open", lease=etcd.lease_grant(ttl=3600).id)
        time.sleep(4000)
        assert etcd.get("session").kvs


class LibraryCounter(RunbookMachine):
    built_in_rules = False

    def send(self, method, path, body=None):
        url = f"{self.api_url}/api/v1/namespaces/default/configmaps{path}"
        data = body and json.dumps(body).encode()
        with urlopen(Request(url, data, {"Content-Type": "application/json"}, method=method)) as r:
            return json.load(r)

    def add_one(self):
        hits = int(self.send("GET", "/hits")["data"]["n"])
        self.send("PUT", "/hits", {"metadata": {"name": "hits"}, "data": {"n": str(hits + 1)}})

    @procedure
    def two_hits(self):
        self.send("POST", "", {"metadata": {"name": "hits"}, "data": {"n": "0"}})
        self.concurrently(self.add_one, self.add_one)
        assert self.send("GET", "/hits")["data"]["n"] == "2"


TestLateWrite = LateWrite.TestCase
TestStaleRead = StaleRead.TestCase
TestCutOff = CutOff.TestCase
TestLongLease = LongLease.TestCase
TestLibraryCounter = LibraryCounter.TestCase
TestUnfencedLock = UnfencedLock.TestCase
TestElection = Election.TestCase
