"""An action, a fault, an option or an invariant that has no effect in its model says why."""

import re

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import deployment
from tests.support.apart import run_pytest_in_fork
from wavetank import FullConfig, Isolate, RaftConfig, TransferLeadership
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.users import Cordon
from wavetank.model.raft.group.crashes import Crash, Restart
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.stateful import EtcdMachine, FullMachine, KubeMachine, RaftMachine
from wavetank.stateful.execution.run_failures import failure_from
from wavetank.stateful.options.setup import load_machine_setup

REFUSED_ACTIONS = [
    (RaftMachine, {}, Restart(2), "member 2 is already running"),
    (RaftMachine, {}, Isolate(9), "no 'cut' faults are left"),
    (RaftMachine, {}, Crash(2), "call inject('crash', 2, 'nothing'), which has no limit"),
    (RaftMachine, {"config": RaftConfig(transfers=0)}, TransferLeadership(1, 2), "in config"),
    (EtcdMachine, {}, TransferLeadership(1, 2), "use a model that has it: raft"),
    pytest.param(
        KubeMachine, {"user_operations": []}, Cordon("n1"), "use kubectl", marks=pytest.mark.slow
    ),
]


@pytest.mark.parametrize(("machine", "options", "action", "reason"), REFUSED_ACTIONS)
def test_take_returns_false_and_keeps_the_reason(tank_simulation, machine, options, action, reason):
    cluster = tank_simulation(machine=machine, **options)
    assert cluster.take(action) is False
    assert reason in failure_from(cluster._wavetank, AssertionError()).refusal


def test_inject_returns_false_and_keeps_the_reason_until_the_next_step(tank_simulation):
    cluster = tank_simulation(machine=RaftMachine)
    assert cluster.inject("crash", 2)
    assert cluster.inject("crash", 2) is False
    assert "member 2 is down" in failure_from(cluster._wavetank, AssertionError()).refusal
    cluster.run_for(1)
    assert not failure_from(cluster._wavetank, AssertionError()).refusal


@pytest.mark.costly
def test_inject_takes_the_action_that_it_names(tank_simulation):
    cluster = tank_simulation(machine=FullMachine)
    assert cluster.inject("raft.isolate", 2)
    assert cluster.current_run.actions[-1] == Isolate(2)


def run_module(folder, source):
    (folder / "test_it.py").write_text(source)
    return run_pytest_in_fork(folder, "-q", "--tank-save=no").stdout.str()


def warnings_in(output):
    return sorted(re.findall(r"WeakPassWarning: (.*)", output))


REFUSALS = """
from hypothesis.stateful import rule
from wavetank import Isolate
from wavetank.stateful import RaftMachine

def test_asserted(tank_simulation):
    assert tank_simulation(machine=RaftMachine).take(Isolate(1))

def test_ignored_and_failed(tank_simulation):
    group = tank_simulation(machine=RaftMachine)
    group.take(Isolate(2))
    group.run_for(2)
    assert group.state.network.cut

def test_ignored_and_passed(tank_simulation):
    tank_simulation(machine=RaftMachine).take(Isolate(3))

def test_expected(tank_simulation):
    assert not tank_simulation(machine=RaftMachine).take(Isolate(3))

class Group(RaftMachine):
    faults = {}
    hunt_steps = 0

    @rule()
    def partition(self):
        assert self.take(Isolate(4))

TestGroup = Group.TestCase
"""


@pytest.mark.costly
@pytest.mark.usefixtures("no_shipped_traces")
def test_a_refusal_is_in_the_report_of_a_failure_or_in_a_warning(tmp_path):
    output = run_module(tmp_path, REFUSALS)
    assert "3 failed, 2 passed" in output
    for member in (1, 2, 4):
        assert (
            f"    take(Isolate(member={member})) had no effect: no 'cut' faults are left in this "
            f"run; call inject('isolate', {member}), which has no limit\n"
        ) in output
    (warning,) = warnings_in(output)
    assert warning.startswith("test_ignored_and_passed: take(Isolate(member=3)) had no effect")


CONFIGS = """
from wavetank import EtcdConfig, FullConfig, KubeConfig, RaftConfig
from wavetank.model.etcd.config import OperatorConfig
from wavetank.stateful import EtcdMachine, FullMachine
from wavetank.stateful.searches import random_runs as hypothesis_runs

hypothesis_runs.SHORT_BATCHES = hypothesis_runs.LONG_BATCHES = (1,)  # these tests need no more

class Base(EtcdMachine):
    default_examples = default_rules = 1

class Limits(Base):
    config = EtcdConfig(raft=RaftConfig(reads=2, forgets=1, snapshots=3))

class Defaults(Base):
    config = EtcdConfig(raft=RaftConfig(members=5, pre_vote=True))

class Operated(Base):
    config = EtcdConfig(raft=RaftConfig(changes=4), operator=OperatorConfig(("members",)))

class Foreign(Base):
    config = EtcdConfig(raft=RaftConfig(faults={"crash_node": 1, "tear": 1}))

class Full(FullMachine):
    default_examples = default_rules = 1
    max_disturbances = 0
    config = FullConfig(KubeConfig(faults={"flip_bit": 1}), RaftConfig(reads=3))

TestLimits, TestDefaults, TestOperated = Limits.TestCase, Defaults.TestCase, Operated.TestCase
TestForeign, TestFull = Foreign.TestCase, Full.TestCase
"""


