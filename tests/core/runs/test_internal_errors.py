"""A bug in wavetank and a lack of memory are no counterexamples, and no handler hides them."""

import socket
import sys
import time
from contextlib import suppress
from datetime import date
from functools import partial
from operator import attrgetter, methodcaller
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Lock
from types import SimpleNamespace
from urllib.parse import urlsplit
from uuid import UUID

import grpc
import pytest
from aetcd import rpc
from hypothesis import strategies
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import run_test
from tests.stateful.concurrency.machines import config_map, machine_of, once
from tests.stateful.libraries.machines import Etcd, Kube
from tests.support.apart import run_pytest_in_fork
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.errors import BadInput, InternalError, WeakPassWarning
from wavetank.core.interception.patches import Patches
from wavetank.core.runs.internal_errors import is_internal_error
from wavetank.core.runs.step_failures import InternalFinding, finding_for_error
from wavetank.model.apiserver import server
from wavetank.model.cluster.clock import PassTime
from wavetank.model.program import ProgramError, start_program
from wavetank.stateful import EtcdMachine
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.clients import etcd_client
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.watchers import Watchers
from wavetank.stateful.explanation import shrinking
from wavetank.stateful.guard.connections import Connections
from wavetank.stateful.libraries import etcd_service, kube_server

pytestmark = pytest.mark.slow


def error_of(machine):
    with pytest.raises(BaseException) as caught:
        run_test(machine)
    return caught.value


def is_counterexample(error):
    return hasattr(error, "wavetank_trace")


def broken(*arguments):
    raise RuntimeError("a bug")


def put_through_grpc(self):
    with grpc.insecure_channel(urlsplit(self.etcd_url).netloc) as channel:
        rpc.KVStub(channel).Put(rpc.PutRequest(key=b"a"))


REQUESTS = {
    "gateway": (Etcd, lambda self: self.put("a", "1"), etcd_service, "encode_reply", broken),
    "gRPC": (Etcd, put_through_grpc, etcd_service, "encode_reply", broken),
    "API server": (Kube, lambda self: self.write("1"), kube_server, "handle_request", broken),
    "client": (Etcd, lambda self: self.value("a"), etcd_client, "is_serializable", None),
}


@pytest.mark.costly
@pytest.mark.parametrize("is_concurrent", [False, True])
@pytest.mark.parametrize("route", REQUESTS)
def test_no_handler_swallows_a_bug_in_a_server_or_a_client(monkeypatch, route, is_concurrent):
    base, send, *patch = REQUESTS[route]
    monkeypatch.setattr(*patch)

    def send_anyway(self):
        with suppress(BaseException):
            send(self)

    def body(self):
        assert self.etcd_url if base is Etcd else self.api_url
        if is_concurrent:
            self.concurrently(partial(send_anyway, self), lambda: None)
        else:
            send_anyway(self)

    error = error_of(machine_of(body, base))
    assert isinstance(error, InternalError)
    assert "this is a bug in wavetank" in str(error)
    assert isinstance(error.__cause__, RuntimeError | TypeError)
    assert not is_counterexample(error)


def read_anyway(self):
    with suppress(Exception):
        self.value("a")


@pytest.mark.parametrize("decorator", [rule(), invariant()])
def test_nor_in_a_rule_or_an_invariant(monkeypatch, decorator):
    class Reads(machine_of(lambda self: self.run_for(1), Etcd)):
        @decorator
        def read(self):
            read_anyway(self)

    monkeypatch.setattr(etcd_client, "is_serializable", None)
    assert isinstance(error_of(Reads), InternalError)


def test_a_failed_assert_in_a_client_is_internal(tank_simulation):
    cluster = tank_simulation(machine=machine_of(read_anyway, Etcd))
    edit = SourceEdit(etcd_client.__name__, "EtcdClient._send", "self._reply_to(request)", "None")
    with apply_edits([edit]), pytest.raises(InternalError, match="AssertionError"):
        read_anyway(cluster)


@pytest.mark.costly
@pytest.mark.parametrize("handler", ["handle_update", "handle_binding"])
def test_a_bug_in_a_program_of_the_model_is_no_counterexample(monkeypatch, handler):
    def body(self):
        with monkeypatch.context() as patch:
            patch.setattr(server, handler, None)
            self.kubectl.set_image("web", f"shop:{handler}")
            self.run_for(5)

    error = error_of(machine_of(body, Kube))
    assert isinstance(error, InternalError)
    assert "raises TypeError" in str(error)
    assert not is_counterexample(error)


def users_reconcile():
    yield {}["replicas"]


