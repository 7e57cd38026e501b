"""The code around a wavetank test reaches no cluster of the user's, until the process exits.

Each session is a new process, since its exit is a part of the subject.
"""

import os

import pytest

from tests.plugin.guard.sources import REFUSED, START
from tests.support.real_programs import require_program
from tests.support.stand_ins import stand_in, write_users_kubeconfig

pytestmark = pytest.mark.slow


@pytest.fixture
def project_cluster(tmp_path):
    with stand_in() as server:
        write_users_kubeconfig(tmp_path / "deploy/kubeconfig", server.url)
        yield server


FIXTURES = """
@pytest.fixture(scope="session")
def ordinary():
    shop.delete("ordinary-setup")
    yield
    shop.delete("ordinary-teardown")

@pytest.fixture(scope="module")
def shared():
    shop.quietly("leak")
    yield
    shop.quietly("leak")
    shop.quietly("leak")

@pytest.fixture(scope="module")
def factory(request):
    return lambda: request.addfinalizer(lambda: shop.quietly("leak"))

@pytest.fixture(scope="module")
def by_name():
    yield
    shop.quietly("leak")

@pytest.fixture(scope="class")
def per_class(request):
    yield
    shop.quietly(request.node.name)

def test_first(shared, ordinary, by_name):
    shop.delete("first")

@pytest.mark.usefixtures("per_class")
class TestOrdinary:
    @classmethod
    def teardown_class(cls):
        shop.delete("class")

    def test_it(self):
        pass

@pytest.mark.usefixtures("per_class")
class TestMixed:
    @classmethod
    def setup_class(cls):
        shop.quietly("leak")

    @classmethod
    def teardown_class(cls):
        shop.quietly("leak")

    @pytest.fixture
    def ordinary(self):
        pass

    def test_ordinary(self):
        shop.delete("mixed")

    def test_simulated(self, tank_simulation, shared, factory, ordinary, request):
        factory()
        request.getfixturevalue("by_name")
        request.session.addfinalizer(lambda: shop.quietly("leak"))

def test_last():
    shop.delete("last")
"""


def test_only_ordinary_tests_and_their_own_fixtures_reach_the_cluster(cluster, session):
    done = session(FIXTURES)
    assert cluster.requests == [
        *("ordinary-setup", "first", "TestOrdinary", "class"),
        *("mixed", "last", "ordinary-teardown"),
    ]
    assert done.returncode == 1 and "5 passed" in done.stdout
    assert "a fixture of test_it.py::TestMixed::test_simulated connects to" in done.stderr
    assert "wavetank.allow_real_cluster()" in done.stderr


def test_a_session_without_a_wavetank_test_is_untouched(cluster, session):
    source = """
import socket
atexit.register(shop.delete, "exit")

def test_simulated(tank_simulation):
    pass

def test_ordinary():
    assert "connect" not in vars(socket.socket) and open.__self__ is sys.modules["_io"]
"""
    assert session(source, "-k", "ordinary").returncode == 0
    assert cluster.requests == ["exit"]


SURVIVORS = """
POOL = ThreadPoolExecutor(1)
LOOP = asyncio.new_event_loop()
IS_LATER = threading.Event()
WORK = []

def later():
    IS_LATER.wait()
    shop.quietly("leak")

async def task():
    shop.quietly("leak")

class Lock:
    def __del__(self):
        shop.quietly("leak")

@pytest.mark.xfail(raises=KeyError)
def test_served(tank_cluster):
    gc.disable()
    thread = threading.Thread(target=later)
    thread.start()
    WORK.extend((thread.join, POOL.submit(later).result))
    waiting = LOOP.create_task(task())
    WORK.append(lambda: LOOP.run_until_complete(waiting))
    lock = Lock()
    lock.cycle = lock
    child = [sys.executable, "-c", "import shop; shop.delete('leak')"]
    weakref.finalize(lock, subprocess.run, child)
    raise KeyError

def test_ordinary():
    IS_LATER.set()
    for finish in WORK:
        finish()
    gc.collect()
    POOL.submit(shop.delete, "job").result()
    thread = threading.Thread(target=shop.delete, args=("thread",))
    thread.start()
    thread.join()
"""


def test_what_outlives_a_test_stays_refused_during_an_ordinary_one(cluster, session):
    done = session(SURVIVORS)
    assert cluster.requests == ["job", "thread"]
    assert done.returncode == 1 and "1 passed, 1 xfailed" in done.stdout
    assert "a thread of test_it.py::test_served connects to" in done.stderr


SIMULATED = """
def test_simulated(tank_simulation):
    pass

def test_ordinary():
    pass
"""

