"""Each client is a process, except for what the test gives to all of them."""

import asyncio
import atexit
import importlib
import logging
import os
import platform
import random
import signal
import socket
import sys
import threading
import time
import uuid
from functools import partial
from logging.handlers import BufferingHandler
from signal import raise_signal
from unittest import mock

import pytest

from tests.stateful.apps import run_test
from tests.stateful.processes.machines import add_one, assert_two_were_added, report_of, search
from wavetank.core.errors import BadInput
from wavetank.stateful import EtcdMachine, WeakPassWarning, procedure

GUARDS = {
    "lock": "import threading\nGUARD = threading.Lock()",
    "reentrant lock": "import threading\nGUARD = threading.RLock()",
    "semaphore": "import threading\nGUARD = threading.Semaphore()",
    "condition": "import threading\nGUARD = threading.Condition()",
}


@pytest.mark.costly
@pytest.mark.parametrize("kind", GUARDS)
def test_a_lock_in_a_module_excludes_no_other_client(module, kind):
    program = module(GUARDS[kind])

    def client(machine):
        with program.GUARD:
            add_one(machine)

    def body(machine):
        machine.concurrently(partial(client, machine), partial(client, machine))
        assert_two_were_added(machine)

    assert "is overtaken" in report_of(body)


@pytest.mark.costly
def test_a_singleton_that_the_procedure_has_created_is_separate(module):
    program = module("""
        import functools, threading

        class Store:
            def __init__(self):
                self.lock = threading.Lock()

        get_store = functools.cache(Store)
    """)

    def client(machine):
        with program.get_store().lock:
            add_one(machine)

    def body(machine):
        store = program.get_store()
        machine.concurrently(partial(client, machine), partial(client, machine))
        assert store is program.get_store()
        assert_two_were_added(machine)

    assert "is overtaken" in report_of(body)


@pytest.mark.costly
def test_a_pool_in_a_module_serializes_no_clients(module):
    program = module("import concurrent.futures as f\nPOOL = f.ThreadPoolExecutor(1)")

    def body(machine):
        def client():
            program.POOL.submit(add_one, machine).result()

        machine.concurrently(client, client)
        assert_two_were_added(machine)

    assert "client 2" in report_of(body)


@pytest.mark.costly
def test_a_lock_that_the_test_passes_excludes_them_and_one_in_a_module_their_threads(module):
    program = module(GUARDS["lock"])

    def add(machine, lock):
        with lock:
            add_one(machine)

    def with_passed_lock(machine):
        lock = threading.Lock()
        machine.concurrently(partial(add, machine, lock), partial(add, machine, lock), pause=0)
        assert_two_were_added(machine)

    def with_threads(machine):
        def client():
            threads = [threading.Thread(target=add, args=[machine, program.GUARD]) for _ in "ab"]
            for each in threads:
                each.start()

        machine.concurrently(client, pause=0)
        assert_two_were_added(machine)

    assert "complete" in search(with_passed_lock)
    assert "complete" in search(with_threads)


def test_clients_start_from_the_procedures_modules_and_keep_its_mocks(module, play, monkeypatch):
    program = module("MODE = 'real'\nSINK = None\ndef notify(): ...\ndef log(): ...")
    notify = mock.Mock()
    logged = []
    monkeypatch.setattr(program, "notify", notify)
    monkeypatch.setattr(program, "log", lambda: logged.append(1))

    def client():
        seen = program.MODE
        program.MODE = "client"
        time.sleep(1)
        program.notify()
        program.log()
        program.SINK.append(program.MODE)
        return seen

    def body(machine):
        sink = program.SINK = []
        program.MODE = "test"
        return machine.concurrently(client, client), sink, program.MODE

    assert play(body) == (["test", "test"], ["client", "client"], "test")
    assert notify.call_count == len(logged) == 2


def test_a_condition_sees_its_clients_modules(module, play):
    program = module("NAME = None")

    def client(machine, name):
        program.NAME = name
        return machine.run_until(lambda: name != program.NAME, within=3)

    assert play(lambda m: m.concurrently(partial(client, m, "a"), partial(client, m, "b"))) == [
        False,
        False,
    ]


