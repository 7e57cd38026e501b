"""``etcd_url`` serves the v2 API as a real etcd does, and the search finds its clients' races."""

import json
import time
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from urllib.parse import urlencode, urlsplit

import pytest

from tests.stateful.concurrency.machines import brief, failure_of, machine_of, replays, summary_of
from tests.stateful.libraries.machines import Etcd, request
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import dump_trace
from wavetank.programs.etcd.server import find_binary, run_etcd
from wavetank.report.terminal import format_brief_counterexample

pytestmark = pytest.mark.slow

REQUESTS = """
    GET /; GET /a; GET /x/y/z; PUT /a value=1; PUT /a value=2; GET /a quorum=true; PUT /a/b value=1
    GET /a/b; PUT /a value=3&prevExist=false; PUT /a value=3&prevExist=true; PUT /b prevExist=true
    PUT /a value=4&prevValue=3; PUT /a value=5&prevValue=3; PUT /a prevIndex=@4; PUT /a prevValue=
    PUT /a value=é %26&prevIndex=@4; PUT /a prevIndex=@1&prevValue=9; PUT /a prevIndex=x
    PUT /a value=6&ttl=600; PUT /a refresh=true&ttl=500&prevExist=true; PUT /a refresh=true&ttl=400
    PUT /a refresh=true; PUT /a refresh=true&ttl=5&value=1; PUT /b refresh=true&ttl=5; PUT /a ttl=-1
    PUT /a value=7&ttl=; GET /a recursive=yes; PUT /a prevExist=no; PUT /a wait=true; PUT / value=1
    PUT /d/e/f value=1; PUT /d/_h value=1; PUT /d/g dir=true; PUT /d/g dir=true; PUT /d value=1
    PUT /d/g dir=true&prevExist=false; PUT /d prevValue=1; POST /q value=1; POST /q/ value=2&ttl=600
    POST /a value=1; GET /d sorted=true; GET / recursive=true&sorted=true; GET /d/e/; GET /d/_h
    PUT /n value=1&noValueOnSuccess=true; PUT /n dir=true; DELETE /n dir=true; DELETE /; DELETE /b
    DELETE /d; DELETE /d dir=true; DELETE /d prevValue=1; DELETE /a prevValue=1
    DELETE /a prevValue=7; DELETE /d/e/f; GET /d/e; DELETE /d recursive=true; GET /d/g
    GET /a wait=true&waitIndex=@1; GET /a wait=true&waitIndex=@3; GET /a wait=true&waitIndex=@8
    GET /d wait=true&waitIndex=@1; GET /d wait=true&waitIndex=@12&recursive=true
    GET /d/_h wait=true&waitIndex=@13; GET / wait=true&waitIndex=@14&recursive=true
    PUT /t value=1&ttl=2; GET /t wait=true; GET /t
"""
"""``@N`` stands for the index of the Nth write."""


@contextmanager
def open_keys(url, method, key, form="", timeout=None):
    connection = HTTPConnection(urlsplit(url).netloc, timeout=timeout)
    has_body = method in ("PUT", "POST")
    target = f"/v2/keys{key}" if has_body else f"/v2/keys{key}?{form}"
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    with closing(connection):
        connection.request(method, target, form.encode() if has_body else None, headers)
        with connection.getresponse() as response:
            yield response


def send(url, method, key, **form):
    with open_keys(url, method, key, urlencode(form)) as response:
        return json.load(response)


def answers(url):
    """Return each status, index and body, with the indexes counted from the first one."""
    with open_keys(url, "GET", "/") as response:
        first = int(response.headers["X-Etcd-Index"])

    def relative(text):
        for index in range(first + 40, first - 1, -1):
            text = text.replace(f"{index:020}", f"@{index - first}")
        return text

    def comparable(data):
        for name in ("index", "modifiedIndex", "createdIndex"):
            if data.get(name):
                data[name] -= first
        if data.get("errorCode") == 101:  # its cause has absolute indexes
            data["cause"] = data["cause"].count("!=")
        if "expiration" in data:
            data["expiration"] = round(data.pop("ttl", 0), -1)
        return data

    found = []
    for line in REQUESTS.strip().replace("\n", ";").split(";"):
        method, key, *rest = line.split(maxsplit=2)
        form = "".join(rest)
        for number in range(20, 0, -1):
            form = form.replace(f"@{number}", str(first + number))
        with open_keys(url, method, key, form) as response:
            index = int(response.headers["X-Etcd-Index"])
            body = json.loads(relative(response.read().decode()), object_hook=comparable)
            found.append((line, response.status, index and index - first, body))
    return found


