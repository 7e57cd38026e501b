"""Caches miss changes after a restore.

A cluster's etcd was restored from an older backup, which turned its revision back. Watchers kept
waiting for revisions after the last one that they had seen, and kube-proxy missed a change for
hours. etcd has since gained `--bump-revision` and `--mark-compacted`, which make every watcher list
again. In the test, the stale caches are those of the API server and the controllers.

Source: https://github.com/kubernetes/kubernetes/issues/107457
"""

from hypothesis.stateful import initialize, precondition, rule

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, controllers_reconcile


class Restore(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {}
    user_operations = ["scale"]
    max_user_operations = 1
    vary = ()
    check_model = False
    backup = None

    controllers_resume = controllers_reconcile(within=20)

    @initialize()
    def back_up(self):
        self.backup = self.etcdctl.snapshot_save()

    @precondition(lambda self: self.backup)
    @rule()
    def restore(self):
        self.etcdctl.snapshot_restore(self.backup)
        self.backup = None
        self.run_for(30)


TestRestore = Restore.TestCase