SEEN = []


def test_an_assertion_about_what_clients_put_into_a_module_is_explained():
    def body(machine):
        machine.concurrently(lambda: SEEN.append(1), lambda: SEEN.append(2))
        assert len(SEEN) <= 1

    class Records(EtcdMachine):
        start_converged = True
        faults = {}
        built_in_rules = False

        @procedure
        def record(self):
            body(self)

    with pytest.warns(WeakPassWarning, match="clients that change SEEN, which an assertion reads"):
        run_test(Records)


@pytest.mark.parametrize(
    ("source", "use"),
    [
        ("SHARED = (n for n in range(9))", lambda program: next(program.SHARED)),
        ("import queue\nSHARED = queue.SimpleQueue()", lambda program: program.SHARED.put(1)),
        (
            "import asyncio\nSHARED = asyncio.new_event_loop()",
            lambda program: program.SHARED.run_until_complete(
                asyncio.wait([program.SHARED.create_future()], timeout=1)
            ),
        ),
    ],
    ids=["generator", "simple queue", "event loop"],
)
@pytest.mark.filterwarnings("ignore::RuntimeWarning", "ignore::ResourceWarning")
def test_what_cannot_be_separated_is_undecided_and_named(module, play, source, use):
    program = module(source)
    with pytest.raises(BadInput, match=rf"undecided: two clients use {program.__name__}\.SHARED"):
        play(lambda machine: machine.concurrently(partial(use, program), partial(use, program)))


def test_a_passed_lock_of_a_module_is_undecided_once_it_excludes_a_client(module, play):
    program = module(GUARDS["lock"])

    def client(lock):
        with lock:
            time.sleep(1)

    with pytest.raises(BadInput, match=r"two clients use program_\d+\.GUARD"):
        play(lambda m: m.concurrently(*[partial(client, program.GUARD)] * 2))


def test_each_client_has_its_own_identity_environment_and_random_values(play, tmp_path):
    def client(name):
        os.environ["POD_NAME"] = name
        (tmp_path / name).mkdir()
        os.chdir(tmp_path / name)
        pid = os.getpid()
        time.sleep(1)
        host = socket.gethostname()
        assert host == platform.node() == os.uname().nodename == os.environ["HOSTNAME"]
        assert (os.environ["POD_NAME"], os.getpid()) == (name, pid)
        assert (tmp_path / name).samefile(".")
        return pid, host, random.random(), uuid.uuid4(), threading.current_thread()

    before = os.getpid(), platform.node()
    first, second = play(lambda m: m.concurrently(partial(client, "a"), partial(client, "b")))
    assert all(mine != yours for mine, yours in zip(first, second, strict=True))
    assert (os.getpid(), platform.node()) == before and "POD_NAME" not in os.environ


def test_a_client_can_join_all_of_its_threads(play):
    def client():
        threading.Thread(target=time.sleep, args=[5]).start()
        assert threading.active_count() == 2
        for each in threading.enumerate():
            if each is not threading.current_thread():
                each.join()
        return threading.active_count()

    assert play(lambda machine: machine.concurrently(client, client)) == [1, 1]


def test_atexit_runs_after_the_threads_of_its_client_and_can_call(play):
    def body(machine):
        etcd = machine.etcd_client()
        order = []

        def client():
            atexit.register(etcd.delete, "began")
            atexit.register(order.append, "exit")
            threading.Timer(5, order.append, ["thread"]).start()

        machine.concurrently(client)
        return order, etcd.get("began").kvs

    assert play(body) == (["thread", "exit"], ())


def test_a_daemon_thread_runs_no_finally_block_when_its_client_ends(play):
    def body(machine):
        def hold():
            try:
                time.sleep(60)
            finally:
                machine.etcd_client().delete("began")

        machine.concurrently(lambda: threading.Thread(target=hold, daemon=True).start())
        return len(machine.etcd_client().get("began").kvs)

    assert play(body) == 1