@pytest.mark.costly
def test_the_answers_equal_those_of_etcd(tank_simulation):
    options = ("--enable-v2", "--heartbeat-interval=10", "--election-timeout=100")
    with run_etcd(find_binary(), *options) as etcd:
        url = f"http://{etcd.address}"
        while request(url, "GET", "/health")[0] != 200:
            time.sleep(0.05)
        real = answers(url)
    cluster = tank_simulation(machine=machine_of(lambda self: answers(self.etcd_url), Etcd))
    assert cluster.etcd_url
    for ours, theirs in zip(cluster.go(), real, strict=True):
        assert ours == theirs


def lock(url, *, resumes):
    while error := send(url, "PUT", "/lock", value="a", prevExist="false").get("errorCode"):
        found = send(url, "GET", "/lock")
        if "node" in found:
            start = {"waitIndex": found["node"]["modifiedIndex"] + 1} if resumes else {}
            send(url, "GET", "/lock", wait="true", **start)
    assert not error
    send(url, "DELETE", "/lock")


def contend(*, resumes):
    def go(self):
        url = self.etcd_url
        self.concurrently(*[lambda: lock(url, resumes=resumes)] * 2, pause=0)

    return go


@pytest.mark.costly
def test_a_watch_without_an_index_misses_a_release():
    go = contend(resumes=False)
    trace = failure_of(go, Etcd)
    assert "blocks forever" in trace.evidence[-1]
    assert "etcd.watch(/lock) -> OK at index 3" in brief(trace, "Calls")
    assert replays(trace, go, Etcd)


@pytest.mark.costly
def test_a_watch_from_the_next_index_gets_the_release():
    assert "held" in summary_of(contend(resumes=True), Etcd)


@pytest.mark.costly
def test_a_retry_after_a_lost_reply_appends_twice():
    def go(self):
        for _ in range(2):
            try:
                if "node" in send(self.etcd_url, "POST", "/queue", value="a"):
                    break
            except ConnectionError:
                continue
        assert len(self.etcd_client().get("/v2/keys/queue/", prefix=True).kvs) == 1

    trace = failure_of(go, Etcd, lost_replies=True)
    assert "etcd.create(/queue)" in brief(trace, "Cause")


@pytest.mark.costly
def test_a_stream_gets_each_event_except_refreshes_and_hidden_keys():
    def go(self):
        url = self.etcd_url
        with open_keys(url, "GET", "/d", "wait=true&recursive=true&stream=true") as stream:
            send(url, "PUT", "/d/a", value="1", ttl=5)
            send(url, "PUT", "/d/_hidden", value="1")
            time.sleep(3)
            send(url, "PUT", "/d/a", refresh="true", ttl=5)
            renewed = time.time()
            assert [json.loads(stream.readline())["action"] for _ in range(2)] == ["set", "expire"]
            assert 5 <= round(time.time() - renewed) <= 6

    assert "held" in summary_of(go, Etcd)


@pytest.mark.costly
def test_the_members_have_the_url_of_the_test():
    def go(self):
        assert request(self.etcd_url, "GET", "/v2/machines") == (200, self.etcd_url)
        members = request(self.etcd_url, "GET", "/v2/members")[1]["members"]
        assert [each["clientURLs"] for each in members] == [[self.etcd_url]] * 3
        assert request(members[0]["clientURLs"][0], "GET", "/v2/keys")[0] == 200

    assert "held" in summary_of(go, Etcd)


@pytest.mark.parametrize(
    ("stored", "compared"), [("open sesame 42", "old sesame 41"), ("sesame", "oldsesame")]
)
def test_a_password_is_in_no_report_or_trace(stored, compared):
    def go(self):
        send(self.etcd_url, "PUT", "/db/password", value=stored)
        refusal = send(self.etcd_url, "PUT", "/db/password", prevValue=compared)
        assert send(self.etcd_url, "GET", "/db/password") == refusal

    trace = failure_of(go, Etcd)
    assert "sesame" not in "".join((*format_brief_counterexample(trace), dump_trace(trace)))


@pytest.mark.costly
def test_the_ttl_of_a_directory_is_refused_by_name():
    with pytest.raises(BadInput, match="TTL of a v2 directory is not simulated"):
        summary_of(lambda self: send(self.etcd_url, "PUT", "/d", dir="true", ttl=5), Etcd)
