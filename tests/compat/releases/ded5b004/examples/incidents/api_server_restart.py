"""Leases do not outlast a restart of the only API server.

On single-node OpenShift, the API server can be away for a minute, and controllers that could not
renew their Leases in that time exited. OpenShift raised its Lease times to tolerate that minute.
The price is a slower takeover from a holder that has really died. The controllers do not
resume sooner, because their watches back off meanwhile.

Source: https://github.com/openshift/cluster-config-operator/pull/213
"""

from hypothesis.stateful import invariant

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine


class Restart(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {"crash_api_server": 1}
    fault_seconds = {"crash_api_server": 60}
    user_operations = []
    check_model = False

    @invariant()
    def scheduler_keeps_its_lease(self):
        assert self.state.controller_leaders("scheduler")


TestRestart = Restart.TestCase
