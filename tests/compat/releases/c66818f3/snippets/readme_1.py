# test_counter.py
from wavetank.etcd import Compare, Put
from wavetank.stateful import EtcdMachine, procedure


class Counter(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False

    def increment(self):
        etcd = self.etcd_client()
        if old := etcd.get("n"):
            etcd.put("n", str(int(old.kvs[0].value) + 1))

    @procedure
    def two_clients(self):
        self.etcd_client().put("n", "0")
        self.concurrently(self.increment, self.increment)
        assert (new := self.etcd_client().get("n")) and new.kvs[0].value == "2"


TestCounter = Counter.TestCase