@pytest.mark.costly
@pytest.mark.parametrize(
    "identity", ["os.getpid()", "uuid.uuid4()", "random.random()", "os.getenv('HOSTNAME')"]
)
def test_each_client_imports_a_module_itself_that_reads_its_identity(
    module, write_module, identity
):
    metrics = module("NAMES = []", "site-packages")
    inner = write_module(f"import os, random, uuid\nIDENTITY = {identity}")
    outer = write_module(f"""
        from {inner} import IDENTITY
        from {metrics.__name__} import NAMES

        assert "requests" not in NAMES
        NAMES.append("requests")
    """)

    def client():
        first = importlib.import_module(outer).IDENTITY
        time.sleep(1)
        assert first == importlib.import_module(outer).IDENTITY
        return first

    def body(machine):
        assert len(set(machine.concurrently(client, client, pause=0))) == 2

    search(body)
    assert outer not in sys.modules and not metrics.NAMES


def test_each_client_configures_its_own_loggers(play, caplog):
    def client():
        logger = logging.getLogger("separate.audit")
        logger.addHandler(handler := BufferingHandler(9))
        logger.setLevel(logging.INFO)
        time.sleep(1)
        logger.info("once")
        return len(handler.buffer)

    assert play(lambda machine: machine.concurrently(client, client)) == [1, 1]
    assert caplog.messages == ["once", "once"] and not logging.getLogger("separate.audit").handlers


@pytest.mark.parametrize("kind", ["dict", "OrderedDict", "set", "deque", "list"])
@pytest.mark.parametrize("size", [3, 200])
def test_a_loop_over_a_modules_collection_goes_on_while_another_client_changes_it(
    module, play, kind, size
):
    program = module(f"from collections import *\nPENDING = {kind}()")

    def client(first):
        pending = program.PENDING
        numbers = range(first, first + 8 * size, 8)
        if kind.lower().endswith("dict"):
            pending.update(dict.fromkeys((-1, *numbers)))
            del pending[-1]
        else:
            (pending.update if kind == "set" else pending.extend)(numbers)
        before = list(pending)
        seen = []
        for each in pending:
            seen.append(each)
            if len(seen) < 3:
                time.sleep(1)
        return seen == before and sorted(seen) == list(numbers)

    assert all(play(lambda m: m.concurrently(partial(client, 7), partial(client, 1000))))


def test_a_fake_in_the_programs_module_is_shared(module, play, monkeypatch):
    class Mailer:
        def __init__(self):
            self.sent = []

    program = module("mailer = None")
    monkeypatch.setattr(program, "mailer", Mailer())

    def client():
        program.mailer.sent.append("mail")

    play(lambda machine: machine.concurrently(client, client))
    assert program.mailer.sent == ["mail", "mail"]


def test_a_singleton_that_passed_objects_refer_to_is_separate(module, play):
    program = module("""
        import functools

        known = functools.cache(set)

        class Worker:
            def __init__(self):
                self.known = known()

            def run(self):
                self.known.add(len(self.known))
                return len(self.known)
    """)
    assert play(lambda m: m.concurrently(program.Worker().run, program.Worker().run)) == [1, 1]


def test_a_library_forgets_what_a_restored_variable_has_registered(module, play):
    library = module(
        """
        REGISTRY = {}

        class Metric:
            def __init__(self, name):
                assert name not in REGISTRY
                REGISTRY[name] = self
        """,
        "site-packages",
    )
    program = module(f"import functools, {library.__name__} as l\nhits = functools.cache(l.Metric)")
    assert all(play(lambda m: m.concurrently(*[partial(program.hits, "hits")] * 2)))


@pytest.mark.parametrize(("seed", "are_equal"), [("", False), ("7", True)])
def test_a_modules_generator_repeats_in_each_client_only_with_a_seed(module, play, seed, are_equal):
    program = module(
        f"import random\nJITTER = random.Random({seed})\ndef draw(): return JITTER.random()"
    )
    first, second = play(lambda machine: machine.concurrently(program.draw, program.draw))
    assert (first == second) == are_equal