def test_an_error_in_a_program_of_the_users_is_theirs():
    with pytest.raises(ProgramError) as caught:
        start_program(users_reconcile)
    error = caught.value.with_traceback(None)  # a step has no frame of the test
    assert not isinstance(finding_for_error(PassTime(1), error), InternalFinding)


def test_a_bug_in_the_installation_of_a_patch_is_internal(monkeypatch):
    monkeypatch.setattr(Patches, "call_before", None)
    with pytest.raises(TypeError) as caught:
        Connections(SimpleNamespace()).patch(Patches())
    assert is_internal_error(caught.value.with_traceback(caught.tb.tb_next))


def test_a_bug_between_the_rules_is_no_counterexample(monkeypatch):
    monkeypatch.setattr(Watchers, "observe", None)

    class Idle(Etcd):
        built_in_rules = True

    error = error_of(Idle)
    assert isinstance(error, TypeError)
    assert not is_counterexample(error)


@pytest.mark.costly
def test_a_bug_that_only_shrinking_meets_does_not_hide_the_failure(monkeypatch):
    def body(self):
        assert not self.etcd_client().put("a", "1")

    def rerun_with_bug(machine, script, session=None):
        if session is not None:
            raise InternalError("a bug")
        return rerun_script(machine, script)

    monkeypatch.setattr(shrinking, "rerun_script", rerun_with_bug)
    assert is_counterexample(error_of(machine_of(body, Etcd)))


