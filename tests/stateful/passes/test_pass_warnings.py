"""A test with a part that had no effect fails, or passes with a warning that names the cause."""

import re
from contextlib import nullcontext
from textwrap import indent

import pytest
from hypothesis import settings
from hypothesis.stateful import initialize, rule

from tests.stateful.apps import BUDGET, deployment, run_test
from tests.support.apart import run_pytest_in_fork
from wavetank.model.cluster.users import Cordon
from wavetank.stateful import KubeMachine, RaftMachine, WeakPassWarning, requests_succeed
from wavetank.stateful.pass_warnings import NothingTested, leave_undecided, warn_if_test_passes


@pytest.mark.costly
@pytest.mark.usefixtures("no_shipped_traces")
def test_a_machine_warns_once_for_each_cause_at_its_class():
    class Group(RaftMachine):
        @rule()
        def remark(self):
            warn_if_test_passes(self, "a cause")

    case = Group.TestCase()
    case.settings = settings(case.settings, max_examples=3, stateful_step_count=10)
    with pytest.warns(WeakPassWarning) as caught:
        case.runTest()
    assert [(str(each.message), each.filename) for each in caught] == [("Group: a cause", __file__)]


@pytest.mark.slow
@pytest.mark.usefixtures("no_shipped_traces")
def test_an_undecided_cause_fails_a_machine_at_its_class():
    class Group(RaftMachine):
        @rule()
        def remark(self):
            leave_undecided(self, "a cause")

    case = Group.TestCase()
    case.settings = settings(case.settings, max_examples=3, stateful_step_count=10)
    with pytest.raises(NothingTested, match=r"Group is undecided \(test_pass_w.*\):\n  a cause"):
        case.runTest()


SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: NAME}
spec: {selector: {app: NAME}, ports: [{port: 80}]}
"""

HEADER = """
from types import SimpleNamespace

import pytest
from hypothesis.stateful import initialize, invariant, precondition, rule
from wavetank import always
from wavetank.stateful import KubeMachine, for_each, operations_finish, requests_succeed

class Base(KubeMachine):
    manifests = "app.yaml"
    start_converged = True
    faults = {}
    user_operations = []
    max_disturbances = 1
    vary = ()
    default_examples = default_rules = 1

    @invariant()
    def has_nodes(self):
        assert self.state.nodes

class StopBase(Base):
    default_rules = 3

    @rule()
    def stop(self):
        self.kubectl.scale("db", 0)
