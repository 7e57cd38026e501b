"""The page of a race has the report's names for its clients, and shows what befalls them."""

from functools import partial

import pytest
from attrs import evolve

from tests.report.browser import layout_problems
from tests.stateful.concurrency.machines import Kube, config_map, failure_of
from wavetank import ControlPlaneConfig
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import dump_trace, load_trace

pytestmark = pytest.mark.slow


@pytest.fixture
def page_of(opened):
    """``page_of(procedure)`` shows its failure, as that is read from a file."""

    def open_failure(*arguments, **options):
        tab = opened(load_trace(dump_trace(failure_of(*arguments, **options)), "trace.json"))
        tab.check("#all")
        assert layout_problems(tab) == []
        return tab

    return open_failure


def lanes(tab):
    return tab.locator(".lane > :first-child").all_inner_texts()


def labels(tab, search):
    tab.fill("#search", search)
    texts = tab.locator(".label").all_text_contents()
    return [each.removesuffix("follow") for each in texts if search in each]


def lose_update(self):
    self.concurrently(self.increment, self.increment, pause=0)
    assert self.value("n") == "2"


@pytest.mark.costly
def test_the_lanes_of_etcds_clients_have_the_names_of_the_cause(page_of):
    tab = page_of(lose_update)
    assert "client 1 (increment) is overtaken" in tab.inner_text("#headline")
    assert lanes(tab)[:3] == ["client 1 (increment)", "client 2 (increment)", "the test"]
    assert "the test sends" in tab.inner_text("#rows")
    assert "of concurrently" not in tab.inner_text("#viewer")
    writers = [each.partition(" → ")[0] for each in labels(tab, "put n=1")]
    assert writers == ["client 2 (increment)", "client 1 (increment)"]


def test_a_trace_without_those_names_still_tells_the_test_from_its_clients(opened):
    trace = failure_of(lose_update)
    calls = tuple(evolve(each, clients=()) for each in trace.machine.calls)
    tab = opened(evolve(trace, machine=evolve(trace.machine, calls=calls)))
    assert lanes(tab)[:3] == ["client 1", "client 2", "the test"]


@pytest.mark.costly
def test_a_watch_is_in_the_lane_of_the_client_that_has_opened_it(page_of):
    def go(self):
        def follow():
            assert not self.etcd_client().watch("n").poll(timeout=1).events

        self.concurrently(follow, self.increment, pause=0)

    (label,) = labels(page_of(go), "put n at revision")
    assert "→ client 1 (follow): " in label


@pytest.mark.costly
def test_each_client_of_kubectl_has_a_lane(page_of):
    def go(self):
        def claim(name):
            is_free = not self.state.get("ConfigMap", "a").data
            return is_free and self.kubectl.patch("configmap/a", {"data": {"owner": name}})

        self.kubectl.create(config_map("a"))
        assert not all(self.concurrently(partial(claim, "x"), partial(claim, "y"), pause=0))

    tab = page_of(go, Kube)
    assert lanes(tab)[:3] == ["users", "client 1 (claim)", "client 2 (claim)"]
    assert "client 2 (claim) patches ConfigMap" in tab.inner_text("#rows")
    for name, owner in (("client 1 (claim)", "x"), ("client 2 (claim)", "y")):
        assert any(e.startswith(name) and e.endswith(owner) for e in labels(tab, "patch Config"))


@pytest.mark.costly
def test_a_later_response_of_an_api_server_goes_to_its_client(page_of):
    class Hosts(Kube):
        control_plane = ControlPlaneConfig(hosts=1)
        faults = {}

    def go(self):
        def create():
            assert self.api_client().create("x")

        self.concurrently(create, create, pause=0)

    tab = page_of(go, Hosts)
    assert "→ client 1 (create): " in labels(tab, "201 Created")[0]
    assert "→ client 2 (create): " in labels(tab, "409 AlreadyExists")[0]


def lose_reply(self):
    if not self.kubectl.create(config_map("a")):
        assert self.state.get("ConfigMap", "a") is None


@pytest.mark.costly
def test_a_lost_reply_is_not_drawn_as_delivered(page_of):
    tab = page_of(lose_reply, Kube, lost_replies=True)
    (label,) = labels(tab, "201 Created")
    assert "→ users: ✕ lost 201 Created" in label


def test_a_loss_outside_of_its_call_is_bad_input():
    trace = failure_of(lose_reply, Kube, lost_replies=True)
    (call,) = trace.machine.calls
    edited = evolve(call, lost=(evolve(call.lost[0], start=-9),))
    text = dump_trace(evolve(trace, machine=evolve(trace.machine, calls=(edited,))))
    with pytest.raises(BadInput, match=r"calls\[0\].lost: a step is outside of its call"):
        load_trace(text, "trace.json")


def cut_off(self):
    def lead():
        assert self.etcd_client().put("a", "1")

    self.concurrently(lead, pause=0, cut_off=30)


def turn(self):
    def read():
        assert self.value("n")

    self.concurrently(self.increment, read, pause=0)


def late_write(self):
    for value in ("old", "new"):
        while not self.etcd_client().put("a", value):
            pass
    while not (got := self.etcd_client().get("a")):
        pass
    assert got.kvs[0].value == "new"


def lag(self):
    self.etcd_client().put("a", "1")
    follower = self.state.leader() % 3 + 1
    assert self.etcd_client(endpoint=follower).get("a", serializable=True).kvs


def broken_watch(self):
    if watch := self.etcd_client().watch("a", resume=False):
        assert not watch.poll().canceled


@pytest.mark.costly
@pytest.mark.parametrize(
    ("procedure", "loses", "event", "label"),
    [
        (cut_off, False, "client 1 is cut off for", "client 1 (lead): ✕ lost request of etcd.put"),
        (turn, False, "client 2 goes next", "client 2 (read) → member"),
        (late_write, True, "the request is lost", "✕ lost request of etcd.put"),
        (late_write, True, "arrives late", "a delayed connection → member"),
        (lag, False, "the follower has yet to apply the last write", "put a=1"),
        (broken_watch, True, "the watch breaks", "watch a after revision"),
    ],
)
def test_an_event_of_the_search_is_among_the_steps(page_of, procedure, loses, event, label):
    tab = page_of(procedure, lost_replies=loses)
    tab.fill("#search", event)
    assert any(event in each for each in tab.locator(".call").all_inner_texts())
    assert labels(tab, label)
    assert layout_problems(tab) == []
