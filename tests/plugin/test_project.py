"""The search for a trace's code leaves the other tests of the project as they are."""

import shutil

import pytest

from tests.support.apart import run_in_fork, run_pytest_in_fork

pytestmark = pytest.mark.slow

MACHINE = """
from wavetank.stateful import EtcdMachine, procedure

class Store(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False

    @procedure
    def write(self):
        assert not self.etcd_client().put("key", "value")

TestStore = Store.TestCase
"""

CONFTEST = """
import pytest

@pytest.fixture
def {name}():
    return 42

@pytest.fixture(autouse=True)
def mark_{name}(request):
    request.node.user_properties.append(("autouse", "{name}"))
"""

ORDINARY = """
import pytest

SET_UP = []

def setup_function():
    SET_UP.append(True)

@pytest.fixture
def local():
    return 1

def test_fixtures(outer, inner, local, request):
    assert SET_UP == [True]
    assert request.node.user_properties == [("autouse", "outer"), ("autouse", "inner")]

@pytest.mark.parametrize("number", (each for each in range(2)))
def test_generated(number):
    assert number in (0, 1)
"""

PYTEST_OPTIONS = ("-W", "ignore::pytest.PytestDeprecationWarning", "-k", "not TestStore")


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


@pytest.fixture(scope="module")
def failed_project(tmp_path_factory):
    root = tmp_path_factory.mktemp("project")
    write(root, {"pytest.ini": "[pytest]\n", "verify/test_store.py": MACHINE})
    run_pytest_in_fork(root).assert_outcomes(failed=1)
    return root


@pytest.fixture
def project(failed_project, tmp_path):
    """It has a trace that still fails, of a machine in a folder that follows ``traces``."""
    shutil.copytree(failed_project, tmp_path, dirs_exist_ok=True)
    return tmp_path


def add_ordinary_tests(project, folder, is_package=False):
    files = {
        f"{folder}/conftest.py": CONFTEST.format(name="outer"),
        f"{folder}/deep/conftest.py": CONFTEST.format(name="inner"),
        f"{folder}/deep/test_ordinary.py": ORDINARY,
    }
    if is_package:
        files |= {f"{folder}/__init__.py": "", f"{folder}/deep/__init__.py": ""}
    write(project, files)


def assert_trace_is_replayed(result, **others):
    result.assert_outcomes(failed=1, **others)
    result.stdout.fnmatch_lines(["write: still violated"])


@pytest.mark.costly
@pytest.mark.parametrize(
    ("folder", "is_package", "paths"),
    [
        ("unit", False, ()),
        ("unit", True, ()),
        ("api", False, ()),
        ("unit", False, ("traces", "unit")),
        ("unit", True, ("unit", "traces")),
        ("unit", False, ("traces", "unit/deep/test_ordinary.py")),
    ],
)
def test_other_tests_keep_their_fixtures_and_parameters(project, folder, is_package, paths):
    add_ordinary_tests(project, folder, is_package)
    assert_trace_is_replayed(run_pytest_in_fork(project, *PYTEST_OPTIONS, *paths), passed=3)


@pytest.mark.costly
def test_a_module_that_is_not_selected_takes_no_name_of_a_selected_one(project):
    add_ordinary_tests(project, "unit")
    write(project, {"api/test_ordinary.py": ""})
    result = run_pytest_in_fork(project, *PYTEST_OPTIONS, "traces", "unit")
    assert_trace_is_replayed(result, passed=3)


@pytest.mark.costly
def test_other_folders_are_not_loaded_if_the_selected_ones_have_the_code(project):
    hook = "def pytest_collection_modifyitems(items):\n    items.clear()\n"
    write(project, {"api/conftest.py": hook})
    assert_trace_is_replayed(run_pytest_in_fork(project, *PYTEST_OPTIONS, "traces", "verify"))


@pytest.mark.costly
def test_a_selected_machine_of_the_same_name_does_not_stand_in(project):
    repaired = MACHINE.replace("assert not", "assert")
    write(project, {"unit/test_store.py": repaired, "unit/__init__.py": ""})
    assert_trace_is_replayed(run_pytest_in_fork(project, *PYTEST_OPTIONS, "traces", "unit"))


@pytest.mark.costly
def test_last_failed_finds_a_machine_whose_own_test_has_not_failed(project):
    def run(*options):
        return run_in_fork(lambda: pytest.main(list(options)), project).stdout

    assert "write: still violated" in run("traces")
    assert "write: still violated" in run("--last-failed")


@pytest.mark.costly
def test_a_trace_alone_is_expected_to_fail_with_its_test(project):
    marked = f"{MACHINE}\nimport pytest\npytestmark = pytest.mark.xfail\n"
    write(project, {"verify/test_store.py": marked})
    run_pytest_in_fork(project, "traces").assert_outcomes(xfailed=1)


@pytest.mark.costly
def test_the_error_of_a_trace_names_the_modules_that_cannot_be_imported(project):
    skipped = "import pytest\npytest.importorskip('no_such_module')"
    write(project, {"verify/test_store.py": "import no_such_module", "test_skipped.py": skipped})
    result = run_pytest_in_fork(project, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*these tests could not be imported: test_store.py"])
