"""The page shows what each client has sent and got, what befell it, and where its check failed."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache

import pytest
from attrs import evolve

from tests.report.browser import layout_problems, serious_axe_findings
from tests.report.test_client_lanes import labels, lanes
from tests.report.viewer import position_when_idle, selected_step, viewer_server
from tests.stateful.concurrency.machines import failure_of
from tests.stateful.libraries.machines import CONFIG_MAPS, Kube
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import NeedsExtensions, dump_trace, load_trace
from wavetank.etcd import Put
from wavetank.report.page_data import build_page_data

pytestmark = pytest.mark.slow

ABSENT_FILE = {"extensions": "absent.py", "extension_contents": "0"}
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


@cache
def saved_failure(*arguments, **options):
    """Return the trace as it is opened without the test's file."""
    trace = load_trace(dump_trace(failure_of(*arguments, **options)), "trace.json")
    return evolve(trace, made_by=trace.made_by | ABSENT_FILE)


def notes_in_lane(tab, title):
    """Return the texts of the notes whose pin is below that lane's heading."""
    head = tab.locator(".lane", has_text=title).bounding_box()
    notes = tab.locator(".line.note:has(.pin)").all()
    return [
        each.locator(".text").inner_text()
        for each in notes
        if head["x"] < each.locator(".pin").bounding_box()["x"] < head["x"] + head["width"]
    ]


def faults(tab):
    text = tab.inner_text("#headline").partition("Faults: ")[2].partition(". ")[0]
    return [] if text == "none" else [each.partition(" (step")[0] for each in text.split(", ")]


def lose_update(self):
    def add_one():
        seen = self.send("GET", f"{CONFIG_MAPS}/a")[1]
        self.write(str(int(seen["data"]["n"]) + 1))

    self.send("POST", CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"n": "0"}})
    self.concurrently(add_one, add_one, pause=0)
    assert self.stored() == "2"


@pytest.mark.costly
def test_arrows_carry_their_values(opened):
    tab = opened(saved_failure(lose_update, Kube))
    assert lanes(tab)[:3] == ["client 1 (add_one)", "client 2 (add_one)", "the test"]
    assert "the test sends POST" in tab.inner_text("#rows")
    assert faults(tab) == []
    assert layout_problems(tab) == []
    assert len([each for each in labels(tab, "200 OK") if 'data={"n": "0"}' in each]) == 2
    assert [each.endswith('{"data": {"n": "1"}}') for each in labels(tab, "PATCH")] == [True] * 2
    (label,) = labels(tab, "nothing changed")
    assert "→ client 1 (add_one): 200 OK" in label


@pytest.mark.costly
def test_the_events_of_a_watch_go_to_the_lane_that_opened_it(opened):
    def go(self):
        version = self.prepare()
        self.write("1")
        self.write("2")
        assert not list(self.watch(version, seconds=1))

    tab = opened(saved_failure(go, Kube))
    assert "watch #1 of the test opens" in notes_in_lane(tab, "the test")
    events = tab.locator(".line:has(.wire.watch) .label", has_text="→ the test").all_text_contents()
    assert [each.rpartition("data=")[2] for each in events] == ['{"n": "1"}', '{"n": "2"}']


def test_no_arrow_carries_a_secret():
    secrets = "/api/v1/namespaces/default/secrets"

    def go(self):
        self.send("POST", secrets, {"metadata": {"name": "a"}, "stringData": {"key": "1"}})
        self.send("PATCH", f"{secrets}/a", {"stringData": {"key": "2"}})
        assert not self.send("GET", secrets)

    events = build_page_data(failure_of(go, Kube))["events"]
    details = [each.get("detail", "") for each in events if "to" in each]
    assert any("1 item" in each for each in details)
    assert not any("key" in each for each in details)


def lead_twice(self):
    """The leader's request has no timeout. Nobody takes the assertion from its future."""
    leaders = []

    def start():
        leaders.append(True)
        assert len(leaders) == 1, "both lead"

    def lead():
        start()
        while self.write(str(time.time())):
            time.sleep(1)

    def stand_by():
        seen = None
        while seen != (seen := self.send("GET", f"{CONFIG_MAPS}/a")[1]["data"]):
            time.sleep(3)
        ThreadPoolExecutor().submit(start)
        time.sleep(60)

    self.prepare()
    self.concurrently(lead, stand_by, pause=0, cut_off=30, stop_after=10)


@pytest.mark.costly
def test_a_cut_off_and_its_waiting_request_are_faults_in_the_clients_lane(opened):
    tab = opened(saved_failure(lead_twice, Kube))
    assert faults(tab) == ["cut-off of client 1", "waiting request of client 1"]
    cut_off, waiting = notes_in_lane(tab, "client 1")
    assert cut_off.startswith("cut off for ")
    assert waiting.startswith("api.patch on ") and "still waiting" in waiting
    assert tab.locator(".lifeline.down").count()
    assert layout_problems(tab) == []
    assert serious_axe_findings(tab) == []
    assert labels(tab, "waiting")