def allocate():
    return bytearray(sys.maxsize // 2)


@pytest.mark.costly
@pytest.mark.parametrize(
    "body", [lambda self: allocate(), lambda self: self.concurrently(allocate, self.increment)]
)
def test_a_lack_of_memory_is_no_counterexample(body):
    error = error_of(machine_of(body, Etcd))
    assert isinstance(error.__cause__ or error, MemoryError)
    assert not is_counterexample(error)


def test_nor_is_it_a_finding_about_a_step():
    with pytest.raises(MemoryError):
        finding_for_error(PassTime(1), MemoryError())
    assert is_internal_error(ExceptionGroup("tasks", [KeyError(), MemoryError()]))


def recurse(self):
    assert self.state  # a call would meet the limit of a run first
    recurse(self)


def send_a_number(self):
    with socket.socket() as unconnected:
        self.concurrently(partial(unconnected.send, 1))


MISTAKES = [
    (TypeError, lambda self: self.etcd_client().put("a")),
    (TypeError, lambda self: self.run_for(1, 2, 3)),
    (ZeroDivisionError, lambda self: self.run_until(lambda: 1 / 0, within=1)),
    (ValueError, lambda self: self.concurrently(partial(int, "x"), self.increment)),
    (AttributeError, lambda self: self.run_until(attrgetter("nope"), within=1)),
    (Empty, lambda self: self.concurrently(partial(SimpleQueue().get, False))),
    (RuntimeError, lambda self: self.concurrently(Lock().release)),
    (TypeError, lambda self: self.concurrently(partial(Lock().acquire, True, "1"))),
    (TypeError, lambda self: self.concurrently(partial(time.sleep, "1"))),
    (TypeError, send_a_number),
    (KeyError, lambda self: self.state.clients["nobody"]),
    (RecursionError, recurse),
]


@pytest.mark.costly
@pytest.mark.parametrize(("kind", "mistake"), MISTAKES)
def test_a_mistake_of_the_users_stays_what_it_is(kind, mistake):
    with pytest.raises(kind) as caught:
        once(mistake, Etcd)
    assert is_test_failure(caught.value)


def test_bad_input_stays_bad_input(tank_simulation):
    with pytest.raises(BadInput, match="expected a string"):
        tank_simulation(machine=EtcdMachine).etcd_client().put("a", 1)
    with pytest.raises(BadInput, match="None"):
        tank_simulation().kubectl.scale(None, 1)


@pytest.mark.costly
def test_a_misspelled_condition_gets_a_suggestion():
    def body(self):
        self.kubectl.scale("web", 2)  # a failure without a step has no trace
        self.run_until(methodcaller("ready_pod", "web"), within=1)

    error = error_of(machine_of(body, Kube))
    assert is_counterexample(error)
    assert "did you mean 'ready_pods'" in str(error)


@pytest.mark.parametrize("value", [b"x", date(2024, 1, 1), UUID(int=1), Path("a"), {1}])
def test_a_manifest_that_is_no_json_is_bad_input(tank_simulation, value):
    with pytest.raises(BadInput, match=f"apply: .*{type(value).__name__}"):
        tank_simulation().kubectl.apply(config_map("a", key=value))


LIBRARY_OBJECT = SimpleNamespace(kind=None, metadata=None)

WRONG_TYPES = {
    "set_image: image=None": lambda cluster: cluster.kubectl.set_image("web", None),
    "set_image: image=\\[": lambda cluster: cluster.kubectl.set_image("web", ["shop:v2"]),
    "create: expected YAML": lambda cluster: cluster.kubectl.create(LIBRARY_OBJECT),
    "delete: expected an object": lambda cluster: cluster.kubectl.delete(LIBRARY_OBJECT),
    "object of one workload": lambda cluster: cluster.kubectl.scale(LIBRARY_OBJECT, 1),
    "object of one node": lambda cluster: cluster.kubectl.cordon(LIBRARY_OBJECT),
    "converge: max_rounds='5'": lambda cluster: cluster.converge("5"),
    "take: expected an action": lambda cluster: cluster.take("crash"),
    "run_until: condition": lambda cluster: cluster.run_until(min, within=1),
}


@pytest.mark.parametrize("message", WRONG_TYPES)
def test_an_argument_of_a_wrong_type_is_bad_input(tank_simulation, message):
    with pytest.raises(BadInput, match=message):
        WRONG_TYPES[message](tank_simulation())


class Counter:
    def __init__(self):
        self.count = 0


def test_an_init_without_super_is_bad_input(tank_simulation):
    class Own(machine_of(read_anyway, Etcd)):
        def __init__(self):
            self.count = 0

    class Mixed(Counter, machine_of(read_anyway, Etcd)):
        pass

    for machine in (Own, Mixed):
        error = error_of(machine)
        assert isinstance(error, BadInput)
        assert f"{machine.__name__}: __init__ must call super().__init__()" in str(error)
        with pytest.raises(BadInput, match="must call super"):
            tank_simulation(machine=machine)


@pytest.mark.costly
def test_an_invariant_that_raises_while_a_server_waits_is_a_counterexample():
    class Checked(machine_of(lambda self: self.put("a", "x"), Etcd)):
        @invariant()
        def is_number(self):
            int(self.value("a") or 0)

    error = error_of(Checked)
    assert isinstance(error, ValueError)
    assert error.wavetank_trace.invariant == "is_number"


def test_an_error_of_a_strategy_is_not_internal():
    class Drawing(Etcd):
        @rule(number=strategies.builds(int, strategies.just("x")))
        def use(self, number):
            self.run_for(number)

    error = error_of(Drawing)
    assert isinstance(error, ValueError)
    assert not is_internal_error(error.with_traceback(error.__traceback__.tb_next.tb_next))


def test_a_warning_of_a_pass_is_no_failure_even_as_an_error():
    assert not is_test_failure(WeakPassWarning("a plain test tries only one schedule"))


PROJECT = """
import os
import sys
from contextlib import suppress

import pytest

from wavetank.stateful import EtcdMachine, procedure
from wavetank.stateful.clients import etcd_client


def read(cluster, trouble):
    with pytest.MonkeyPatch.context() as patch:
        if trouble == "memory":
            bytearray(sys.maxsize // 2)
        if trouble == "bug":
            patch.setattr(etcd_client, "is_serializable", None)
        with suppress(Exception):
            cluster.etcd_client().get("a")


class Reader(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False

    @procedure
    def go(self):
        self.etcd_client().put("a", "1")
        read(self, os.environ["TROUBLE"])
        assert os.environ["TROUBLE"]


TestReader = Reader.TestCase


@pytest.mark.parametrize("marked", [False, pytest.param(True, marks=pytest.mark.xfail)])
def test_plain(tank_simulation, marked):
    cluster = tank_simulation(machine=EtcdMachine)
    cluster.etcd_client().put("a", "1")
    read(cluster, os.environ["TROUBLE"])
"""


@pytest.mark.costly
@pytest.mark.parametrize(("trouble", "text"), [("bug", "a bug in"), ("memory", "out of memory")])
def test_pytest_and_replay_report_it_as_internal(tmp_path, monkeypatch, wavetank, trouble, text):
    (tmp_path / "test_reader.py").write_text(PROJECT)
    monkeypatch.setenv("TROUBLE", trouble)
    result = run_pytest_in_fork(tmp_path)
    result.assert_outcomes(failed=3)
    assert result.stdout.str().count("This is no counterexample") == 3
    assert text in result.stdout.str()
    assert not list(tmp_path.glob("traces/*"))

    monkeypatch.setenv("TROUBLE", "")
    run_pytest_in_fork(tmp_path, "-k", "TestReader").assert_outcomes(failed=1)
    (trace,) = tmp_path.glob("traces/*.json")
    monkeypatch.setenv("TROUBLE", trouble)
    done = wavetank("replay", str(trace), "--with", "test_reader.py")
    assert done.returncode == 70
    assert text in done.stderr
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=1)
    assert "This is no counterexample" in result.stdout.str()
