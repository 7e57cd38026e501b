"""A roll with a surge host that blocks on its own first step.

As in Cluster API, a fourth host joins before an old one leaves. Before it scales down, the
controller checks that every host is healthy. If it is killed between the removal of a member and
the deletion of its host, that host never passes the check again. The fix leaves the departing host
out of the check.

Source: https://github.com/kubernetes-sigs/cluster-api/pull/3977
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, procedure, writes_succeed

OUTDATED_HOSTS = ("cp1",)  # list all three for a whole roll, whose search takes longer


class SurgeRoll(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    durations = {"boot": 30}
    vary = ()

    writes_resume = writes_succeed(within=10)

    @procedure(restart_after=15)
    def roll(self):
        for old in OUTDATED_HOSTS:
            if old in self.hosts.names():
                successor = self.scale_up()
                self.scale_down(old, successor)

    def scale_up(self):
        if len(self.hosts.names()) == 3:
            assert self.hosts.add()
        new = self.hosts.names()[-1]
        assert self.hosts.wait_until_booted(new)
        if not self.hosts.status(new).member:
            assert self.etcdctl.member_add(learner=True, host=new)
        member = self.hosts.status(new).member
        if member in self.etcdctl.endpoint_status().learners:
            self.run_for(10)
            assert self.etcdctl.member_promote(member)
        return member

    def scale_down(self, old, successor):
        for host in self.hosts.names():
            assert self.hosts.wait_until_ready(host, within=60)
        if member := self.hosts.status(old).member:
            assert self.etcdctl.move_leader(successor)
            assert self.etcdctl.member_remove(member)
        assert self.hosts.remove(old)


TestSurgeRoll = SurgeRoll.TestCase
