"""Deleted objects fill the database.

A scale test created and deleted 100,000 Services. etcd keeps old revisions until they are
compacted, so its database reached the quota, and the API server's operations failed. The remedy is
that of etcd's maintenance guide: compact and defragment before the quota is reached. The test has a
small quota and large ConfigMaps.

Source: https://github.com/kubernetes/kubernetes/issues/94029
"""

from hypothesis.stateful import rule

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, writes_succeed


class Churn(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1, quota="250Ki")
    start_converged = True
    faults = {}
    user_operations = []
    vary = ()
    check_model = False

    writes_resume = writes_succeed(within=5)

    @rule()
    def create_and_delete(self):
        self.api_client().create("report", size=100_000)
        self.api_client().delete("report")
        self.run_for(10)


TestChurn = Churn.TestCase
