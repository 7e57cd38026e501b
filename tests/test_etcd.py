"""etcd on Raft: ``pytest tests/test_etcd.py``.

Hypothesis draws the requests of ``Client``, and built-in invariants compare every response with
etcd's specification. The walk of ``Etcd`` adds replication, watches, alarms, users and new members.
"""

from itertools import combinations

from attrs import asdict, evolve
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from wavetank import EtcdConfig, RaftConfig
from wavetank.etcd import Compare, DeleteRange, Put, Range, Txn
from wavetank.stateful import EtcdMachine, atomic


@st.composite
def with_some(draw, requests, **options):  # with more than two options, few reads would find a key
    names = draw(st.lists(st.sampled_from(sorted(options)), min_size=1, max_size=2))
    return evolve(draw(requests), **{name: draw(options[name]) for name in names})


KEYS, ENDS = st.sampled_from("abcd"), st.sampled_from(["\0", "e", "d", ""])  # "\0" means no end
VALUES, LEASES, REVISIONS = st.sampled_from(["x", "y", ""]), st.integers(1, 2), st.integers(1, 9)
FIELDS, YES = st.sampled_from(["version", "create_revision", "mod_revision"]), st.just(True)
RELATIONS = st.sampled_from(["=", "!=", "<", ">"])
READ = {f"{end}_{of}_revision": REVISIONS for end in ("min", "max") for of in ("create", "mod")}
READ |= {"order": st.sampled_from(["descending", "ascending"]), "revision": REVISIONS}
READ |= {"sorted_by": FIELDS | st.just("value"), "keys_only": YES, "count_only": YES}
RANGES = with_some(st.builds(Range, KEYS, ENDS, limit=st.integers(0, 3)), **READ, serializable=YES)
PUTS = st.builds(Put, KEYS, VALUES, st.just(0) | LEASES)
PUTS |= with_some(PUTS, prev_kv=YES, ignore_value=YES, ignore_lease=YES)
COMPARES = st.builds(Compare, KEYS, FIELDS | st.just("lease"), st.integers(0, 5), RELATIONS, ENDS)
COMPARES |= st.builds(Compare, KEYS, st.just("value"), VALUES, RELATIONS, ENDS)
TXNS = st.deferred(lambda: st.builds(Txn, st.lists(COMPARES, max_size=2), BRANCHES, BRANCHES))
BRANCHES = st.lists(PUTS | RANGES | st.builds(DeleteRange, KEYS, ENDS, YES) | TXNS, max_size=2)


class Client(EtcdMachine):
    config = EtcdConfig(raft=RaftConfig(members=1, spares=0, faults={"crash": 1}))  # it is fast
    start_converged = True
    hunt_steps, default_examples, default_rules = 0, 40, 15

    @initialize(keys=st.permutations("abcdab"), most=st.integers(0, 30))  # `most` lets it shrink
    def fill(self, keys, most):
        self.etcd = self.etcd_client()
        for key in keys[:most]:
            self.etcd.put(key, "x")

    @atomic  # no fault falls inside this rule
    @rule(puts=st.lists(PUTS, min_size=1, max_size=4))
    def write(self, puts):
        for put in puts:
            if put.lease:
                self.etcd.lease_grant(60, put.lease)  # rejected if it exists
            self.etcd.put(**asdict(put))

    @atomic
    @rule(ranges=st.lists(RANGES, min_size=1, max_size=20))
    def read(self, ranges):
        for each in ranges:
            if response := self.etcd.get(**asdict(each)):  # false for an error or a timeout
                assert len(response.kvs) <= (each.limit or response.count)

    @atomic
    @rule(txn=TXNS)
    def transact(self, txn):
        self.etcd.txn(txn.compares, txn.success, txn.failure)

    @atomic
    @rule(lease=LEASES)
    def revoke(self, lease):
        self.etcd.lease_revoke(lease)


class Etcd(EtcdMachine):
    hunt_steps, default_examples = 11_000, 3

    @invariant()
    def members_at_one_revision_have_the_same_keys(self):
        stores = [server.store for _, server in self.state.servers()]
        for one, other in combinations(stores, 2):
            if one.revision == other.revision:
                assert one.keys == other.keys


TestClient, TestEtcd = Client.TestCase, Etcd.TestCase
