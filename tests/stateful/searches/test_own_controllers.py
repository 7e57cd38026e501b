"""A machine searches the user's controllers as a hunt does, within its own options."""

import shlex

import pytest

from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from tests.support.store_controllers import write_project
from wavetank.core.extensions import load_extensions
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.stateful import KubeMachine
from wavetank.stateful.context.machine_test import MachineTest

pytestmark = pytest.mark.slow

TEST = """
import mine
from hypothesis import settings
from hypothesis.stateful import invariant
from wavetank import *
from wavetank.stateful import *


class Stores({base}):
    manifests = "k8s"
    start_converged = True
    fix_seconds = 0
{body}

TestStores = Stores.TestCase
TestStores.settings = settings(max_examples={examples}, stateful_step_count={steps}, deadline=None)
"""

PROFILE = """
from hypothesis import Phase, settings
from hypothesis.database import DirectoryBasedExampleDatabase

database = DirectoryBasedExampleDatabase("examples")
settings.register_profile("stored", database=database, derandomize=False, phases={phases})
settings.load_profile("stored")
"""

ONE_ROOT = """
    @invariant()
    def one_root_each(self):
        owners = [o.uid for e in self.state.objects(ConfigMap) for o in e.metadata.owner_references]
        assert len(owners) == len(set(owners))
"""

WRITES_ONCE = """
@history("kube", start=frozenset(), sees=(ApiEvent,), by=("store-controller",))
def each_object_is_written_once(written, write):
    if write.key in written:
        yield f"{write.key} is written again"
    return written | {write.key}
"""

CLAIMS_ABOUT_WEB = """
    vary = ()
    faults = {"crash_node": 1, "lose_answer": 1}
    user_operations = ["apply"]

    @invariant()
    def web_serves(self):
        assert self.state.serving_pods("web")

    @invariant()
    def a_child_exists(self):
        assert self.state.objects(ConfigMap)

    @invariant()
    def large_stores_have_clients(self):
        if any(each.spec["size"] > 2 for each in self.state.objects(mine.STORE)):
            assert self.state.objects(Pod, labels={"app": "web"})
"""


@pytest.fixture
def run(tmp_path):
    def run(body, base="KubeMachine", examples=1, steps=5, flags=()):
        source = TEST.format(base=base, body=body, examples=examples, steps=steps)
        (tmp_path / "test_stores.py").write_text(source)
        return run_pytest_in_fork(tmp_path, "test_stores.py", "--tank-jobs", "1", *flags)

    return run


def replay_arguments(result):
    (command,) = (each.partition("replay: ")[2] for each in result.outlines if "replay: " in each)
    return shlex.split(command)[1:]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("base", "options"),
    [
        ("KubeMachine", ""),
        ("NetworkMachine", ""),
        ("FullMachine", "    control_plane = ControlPlaneConfig(hosts=3)"),
    ],
)
def test_a_fault_in_the_first_reconcile_is_found_and_replays(
    run, wavetank, tmp_path, base, options
):
    write_project(tmp_path, "creates the second with the first")
    result = run(f'    faults = {{"crash_process": 1}}\n    user_operations = []\n{options}', base)
    result.stdout.fnmatch_lines(["*ConfigMap default/main-b is missing*"])
    assert "still violated" in wavetank(*replay_arguments(result)).stdout


@pytest.mark.costly
@pytest.mark.parametrize(
    ("mistake", "body", "message"),
    [
        (
            "creates the second with the first",
            '    faults = {"crash_process": 1}\n    user_operations = []',
            "*ConfigMap default/main-b is missing*",
        ),
        ("creates two roots", CLAIMS_ABOUT_WEB + ONE_ROOT, "one_root_each is violated*"),
    ],
    ids=["built-in invariant", "claim"],
)
def test_a_failure_returns_from_the_example_database(run, tmp_path, mistake, body, message):
    write_project(tmp_path, mistake, has_web=True)
    conftest = tmp_path / "conftest.py"
    conftest.write_text(PROFILE.format(phases="list(Phase)"))
    run(body).stdout.fnmatch_lines([message])
    assert any(b'["controllers"' in each.read_bytes() for each in tmp_path.glob("examples/*/*"))
    conftest.write_text(PROFILE.format(phases="[Phase.reuse]"))
    run(body).stdout.fnmatch_lines([message])


