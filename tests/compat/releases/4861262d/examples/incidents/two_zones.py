"""Three members in two zones.

A kops cluster ran in a region in which its account had only two zones, so two of its three
control-plane hosts shared one. When its owner simulated an outage of that zone, etcd lost its
quorum. More members in the same two zones do not help. The remedy is a third zone.

Source: https://github.com/kubernetes/kops/issues/2064
"""

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, writes_succeed


class ZoneOutage(FullMachine):
    control_plane = ControlPlaneConfig(hosts={"cp1": "zone-a", "cp2": "zone-b", "cp3": "zone-b"})
    start_converged = True
    faults = {"lose_zone": 1}
    user_operations = []
    check_model = False

    writes_resume = writes_succeed(within=5)


TestZoneOutage = ZoneOutage.TestCase
