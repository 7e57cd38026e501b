"""A slow datastore costs the controllers their Leases.

On stressed MicroK8s machines, the controller manager and the scheduler could not renew their Leases
in time, and crashed. MicroK8s raised the duration of the Leases to a minute. In the test, the
stress is a disk that is slow for 15 seconds, and the renew deadline grows with the duration.

Source: https://github.com/canonical/microk8s/pull/2203
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, controllers_reconcile


class DiskStall(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {"slow_disk": 1}
    fault_seconds = {"slow_disk": 15}
    user_operations = []
    check_model = False

    controllers_resume = controllers_reconcile(within=20)


TestDiskStall = DiskStall.TestCase
