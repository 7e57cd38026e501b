"""Lazy imports, ``frozendict`` and deferred annotations in the user's code."""

import gc
import importlib
import sys
import threading
from collections import Counter
from http.server import HTTPServer
from textwrap import dedent
from types import LazyImportType
from urllib.request import urlopen

import pytest

from tests.stateful.apps import counterexample, run_test
from tests.stateful.processes.machines import search
from wavetank.core.errors import BadInput
from wavetank.core.modules.lazy_imports import imported_value, module_of_lazy
from wavetank.stateful import across_runs
from wavetank.stateful.hypothesis_api.draws import is_constant, plain_copy
from wavetank.stateful.module_state.discovery import Discovery
from wavetank.stateful.traces.machine_inputs import changed_input, inputs_of
from wavetank.stateful.traces.rule_arguments import dump_arguments, load_arguments
from wavetank.stateful.user_code.assertions import has_check
from wavetank.stateful.user_code.side_effects import SharedState

USER_AND_LIBRARY = pytest.mark.parametrize("folder", ["", "site-packages"])

COUNTER = """
    SEEN = []
    NUMBER = 0

    def count(etcd):
        global NUMBER
        etcd.get("key")
        NUMBER += 1
"""


def results_of(use):
    """Count what two clients and then their procedure get from a function, in all runs."""
    found = Counter()

    def note(machine):
        result = use(machine.etcd_client())
        found[result] += 1

    def body(machine):
        machine.concurrently(lambda: note(machine), lambda: note(machine), pause=0)
        note(machine)

    search(body)
    assert found.total() > 9
    return set(found)


@pytest.mark.costly
@USER_AND_LIBRARY
@pytest.mark.parametrize("is_loaded", [False, True])
def test_what_is_imported_lazily_is_fresh_in_each_run_and_client(
    module, write_module, folder, is_loaded
):
    counter = write_module(COUNTER, folder)
    unused = write_module("raise SystemExit('imported')", folder)
    source = f"""
        lazy import {counter} as counter
        lazy import {unused}
        lazy from {counter} import SEEN, count
        lazy from {unused} import something

        def use(etcd):
            count(etcd)
            for _ in range(100):  # the interpreter specializes the reads of these names
                SEEN.append(counter.NUMBER)
            return len(SEEN), counter.NUMBER, SEEN is counter.SEEN
    """
    program = module(source, folder)
    if is_loaded:
        importlib.import_module(counter)
    assert results_of(program.use) == {(100, 1, True)}
    assert type(vars(program)["something"]) is LazyImportType
    assert (program.SEEN, program.counter.NUMBER) == ([], 0)


@pytest.mark.costly
@USER_AND_LIBRARY
@pytest.mark.parametrize(
    "statement", ["lazy from . import part", "lazy import {0}.part", "lazy from .part import count"]
)
def test_a_package_can_import_its_parts_lazily(tmp_path, monkeypatch, folder, statement):
    name = f"lazy_package_{len(folder)}_{len(statement)}"
    package = tmp_path / folder / name
    package.mkdir(parents=True)
    (package / "__init__.py").write_text(statement.format(name))
    (package / "part.py").write_text(dedent(COUNTER))
    monkeypatch.syspath_prepend(package.parent)
    program = importlib.import_module(name)

    def use(etcd):
        (program.count if "count" in statement else program.part.count)(etcd)
        return program.part.NUMBER

    try:
        assert results_of(use) == {1}
    finally:
        del sys.modules[name], sys.modules[f"{name}.part"]


@pytest.mark.costly
def test_a_submodule_that_a_run_imports_first_is_restored(module, tmp_path):
    (tmp_path / "late_package").mkdir()
    (tmp_path / "late_package" / "__init__.py").touch()
    (tmp_path / "late_package" / "part.py").write_text(dedent(COUNTER))
    program = module("""
        import late_package

        def use(etcd):
            from late_package import part

            part.count(etcd)
            return part.NUMBER
    """)
    try:
        assert results_of(program.use) == {1}
    finally:
        del sys.modules["late_package"], sys.modules["late_package.part"]


