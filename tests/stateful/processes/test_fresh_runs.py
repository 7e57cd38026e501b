"""Each run finds the modules as the first one did, and the next test inherits nothing."""

import importlib
import os
import threading
from collections import Counter
from http.server import HTTPServer
from unittest import mock
from urllib.request import urlopen

import pytest
from hypothesis.stateful import rule, run_state_machine_as_test

from tests.stateful.apps import run_test
from tests.stateful.processes.machines import machine_of, report_of, search
from wavetank.core.errors import BadInput
from wavetank.stateful import EtcdMachine, across_runs

STATE = """
    import collections, contextvars, dataclasses, functools, itertools, os, queue, random, threading

    NUMBER = 0
    SEEN = set()
    NESTED = {"list": [[]]}
    ORDERED = collections.OrderedDict(a=1, b=2)
    IDS = itertools.count()
    JITTER = random.Random(1)
    JOBS = queue.Queue()
    LOCAL = threading.local()
    STOP = threading.Event()
    TENANT = contextvars.ContextVar("tenant", default=None)


    @dataclasses.dataclass(slots=True)
    class Slotted:
        value: int = 0


    class Registry:
        instance = None
        __private = []

        @classmethod
        @functools.cache
        def cached(cls):
            return []

        @classmethod
        def add(cls):
            cls.__private.append(1)
            return len(cls.__private)


    SLOTTED = Slotted()


    def remember(function):
        calls = []
        return lambda: calls.append(1) or len(calls)


    decorated = remember(None)


    @functools.lru_cache(maxsize=2, typed=True)
    def limited(name, suffix=""):
        return [name + suffix]


    limited("warm", suffix="ed")


    def default(seen=[]):
        seen.append(1)
        return len(seen)


    def use():
        global NUMBER, LATE
        NUMBER += 1
        SEEN.add(len(SEEN))
        NESTED["list"][0].append(1)
        ORDERED.move_to_end(next(iter(ORDERED)))
        JOBS.put(1)
        SLOTTED.value += 1
        Registry.cached().append(1)
        limited("warm", suffix="ed").append(1)
        limited("cold").append(1)
        found = (
            *(NUMBER, len(SEEN), len(NESTED["list"][0]), list(ORDERED), JOBS.qsize(), next(IDS)),
            *(JITTER.random(), SLOTTED.value, len(Registry.cached()), Registry.add(), default()),
            *(len(limited("warm", suffix="ed")), len(limited("cold")), decorated()),
            *(Registry.instance, STOP.is_set(), getattr(LOCAL, "x", 0), TENANT.get()),
            *("LATE" in globals(), os.environ.get("PROGRAM_MODE")),
        )
        Registry.instance = LATE = LOCAL.x = os.environ["PROGRAM_MODE"] = "used"
        TENANT.set("used")
        STOP.set()
        return repr(found)
"""


@pytest.mark.costly
@pytest.mark.parametrize("is_late", [False, True])
def test_each_run_client_and_test_finds_every_kind_of_state_unused(write_module, is_late):
    name = write_module(STATE)
    if not is_late:
        importlib.import_module(name)
    found = Counter()

    def use(machine):
        result = importlib.import_module(name).use()
        machine.etcd_client().get("key")
        found[result] += 1

    def body(machine):
        machine.concurrently(lambda: use(machine), lambda: use(machine), pause=0)
        use(machine)

    search(body)
    assert len(found) == 1 and found.total() > 9
    assert "PROGRAM_MODE" not in os.environ
    assert importlib.import_module(name).NUMBER == 0


@pytest.mark.costly
@pytest.mark.parametrize("has_runner", [True, False])
def test_rules_start_fresh_too(module, has_runner):
    program = module("CALLS = []")

    class Counts(EtcdMachine):
        start_converged = True
        faults = {}
        built_in_rules = False

        def __init__(self):
            super().__init__()
            self.calls = 0

        @rule()
        def call(self):
            program.CALLS.append(1)
            self.calls += 1
            assert len(program.CALLS) == self.calls

    if has_runner:
        run_test(Counts, examples=3)
    else:
        Counts.default_examples = 3
        run_state_machine_as_test(Counts, settings=Counts.TestCase.settings)
    assert not program.CALLS


@pytest.mark.costly
def test_a_library_is_restored_once_it_has_made_a_call(module):
    source = """
        class Spawner:
            known = set()

        def ensure(etcd):
            if "key" not in Spawner.known:
                Spawner.known.add("key")
                etcd.put("key", "1")
    """
    calling = module(source, "site-packages")
    bystander = module("USES = []", "site-packages")

    def body(machine):
        bystander.USES.append(1)
        calling.ensure(machine.etcd_client())
        assert machine.etcd_client().get("key").kvs

    search(body)
    assert not calling.Spawner.known and len(bystander.USES) > 1


