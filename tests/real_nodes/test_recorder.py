"""The parts of the recorder that need no cluster."""

import pytest

from tools.real_nodes.api import Change
from tools.real_nodes.files import load_scenarios
from tools.real_nodes.observations import ClientLog, container_events, real_timeline
from tools.real_nodes.recorder import MAX_BATCH_SIZE, batches_of
from tools.real_nodes.scenario import Scenario
from tools.real_nodes.timeline import Event

POD = {"containers": [{"name": "web", "image": "shop:v1"}]}

LOG = """\
90.0 report u1/web starts
91.0 report other/web starts
99.0 failed 10.96.0.5:80 ECONNREFUSED
101.0 ok 10.96.0.5:80 response
102.0 report u1/web gets-SIGTERM
102.0 report u1/web alive
102.1 report u1/web exits
102.9 failed 10.96.0.5:80 ECONNREFUSED
102.2 failed 10.96.0.5:80 timeout
103.0 failed 10.96.0.6:80 timeout
107.0 failed 10.96.0.5:80 timeout
111.0 failed 10.96.0.5:80 timeout
"""


def pod(namespace="ours", uid="u1", **metadata):
    return {
        "kind": "Pod",
        "metadata": {"name": "web-1", "namespace": namespace, "uid": uid, **metadata},
        "spec": {"nodeName": "n2"},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    }


def endpoint_slice(*, is_terminating):
    conditions = {"ready": not is_terminating, "serving": True, "terminating": is_terminating}
    return {
        "kind": "EndpointSlice",
        "metadata": {"name": "web-a", "namespace": "ours"},
        "endpoints": [{"targetRef": {"uid": "u1"}, "conditions": conditions}],
    }


def test_a_timeline_has_only_what_concerns_its_scenario():
    changes = [
        Change(89, False, pod()),
        Change(89, False, pod("theirs", "other")),
        Change(92, False, endpoint_slice(is_terminating=False)),
        Change(100, False, pod(deletionTimestamp="now")),
        Change(101, False, endpoint_slice(is_terminating=True)),
        Change(103, True, endpoint_slice(is_terminating=True)),
        Change(104, True, pod(deletionTimestamp="now")),
        Change(111, False, pod(uid="too late")),
    ]
    log = ClientLog.parse(LOG)
    requests = log.requests("10.96.0.5:80", 100, 10)
    timeline = real_timeline(Scenario("a", 10, POD), "ours", 100, changes, log, requests)
    assert timeline.outages == [(2.2, 2.9, "2 ECONNREFUSED/timeout"), (7, 7, "1 timeout")]
    (history,) = timeline.histories
    assert (history.role, history.node) == ("old pod", "n2")
    assert history.events == [
        (-11, "created"),
        (-11, "ready"),
        (-10, "web starts"),
        (-8, "endpoint in use"),
        (0, "terminating"),
        (1, "endpoint fallback"),
        (2, "web gets-SIGTERM"),
        (2.1, "web exits"),
        (3, "endpoint unused"),
        (4, "removed"),
    ]


def test_the_last_sign_of_life_of_a_killed_container_is_its_exit():
    reports = [Event(1, "gets-SIGTERM"), Event(2, "alive"), Event(3, "alive"), Event(9, "starts")]
    assert list(container_events(reports)) == [(1, "gets-SIGTERM"), (3, "exits"), (9, "starts")]


def test_only_scenarios_that_do_the_same_to_nodes_share_a_batch():
    plain = [Scenario(f"plain-{n}", 10, POD) for n in range(MAX_BATCH_SIZE + 1)]
    drains = [Scenario(node, 20, POD, [[0, "drain", node]]) for node in ("n2", "n3", "n2")]
    batches = list(batches_of(drains + plain))
    assert batches == [plain[:-1], plain[-1:], [drains[0], drains[2]], [drains[1]]]


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ("steps: [[0, explode]]", "unknown verb 'explode'"),
        ("steps: [[11, restart]]", "restart at second 11: expected 0 to 10"),
        ("behaviours: {shop: {leaks: 1}}", "shop: unknown behaviour 'leaks'"),
        ("behaviours: {shop: {ports: [1, 2]}}", "shop: expected exactly one port"),
        ("replicas: 2", ".*'replicas'"),
    ],
)
def test_a_scenario_that_cannot_be_played_is_rejected(fields, message, tmp_path):
    (tmp_path / "own.yaml").write_text(f"first: {{seconds: 10, pod: {{}}, {fields}}}")
    with pytest.raises(ValueError, match=f"own.yaml: first: {message}"):
        load_scenarios(tmp_path / "own.yaml")
