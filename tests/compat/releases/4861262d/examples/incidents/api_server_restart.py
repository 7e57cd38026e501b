"""Leases do not outlast a restart of the only API server.

On single-node OpenShift, the API server can be away for a minute, and controllers that could not
renew their Leases in that time exited. OpenShift raised its Lease times to tolerate that minute.
The price is a slower takeover from a holder that has really died.

Source: https://github.com/openshift/cluster-config-operator/pull/213
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, controllers_reconcile


class Restart(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {"crash_api_server": 1}
    fault_seconds = {"crash_api_server": 60}
    user_operations = []
    check_model = False

    controllers_resume = controllers_reconcile(within=65)


TestRestart = Restart.TestCase
