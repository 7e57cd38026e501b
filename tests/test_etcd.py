"""etcd on Raft: ``pytest tests/test_etcd.py``.

Clients write, read and watch, while members crash and links fail. A random walk adds lease expiry,
alarms, authentication and changes of membership. One invariant is spelled out, and every built-in
one, such as linearizability, is checked beside it.
"""

from itertools import combinations

from hypothesis.stateful import invariant

from wavetank.stateful import EtcdMachine


class Etcd(EtcdMachine):
    hunt_steps = 11_000
    default_examples = 3

    @invariant()
    def members_at_one_revision_have_the_same_keys(self):
        stores = [server.store for _, server in self.state.servers()]
        for one, other in combinations(stores, 2):
            if one.revision == other.revision:
                assert one.keys == other.keys


TestEtcd = Etcd.TestCase