"""

DB_FAILS = "requests to db fail"
BLOCKED = r"pod default/web-\S+ is protected by PodDisruptionBudget default/web"
STRICT = "manifests = ['app.yaml', 'budget.yaml']\ndefault_rules = 6\n"
FAILS, WARNS, PASSES = "fails", "warns", "passes"

CLAIMS = {
    "claims = [requests_succeed('web'), requests_succeed('db')]": (FAILS, "claims_2 is violated"),
    "ok = requests_succeed('db'),": (FAILS, DB_FAILS),
    "all = {'data': {n: requests_succeed(n) for n in ['db']}}": (FAILS, "all_data_db is violated"),
    "group = SimpleNamespace(ok={requests_succeed('db')})": (FAILS, DB_FAILS),
    "class Claims:\n    ok = requests_succeed('db')": (FAILS, DB_FAILS),
    "def __init__(self):\n    super().__init__()\n    self.ok = [requests_succeed('db')]": (
        FAILS,
        "self_ok_1 is violated.*\n  Cause:",
    ),
    "@initialize()\ndef begin(self): self.ok = requests_succeed('db')": (FAILS, DB_FAILS),
    "ok = requests_succeed('db')\nok = requests_succeed('web')": (FAILS, "'db'.* never checked"),
    "@invariant()\ndef ok(self): requests_succeed('db')": (FAILS, "'db'.* never checked"),
    "@precondition(lambda self: False)\n@invariant()\ndef ok(self): ...": (FAILS, "ok was never"),
    "@for_each('Service')\ndef ok(self, name): ...": (FAILS, "ok has @for_each but is never"),
    "@property\ndef lazy(self): return requests_succeed('db')": (WARNS, "lazy is never called"),
    "later = (requests_succeed(n) for n in ['db'])": (WARNS, "later is not an option"),
    "known = {n: requests_succeed(n) for n in ['web', 'db']}\nok = known['web']": (PASSES, ""),
    "needs = {'web': ['db']}": (FAILS, "needs is not an option"),
    "ok = requests_succeed('web', needs={'db': ['web']})": (FAILS, "reaches default/db"),
    "@invariant()\ndef ok(self): len(self.state.pods_of('db')) > 0": (FAILS, "add assert"),
    "@invariant()\ndef ok(self): assert self.state.serving_pods": (FAILS, "always true"),
    "@invariant()\ndef ok(self): assert 0\n@invariant()\ndef ok(self): ...": (FAILS, "replaced"),
    "@invariant()\ndef ok(self):\n    if len(self.state.nodes) > 9:\n        assert self": (
        WARNS,
        "ok never reached an assertion",
    ),
    "@invariant()\ndef ok(self):\n    if not self.state.nodes:\n        assert False": (PASSES, ""),
    "@invariant()\ndef count(self): self.seen = len(self.state.nodes)": (PASSES, ""),
    "@invariant()\ndef ok(self):\n    if not self.state.nodes:\n        raise KeyError": (
        PASSES,
        "",
    ),
    "def spare(self): assert self.state.nodes": (WARNS, "spare is never called"),
    "faults = {'lose_zone': 1}\nmanifests = ['app.yaml', 'node.yaml']": (FAILS, "lose_zone could"),
}

DISTURBANCES = {
    "faults = {'lose_zone': 1}\nmanifests = ['app.yaml', 'node.yaml']": (
        FAILS,
        "kubernetes.io/zone",
    ),
    "user_operations = ['change_load']": (FAILS, "change_load could never happen.*autoscaler"),
    "user_operations = ['drain']\nmax_user_operations = 0": (FAILS, "max_user_operations above"),
    "user_operations = ['cordon']\n"
    "@precondition(lambda self: False)\n@rule()\ndef idle(self): ...": (
        FAILS,
        r"the rule idle was never called \(test_it.py:\d+\)",
    ),
    "user_operations = ['cordon', 'add_node']": (FAILS, "add_node could never happen"),
    "user_operations = ['cordon']\nfault_seconds = {'crash_node': 5}": (WARNS, "fault_seconds"),
    "def __init__(self):\n    super().__init__()\n    self.faults = {'crash_node': 1}": (
        FAILS,
        "the instance",
    ),
    "pass": (FAILS, "nothing disturbs the cluster"),
    STRICT + "user_operations = ['drain']": (WARNS, f"can never end: {BLOCKED}"),
    STRICT + "user_operations = ['upgrade_nodes']": (WARNS, f"can never end: {BLOCKED}"),
    STRICT + "user_operations = ['drain']\nends = operations_finish()": (
        FAILS,
        r"Cause:\n    the drain of node n\d is blocked.*\n.*PodDisruptionBudget",
    ),
    "user_operations = ['drain', 'rollout']\nends = operations_finish()\ndefault_rules = 9": (
        PASSES,
        "",
    ),
    "user_operations = ['switch_off_node']\nok = requests_succeed('db')": (FAILS, DB_FAILS),
}

BUDGETED = "cluster.kubectl.apply('budget.yaml')\n"
WEB_NODE = "cluster.state.pods_of('web')[0].spec.node_name"
ENDS_WITH_WAIT = r"ends with a wait that failed \(test_it.py:\d+\)"
LOSES_DB = (
    "cluster.claim(requests_succeed('db'))\n"
    "try:\n    cluster.kubectl.scale('db', 0)\n    cluster.run_for(9)\n"
)
PLAIN_TESTS = {
    "claim = requests_succeed('db')": (FAILS, "never checked"),
    "claims = [requests_succeed('db')]": (FAILS, "never checked"),
    "known = {n: requests_succeed(n) for n in ['web', 'db']}\ncluster.claim(known['web'])\n"
    "cluster.kubectl.scale('db', 0)\ncluster.run_for(9)": (PASSES, ""),
    "class Shop(Base):\n    offered = {n: requests_succeed(n) for n in ['web', 'db']}\n"
    "shop = tank_simulation(machine=Shop, durations={'endpoints': 0})\n"
    "shop.claim(Shop.offered['web'])\nshop.kubectl.scale('db', 0)\nshop.run_for(9)": (PASSES, ""),
    "cluster.kubectl.patch('deployment/db', {'spec': {'replica': 0}})": (WARNS, "mean 'replicas'"),
    "cluster.kubectl.patch('deployment/db', [{'op': 'add', 'path': '/spec/pause', 'value': True}],"
    " type='json')": (WARNS, "spec.pause has no effect"),
    "cluster.kubectl.patch('deployment/db', {'spec': {'strategy': {'$retainKeys': ['type'], "
    "'type': 'Recreate'}}})": (PASSES, ""),
    "cluster.claim(requests_succeed('db', within=90))\ncluster.kubectl.scale('db', 0)\n"
    "cluster.run_for(30)": (FAILS, "the test ends at 30 s, and the cluster then plays on"),
    "cluster.kubectl.scale('db', 0)\nassert cluster.state.get('Deployment', 'db')": (PASSES, ""),
    "cluster.run_for(9)\ncluster.claim(requests_succeed('db'))": (WARNS, "no step follows the"),
    "cluster.kubectl.scale('db', 2)\ncluster.claim(requests_succeed('web'))": (PASSES, ""),
    "cluster.claim(requests_succeed('db'))\ncluster.kubectl.cordon('n1')\ncluster.run_for(9)\n"
    "with cluster.unchecked():\n"
    "    cluster.kubectl.scale('db', 0)\n    cluster.run_for(1)": (PASSES, ""),
    "cluster.kubectl.set_image('db', 'db:v1')": (PASSES, ""),
    "assert not cluster.kubectl.set_image('db', 'db:v1')": (PASSES, ""),
    "cluster.run_until(lambda: False, within=1)": (FAILS, ENDS_WITH_WAIT),
    "def expect(value): assert value\nexpect(not cluster.run_until(lambda: False, within=1))": (
        PASSES,
        "",
    ),
    "def wait():\n    cluster.run_until(lambda: False, within=1)\nwait()": (FAILS, ENDS_WITH_WAIT),
    "cluster.kubectl.set_image('db', 'db:v1-bad')\n"
    "cluster.kubectl.rollout_status('db', timeout=9)": (FAILS, ENDS_WITH_WAIT),
    f"{BUDGETED}cluster.kubectl.delete_node({WEB_NODE})": (FAILS, ENDS_WITH_WAIT),
    "seen = []\ncluster.run_until(seen.append, within=1)\nassert seen": (WARNS, "timed out"),
    "cluster.claim(requests_succeed('db'))\ncluster.run_until(lambda: False, within=1)": (
        WARNS,
        "run_until timed out",
    ),
    f"{LOSES_DB}except Exception:\n    pass": (FAILS, r"test_it.py:\d+ has caught a violated"),
    f"{LOSES_DB}except AssertionError:\n    pass": (PASSES, ""),
    "cluster.inject('lose_answer')": (WARNS, "lose_answer was not possible"),
    "state = cluster.state\ncluster.kubectl.scale('db', 0)\ncluster.run_for(9)\n"
    "assert state.pods_of('db')": (
        WARNS,
        "a stored state",
    ),
    f"cluster.inject('crash_node', {WEB_NODE})\ncluster.run_for(9)\n"
    "assert cluster.state.ready_pods('web')": (
        WARNS,
        "use serving_pods",
    ),
    "cluster.claim(requests_succeed('web'))\nwith pytest.raises(AssertionError):\n"
    f"    cluster.inject('crash_node', {WEB_NODE})": (PASSES, ""),
    "cluster.kubectl.cordon('n1')\ncluster.run_for(9)\ncluster.kubectl.uncordon('n1')\n"
    "assert cluster.state.serving_pods('web')": (PASSES, ""),
    "cluster.heal('crash_node')": (WARNS, "heal had no effect"),
    "cluster.kubectl.set_load('web', cpu='1')": (WARNS, "no autoscaler of Deployment default/web"),
    "assert not cluster.state.objects('Pod', labels={'app': 'wbe'})": (PASSES, ""),
    "assert len(cluster.state.objects('Pod', labels={'app': 'wbe'})) < 3": (WARNS, "never matched"),
    "pods = cluster.state.objects('Pod', labels={'app': 'wbe'})\n"
    "assert all(pod.status.ready for pod in pods)": (FAILS, r"test_it.py:\d+ never matched"),
    "def pods(): return cluster.state.objects('Pod', labels={'app': 'wbe'})\n"
    "for pod in pods():\n    assert pod.status.ready": (FAILS, "never matched"),
    "def check(pod): assert pod.status.ready\n"
    "for pod in cluster.state.objects('Pod', labels={'app': 'wbe'}):\n    check(pod)": (
        FAILS,
        "never matched",
    ),
    "assert len(cluster.state.objects('Pod', labels={'app': 'wbe'})) < 1": (PASSES, ""),
    "assert (not cluster.state.nodes, 'no nodes')": (FAILS, "remove the parentheses"),
    "assert [node.kind == 'Pod' for node in cluster.state.nodes]": (FAILS, r"use all\(\)"),
    "cluster.state.clock < 0 or len(cluster.state.nodes) > 9": (FAILS, "add assert"),
    "cluster.state.clock < 0 or cluster.run_for(1)": (PASSES, ""),
    "for pod in cluster.state.objects('Pod', labels={'app': 'old'}):\n    pytest.fail('left')": (
        PASSES,
        "",
    ),
    "cluster.kubectl.scale('db', 0)\ncluster.run_for(60)\n"
    "pods = cluster.state.objects('Pod', labels={'app': 'db'})\n"
    "assert all(not pod.status.ready for pod in pods)": (PASSES, ""),
    "assert cluster.run_until(lambda s: (p for p in s.nodes), within=9)": (FAILS, "an iterator"),
    "assert cluster.state.pods_of('db')[0].status.phase != 'Evicted'": (FAILS, "never 'Evicted'"),
    "tank_simulation('app.yaml', faults={'crash_node': 1})": (FAILS, "crash_node never happened"),
    "tank_simulation('app.yaml', vary=['placement'])": (WARNS, "vary is an option of the search"),
    "tank_simulation('app.yaml', durations={'db': {'startup': 9}})": (WARNS, "start-up of db"),
    "tank_simulation(['app.yaml', 'empty.yaml'])": (WARNS, "empty.yaml is empty"),
    f"{BUDGETED}cluster.kubectl.drain({WEB_NODE})\ncluster.run_for(9)": (WARNS, BLOCKED),
    f"{BUDGETED}assert not cluster.kubectl.delete_node({WEB_NODE})": (PASSES, ""),
    f"{BUDGETED}cluster.claim(operations_finish(within=60))\ncluster.kubectl.drain({WEB_NODE})\n"
    "cluster.run_for(99)": (FAILS, "Cause:\n    the drain of node"),
    "cluster.claim(operations_finish(within=60))\ncluster.kubectl.set_image('db', 'db:v1-bad')\n"
    "cluster.run_for(99)": (FAILS, "the rollout of Deployment default/db has not finished"),
    "cluster.claim(operations_finish(within=99))\nassert cluster.kubectl.upgrade_nodes()": (
        PASSES,
        "",
    ),
}

NODE = """
apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}}
"""


def run_source(folder, source):
    services = (SERVICE.replace("NAME", name) for name in ("web", "db"))
    (folder / "app.yaml").write_text("---".join((deployment(), deployment("db", 1), *services)))
    for name, text in {"budget": BUDGET, "node": NODE, "empty": "# none\n"}.items():
        (folder / f"{name}.yaml").write_text(text)
    (folder / "test_it.py").write_text(HEADER + source)
    options = "-q", "--tb=short", "--tank-fix-seconds=0", "--tank-save=no"
    return run_pytest_in_fork(folder, *options).stdout.str()


def assert_outcomes(output, cases):
    """The test of each case has ``case`` and its number in its name."""
    reports = re.split(r"(?m)^_+ (\S+) _+$", output.partition("warnings summary")[0])
    failures = dict(zip(reports[1::2], reports[2::2], strict=True))
    wrong = []
    for number, (code, (outcome, pattern)) in enumerate(cases.items()):
        name = f"case{number:02}"
        failure = "".join(text for title, text in failures.items() if name in title)
        warned = "\n".join(re.findall(rf"WeakPassWarning: \w*{name}: .*", output))
        found = FAILS if failure else WARNS if warned else PASSES
        if found != outcome or not re.search(pattern, failure or warned):
            wrong.append(f"{code}\n{found}: {failure or warned}")
    assert not wrong, "\n\n".join(wrong)
    assert f"{sum(outcome != FAILS for outcome, _ in cases.values())} passed" in output


@pytest.mark.costly
@pytest.mark.parametrize(("base", "cases"), [("StopBase", CLAIMS), ("Base", DISTURBANCES)])
def test_a_machine_never_passes_a_mistake_in_silence(tmp_path, base, cases):
    source = "".join(
        f"class case{n:02}({base}):\n{indent(body, '    ')}\n"
        f"Test_case{n:02} = case{n:02}.TestCase\n"
        for n, body in enumerate(cases)
    )
    assert_outcomes(run_source(tmp_path, source), cases)


@pytest.mark.costly
def test_a_plain_test_never_passes_a_mistake_in_silence(tmp_path):
    start = "cluster = tank_simulation('app.yaml', durations={'endpoints': 0}, check_model=False)\n"
    source = "".join(
        f"def test_case{n:02}(tank_simulation):\n{indent(start + body, '    ')}\n"
        for n, body in enumerate(PLAIN_TESTS)
    )
    assert_outcomes(run_source(tmp_path, source), PLAIN_TESTS)


MODULE_CLAIMS = """
from hypothesis import settings

