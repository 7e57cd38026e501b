# test_election.py
from wavetank.stateful import RaftMachine


def test_the_others_elect_a_leader(tank_simulation):
    group = tank_simulation(machine=RaftMachine)
    old = group.state.leader()
    assert group.inject("isolate", old)
    assert group.run_until(lambda state: state.leader() != old, within=2)

    assert group.heal("isolate", old)
    group.run_for(1)
    assert old not in group.state.leaders()