@pytest.mark.costly
@pytest.mark.usefixtures("no_shipped_traces")
def test_a_limit_or_fault_of_a_configuration_that_allows_nothing_is_undecided(tmp_path):
    output = run_module(tmp_path, CONFIGS)
    unused = "has no effect, because the {} model has no action that it allows"
    assert "3 failed, 2 passed" in output
    reports, _, _ = output.partition("short test summary")  # in CI, that repeats them
    assert sorted(re.findall(r"(?m)^  config: (.*?)(?:; remove it)?$", reports)) == [
        "crash_node could never happen; the etcd model has no such action",
        "flip_bit could never happen; bit flips are not modelled in a replicated etcd",
        f"raft.forgets=1 {unused.format('etcd')} (forget_leader)",
        f"raft.reads=2 {unused.format('etcd')} (read_index, retry_read)",
        f"raft.reads=3 {unused.format('full')} (read_index, retry_read)",
    ]


INVARIANTS = """
from helpers import imported
from wavetank import always
from wavetank.stateful import EtcdMachine, KubeMachine, RaftMachine

@always("raft")
def of_raft(group):
    yield from ()

@always("kube")
def of_kube(cluster):
    yield from ()

class Mine(MACHINE):
    default_examples = default_rules = 1
    max_disturbances = 0
    start_converged = True

TestMine = Mine.TestCase
"""
HELPERS = """
from wavetank import always

@always("network")
def imported(cluster):
    yield "never true"
"""
OTHER_TEST = """
def test_plain(tank_simulation):
    tank_simulation(machine=RaftMachine)
"""


@pytest.mark.costly
@pytest.mark.parametrize(
    ("machine", "more", "unchecked"),
    [
        ("KubeMachine", "", {"imported", "of_raft"}),
        ("KubeMachine", OTHER_TEST, {"imported"}),
        ("RaftMachine", "", {"imported", "of_kube"}),
    ],
    ids=["kube", "both", "raft"],
)
def test_an_invariant_that_no_model_of_its_module_has_is_undecided(
    tmp_path, machine, more, unchecked
):
    (tmp_path / "helpers.py").write_text(HELPERS)
    source = INVARIANTS.replace("MACHINE", machine)
    if machine == "RaftMachine":
        source = source.replace("    max_disturbances = 0\n    start_converged = True\n", "")
    output = run_module(tmp_path, source + more)
    assert "Mine is undecided" in output
    assert set(re.findall(r"(\w+) is never checked: this model has no", output)) == unchecked


@pytest.mark.costly
def test_a_relist_at_the_same_revision_is_no_false_alarm(tank_simulation):
    """The runs with a fixed seed reach this: the first election comes after a minute."""
    cluster = tank_simulation(
        machine=FullMachine, config=FullConfig(), start_converged=False, check_model=True
    )
    assert cluster.take(PassTime(60))
    assert any(each.is_initializing for each in cluster.state.plane.servers.values())
    cluster.run_for(5)
    assert not any(each.is_initializing for each in cluster.state.plane.servers.values())


class WholeStack(FullMachine):
    __test__ = False
    config = FullConfig()

    @invariant()
    def has_nodes(self):
        assert self.state.objects("Node")


@pytest.mark.slow
def test_an_own_invariant_switches_nothing_off_in_the_whole_stack():
    class Bare(FullMachine):
        config = FullConfig()

    built_in = load_machine_setup(Bare).start.checker.invariants
    setup = load_machine_setup(WholeStack)
    slow = setup.under(Assumptions(longest=("startup",)))
    for checker in (setup.start.checker, setup.claims, slow.start.checker, slow.claims):
        assert checker.invariants == built_in


@pytest.mark.slow
def test_the_whole_stack_defers_them_with_manifests_or_on_request(tmp_path):
    (tmp_path / "web.yaml").write_text(deployment())

    class Application(WholeStack):
        manifests = tmp_path / "web.yaml"

    class Fast(WholeStack):
        check_model = False

    assert load_machine_setup(Application).defers_built_ins
    assert load_machine_setup(Fast).defers_built_ins
