# test_runbook.py
from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, procedure, writes_succeed


class ReplaceHost(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)  # cp1 to cp3, with etcd members 1 to 3
    faults = {"crash_host": 1}  # at most one in a run

    writes_resume = writes_succeed(within=10)

    @procedure
    def replace_cp3(self):
        self.etcdctl.member_remove(3)
        self.hosts.add("cp4")
        self.hosts.wait_until_booted("cp4")
        self.etcdctl.member_add(learner=True, host="cp4")
        self.run_for(10)
        self.etcdctl.member_promote(4)


TestReplaceHost = ReplaceHost.TestCase