def test_unusual_objects_in_a_module_do_no_harm(module, play):
    program = module("""
        import enum, itertools

        class Proxy:
            __dict__ = __class__ = property(lambda self: {}["unbound"])

        class Access(enum.Flag):
            READ = 1
            WRITE = 2

        request = Proxy()
        next_id = itertools.count().__next__
    """)

    def client():
        return program.Access.READ | program.Access.WRITE, program.next_id()

    first, second = play(lambda machine: machine.concurrently(client, client))
    assert first == second


# Signals.


def handler_runs():
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    threading.Timer(2, os.kill, [os.getpid(), signal.SIGTERM]).start()
    return stopping.wait(5)


def alarm_ends_a_sleep():
    def ring(*_):
        raise TimeoutError

    signal.signal(signal.SIGALRM, ring)
    signal.alarm(2)
    began = time.monotonic()
    with pytest.raises(TimeoutError):
        time.sleep(60)
    return round(time.monotonic() - began) == 2


def sleep_goes_on_after_a_handler():
    rings = []
    signal.signal(signal.SIGALRM, lambda *_: rings.append(threading.current_thread()))
    signal.setitimer(signal.ITIMER_REAL, 1, 1)
    time.sleep(3.5)
    return signal.alarm(0) == 1 and rings == [threading.main_thread()] * 3


def loop_gets_its_signal():
    async def main():
        stopping = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
        raise_signal(signal.SIGTERM)
        return await stopping.wait()

    return asyncio.run(main())


def only_the_main_thread_sets_handlers():
    errors = []

    def install():
        with pytest.raises(ValueError, match="main thread") as caught:
            signal.signal(signal.SIGTERM, print)
        errors.append(caught)

    thread = threading.Thread(target=install)
    thread.start()
    thread.join()
    return bool(errors)


@pytest.mark.parametrize("is_client", [True, False])
@pytest.mark.parametrize(
    "program",
    [
        handler_runs,
        alarm_ends_a_sleep,
        sleep_goes_on_after_a_handler,
        loop_gets_its_signal,
        only_the_main_thread_sets_handlers,
    ],
)
def test_signals_behave_as_in_a_process(play, program, is_client):
    assert play(lambda m: m.concurrently(program, program)[1] if is_client else program())


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL, signal.SIGINT, signal.SIGUSR1])
def test_a_signal_without_a_handler_ends_only_its_client(play, number):
    ends = []

    def client():
        try:
            os.kill(os.getpid(), number)
            return "went on"
        finally:
            ends.append("finally")

    def body(machine):
        return machine.concurrently(client, lambda: "other"), list(ends)

    assert play(body) == ([None, "other"], ["finally"] * (number == signal.SIGINT))


def test_a_client_can_probe_and_signal_another(play):
    pids = []

    def sleeper():
        pids.append(os.getpid())
        time.sleep(60)
        return "woke"

    def killer():
        os.kill(pids[0], 0)
        os.kill(pids[0], signal.SIGTERM)
        time.sleep(1)
        with pytest.raises(ProcessLookupError):
            os.kill(pids[0], 0)

    assert play(lambda machine: machine.concurrently(sleeper, killer)) == [None, None]


@pytest.mark.costly
def test_two_threads_that_nest_their_locks_in_opposite_orders_deadlock():
    def body(machine):
        def work(first, second):
            with first, second:
                add_one(machine)

        locks = threading.Lock(), threading.Lock()
        threads = [threading.Thread(target=work, args=each) for each in (locks, locks[::-1])]
        for each in threads:
            each.start()
        for each in threads:
            each.join()

    assert "is overtaken before Lock.acquire" in report_of(body)


@pytest.mark.costly
def test_the_random_values_of_a_client_go_on_after_another_clients_turn(play):
    def draw(seed):
        random.seed(seed)
        values = []
        for _ in range(3):
            values += random.gauss(), random.getrandbits(20_000)
            time.sleep(1)
        return values

    def expected(seed):
        own = random.Random(seed)
        return [each for _ in range(3) for each in (own.gauss(), own.getrandbits(20_000))]

    drawn = play(lambda machine: machine.concurrently(lambda: draw(1), lambda: draw(2)))
    assert list(drawn) == [expected(1), expected(2)]
