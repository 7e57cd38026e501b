"""A failing ``assert`` under a deadline formats little, however large its operands are."""

import pytest
from hypothesis.stateful import invariant

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, KubeMachine, within_seconds

pytestmark = pytest.mark.slow


def test_the_large_state_classes_have_a_short_repr(tank_simulation):
    config = ControlPlaneConfig(hosts=3)
    state = tank_simulation(machine=FullMachine, control_plane=config, check_model=False).state
    group = state.etcd.group
    server = state.plane.servers["api-1"]
    parts = (state.etcd, group, group.members, group.node(1).log, state.etcd.server(1), server)
    assert max(len(repr(each)) for each in parts) < 3000
    assert repr(group.node(1)).startswith("<Node 1: LEADER, term ")


def test_only_the_first_and_the_overdue_failure_are_formatted(tank_simulation):
    formatted = []

    class Reading:
        def __init__(self, clock):
            self.clock = clock

        def __bool__(self):
            return False

        def __repr__(self):
            formatted.append(self.clock)
            return f"<read at {self.clock}>"

    class Late(KubeMachine):
        check_model = False

        @invariant()
        @within_seconds(20)
        def is_done(self):
            reading = Reading(self.state.clock)
            assert reading

    cluster = tank_simulation(machine=Late)
    start = cluster.state.clock
    with pytest.raises(AssertionError, match=f"assert <read at {start + 21}>"):
        for _ in range(30):
            cluster.run_for(1)
    assert set(formatted) == {start, start + 21}
