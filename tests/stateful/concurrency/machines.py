"""Machines whose one procedure is a function of the test."""

from concurrent.futures import ThreadPoolExecutor

from tests.stateful.apps import counterexample, run_test
from wavetank.core.output.brief import briefly
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.stateful import EtcdMachine, RunbookMachine, procedure


class Etcd(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False

    def value(self, key):
        return "".join(each.value for each in self.etcd_client().get(key).kvs)

    def increment(self):
        self.etcd_client().put("n", str(int(self.value("n") or 0) + 1))


class Kube(RunbookMachine):
    built_in_rules = False


class OlderThread(ThreadPoolExecutor):
    """A real thread, which takes the jobs of a procedure although a pool would not give it any."""

    submit = ThreadPoolExecutor.submit

    def __init__(self):
        super().__init__(1)
        self.submit(int).result()


def machine_of(body, base=Etcd, **options):
    class Clients(base):
        go = procedure(**options)(body)

    return Clients


def once(body, base=Etcd, **options):
    """Return the result of a procedure in its first schedule."""
    return machine_of(body, base, **options)().go()


def failure_of(body, base=Etcd, **options):
    return counterexample(machine_of(body, base, **options))


def summary_of(body, base=Etcd, **options):
    return run_test(machine_of(body, base, **options), is_brief=True, is_verbose=False)


def replays(trace, body, base=Etcd, **options):
    """Return whether a trace fails in the same way after it was saved."""
    saved = load_trace(dump_trace(trace), "trace.json")
    return machine_of(body, base, **options).replay_trace(saved).outcome == "same"


def brief(trace, title):
    sections = (each for each in trace.explanation if each.title == title)
    return "\n".join(line for each in sections for line in briefly(each.lines))


def interruptions(trace):
    return [each.interruption.value for each in trace.machine.calls[-1].inside]


def config_map(name, **data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}
