"""A bug in Raft loses a Kubernetes object: ``pytest examples/lost_object.py``.

The injected bug, R24, makes a leader count entries as replicated as soon as it has sent them. A
leader that is cut off then acknowledges a write that only it has, and the next leader lacks it.
``tests/test_whole_stack.py`` is the twin that passes.
"""

from hypothesis.stateful import rule

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, no_acknowledged_write_is_lost


class LostObject(FullMachine):
    defect = "R24"
    control_plane = ControlPlaneConfig(hosts=3)
    start_converged = True
    faults = {"cut_host": 1}
    user_operations = []
    vary = ()
    # Raft's other invariants would report the bug before Kubernetes feels it.
    only_invariants = ["election_safety"]

    objects_are_durable = no_acknowledged_write_is_lost()

    @rule()
    def create_config_map(self):
        self.api_client("cp1").create("settings")


TestLostObject = LostObject.TestCase
