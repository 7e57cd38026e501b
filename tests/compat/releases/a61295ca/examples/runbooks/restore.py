"""A restore that is run twice.

The script restores a backup with a revision bump, so that every watcher lists again, and then tests
a write. If it is killed and run again, it restores the same backup with the same bump. That turns
the revision back behind what the caches have seen since the first restore. A flag in the script
would not help, because the kill can come before the flag is stored. The fix asks etcd whether the
restore has happened.
"""

from hypothesis.stateful import initialize

from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, controllers_reconcile, procedure

BUMP = 1_000_000


class Restore(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    vary = ()

    controllers_resume = controllers_reconcile(within=30)

    @initialize()
    def back_up(self):
        self.backup = self.etcdctl.snapshot_save()

    @procedure(restart_after=15)
    def restore(self):
        self.etcdctl.snapshot_restore(self.backup, bump_revision=BUMP)
        self.run_for(20)
        assert self.api_client().create("smoke-test").code in (201, 409)


TestRestore = Restore.TestCase
