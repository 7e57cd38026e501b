# test_lock.py
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from wavetank.etcd import Compare, Put
from wavetank.stateful import EtcdMachine

WORKERS = st.sampled_from([1, 2])


class Unfenced(EtcdMachine):
    start_converged = True
    faults = {}  # a pause is enough
    hunt_steps = 0  # a walk calls no rule
    default_examples = 24

    @initialize()
    def start(self):
        self.tokens = {}  # of the workers that believe that they hold the lock

    @rule(worker=WORKERS)
    def acquire(self, worker):
        etcd = self.etcd_client(worker)
        if lease := etcd.lease_grant(ttl=3):
            is_free = Compare("lock", "create_revision", 0)
            response = etcd.txn([is_free], [Put("lock", f"worker {worker}", lease.id)])
            if response and response.succeeded:
                self.tokens[worker] = response.revision

    @rule()
    def pause(self):
        self.run_for(3)

    @rule(worker=WORKERS)
    def work(self, worker):
        if worker in self.tokens:
            self.write(self.etcd_client(worker), self.tokens[worker])

    def write(self, etcd, token):
        etcd.put("data", str(token))

    @invariant()
    def no_former_holder_overwrites_a_later_one(self):
        for _, server in self.state.servers():
            tokens = [int(e.current.value) for e in server.store.history if e.key == "data"]
            assert tokens == sorted(tokens)


class Fenced(Unfenced):
    def write(self, etcd, token):
        etcd.txn([Compare("lock", "create_revision", token)], [Put("data", str(token))])


TestUnfenced, TestFenced = Unfenced.TestCase, Fenced.TestCase
