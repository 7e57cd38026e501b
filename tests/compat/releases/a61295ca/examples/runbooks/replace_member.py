"""A member is removed before its replacement exists.

The runbook replaces a host that is still healthy. It removes the host's member, and then boots a
new host. Meanwhile etcd has two members and needs both, so one power loss stops all writes. The fix
lets the new member join first. Four members tolerate one failure, as three do.
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, procedure, writes_succeed


class ReplaceMember(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    faults = {"crash_host": 1}

    writes_resume = writes_succeed(within=10)

    @procedure
    def replace_cp3(self):
        if not all(self.hosts.is_ready(host) for host in self.hosts.names()):
            return
        if self.leave("cp3"):
            self.join("cp4")

    def leave(self, host):
        member = self.hosts.status(host).member
        return self.etcdctl.member_remove(member) and self.hosts.remove(host)

    def join(self, host):
        self.hosts.add(host)
        if not self.hosts.wait_until_booted(host, within=200):
            return False
        learner = self.etcdctl.member_add(learner=True, host=host)
        self.run_for(10)
        return learner and self.etcdctl.member_promote(learner.member)


TestReplaceMember = ReplaceMember.TestCase