@pytest.mark.costly
def test_each_client_imports_a_lazy_module_that_reads_its_identity(module, write_module):
    identity = write_module("import socket\nNAME = socket.gethostname()")
    program = module(f"""
        lazy from {identity} import NAME

        def name(etcd):
            first = NAME
            etcd.get("key")
            return first, NAME
    """)

    def body(machine):
        etcd = machine.etcd_client()
        names = machine.concurrently(lambda: program.name(etcd), lambda: program.name(etcd))
        assert list(names) == [("client-1", "client-1"), ("client-2", "client-2")]

    search(body)


@pytest.mark.costly
def test_lazily_imported_parts_of_python_are_simulated(module):
    program = module("""
        lazy import time
        lazy from concurrent.futures import ThreadPoolExecutor
        lazy from time import sleep

        def use(etcd):
            start = time.monotonic()
            with ThreadPoolExecutor() as pool:
                pool.submit(etcd.get, "key").result()
            sleep(20)
            return time.monotonic() - start >= 20
    """)
    assert results_of(program.use) == {True}


@pytest.mark.costly
def test_a_lazily_imported_uvloop_is_simulated_from_the_first_run(module, tmp_path):
    program = module("""
        import asyncio
        lazy import uvloop

        def use(etcd):
            return uvloop.run(asyncio.sleep(1, "simulated"))
    """)
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "uvloop.py").write_text("def run(main): return 'real'")
    module("", "site-packages")  # puts that folder on the path
    try:
        assert results_of(program.use) == {"simulated"}
        assert sys.modules["uvloop"].run(None) == "real"
    finally:
        del sys.modules["uvloop"]


@pytest.mark.costly
def test_the_lazily_imported_records_of_a_real_server_stay(module, write_module):
    name = write_module("PATHS = []")
    program = module(f"""
        from http.server import BaseHTTPRequestHandler
        lazy from {name} import PATHS

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                PATHS.append(self.path)
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_):
                pass
    """)
    records = importlib.import_module(name)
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
    assert len(records.PATHS) == len(runs) > 1


@pytest.mark.parametrize(
    ("statement", "module_name", "expected"),
    [
        ("lazy import collections as name", "collections", sys.modules["collections"]),
        ("lazy import http.server as name", "http", sys.modules["http.server"]),
        ("lazy from absent.part import name", "absent.part", None),
        ("lazy from http import name", "http", None),
    ],
)
def test_a_placeholder_is_read_without_an_import(module, statement, module_name, expected):
    placeholder = vars(module(statement))["name"]
    assert module_of_lazy(placeholder) == module_name
    assert imported_value(placeholder) is (expected or placeholder)


def test_code_behind_a_lazy_import_is_read_if_it_is_loaded_and_else_counts_as_unread(
    module, write_module
):
    helper = write_module("def helper(etcd): etcd.compact()")
    program = module(f"lazy from {helper} import helper\ndef use(etcd): helper(etcd)")
    assert SharedState(object, [program.use]).unread_modules == {helper}
    assert helper not in sys.modules
    importlib.import_module(helper)
    code = SharedState(object, [program.use])
    assert "compact" in code.names and not code.has_unread_code


def test_an_assertion_behind_a_lazy_import_counts(module, write_module):
    helper = write_module("def verify(value): assert value")
    program = module(f"lazy from {helper} import verify\ndef use(): verify(1)")
    importlib.import_module(helper)
    assert has_check(program.use)


def test_a_patch_behind_a_lazy_import_is_a_changed_input(module, monkeypatch):
    settings = module("DELAY = 1")
    program = module(f"""
        lazy import {settings.__name__} as settings

        class Machine:
            def delay(self):
                return settings.DELAY
    """)
    before = inputs_of(program.Machine)
    assert program.Machine().delay() == 1
    assert changed_input(before, inputs_of(program.Machine)) == ""
    monkeypatch.setattr(settings, "DELAY", 2)
    assert changed_input(before, inputs_of(program.Machine)) == f"{settings.__name__}.DELAY"