@pytest.mark.costly
def test_a_caught_assertion_is_marked_where_it_failed(opened):
    trace = saved_failure(lead_twice, Kube)
    tab = opened(trace)
    row = tab.locator(".row:has(.violation)")
    assert "client 2 (stand_by) sends GET" in row.locator(".say").inner_text()
    assert int(row.get_attribute("data-step")) == selected_step(tab) < len(trace.actions)
    assert notes_in_lane(tab, "client 2") == ["its check fails"]


def test_a_trace_of_format_16_has_its_cut_off_too(opened):
    trace = saved_failure(lead_twice, Kube)
    calls = tuple(evolve(each, affected=(), waiting=()) for each in trace.machine.calls)
    tab = opened(evolve(trace, machine=evolve(trace.machine, calls=calls, failed_check=None)))
    assert faults(tab) == ["cut-off of client 1"]
    assert selected_step(tab) == len(trace.actions)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("edit", "message"),
    [
        (lambda machine: machine["failed_check"].update(step=9999), "no such step"),
        (lambda machine: machine["calls"][0]["waiting"][0].update(step=-1), "outside of its call"),
        (lambda machine: machine["calls"][0]["affected"].append("a"), "one for each injection"),
    ],
)
def test_an_impossible_record_is_bad_input(edit, message):
    data = json.loads(dump_trace(saved_failure(lead_twice, Kube)))
    edit(data["machine"])
    with pytest.raises(BadInput, match=message):
        load_trace(json.dumps(data), "trace.json", to_view=True)


@pytest.mark.costly
def test_a_kill_is_a_fault_in_the_clients_lane(opened):
    def go(self):
        def bill():
            self.etcd_client().put("invoice", "10")

        self.concurrently(self.increment, bill, pause=0, restart_after=15)
        assert self.etcd_client().get("invoice").kvs[0].version == 1

    tab = opened(saved_failure(go))
    assert faults(tab) == ["kill of client 2"]
    assert notes_in_lane(tab, "client 2") == ["killed"]


@pytest.mark.costly
def test_a_lease_of_etcd_is_shown_without_the_replication(opened):
    def go(self):
        def hold():
            etcd = self.etcd_client()
            etcd.txn([], [Put("lock", "", etcd.lease_grant(ttl=5).id)])
            assert etcd.get("lock").kvs

        self.concurrently(hold)

    tab = opened(saved_failure(go))
    text = tab.inner_text("#rows")
    assert "a request: grant a lease with TTL 5 s" in text and "put lock=" in text
    assert "expiry of lease" in text and "s pass for leases" in text
    assert "commits its backend" not in text and "log: [" not in text
    assert faults(tab) == ["pause of client 1"]


@pytest.mark.costly
def test_a_lease_object_shows_its_times_and_no_other_spelling_of_one():
    def go(self):
        def spec(holder, second):
            moment = f"2026-01-01T00:00:{second}.000000Z"
            return {"holderIdentity": holder, "acquireTime": moment, "renewTime": moment}

        lease = self.send("POST", LEASES, {"metadata": {"name": "a"}, "spec": spec("a", 10)})[1]
        lease = json.loads(json.dumps(lease).replace('Z"', '+00:00"'))
        assert not self.send("PUT", f"{LEASES}/a", lease | {"spec": spec("b", 20)})

    page = build_page_data(failure_of(go, Kube))
    (note,) = (each for each in page["events"] if each["text"].startswith("Lease a updated"))
    fields = {each.partition(":")[0] for each in note["detail"].split("; ")}
    assert fields == {"spec.holderIdentity", "spec.acquireTime", "spec.renewTime"}


@pytest.mark.costly
def test_a_branch_keeps_its_lanes(tab, opened, tmp_path):
    with viewer_server(saved_failure(lose_update, Kube), tmp_path / "saved") as server:
        tab.goto(server.url)
        position_when_idle(tab)
        before = lanes(tab)[:3]
        for button in ("#back", "#tab-Actions", "text=Raise a fault limit", "text=Allow one more"):
            tab.click(button)
            position_when_idle(tab)
        assert "The limit of" in tab.inner_text("#message")
        assert lanes(tab)[:3] == before
        tab.click("#save")
        position_when_idle(tab)
    (path,) = (tmp_path / "saved").glob("*.json")
    data = json.loads(path.read_text())
    data["made_by"] |= ABSENT_FILE
    with pytest.raises(NeedsExtensions):
        load_trace(json.dumps(data), "branch.json")
    tab = opened(load_trace(json.dumps(data), "branch.json", to_view=True))
    assert lanes(tab)[:3] == before
    assert "client 2 (add_one) sends PATCH" in tab.inner_text("#rows")
    assert "is not checked" in tab.inner_text("h1")
