"""Turns a function into the procedure of a machine for etcd."""

from tests.stateful.apps import counterexample, run_test
from wavetank.stateful import EtcdMachine, procedure


def machine_of(body, **options):
    class Program(EtcdMachine):
        start_converged = True
        faults = {}
        built_in_rules = False

        @procedure(**options)
        def run(self):
            self.etcd_client().put("began", "yes")
            return body(self)

    return Program


def search(body, **options):
    """Return the summary of a pass."""
    return run_test(machine_of(body, **options))


def report_of(body, **options):
    """Return the text of a counterexample."""
    trace = counterexample(machine_of(body, **options))
    return "\n".join(line for section in trace.explanation for line in section.lines)


def add_one(machine):
    etcd = machine.etcd_client()
    seen = etcd.get("n").kvs
    etcd.put("n", (seen[0].value if seen else "") + "x")


def assert_two_were_added(machine):
    assert machine.etcd_client().get("n").kvs[0].value == "xx"
