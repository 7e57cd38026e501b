# test_internals.py
from hypothesis.stateful import invariant

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, within_seconds


class Internals(FullMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    start_converged = True
    faults = {"crash_host": 1}
    user_operations = []
    check_model = False
    vary = ()

    @invariant()
    def equal_revisions_have_equal_keys(self):
        keys_at = {}
        for _, server in self.state.etcd.servers():
            store = server.store
            assert keys_at.setdefault(store.revision, store.keys) == store.keys

    @invariant()
    def no_watch_cache_is_ahead_of_etcd(self):
        plane = self.state.plane
        for server in plane.servers.values():
            if server.cache is not None:
                assert server.cache.revision <= plane.store.revision

    @invariant()
    @within_seconds(5)
    def etcd_has_a_leader(self):
        assert self.state.leader() is not None


TestInternals = Internals.TestCase
