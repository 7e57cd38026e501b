"""Two hosts boot together, and a voter joins on the first."""

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, procedure, writes_succeed


class Grow(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {}
    user_operations = []
    check_model = False

    writes_resume = writes_succeed(within=10)

    @procedure(lost_replies=True)
    def grow(self):
        if not self.hosts.add("cp2"):
            return
        if not self.hosts.add("cp3"):
            return
        self.hosts.wait_until_booted("cp2")
        self.hosts.wait_until_booted("cp3")
        self.etcdctl.member_add(host="cp2")
