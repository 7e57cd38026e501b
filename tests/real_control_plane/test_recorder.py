"""The parts of the recorder that need no real program. No test here starts a control plane."""

import sys

import pytest

from tools.real_control_plane import __main__ as command_line
from tools.real_control_plane.api import Answer
from tools.real_control_plane.balancer import Balancer
from tools.real_control_plane.commands import Commands
from tools.real_control_plane.etcdctl import answer_in
from tools.real_control_plane.journal import Journal
from tools.real_control_plane.kubelet import restart_delay
from tools.real_control_plane.layout import Layout, Process
from tools.real_control_plane.network import cut_rules
from tools.real_control_plane.static_pod import starts_and_exits
from tools.real_nodes.isolation import Refused


@pytest.mark.skipif(sys.platform != "linux", reason="namespaces need Linux")
@pytest.mark.parametrize("arguments", [[], ["node", "n1"]])
def test_nothing_starts_outside_the_namespaces(monkeypatch, arguments):
    from tools.real_control_plane import inside

    for function in ("record", "start_runtime"):
        monkeypatch.setattr(inside, function, lambda _: pytest.fail("it has started"))
    with pytest.raises(Refused, match=r"not isolated: .* tools\.real_control_plane record"):
        inside.main(arguments)


def test_an_unknown_name_is_refused_before_any_run(tmp_path, monkeypatch):
    monkeypatch.setattr(command_line, "stage", lambda _: pytest.fail("it has started"))
    path = tmp_path / "scenarios.yaml"
    path.write_text("idle: {what: Nothing happens., topology: stacked, steps: []}")
    with pytest.raises(ValueError, match="has no scenario 'idel'; it has idle"):
        command_line.record(path, ["idle", "idel"])


@pytest.mark.parametrize(
    ("status", "text", "outcome"),
    [
        (201, "{}", "ok"),
        (0, "TimeoutError", "TimeoutError"),
        (410, '{"message": "too old version: 543 (612)"}', "410 too old version: N (N)"),
        (500, '{"message": "read tcp 192.0.2.11:40122"}', "500 read tcp 192.0.2.11:N"),
        (500, "[+]ping ok\n[-]etcd failed\n[-]etcd-readiness failed", "500 etcd etcd-readiness"),
        (429, "Too many requests\n", "429 Too many requests"),
    ],
)
def test_an_outcome_names_only_the_cause(status, text, outcome):
    assert Answer(status, text).outcome == outcome


def test_the_answer_of_etcdctl_has_no_log_or_settings():
    output = '{"level":"warn"}\nMember 1 added\n\nETCD_NAME="etcd4"\nDone\n'
    assert answer_in(output) == "Member 1 added | Done"


def texts_of(journal):
    return [text for _, text in journal.events]


def test_the_log_of_haproxy_gives_the_rotation_and_the_ends_of_connections():
    journal = Journal()
    balancer = Balancer(Layout("stacked", (1, 2), nodes=(1,)), journal)
    balancer.read_log(
        [
            "Server servers/api1 is DOWN, reason: Layer4 timeout, check duration: 2001ms.",
            "Server servers/api2 is DOWN, reason: Layer7 wrong status, code: 500",
            "ended 192.0.2.31 api2 sD",
            "ended 192.0.2.31 <NOSRV> SC",
            "Server servers/api1 is UP, reason: Layer7 check passed, code: 200",
        ]
    )
    assert balancer.rotation == {1}
    assert texts_of(journal) == [
        "the balancer drops api1: Layer4 timeout",
        "the balancer drops api2: Layer7 wrong status",
        "n1 leaves api2: the balancer's timeout",
        "the balancer takes back api1",
    ]


def test_the_route_of_a_kubelet_is_its_newest_connection():
    journal = Journal()
    balancer = Balancer(Layout("stacked", (1, 2), nodes=(1,)), journal)
    old = "0x1: proto=tcpv4 src=192.0.2.31:4000 fe=servers be=servers srv=api2 ts=00\n"
    new = "0x2: proto=tcpv4 src=192.0.2.31:3000 fe=servers be=servers srv=api1 ts=00\n"
    for listing in (old, old, old + new):
        balancer.read_sessions(listing)
    assert balancer.route_of(1) == 1
    assert texts_of(journal) == ["n1 connects to api2", "n1 connects to api1"]


def test_the_status_of_a_static_pod_gives_its_starts_and_exits():
    status = {
        "state": {"running": {"startedAt": "3"}},
        "lastState": {"terminated": {"startedAt": "1", "finishedAt": "2", "exitCode": 255}},
    }
    events = sorted(starts_and_exits({"status": {"containerStatuses": [status]}}))
    assert events == [("1", "starts"), ("2", "exits with 255"), ("3", "starts")]


def test_restarts_back_off():
    assert [restart_delay(exits) for exits in range(1, 9)] == [1, 10, 20, 40, 80, 160, 300, 300]


@pytest.mark.parametrize(
    ("topology", "servers"),
    [
        ("stacked", "http://127.0.0.1:2379"),
        ("external", "http://192.0.2.21:2379,http://192.0.2.22:2379"),
    ],
)
def test_an_api_server_knows_the_members_that_kubeadm_gives_it(topology, servers):
    assert f"--etcd-servers={servers}" in Commands(Layout(topology, (1, 2))).of(Process("api", 2))


def test_a_one_way_cut_of_a_group_leaves_the_group_connected():
    group = "{ 192.0.2.11, 192.0.2.12 }"
    rules = cut_rules([1, 2], "outbound", peers_only=False)
    assert rules == [f"ip saddr {group} ip daddr != {group} drop"]


def test_a_cut_of_peers_covers_connections_that_either_side_opened():
    rules = cut_rules([1], "both", peers_only=True)
    assert sum("tcp dport 2380" in rule for rule in rules) == 2
    assert sum("tcp sport 2380" in rule for rule in rules) == 2