SHARED = [requests_succeed("web")]
forgotten = requests_succeed("db")

@always("network")
def elsewhere(cluster): ...

def test_plain(tank_simulation):
    tank_simulation("app.yaml")

class Shop(StopBase):
    claims = SHARED
    check_model = False

TestShop = Shop.TestCase
TestShop.settings = settings(TestShop.settings, database=None)  # a stored failure has no summary
"""


@pytest.mark.costly
def test_a_claim_of_the_module_that_nothing_reads_is_checked(tmp_path):
    output = run_source(tmp_path, MODULE_CLAIMS)
    assert "forgotten is violated" in output and "3 invariants checked" in output
    assert "elsewhere is never checked: this model has no 'network'" in output


def test_a_subclass_replaces_the_claims_of_a_container():
    class Both(KubeMachine):
        claims = [requests_succeed("web"), requests_succeed("db")]

    assert {"claims_1", "claims_2"} <= Both.own_names()

    class One(Both):
        claims = [requests_succeed("web")]

    assert One.own_names() == {"claims_1", "teardown"}


@pytest.mark.costly
@pytest.mark.parametrize("limit", [1, 2])
def test_an_operation_is_possible_although_others_have_used_up_the_limit(limit):
    class Cordons(KubeMachine):
        start_converged = True
        faults = {}
        user_operations = ["cordon", "uncordon"]
        max_user_operations = limit
        max_disturbances = 0
        built_in_rules = False

        @initialize()
        def use_up_the_limit(self):
            for node in self.state.nodes[:limit]:
                assert self.take(Cordon(node))

        @rule()
        def wait(self):
            self.run_for(1)

    undecided = pytest.raises(NothingTested, match="uncordon could never happen")
    with undecided if limit == 1 else nullcontext():
        run_test(Cordons)
