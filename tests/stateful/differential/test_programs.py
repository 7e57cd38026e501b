"""Small programs do in a procedure, in a client and in the operator sandbox what they do natively.

To add one, write a function in ``programs/``. ``table.py`` has the rules.
"""

import json
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from tests.stateful.concurrency.machines import Etcd
from tests.stateful.differential import table
from wavetank.programs.processes.isolation import isolation_unavailable_reason
from wavetank.stateful import procedure

pytestmark = pytest.mark.slow

PROGRAMS = table.load_programs()

REFUSED_IN_SANDBOX = {"processes.child_process": "cannot run"}
"""The programs that wavetank refuses, with the name that its error has."""

OPERATOR = f"""
sys.path.insert(0, {str(Path(table.__file__).parent)!r})
import table

def reconcile(site):
    if "status" not in site:
        outcomes = {{name: table.outcome_of(each) for name, each in table.load_programs().items()}}
        time.sleep(1)
        set_status(site, result=json.dumps({{name: repr(each) for name, each in outcomes.items()}}))
"""


class Runner(Etcd):
    @procedure
    def directly(self):
        return table.outcome_of(self.program)

    @procedure
    def as_client(self):
        return self.concurrently(partial(table.outcome_of, self.program))[0]


@pytest.fixture(scope="module")
def native():
    command = [sys.executable, "-I", "-S", table.__file__]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=600, check=True)
    return dict(map(json.loads, done.stdout.splitlines()))


@pytest.fixture(scope="module")
def sandboxed(tmp_path_factory):
    from tests.programs.operators import support  # skips the test without the extra

    with pytest.MonkeyPatch.context() as patch:
        if isolation_unavailable_reason():
            patch.setenv("WAVETANK_ISOLATION", "0")
        hunt = support.hunt_for(tmp_path_factory.mktemp("operator"), OPERATOR)
        outcome = support.run_creation_scenario(hunt)
    (site,) = outcome.cluster.session.plane.objects("Website.example.com")
    assert site.status, support.story_lines(outcome)
    return json.loads(site.status["result"])


def runner_of(name):
    runner = Runner()
    runner.program = PROGRAMS[name]
    return runner


@pytest.mark.costly
def test_each_program_returns_natively(native):
    assert native.keys() == PROGRAMS.keys()
    assert {name: each for name, each in native.items() if each[1:].startswith("raises")} == {}


@pytest.mark.costly
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_procedure_agrees_with_python(name, native):
    assert repr(runner_of(name).directly()) == native[name]


@pytest.mark.costly
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_client_agrees_with_python(name, native):
    assert repr(runner_of(name).as_client()) == native[name]


@pytest.mark.costly
@pytest.mark.parametrize("name", PROGRAMS)
def test_an_operator_agrees_with_python(name, native, sandboxed):
    if name in REFUSED_IN_SANDBOX:
        assert REFUSED_IN_SANDBOX[name] in sandboxed[name]
    else:
        assert sandboxed[name] == native[name]
