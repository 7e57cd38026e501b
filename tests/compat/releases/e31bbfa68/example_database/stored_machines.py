from pathlib import Path

from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from wavetank.stateful import EtcdMachine, KubeMachine, RaftMachine, procedure


class BareRaft(RaftMachine):
    """Random runs violate a built-in invariant."""

    defect = "R2"


class BareEtcd(EtcdMachine):
    """Random runs violate a built-in invariant."""

    defect = "E2"


class RaftRule(RaftMachine):
    """Only a random run calls the rule."""

    @rule(term=st.integers(1, 3))
    def ask(self, term):
        self.asked = term

    @invariant()
    def other_term(self):
        terms = [self.state.node(each).term for each in self.state.leaders()]
        assert getattr(self, "asked", None) not in terms


class EtcdRule(EtcdMachine):
    """Only a random run calls the rule."""

    @rule(revision=st.integers(2, 3))
    def read(self, revision):
        assert all(server.store.revision < revision for _, server in self.state.servers())


class ShippedEtcd(EtcdMachine):
    """A shipped trace fails, before the first draw."""

    @invariant()
    def few_writes(self):
        assert all(server.store.revision < 3 for _, server in self.state.servers())


class Generated(KubeMachine):
    """A scenario on a generated cluster fails."""

    @invariant()
    def few_pods(self):
        assert len(self.state.pods) < 3


class Shop(KubeMachine):
    manifests = str(Path(__file__).with_name("shop.yaml"))
    start_converged = True
    faults = {}
    user_operations = []


class Drain(Shop):
    """A timeline fails."""

    user_operations = ["drain"]

    @invariant()
    def both(self):
        assert len(self.state.serving_pods("web")) >= 2


class Release(Shop):
    """A fault inside a procedure fails."""

    faults = {"crash_node": 1}

    @procedure
    def release(self):
        if len(self.state.serving_pods("web")) == 2:
            self.kubectl.scale("web", 3)
            self.run_for(60)
            assert len(self.state.serving_pods("web")) == 3


TestBareRaft = BareRaft.TestCase
TestBareEtcd = BareEtcd.TestCase
TestRaftRule = RaftRule.TestCase
TestEtcdRule = EtcdRule.TestCase
TestShippedEtcd = ShippedEtcd.TestCase
TestGenerated = Generated.TestCase
TestDrain = Drain.TestCase
TestRelease = Release.TestCase
