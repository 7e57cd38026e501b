"""A cause depends on what a check has read, and not on how its code is spelled."""

import linecache
import textwrap
from types import SimpleNamespace

import pytest

from tests.report.explanation.scenarios import start, workload
from wavetank import ControlPlaneConfig
from wavetank.core.traces.objects_read import recording_reads
from wavetank.model.api.meta import key_of
from wavetank.report.explanation.failures import explain_failure
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.slow

NAMES = ("selection", "restarts", "leader", "status", "labels", "pods", "servers", "db", "touch")

SPELLINGS = (
    "NAME = VALUE\nassert NAME",
    "first = VALUE\nNAME: bool = first\nassert NAME",
    "NAME = OTHER\nNAME = VALUE\nunused = OTHER\nassert NAME",
    "NAME = OTHER\nassert NAME\nassert VALUE",
    "self.NAME = VALUE\nassert self.NAME",
    "box = SimpleNamespace(NAME=VALUE)\nassert box.NAME",
    "NAME = []\nif not (VALUE):\n    NAME.append(1)\nassert not NAME",
    "NAME = {}\nNAME['NAME'] = VALUE\nassert all(NAME.values())",
    "NAME = OTHER\nassert all(NAME for NAME in [VALUE])",
    "def NAME():\n    return VALUE\nassert NAME()",
    "def NAME():\n    assert OTHER\n    assert VALUE\nNAME()",
    "def check():\n    return VALUE\nassert check()",
    "assert NAME(self)",
    "assert Helper(self).NAME()",
    "assert VALUE, ('NAME', OTHER)",
    "if not (VALUE):\n    raise AssertionError('NAME', OTHER)",
    "if VALUE:\n    return\nassert False, 'NAME'",
)
HELPERS = """
def NAME(self):
    return VALUE

class Helper:
    def __init__(self, cluster):
        self.state = cluster.state

    def NAME(self):
        return VALUE
"""
OTHER = "[self.state.serving_pods('db'), self.state.controller_leader]"


def load(source, **variables):
    """Run source code as a user's module, and return its variables."""
    file = f"<spelling {hash(source)}>"
    linecache.cache[file] = (len(source), None, source.splitlines(keepends=True), file)
    variables["__name__"] = __name__
    exec(compile(source, file, "exec"), variables)
    return variables


def cause_of(cluster, body, value="None", name="helper"):
    source = f"{HELPERS}\ndef check(self):\n{textwrap.indent(body, '    ')}\n"
    source = source.replace("NAME", name).replace("VALUE", value).replace("OTHER", OTHER)
    check = load(source, SimpleNamespace=SimpleNamespace)["check"]
    with recording_reads("check") as reads, pytest.raises(AssertionError) as failure:
        check(cluster)
    reads.note_failure(failure.tb)
    found = explain_failure(cluster.current_run, reads)
    return found.lines() if found and found.headline else ("",)


def assert_always_explained(cluster, value, headline):
    expected = cause_of(cluster, "assert VALUE", value)
    assert expected[0] == headline
    for index, body in enumerate(SPELLINGS):
        for name in ("leader", NAMES[index % len(NAMES)]):
            assert cause_of(cluster, body, value, name) == expected, (body, name)


@pytest.fixture
def start_two(tank_simulation, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    objects = workload("web", 1), workload("db", 1)
    return lambda **more: start(tank_simulation, *objects, options=more)


@pytest.mark.costly
def test_a_restart_is_explained_in_every_spelling(start_two):
    cluster = start_two()
    assert cluster.inject("container_crashes", key_of(cluster.state.pods_of("web")[0]))
    cluster.kubectl.scale("db", 0)
    cluster.run_for(20)
    value = "self.state.pods_of('web')[0].status.container_statuses[0].restart_count == 0"
    assert_always_explained(cluster, value, "Deployment web has 1 restarted container")


@pytest.mark.costly
def test_only_a_check_that_reads_the_control_plane_blames_it(start_two):
    cluster = start_two(control_plane=ControlPlaneConfig(hosts=3, etcd="external"))
    assert cluster.inject("crash_host", "cp1")
    cluster.run_for(1)
    label = "'leader' in self.state.get('Deployment', 'web').spec.selector.match_labels"
    assert_always_explained(cluster, label, "")
    leader = "self.state.controller_leader('scheduler') and self.state.get('Deployment', 'web')"
    assert_always_explained(cluster, leader, "the control plane does not work")


@pytest.mark.costly
def test_a_failover_explains_a_leader_that_is_compared_but_not_one_that_is_asked(tank_simulation):
    plane = ControlPlaneConfig(hosts=3)
    hosts = tank_simulation(machine=FullMachine, control_plane=plane, check_model=False)
    assert hosts.inject("crash_host", "cp1")
    hosts.run_for(15)
    status, leader = "self.etcdctl.endpoint_status", "self.state.leader()"
    for body in (
        f"assert {status}({leader}).db_size < 0",
        f"member = {leader}\nassert len({status}(member).members) == 5",
        f"assert {status}({leader}).members == ()",
    ):
        assert cause_of(hosts, body) == ("",), body
    for body in (
        f"member = {leader}\nassert {status}(member) and member == 1",
        f"assert max({status}(each).leader for each in (2, 3)) == 1",
        f"assert len({status}(2).members) == 3 and {leader} == 1",
        "assert self.run_until(lambda state: state.leader() == 1, within=1)",
    ):
        assert cause_of(hosts, body)[0] == "the control plane has failed over", body


def test_extracting_one_of_two_queries_keeps_the_subject(start_two):
    cluster = start_two()
    cluster.kubectl.scale("web", 0)
    cluster.kubectl.scale("db", 0)
    cluster.run_for(1)
    web = "self.state.serving_pods('web')"
    db = "self.state.serving_pods('db')"
    expected = cause_of(cluster, f"assert {web} + {db}")
    assert "Deployment db" in expected[0]
    assert cause_of(cluster, f"pods = {db}\nassert {web} + pods") == expected


def test_a_check_may_call_a_lambda_of_a_decorator():
    source = (
        "@pytest.mark.parametrize('is_up', [lambda state: state.ready_pods])\n"
        "def check(is_up):\n"
        "    assert is_up(SimpleNamespace(ready_pods=()))\n"
    )
    check = load(source, pytest=pytest, SimpleNamespace=SimpleNamespace)["check"]
    with recording_reads("check") as reads, pytest.raises(AssertionError) as failure:
        check(check.pytestmark[0].args[1][0])
    reads.note_failure(failure.tb)
    assert "ready_pods" in reads.inputs().fields
