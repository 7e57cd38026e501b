"""A defragmentation that stops at a retried compaction.

A nightly job compacts etcd, and then defragments one member after another. It retries each command.
But a compaction that timed out may have succeeded, and etcd refuses to compact the same revision
twice. The job then stops before it has freed any space. The fix treats that error as a success.
"""

from hypothesis.stateful import initialize

from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, procedure


class Defragment(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    vary = ()

    @initialize()
    def leave_garbage(self):
        self.api_client().create("report", size=500_000)
        self.api_client().delete("report")

    @procedure(lost_replies=True)
    def free_space(self):
        status = self.etcdctl.endpoint_status()
        self.retry(self.etcdctl.compact, status.revision)
        for member in status.members:
            self.retry(self.etcdctl.defrag, member)
            assert self.etcdctl.endpoint_status(member).db_size < status.db_size

    def retry(self, command, argument):
        for _ in range(3):
            answer = command(argument)
            if answer:
                return
            self.run_for(5)
        raise AssertionError(answer.error)


TestDefragment = Defragment.TestCase