ENDINGS = {
    "exit handler": "atexit.register(shop.delete, 'leak')",
    "hook": "def pytest_sessionfinish(): shop.quietly('leak')",
}


@pytest.mark.parametrize(
    ("ending", "options"),
    [*((each, ()) for each in ENDINGS), ("exit handler", ("-n", "1"))],
    ids=[*ENDINGS, "controller"],
)
def test_a_refusal_after_the_last_test_fails_the_run(cluster, session, tmp_path, ending, options):
    (tmp_path / "conftest.py").write_text(START + ENDINGS[ending])
    done = session(SIMULATED, *options)
    assert not cluster.requests
    assert done.returncode == 1 and "2 passed" in done.stdout and REFUSED in done.stderr


def test_a_refusal_at_the_exit_of_a_worker_fails_the_run(cluster, session):
    done = session(f"atexit.register(shop.quietly, 'leak')\n{SIMULATED}", "-n", "1")
    assert not cluster.requests
    assert done.returncode == 1 and "code outside the tests connects to" in done.stderr


def test_an_expected_failure_hides_no_refusal_and_a_retry_ends(cluster, session):
    source = """
@pytest.fixture(scope="module")
def retries():
    while True:
        shop.quietly("leak")

@pytest.mark.xfail
def test_simulated(tank_simulation, retries):
    pass
"""
    done = session(source)
    assert done.returncode == 1 and REFUSED in done.stderr and not cluster.requests


def test_a_later_session_of_the_process_has_the_cluster_only_while_it_runs(
    cluster, python, tmp_path
):
    (tmp_path / "test_it.py").write_text(SIMULATED)
    (tmp_path / "test_real.py").write_text(
        "import shop\nshop.delete('import')\ndef test_real(): shop.delete('real')"
    )
    script = """
import pytest, shop
print("codes", int(pytest.main(["test_it.py"])), int(pytest.main(["test_real.py"])))
shop.quietly("leak")
"""
    done = python("-c", script)
    assert cluster.requests == ["import", "real"]
    assert "codes 0 0" in done.stdout and done.returncode == 1


def test_a_packages_own_set_up_and_teardown_are_refused(cluster, python, tmp_path):
    (tmp_path / "suite").mkdir()
    (tmp_path / "suite/__init__.py").write_text(
        "import shop\ndef setup_module(): shop.quietly('leak')\nteardown_module = setup_module"
    )
    (tmp_path / "suite/test_it.py").write_text(f"def test_first(): pass\n{SIMULATED}")
    done = python("-m", "pytest", "-q")
    assert done.returncode == 1 and "3 passed" in done.stdout and not cluster.requests


OTHER_TESTS = """
@pytest.fixture(scope="module")
def anyio_backend():
    return "asyncio"

@pytest.fixture(scope="module")
async def shared():
    subprocess.run(["sh", "-c", 'echo "rewritten" > "$KUBECONFIG"'], check=True)
    yield

@pytest.mark.anyio
async def test_simulated(tank_simulation, shared):
    assert shop.server()

@pytest.mark.anyio
async def test_in_the_same_task(shared):
    shop.delete("task")

@pytest.fixture
def live():
    yield
    shop.delete("teardown")

def test_interrupted(live):
    raise KeyboardInterrupt
"""


def test_ordinary_tests_keep_the_cluster_in_a_shared_task_and_after_an_interrupt(cluster, session):
    done = session(OTHER_TESTS)
    assert cluster.requests == ["task", "teardown"]
    assert "2 passed" in done.stdout and REFUSED not in done.stderr


def test_an_inner_session_leaves_the_outer_ones_tests_their_cluster(cluster, session):
    source = f"""
def test_inner(pytester):
    pytester.makepyfile({SIMULATED!r})
    pytester.runpytest_inprocess().assert_outcomes(passed=2)

def test_later():
    shop.delete("later")
"""
    assert session(source, "-p", "pytester").returncode == 0
    assert cluster.requests == ["later"]


DELIBERATE = """
POOL = ThreadPoolExecutor(1)
CHILD = [sys.executable, "-c", "import shop; shop.delete('child')"]

@pytest.fixture(scope="module")
def dump():
    with allow_real_cluster():
        POOL.submit(shop.delete, "job").result()
        subprocess.run(CHILD, check=True)
        yield shop.server()
        shop.delete("teardown")

@pytest.fixture
def own():
    with allow_real_cluster():
        yield
        shop.delete("own")

def test_block(tank_cluster, dump, own):
    with allow_real_cluster():
        shop.delete("test")
    assert shop.server() == tank_cluster.url

def test_after_the_yield(tank_simulation, dump):
    POOL.submit(shop.quietly, "leak", dump).result()

def test_search(tank):
    with allow_real_cluster():
        shop.delete("leak")

atexit.register(allow_real_cluster()(shop.delete), "exit")
"""