@pytest.mark.costly
@USER_AND_LIBRARY
def test_the_values_of_a_frozendict_are_fresh_in_each_run_and_client(module, folder):
    source = """
        QUEUES = frozendict(jobs=[])

        def use(etcd):
            QUEUES["jobs"].append(1)
            etcd.get("key")
            return len(QUEUES["jobs"])
    """
    program = module(source, folder)
    assert results_of(program.use) == {1}
    assert program.QUEUES == {"jobs": []}


def test_a_frozendict_is_a_constant_only_if_its_values_are():
    changing = frozendict(jobs=[])
    assert is_constant(frozendict(jobs=(1, 2))) and not is_constant(changing)
    copy = plain_copy(changing)
    changing["jobs"].append(1)
    assert copy == frozendict(jobs=[])


def test_a_frozendict_is_saved_as_an_argument():
    value = load_arguments(dump_arguments({"x": frozendict(jobs=[1])}, ""), "")["x"]
    assert type(value) is frozendict and value == {"jobs": [1]}


def test_across_runs_refuses_a_frozendict():
    with pytest.raises(BadInput, match="a frozendict cannot change"):
        across_runs(frozendict())


ANNOTATED_MACHINE = """
    from typing import TYPE_CHECKING

    from hypothesis import strategies
    from hypothesis.stateful import invariant, precondition, rule

    from wavetank.stateful import EtcdMachine, procedure

    if TYPE_CHECKING:
        from absent import Unknown

    def is_ready(machine: Unknown) -> Unknown:
        return True

    class Machine(EtcdMachine):
        start_converged: Unknown = True
        faults = {{}}
        built_in_rules = False
        last: Unknown

        def __init__(self: Unknown) -> Unknown:
            super().__init__()

        @precondition(is_ready)
        @rule(number=strategies.integers(0, 3))
        def put(self, number: Unknown) -> Unknown:
            self.etcd_client().put("key", str(number))

        @procedure
        def read(self: Machine) -> Unknown:
            assert {check}

        @invariant()
        def holds(self: Machine) -> Unknown:
            assert self.etcd_client
"""


@pytest.mark.costly
def test_a_machine_may_have_annotations_that_only_a_type_checker_resolves(module):
    run_test(module(ANNOTATED_MACHINE.format(check="self.etcd_client().get('key')")).Machine)
    failing = module(ANNOTATED_MACHINE.format(check="self.etcd_client().get('key').kvs"))
    assert counterexample(failing.Machine).explanation


ANNOTATED_CLASS = """
    import functools
    import subprocess

    class Registry:
        count: int = 0
        child: subprocess.Popen

        @classmethod
        @functools.cache
        def cached(cls, number: int) -> int:
            return number

    def use(etcd):
        Registry.count += 1
        Registry.last = []
        etcd.get("key")
        Registry.last.append(Registry.cached(1))
        return Registry.count, len(Registry.last)
"""


@pytest.mark.costly
def test_the_namespace_of_an_annotated_class_is_changed_only_through_the_class(module):
    """The function behind its annotations leads to that ``dict``, which Python's caches mirror."""
    program = module(ANNOTATED_CLASS)
    found = {}
    Discovery(found, (), lambda name: True).search_module(program, "program", is_users=True)
    (namespace,) = gc.get_referents(vars(program.Registry))
    assert not any(each.target is namespace for each in found)
    assert results_of(program.use) == {(1, 1)}


def test_an_annotation_is_no_code_that_a_test_runs(module):
    code = SharedState(object, [module(ANNOTATED_CLASS).use])
    assert "Popen" not in code.names and "subprocess" not in code.obstacle
