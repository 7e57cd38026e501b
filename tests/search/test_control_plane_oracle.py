"""The search of a default ``FullMachine`` test against the brute force of ``benchmarks/oracle``."""

from dataclasses import replace

import pytest

from benchmarks.oracle.brute_force import Player, placements, usual_script
from benchmarks.oracle.control_plane_claims import explain_miss, find_claims, replay
from benchmarks.oracle.control_planes import generate
from benchmarks.oracle.scripts import Event
from benchmarks.oracle.verdicts import REFUTED, default_verdict

ONE_HOST = replace(
    generate(1),
    topology={"hosts": 1},
    options={"faults": {"crash": 1}, "fault_seconds": {"crash": 5}, "user_operations": []},
    runbook=(),
)


@pytest.mark.costly
def test_the_default_test_refutes_what_the_brute_force_refutes():
    writes, controllers = find_claims(ONE_HOST)
    assert writes.measure == "writes"
    assert writes.worst in ("false for 6 s", "false for 7 s")  # the fault, and an election
    assert default_verdict(ONE_HOST, writes) == (REFUTED, "")
    assert explain_miss(ONE_HOST, controllers)[0][0] == "one disturbance"


@pytest.mark.costly
def test_a_script_injects_a_fault_in_a_wait_of_the_procedure():
    runbook = ("if self.etcdctl.member_remove(3):", "    self.run_for(20)")
    plane = replace(ONE_HOST, topology={"hosts": 3}, runbook=runbook)
    player = Player(plane, "    claim = writes_succeed(within=3)")
    usual = usual_script(plane)
    assert replay(player, usual) is None
    run = replay(player, replace(usual, events=(Event("crash", 1, call=2, seconds=7),)))
    assert run.log[2].startswith("at 7 s, during call 2, run_for(20): member 1 crashes")


def test_each_host_begins_in_each_role():
    for plane in map(generate, range(40)):
        leaders, holders = zip(*placements(plane), strict=True)
        assert set(leaders) == {each.name for each in plane.config.member_hosts}
        assert set(holders) == {each.name for each in plane.config.hosts}