@pytest.mark.costly
def test_the_search_obeys_the_faults_and_is_named_in_the_summary(run, tmp_path):
    write_project(tmp_path, "gives up after three refusals")
    result = run('    faults = {"refuse_write": 2}\n    user_operations = []')
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["*store-controller in a small cluster (* planned runs*"])
    run('    faults = {"refuse_write": 3}\n    user_operations = []').assert_outcomes(failed=1)


@pytest.mark.costly
@pytest.mark.parametrize("limit", ["user_operations = []", "max_user_operations = 0"])
def test_the_search_obeys_the_limits_on_operations(run, tmp_path, limit):
    write_project(tmp_path, "never updates")
    run(f"    faults = {{}}\n    {limit}").assert_outcomes(passed=1)


@pytest.mark.costly
def test_pairs_are_judged_by_the_controllers_liveness_invariants(run, tmp_path):
    write_project(tmp_path, "updates the second with the first")
    body = '    hunt_steps = 0\n    faults = {"crash_process": 1}\n    user_operations = ["apply"]'
    result = run(body, examples=20, steps=20)
    result.stdout.fnmatch_lines(["*ConfigMap default/main-b is out of date*"])


@pytest.mark.costly
def test_a_method_is_checked_and_its_trace_holds_after_the_fix(run, wavetank, tmp_path):
    write_project(tmp_path, "creates two roots", has_web=True)
    result = run(CLAIMS_ABOUT_WEB + ONE_ROOT)
    result.stdout.fnmatch_lines(["one_root_each is violated*"])
    assert "still violated" in wavetank(*replay_arguments(result)).stdout
    controller = tmp_path / "mine.py"
    controller.write_text(controller.read_text().replace("FIXED = False", "FIXED = True"))
    assert wavetank(*replay_arguments(result)).returncode == 0


@pytest.mark.costly
def test_a_history_that_fails_only_with_the_first_reconcile_is_in_the_summary(run, tmp_path):
    write_project(tmp_path, "never updates", is_fixed=True)
    controller = tmp_path / "mine.py"
    controller.write_text(controller.read_text() + WRITES_ONCE)
    options = '    faults = {}\n    user_operations = ["apply"]\n    max_user_operations = 1'
    result = run(options)
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(
        ["*the first reconcile, which violates each_object_is_written_once*"]
    )
    result = run(f"{options}\n    start_converged = False")
    result.stdout.fnmatch_lines(["*default/main-a is written again*"])


@pytest.mark.costly
@pytest.mark.parametrize("owns", ["", "Deployment"])
def test_a_claim_that_only_the_small_cluster_violates_does_not_fail(run, tmp_path, owns):
    write_project(tmp_path, "creates two roots", is_fixed=True, has_web=True, owns=owns)
    result = run("    hunt_steps = 3000" + CLAIMS_ABOUT_WEB + ONE_ROOT)
    result.assert_outcomes(passed=1)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("style", "has_dismissed_runs"),
    [("relies on a workload", False), ("reads a workload for an edit", True)],
)
def test_a_controller_may_need_what_the_small_cluster_lacks(
    run, tmp_path, style, has_dismissed_runs
):
    write_project(tmp_path, style, has_web=True)
    options = '    vary = ()\n    faults = {}\n    user_operations = ["apply"]\n    hunt_steps = 50'
    result = run(options + ONE_ROOT)
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["*store-controller in the whole cluster*"])
    assert ("failed only for lack of objects" in result.stdout.str()) == has_dismissed_runs


READS_AT_START = """
    vary = ()
    faults = {{}}
    user_operations = []

    def __init__(self):
        super().__init__()
        self.first = self.state.{query}[0]

    @invariant()
    def it_stays(self):
        assert self.state.get(self.first.kind, key_of(self.first))
"""


@pytest.mark.costly
@pytest.mark.parametrize("query", ['pods_of("web")', 'objects(ConfigMap, "default")'])
def test_a_constructor_may_read_what_the_small_cluster_lacks(run, tmp_path, query):
    write_project(tmp_path, "never updates", is_fixed=True, has_web=True)
    run(READS_AT_START.format(query=query)).assert_outcomes(passed=1)


