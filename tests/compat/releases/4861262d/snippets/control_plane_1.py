# test_hosts.py
from wavetank import ControlPlaneConfig
from wavetank.stateful import (
    FullMachine,
    controllers_reconcile,
    no_acknowledged_write_is_lost,
    writes_succeed,
)


class Hosts(FullMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    start_converged = True
    faults = {"crash_host": 1}
    user_operations = []
    check_model = False
    margins = True

    writes_resume = writes_succeed(within=5)
    controllers_resume = controllers_reconcile(within=30)
    writes_are_durable = no_acknowledged_write_is_lost()


TestHosts = Hosts.TestCase
