# test_election.py
from functools import partial

from wavetank.stateful import RunbookMachine, procedure

LEASE = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "leader"}}


class Election(RunbookMachine):
    built_in_rules = False

    def campaign(self, name):
        lease = self.state.get("Lease", "leader")
        if lease.spec.holder_identity:
            return False
        is_unchanged = {"resourceVersion": str(lease.metadata.resource_version)}
        patch = {"metadata": is_unchanged, "spec": {"holderIdentity": name}}
        return self.kubectl.patch("lease/leader", patch)

    @procedure
    def elect(self):
        self.kubectl.create(LEASE)
        won = self.concurrently(partial(self.campaign, "a"), partial(self.campaign, "b"))
        assert won.count(True) == 1


TestElection = Election.TestCase
