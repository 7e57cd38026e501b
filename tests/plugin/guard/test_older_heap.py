"""The finalizers that a frozen heap delays still run under the guard."""

import re

import pytest

from tests.plugin.guard.sources import REFUSED

pytestmark = pytest.mark.slow

OLDER_OBJECTS = """
from wavetank.core import older_heap
from wavetank.stateful import RunbookMachine, across_runs, procedure

gc.disable()
older_heap.MAX_GROWTH = float("inf")
FREED = across_runs([])

class Client:
    def __init__(self, name):
        self.name = name
        self.cycle = self
        weakref.finalize(self, FREED.append, name)

    def __del__(self):
        if self.name == "older":
            shop.quietly("leak")

CLIENTS = [Client("older")]

@pytest.fixture(scope="module")
def ordinary():
    yield
    gc.collect()
    shop.delete("ordinary-teardown")

@pytest.fixture
def own():
    yield [Client("fixture")]
    print("freed under the test's guard:", *sorted(set(FREED)), "and no more")

def test_first(ordinary):
    pass

def test_library(own, tank_simulation):
    class Shop(RunbookMachine):
        @procedure()
        def go(self):
            shop.quietly("api/v1/nodes/absent", self.api_url)

    CLIENTS.clear()
    client = Client("test")
    tank_simulation(machine=Shop).go()
    own.clear()

def test_allowed(tank_simulation):
    with allow_real_cluster():
        gc.collect()

def test_ordinary():
    assert gc.get_freeze_count() == 0
    gc.collect()
    assert "older" in FREED
"""


@pytest.mark.parametrize("other", ["ordinary", "allowed", "first"])
def test_a_test_collects_its_own_garbage_and_older_garbage_is_refused(cluster, session, other):
    """Without a later test, the ordinary fixture's teardown is the first to be unguarded."""
    done = session(OLDER_OBJECTS, "-s", "-k", f"first or library or {other}")
    assert "guard: fixture test and no more" in done.stdout
    assert cluster.requests == ["ordinary-teardown"]
    assert re.search(r"^\d passed, \d deselected in", done.stdout, re.M)
    if other != "allowed":  # there the finalizer finds the simulation as its default cluster
        assert done.returncode == 1 and REFUSED in done.stderr
