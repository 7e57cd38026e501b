# test_quorum.py
from hypothesis.stateful import invariant

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, within_seconds


class ZoneLoss(FullMachine):
    control_plane = ControlPlaneConfig(hosts={"cp1": "zone-a", "cp2": "zone-b", "cp3": "zone-b"})
    start_converged = True  # begin with all pods ready
    faults = {"lose_zone": 1}  # at most one in a run
    user_operations = []
    check_model = False  # leave out the built-in invariants

    @invariant()
    @within_seconds(480)
    def replicas_converge(self):
        assert len(self.state.serving_pods("web")) == 3


TestZoneLoss = ZoneLoss.TestCase
