"""Each entry that agrees as a plain test also agrees as the procedure of a machine.

The procedure runs once, without a search. The plain test has checked the model's invariants.
"""

import re
from importlib import import_module
from inspect import signature
from pathlib import Path

import pytest

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.conftest import write_cluster
from wavetank.stateful import KubeMachine, procedure
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation

ENTRIES = {
    match[1]: body
    for path in sorted(Path(__file__).parent.glob("test_*.py"))
    if path != Path(__file__)
    for name, body in vars(import_module(f"tests.conformance_list.{path.stem}")).items()
    if (match := re.match(r"test_(\d{3})_", name)) and not hasattr(body, "result")
}

OPTIONS = {"312": {"durations": {"*": {"startup": 0}}}}
"""In a machine, the delays of probes count only if the start-up is declared or varied."""


class Started(Exception):
    """Ends a test where it starts its cluster, with the manifests and the options."""


def call(body, simulate, folder):
    """Call a test with fixtures for which ``simulate`` stands in for ``tank_simulation``."""

    def start(*objects, **options):
        return Cluster(simulate(write_cluster(folder, objects), **options))

    fixtures = {"start": start, "tank_simulation": simulate, "tmp_path": folder}
    body(*(start() if name == "cluster" else fixtures[name] for name in signature(body).parameters))


def stop(manifests, **options):
    raise Started({"manifests": manifests, **options})


@pytest.mark.costly
@pytest.mark.parametrize("entry", sorted(ENTRIES))
def test_an_entry_agrees_as_a_procedure(entry, tmp_path):
    with pytest.raises(Started) as started:
        call(ENTRIES[entry], stop, tmp_path)
    options = started.value.args[0] | OPTIONS.get(entry, {})
    finished = []

    class Base(options.pop("machine", KubeMachine)):
        start_converged = True
        faults = {}
        user_operations = []
        check_model = False

        @procedure
        def play(self):
            call(ENTRIES[entry], lambda *_, **__: self, tmp_path)
            finished.append(entry)

    script = MachineScript((RuleInvocation("play", {}),), fair_time=True)
    failure, _, _ = type("Entry", (Base,), options).replay_script(script)
    if failure is not None:
        raise failure.error
    assert finished
