"""A zone loss costs etcd its quorum, so Kubernetes cannot replace the lost pod.

Run it with ``pytest examples/lost_quorum.py``. Two of the three control-plane hosts share a zone.
With ``"cp3": "zone-c"``, the test passes.
"""

from hypothesis.stateful import invariant

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, within_seconds


class ZoneLoss(FullMachine):
    control_plane = ControlPlaneConfig(hosts={"cp1": "zone-a", "cp2": "zone-b", "cp3": "zone-b"})
    start_converged = True
    faults = {"lose_zone": 1}
    user_operations = []
    check_model = False

    @invariant()
    @within_seconds(480)
    def replicas_converge(self):
        assert len(self.state.serving_pods("web")) == 3


TestZoneLoss = ZoneLoss.TestCase
