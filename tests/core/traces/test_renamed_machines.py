"""A trace whose test is gone replays only on a machine that has its check."""

from wavetank.core.traces import machines
from wavetank.core.traces.trace import MachineRecord
from wavetank.stateful import RaftMachine


class Unrelated(RaftMachine):
    pass


class Renamed(RaftMachine):
    def teardown(self):
        assert self.state.leaders()


def test_a_failure_of_teardown_fits_no_machine_without_one(monkeypatch):
    monkeypatch.setattr(machines, "loaded_machines", lambda: [Unrelated, Renamed])
    record = MachineRecord(name="Gone", file="test_gone.py", start=0, stop=0, is_own_check=True)
    assert machines.renamed_machines(record, "raft", "teardown") == [Renamed]
