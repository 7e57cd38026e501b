"""A trace that has lost rule calls is damaged, and never passes."""

import json

import pytest
from hypothesis.stateful import invariant, rule

from tests.plugin.functions.projects import run_project
from tests.stateful.apps import counterexample
from tests.stateful.concurrency.machines import Etcd, machine_of
from tests.support.apart import run_pytest_in_fork
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.stateful import procedure

pytestmark = pytest.mark.slow


def saved_fields(machine, **more):
    return json.loads(dump_trace(counterexample(machine, **more)))


def load(fields, *, is_counted=True, **record):
    """Open a trace with changes of ``machine``. Those of earlier releases have no counts."""
    counts = () if is_counted else ("rule_calls", "injections")
    made_by = {key: value for key, value in fields["made_by"].items() if key not in counts}
    machine = {k: v for k, v in (fields["machine"] | record).items() if v is not None}
    return load_trace(json.dumps(fields | {"made_by": made_by, "machine": machine}), "lock.json")


def test_calls_that_take_no_step_are_counted():
    class Counter(Etcd):
        count = 0
        limit = 2

        @rule()
        def add(self):
            self.count += 1

        @invariant()
        def is_small(self):
            assert self.count < self.limit

    fields = saved_fields(Counter, examples=5, stateful_step_count=3)
    for calls in ([], None, fields["machine"]["calls"][:1]):
        with pytest.raises(BadInput, match=r"lock.json: .* damaged: it has \d of its 2 rule calls"):
            load(fields, calls=calls)
    assert Counter.replay_trace(load(fields)).outcome == "same"
    Counter.limit = 3
    assert Counter.replay_trace(load(fields)).outcome == "holds"


def test_a_procedure_keeps_its_call_and_its_injections():
    def go(self):
        self.concurrently(self.increment, self.increment)
        assert self.value("n") == "2"

    machine = machine_of(go)
    fields = saved_fields(machine)
    with pytest.raises(BadInput, match=r"damaged: it has 0 of its \d injections"):
        load(fields, calls=[fields["machine"]["calls"][0] | {"inside": [], "affected": []}])
    with pytest.raises(BadInput, match=r"damaged: machine\.calls lacks the call of go that has"):
        machine.replay_trace(load(fields, is_counted=False, calls=[]))


def test_without_counts_the_listed_calls_show_the_loss_unless_the_constructor_made_them():
    class Writer(Etcd):
        is_written = False
        is_allowed = False

        @procedure
        def write(self):
            self.is_written = bool(self.etcd_client().put("a", "1"))

        @invariant()
        def is_in_order(self):
            assert self.is_allowed or not self.is_written

    class Early(Writer):
        def __init__(self):
            super().__init__()
            self.write()

    with pytest.raises(BadInput, match="damaged: it reports on a rule"):
        Writer.replay_trace(load(saved_fields(Writer), is_counted=False, calls=[]))
    trace = load(saved_fields(Early), is_counted=False)
    Early.is_allowed = True
    assert Early.replay_trace(trace).outcome == "holds"


def test_each_command_rejects_the_damaged_trace_of_a_function(tmp_path, wavetank):
    source = """
        def test_count(tank, hits):
            assert read(tank) == 1
    """
    run_project(tmp_path, source)
    (path,) = tmp_path.glob("traces/*.json")
    fields = json.loads(path.read_text())
    fields["machine"]["calls"] = []
    path.write_text(json.dumps(fields))
    for command in ("replay", "shrink", "show"):
        done = wavetank(command, str(path))
        assert done.returncode == 2 and "the trace is damaged" in done.stderr

    del fields["made_by"]["rule_calls"]
    path.with_name("earlier.json").write_text(json.dumps(fields))
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines_random(["*it has 0 of its 1 rule calls*", "*call of test_count*"])