@pytest.mark.costly
def test_the_replay_command_loads_a_controller_in_a_package(run, wavetank, tmp_path):
    write_project(tmp_path, "never updates")
    package = tmp_path / "stores"
    package.mkdir()
    (package / "__init__.py").touch()
    (package / "names.py").touch()
    source = (tmp_path / "mine.py").read_text()
    (package / "reconciler.py").write_text(f"from . import names\n{source}")
    (tmp_path / "mine.py").write_text("import stores.reconciler")
    assert "still violated" in wavetank(*replay_arguments(run(""))).stdout


@pytest.mark.costly
def test_a_controller_may_delete_what_its_abandoned_write_created(tmp_path):
    write_project(tmp_path, "owns by a finalizer")
    (tmp_path / "test_late.py").write_text(LATE_WRITE)
    run_pytest_in_fork(tmp_path, "test_late.py").assert_outcomes(passed=1)


LATE_WRITE = """
import mine
from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine


def test(tank_simulation):
    cluster = tank_simulation("k8s", machine=FullMachine, control_plane=ControlPlaneConfig(hosts=1))
    assert cluster.kubectl.apply(
        "{apiVersion: example.com/v1, kind: Store, metadata: {name: new}, spec: {size: 1}}"
    )
    assert cluster.inject("slow_disk", 1, 2)
    assert cluster.run_until(lambda s: s.get(mine.STORE, "new").metadata.finalizers, within=30)
    cluster.run_for(1)
    assert cluster.state.get("ConfigMap", "new") is None
    assert cluster.inject("crash_process", "store-controller")
    assert cluster.run_until(lambda s: s.get("ConfigMap", "new") is not None, within=30)
    assert cluster.heal()
    assert cluster.kubectl.delete(cluster.state.get(mine.STORE, "new"))
    assert cluster.run_until(lambda s: s.get(mine.STORE, "new") is None, within=90)
"""


@pytest.mark.costly
def test_complete_pairs_without_a_recovery_phase_say_so(tmp_path):
    (tmp_path / "test_plain.py").write_text(WITHOUT_CONTROLLER)
    result = run_pytest_in_fork(tmp_path, "test_plain.py", "--tank-jobs", "1")
    result.stdout.fnmatch_lines(
        ["*12 of 12 pairs", "*not tried: *the built-in liveness invariants*"]
    )


WITHOUT_CONTROLLER = """
from hypothesis import settings
from wavetank.stateful import KubeMachine


class Cordons(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = ["cordon"]


TestCordons = Cordons.TestCase
TestCordons.settings = settings(max_examples=3, stateful_step_count=100, deadline=None)
"""


def test_timelines_under_other_durations_judge_the_controller():
    load_extensions([str(ROOT / "examples" / "own_controller.py")])

    class Websites(KubeMachine):
        manifests = ROOT / "examples" / "operator"

    checked = MachineTest(Websites).setup().under(LUCKIEST).start.checker.invariants
    assert "controller_keeps_children_up_to_date" in {each.name for each in checked}


@pytest.mark.costly
def test_a_controller_counts_as_a_reader_of_the_cluster(run, tmp_path):
    write_project(tmp_path, "never updates")
    result = run('    hunt_steps = 0\n    faults = {"crash_process": 1}\n    user_operations = []')
    result.assert_outcomes(passed=1)
    assert "nothing reads the cluster" not in result.stdout.str()


@pytest.mark.costly
@pytest.mark.parametrize("option", ["", "fair_time = False"])
def test_the_summary_says_that_a_claim_has_made_time_fair(run, tmp_path, option):
    write_project(tmp_path, "never updates", is_fixed=True)
    body = f"    hunt_steps = 0\n    faults = {{}}\n    user_operations = []\n    {option}"
    result = run(body + ONE_ROOT, flags=["-v"])
    result.assert_outcomes(passed=1)
    assert ("no component stalls" in " ".join(result.stdout.str().split())) == (not option)


ORPHANS = """
    faults = {}
    user_operations = []
    hunt_steps = 0
    max_disturbances = 1
    vary = ()

    @procedure
    def delete_only_the_store(self):
        assert self.kubectl.delete(self.state.get(mine.STORE, "main"), cascade="orphan")
        self.run_for(10)
        assert self.state.objects(ConfigMap) and not self.state.objects(mine.STORE)
"""


@pytest.mark.costly
def test_a_child_that_a_user_orphans_has_not_leaked(run, tmp_path):
    write_project(tmp_path, "never updates", is_fixed=True)
    run(ORPHANS).assert_outcomes(passed=1)
