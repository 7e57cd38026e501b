"""A member that never starts takes the quorum with it.

k0s added each new controller to etcd as a voter. When the second controller of a cluster advertised
an address that the first could not reach, the quorum had already grown to two, and the first one
stalled. The fix adds a learner, and promotes it once it has caught up. In the test, a member that
does not start stands in for the unreachable one.

Source: https://github.com/k0sproject/k0s/pull/7629
"""

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, writes_succeed


class Join(FullMachine):
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {}
    user_operations = []
    vary = ()
    check_model = False
    joined = None

    writes_resume = writes_succeed(within=5)

    @precondition(lambda self: self.joined is None)
    @rule(starts=st.booleans())
    def join(self, starts):
        self.joined = self.etcdctl.member_add(start=starts)
        self.run_for(10)


TestJoin = Join.TestCase