def test_a_block_uses_the_cluster_on_purpose_but_no_test_inherits_that(cluster, session):
    done = session(DELIBERATE)
    assert cluster.requests == ["job", "child", "test", "own", "teardown", "exit"]
    assert "2 failed, 1 passed" in done.stdout and REFUSED not in done.stderr
    assert "a search would repeat the requests of allow_real_cluster" in done.stdout
    assert "FAILED test_it.py::test_after_the_yield" in done.stdout


CHILDREN = """
from functools import partial
from os import system

DELETE = [os.environ["PROGRAM"], "delete", "--raw", "/leak"]
SCRIPT = 'cat ~/.gitconfig && test ! -e ~/.kube/config && KUBECONFIG="$HOME/.kube/""config" "$@"'
atexit.register(subprocess.run, DELETE)
atexit.register(system, " ".join(DELETE))

@pytest.fixture(scope="module")
def cleans_up(request):
    request.addfinalizer(partial(subprocess.run, DELETE))
    yield
    system(" ".join(DELETE))
    with open("script.sh", "w") as script:
        script.write(SCRIPT)
    subprocess.run(["sh", "script.sh", *DELETE])

def test_simulated(tank_simulation, cleans_up):
    pass

def test_ordinary():
    subprocess.run([*DELETE[:-1], "/ordinary"], check=True)
"""


def test_no_child_of_clean_up_code_reaches_the_cluster(cluster, session, tmp_path, monkeypatch):
    monkeypatch.setenv("PROGRAM", require_program("kubectl"))
    (tmp_path / "home/.gitconfig").write_text("the user's settings")
    done = session(CHILDREN, "-s")
    assert set(cluster.requests) - {"version"} == {"ordinary"}  # a wrapper of kubectl asks for that
    assert done.returncode == 1 and "the user's settings" in done.stdout
    assert done.stderr.count("Error from server (Forbidden): wavetank:") == 5
    assert (tmp_path / "home/.gitconfig").read_text() == "the user's settings"


OTHER_PATHS = """
from conftest import API

AT_IMPORT = shop.server("other/kubeconfig")

class TestShop:
    @classmethod
    def teardown_class(cls):
        shop.quietly("leak", shop.server("deploy/kubeconfig"))

    def test_of_the_import(self, tank_cluster):
        shop.delete("leak", AT_IMPORT)

    def test_of_conftest(self, tank_cluster):
        API.delete_namespaced_config_map("leak", "default")

    def test_served(self, tank_cluster):
        shop.quietly("api/v1/nodes/absent", shop.server(tank_cluster.kubeconfig))
        assert tank_cluster.requests
"""


def test_a_kubeconfig_of_any_path_is_the_users(project_cluster, session, tmp_path):
    (tmp_path / "conftest.py").write_text(
        "from kubernetes import client, config\n"
        "API = client.CoreV1Api(config.new_client_from_config('third/kubeconfig'))"
    )
    with stand_in() as other, stand_in() as third:
        write_users_kubeconfig(tmp_path / "other/kubeconfig", other.url)
        write_users_kubeconfig(tmp_path / "third/kubeconfig", third.url)
        done = session(OTHER_PATHS)
    assert not (project_cluster.requests or other.requests or third.requests)
    assert "2 failed, 1 passed" in done.stdout
    assert "your real cluster from deploy/kubeconfig" in done.stderr


def test_a_replay_refuses_the_clean_up_too(cluster, session, python, tmp_path):
    source = """
from wavetank.stateful import RunbookMachine, procedure

@pytest.fixture(scope="module")
def wide():
    yield
    shop.quietly("leak")

def test_function(tank, wide):
    assert os.environ.get("IS_REPAIRED")

class Machine(RunbookMachine):
    built_in_rules = False

    @procedure
    def go(self):
        assert os.environ.get("IS_REPAIRED")

TestMachine = Machine.TestCase
atexit.register(shop.quietly, "leak")
"""
    session(source)
    traces = list(tmp_path.glob("traces/*.json"))
    assert len(traces) == 2
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(os.environ, "IS_REPAIRED", "1")
        for trace in traces:
            done = python("-m", "wavetank", "replay", trace, "--with", "test_it.py")
            assert done.returncode and REFUSED in done.stderr
    assert not cluster.requests
