"""Scenario files are parsed into typed steps, and a mistake is reported with its place."""

import pytest

from tools.real_control_plane import steps
from tools.real_control_plane.files import load_scenarios
from tools.real_control_plane.scenario import Before, Scenario, Victim


@pytest.fixture
def load(tmp_path):
    def load(text):
        path = tmp_path / "scenarios.yaml"
        path.write_text(text)
        return load_scenarios(path)

    return load


def with_steps(text):
    return f"a: {{what: A test., topology: stacked, steps: [{text}]}}"


@pytest.mark.parametrize(
    ("text", "step"),
    [
        ("heal", steps.Heal()),
        ("wait: 2.5", steps.Wait(2.5)),
        ("crash: leader", steps.Crash(("leader",), steps.COMPONENTS)),
        (
            "pause: {hosts: [1, follower2], components: api}",
            steps.Pause((1, "follower2"), ("api",)),
        ),
        ("cut: {hosts: all, direction: inbound}", steps.Cut(("all",), direction="inbound")),
        ("member_add: {member: new1, learner: true}", steps.MemberAdd("new1", "leader", True)),
        ("defrag: 2", steps.Defrag(at=2)),
    ],
)
def test_each_form_of_a_step_is_parsed(load, text, step):
    assert load(with_steps(text))["a"].steps == (step,)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("heal, crsh: 1", "step 2: unknown verb 'crsh'; did you mean 'crash'?"),
        ("zzz", "step 1: unknown verb 'zzz'; expected one of wait, crash"),
        ("{wait: 1, heal: 1}", "step 1: expected a verb, or a mapping with one verb"),
        ("heal: 1", "step 1: heal takes no argument"),
        ("wait", "step 1: seconds is missing"),
        ("wait: soon", "step 1: seconds: expected a number, got 'soon'"),
        ("wait: true", "step 1: seconds: expected a number, got True"),
        ("wait: -1", "step 1: seconds: expected at least 0, got -1"),
        ("wait: 600, wait: 600", "the waits take 1200 s; expected at most 900"),
        ("crash: {host: 1}", "step 1: unknown field 'host'; did you mean 'hosts'?"),
        ("crash: []", "step 1: hosts: expected at least one"),
        ("crash: {hosts: 1, components: dns}", "step 1: components: unknown value 'dns'"),
        ("crash: 6", "step 1: unknown host 6; expected 1 to 5, or one of leader, follower1"),
        ("crash: victim", "step 1: unknown host 'victim'"),
        ("member_remove: all", "step 1: unknown host 'all'"),
        ("inspect: new1", "step 1: the spare host 'new1' has no API server"),
        ("restore: true, snapshot", "step 1: restore needs an earlier snapshot"),
        ("crash_container: 1", "step 1: unknown node 1; `nodes` is 0"),
    ],
)
def test_a_mistake_in_a_step_is_reported(load, text, message):
    with pytest.raises(ValueError) as caught:
        load(with_steps(text))
    assert f"scenarios.yaml: a: {message}" in str(caught.value)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "expected a mapping from names to scenarios"),
        ("a: [", "while parsing"),
        ("../a: {}", "../a: expected a name of a-z, 0-9 and hyphens"),
        ("a: 1", "a: expected a mapping with what, topology, steps, hosts, victim, nodes, "),
        ("a: {what: x, steps: []}", "a: topology is missing"),
        ("a: {topology: stack}", "a: topology: unknown value 'stack'; did you mean 'stacked'?"),
        ("a: {steps: heal}", "a: steps: expected a list"),
        ("a: {victim: {leases: true}}", "a: victim: leader is missing"),
        ("a: {what: x, topology: stacked, steps: [], hosts: 0}", "a: hosts: expected 1 to 7"),
        ("a: {what: x, topology: stacked, steps: [], nodes: 6}", "a: nodes: expected at most 5"),
        (
            "a: {what: x, topology: stacked, steps: [crash: 1], static_pods: true}",
            "a: step 1: with `static_pods`, only its kubelet ends or starts an API server",
        ),
    ],
)
def test_a_mistake_in_a_file_is_reported(load, text, message):
    with pytest.raises(ValueError) as caught:
        load(text)
    assert f"scenarios.yaml: {message}" in str(caught.value)


def scenario(hosts, victim):
    return Scenario("a", "A test.", "stacked", (), hosts, victim)


@pytest.mark.parametrize("hosts", [2, 3, 5])
@pytest.mark.parametrize("leases", [True, False])
@pytest.mark.parametrize("leader", [True, False])
def test_the_arranged_start_has_the_described_victim(hosts, leases, leader):
    described = scenario(hosts, Victim(leases, leader))
    before = described.arrangement()
    victim = described.roles(before).one("victim")
    assert (victim == before.manager) == leases
    assert (victim == before.scheduler) == leases
    assert (victim == before.leader) == leader


def test_roles_follow_from_the_start():
    roles = scenario(5, Victim(leases=False, leader=False)).roles(Before(4, manager=1, scheduler=2))
    assert roles.many(["victim", "leader", "follower1", "follower3", "new1"]) == [3, 4, 1, 5, 6]
    assert roles.many(["others"]) == [1, 2, 4, 5]


def test_a_start_without_the_victim_is_refused():
    with pytest.raises(ValueError, match="no host is a Victim"):
        scenario(3, Victim(leases=True, leader=True)).roles(Before(1, manager=1, scheduler=2))


def test_a_single_host_cannot_follow():
    with pytest.raises(ValueError, match="the only host holds the Leases and leads etcd"):
        scenario(1, Victim(leases=True, leader=False))
