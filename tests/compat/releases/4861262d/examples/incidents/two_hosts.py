"""Two hosts survive no failure.

A team set up two control-plane hosts with kubeadm, behind a virtual IP. When they shut one down,
`kubectl` stopped working. A majority of two etcd members is both of them, so it takes three hosts
to survive the loss of one.

Source: https://github.com/kubernetes/website/issues/31553
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, writes_succeed


class HostFailure(FullMachine):
    control_plane = ControlPlaneConfig(hosts=2)
    start_converged = True
    faults = {"crash_host": 1}
    user_operations = []
    check_model = False

    writes_resume = writes_succeed(within=5)


TestHostFailure = HostFailure.TestCase