@pytest.mark.slow
def test_a_module_that_exports_on_demand_keeps_only_imported_classes(module, write_module):
    models = write_module("class Model: pass")
    package = module(f"""
        def __getattr__(name):
            if name == "Model":
                from {models} import Model as value
            elif name in ("registry", "Local"):
                value = [] if name == "registry" else type(name, (), {{}})
            else:
                raise AttributeError(name)
            globals()[name] = value
            return value
    """)

    def body(machine):
        assert not package.registry and not hasattr(package.Local, "is_used")
        package.registry.append(package.Model)
        package.Local.is_used = True

    search(body)
    assert vars(package).keys() & {"Model", "registry", "Local"} == {"Model"}


@pytest.mark.costly
def test_what_a_late_import_registers_stays(module, write_module):
    registry = module("HANDLERS = {}\nORDER = []")
    plugin = write_module(
        f"import {registry.__name__} as r\nr.HANDLERS['plugin'] = 1\nr.ORDER.append('plugin')"
    )

    def body(machine):
        assert "run" not in registry.HANDLERS
        registry.HANDLERS["run"] = 1
        registry.ORDER.append("run")
        importlib.import_module(plugin)
        assert sorted(registry.HANDLERS) == sorted(registry.ORDER) == ["plugin", "run"]

    search(body)
    assert (registry.HANDLERS, registry.ORDER) == ({"plugin": 1}, ["plugin"])


@pytest.mark.costly
def test_the_records_of_a_real_server_stay(module):
    program = module("""
        from http.server import BaseHTTPRequestHandler

        PATHS = []
        COUNT = 0

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                global COUNT
                COUNT += 1
                PATHS.append(self.path)
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_):
                pass
    """)
    runs = []
    with HTTPServer(("127.0.0.1", 0), program.Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()

        def body(machine):
            machine.allow_connections(server.server_address)
            urlopen(f"http://127.0.0.1:{server.server_port}/hook").close()
            runs.append(1)

        try:
            search(body)
        finally:
            server.shutdown()
    assert len(program.PATHS) == program.COUNT == len(runs) > 1


@pytest.mark.costly
def test_a_set_has_one_order_in_all_runs(module):
    program = module("NAMES = {7, 15}")
    orders = set()

    def body(machine):
        orders.add(tuple(program.NAMES))
        program.NAMES.add(23)

    search(body)
    assert len(orders) == 1


RECORDS = []
COLLECTED = across_runs(Counter())


@pytest.fixture(scope="module")
def records():
    return RECORDS


@pytest.mark.costly
def test_a_wider_fixture_and_across_runs_collect_from_all_runs_and_clients(records):
    def note():
        RECORDS.append(1)
        COLLECTED["clients"] += 1

    runs = []
    search(lambda machine: runs.append(machine.concurrently(note, note)))
    assert len(records) == COLLECTED["clients"] == 2 * len(runs) > 2


def test_across_runs_needs_a_mutable_object():
    with pytest.raises(BadInput, match="int cannot change"):
        across_runs(0)


def test_a_plain_test_sees_its_procedures_changes_until_it_ends(module, request):
    program = module("SEEN = []\nMODE = 'real'")
    tank_simulation = request.getfixturevalue("tank_simulation")

    def body(machine):
        program.SEEN.append(1)
        program.LAST = program.MODE
        program.MODE = "real"

    with mock.patch.object(program, "MODE", "mocked"):
        tank_simulation(machine=machine_of(body)).run()
    program.SEEN.append("the test's")
    assert (program.SEEN[0], program.LAST) == (1, "mocked")
    tank_simulation.close()
    assert (program.SEEN, program.MODE) == (["the test's"], "real") and not hasattr(program, "LAST")


@pytest.mark.costly
@pytest.mark.parametrize("fails_in", ["the first run", "later runs"])
def test_a_failure_that_depends_on_other_runs_is_undecided(tmp_path, fails_in):
    marker = tmp_path / "marker"

    def body(machine):
        is_first = not marker.exists()
        marker.touch()
        assert is_first != (fails_in == "the first run")

    with pytest.raises(BadInput, match=r"is undecided: .*does not repeat itself.*AssertionError"):
        search(body)


@pytest.mark.costly
def test_a_cache_that_cannot_be_restored_makes_a_pass_undecided():
    known = mock.Mock()

    def body(machine):
        if not known.called:
            known()
            machine.etcd_client().put("key", "1")
        machine.etcd_client().get("key")

    with pytest.raises(
        BadInput, match=r"(?s)undecided.*call 2 was etcd.put.*in another run etcd.get"
    ):
        search(body)


@pytest.mark.costly
def test_a_cache_hides_no_race(module):
    program = module("""
        KNOWN = set()

        def ensure(etcd):
            if "key" not in KNOWN:
                if not etcd.get("key").kvs:
                    etcd.put("key", "1")
                KNOWN.add("key")
    """)

    def body(machine):
        etcd = machine.etcd_client()
        machine.concurrently(lambda: program.ensure(etcd), lambda: program.ensure(etcd))
        assert etcd.get("key").kvs[0].version == 1

    assert "is overtaken" in report_of(body)
