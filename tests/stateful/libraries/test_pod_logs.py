"""The logs of pods, as a library reads and follows them."""

import time
from http.client import HTTPException

import pytest

from tests.stateful.concurrency.machines import failure_of, once, replays
from tests.stateful.libraries.machines import Kube, open_response
from wavetank import Behaviour, KubeConfig

pytestmark = pytest.mark.slow

PODS = "/api/v1/namespaces/default/pods"
LOG = f"{PODS}/etl/log"
LINES = ["$(HOSTNAME) reads $(DAY)", "connected", (30, "half done")]


class Launcher(Kube):
    config = KubeConfig(objects=())
    behaviours = {"etl:1": Behaviour(ends_after=60, logs=LINES, logs_at_exit=["rows=42"])}

    def launch(self, image="etl:1", **spec):
        container = {"name": "c", "image": image, "env": [{"name": "DAY", "value": "monday"}]}
        spec = {"restartPolicy": "Never", "containers": [container]} | spec
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "etl"}, "spec": spec}
        while self.state.get("Pod", "etl") is None:
            self.kubectl.create(pod)

    def start(self, **spec):
        self.launch(**spec)
        self.run_until(lambda state: state.get("Pod", "etl").status.phase == "Running", 60)
        return self.state.get("Pod", "etl").spec.node_name

    def log(self, query=""):
        code, body = self.send("GET", f"{LOG}?{query}")
        return body.splitlines() if code == 200 else (code, body and body["message"])

    def follow(self, query=""):
        """Return each line with the seconds until it came, and then those until the end."""
        began = time.time()
        with open_response(self.api_url, "GET", f"{LOG}?follow=true&{query}") as response:
            if response.status != 200:
                raise HTTPException(response.status)
            lines = [(round(time.time() - began), each.decode().strip()) for each in response]
        return [*lines, round(time.time() - began)]


@pytest.mark.costly
def test_a_log_grows_and_outlives_its_container():
    def go(self):
        self.start()
        assert self.log() == ["etl reads monday", "connected"]
        self.run_for(35)
        assert self.log("sinceSeconds=10") == ["half done"]
        self.run_for(60)
        assert self.state.get("Pod", "etl").status.phase == "Succeeded"
        assert self.log() == ["etl reads monday", "connected", "half done", "rows=42"]
        assert self.log("tailLines=2&follow=true") == ["half done", "rows=42"]
        assert self.log("tailLines=0") == []
        assert self.log("limitBytes=20") == ["etl reads monday", "con"]
        stamps = [each.split()[0] for each in self.log("timestamps=true")]
        assert sorted(set(stamps)) == stamps
        assert self.log(f"sinceTime={stamps[2][:19]}Z") == ["half done", "rows=42"]
        status = self.send("GET", f"{PODS}/etl")[1]["status"]["containerStatuses"][0]
        assert stamps[0] == status["state"]["terminated"]["startedAt"][:19] + ".000000000Z"

    once(go, Launcher)


@pytest.mark.costly
def test_a_followed_log_ends_with_its_container():
    def go(self):
        self.start()
        return self.follow("tailLines=1")

    assert once(go, Launcher) == [(0, "connected"), (30, "half done"), (60, "rows=42"), 60]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("disturb", "end"),
    [
        (lambda self, node: self.inject("container_crashes", "default/etl"), 10),
        (lambda self, node: self.inject("crash_process", f"kubelet-{node}"), 10),
        (lambda self, node: self.inject("crash_node", node), 55),
        (lambda self, node: self.kubectl.delete("pod/etl"), 10),
    ],
    ids=["crash", "kubelet", "node", "deletion"],
)
def test_an_interrupted_log_lacks_its_last_lines(disturb, end):
    class Quick(Launcher):
        durations = {"*": {"shutdown": 0}}

    def go(self):
        node = self.start()
        return self.concurrently(self.follow, lambda: (time.sleep(10), disturb(self, node)))[0]

    assert once(go, Quick) == [(0, "etl reads monday"), (0, "connected"), end]


@pytest.mark.costly
def test_previous_is_the_run_before_a_restart():
    def go(self):
        self.start(restartPolicy="OnFailure")
        missing = 'previous terminated container "c" in pod "etl" not found'
        assert self.log("previous=true") == (400, missing)
        self.run_for(40)
        before = self.log("timestamps=true")
        self.inject("container_crashes", "default/etl")
        self.run_for(10)
        assert self.log("previous=true&timestamps=true") == before
        assert self.log() == ["etl reads monday", "connected"]

    once(go, Launcher)


@pytest.mark.costly
def test_a_container_without_declared_lines_prints_one():
    def go(self):
        self.start(image="web:1", restartPolicy="Always")
        return self.log()

    assert once(go, Launcher) == ["container c of pod etl has started"]


@pytest.mark.costly
def test_the_errors_before_a_container_runs():
    def go(self):
        assert self.log() == (404, 'pods "etl" not found')
        init = [{"name": "setup", "image": "etl:1"}]
        self.launch(initContainers=init)
        assert self.log() == (204, "")
        assert self.log("container=x") == (400, "container x is not valid for pod etl")
        assert self.log("sinceSeconds=0")[0] == 422
        self.run_for(10)
        waiting = 'container "c" in pod "etl" is waiting to start: PodInitializing'
        assert self.log() == (400, waiting)
        assert self.log("container=setup") == ["etl reads $(DAY)", "connected"]

    once(go, Launcher)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("fault", "problem"), [("crash_node", "no route to host"), ("cut_node", "i/o timeout")]
)
def test_a_dead_node_is_an_internal_error(fault, problem):
    def go(self):
        self.inject(fault, self.start())
        return self.log()

    code, message = once(go, Launcher)
    assert code == 500
    assert ":10250/containerLogs/default/etl/c" in message and message.endswith(problem)


@pytest.mark.costly
def test_the_search_ends_a_log_early():
    def go(self):
        self.start()
        try:
            self.follow()
        except OSError, HTTPException:
            return
        self.run_for(1)
        assert self.state.get("Pod", "etl").status.phase == "Succeeded"

    once(go, Launcher)
    trace = failure_of(go, Launcher, lost_replies=True)
    assert "the log ends while the container runs" in str(trace.explanation)
    assert replays(trace, go, Launcher, lost_replies=True)


@pytest.mark.parametrize(
    "fields", [{"logs": "one"}, {"logs": [(5, "b"), (1, "a")]}, {"logs_at_exit": [(1, "a")]}]
)
def test_malformed_lines_are_refused(fields):
    with pytest.raises(ValueError, match="expected a list"):
        Behaviour(**fields)
