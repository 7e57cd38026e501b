"""The whole design in one test: ``pytest tests/test_whole_stack.py``.

Hypothesis drives Raft, etcd, the API servers, the scheduler, the controllers and the kubelets, and
injects faults. Three invariants are spelled out, and every built-in one is checked beside them.
Without ``manifests``, the cluster has three nodes and a Deployment ``web`` with three replicas.

``examples/lost_object.py`` is the twin that fails.
"""

from hypothesis.stateful import invariant

from wavetank import ControlPlaneConfig, Question, place
from wavetank.stateful import FullMachine, within_seconds


class WholeStack(FullMachine):
    # With open connections, kubelets stay with a host that is cut off, and their nodes are lost.
    control_plane = ControlPlaneConfig(hosts=3, closes_connections=True)
    start_converged = True
    faults = {"crash_host": 1, "cut_host": 1}
    user_operations = ["delete_pod"]
    confirm_with_z3 = True
    # A small search. Delete these lines to try pairs, durations and more random runs.
    max_disturbances = 1
    vary = ()
    default_examples = 3

    def __init__(self):
        super().__init__()
        self.leader_of_term = {}

    @invariant()
    def one_leader_per_term(self):
        group = self.state.etcd.group
        for member in group.leaders():
            term = group.running(member).term
            assert self.leader_of_term.setdefault(term, member) == member

    @invariant()
    @within_seconds(90)
    def replicas_converge(self):
        if len(self.state.plane.infrastructure.outages) < 2:  # or else etcd may have no quorum
            assert len(self.state.ready_pods("web")) == 3

    @invariant()
    def pods_can_be_scheduled_after_losing_a_node(self):
        report = place(self.state, Question(lose=1))
        assert report, report.why_not


TestWholeStack = WholeStack.TestCase
