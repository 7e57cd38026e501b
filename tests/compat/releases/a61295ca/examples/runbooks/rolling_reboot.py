"""A rolling reboot that sleeps.

The script reboots one host after another, and sleeps for two minutes in between. That works until a
host takes longer to boot. Two of three members are then down at once. The fix waits until the host
is ready.
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, procedure, writes_succeed


class RollingReboot(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    vary = ["boot"]

    writes_resume = writes_succeed(within=10)

    @procedure(lost_replies=True)
    def reboot_all(self):
        for host in self.hosts.names():
            self.hosts.reboot(host)  # the connection may drop before the reply
            self.run_for(120)


TestRollingReboot = RollingReboot.TestCase
