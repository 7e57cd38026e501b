"""The cluster that a library sees has the forms, the Events and the admission of a real one.

The texts of errors are those of kube-apiserver 1.34.3.
"""

import json
import re
import time
from datetime import datetime
from uuid import UUID

import pytest

from tests.stateful.concurrency.machines import failure_of, once, replays
from tests.stateful.libraries.machines import CONFIG_MAPS, Kube, open_response
from tests.stateful.libraries.test_uses import SITE_KIND, SITES
from wavetank import Behaviour, ControlPlaneConfig, FullConfig, KubeConfig
from wavetank.invariants.deadlines.timers import has_cluster_changed
from wavetank.model.api.uids import name_suffix, numbered_uuid

pytestmark = pytest.mark.slow

CORE = "/api/v1/namespaces/default"
PODS = f"{CORE}/pods"
EVENTS = f"{CORE}/events"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


class Empty(Kube):
    config = KubeConfig(objects=())
    behaviours = {"crashes:1": Behaviour(ends_after=20, exit_code=3)}


class Replicated(Kube):
    config = FullConfig(kube=KubeConfig(objects=()))
    control_plane = ControlPlaneConfig(hosts=3)
    faults = {}


def pod(name, image="app:1", container=(), **spec):
    containers = [{"name": "c", "image": image, **dict(container)}]
    return {"metadata": {"name": name}, "spec": {"containers": containers, **spec}}


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


def conditions_of(machine, node):
    return machine.send("GET", f"/api/v1/nodes/{node}")[1]["status"]["conditions"]


def reasons(machine):
    return [each["reason"] for each in machine.send("GET", EVENTS)[1]["items"]]


# Nodes.


@pytest.mark.costly
def test_a_pod_that_needs_linux_and_ephemeral_storage_runs():
    def go(self):
        limits = {"resources": {"limits": {"ephemeral-storage": "1Gi"}}}
        selector = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
        self.send("POST", PODS, pod("p", container=limits, nodeSelector=selector))
        time.sleep(30)
        return self.send("GET", f"{PODS}/p")[1]["status"]["phase"]

    assert once(go, Empty) == "Running"


@pytest.mark.costly
def test_a_nodes_conditions_are_the_kubelets_and_its_heartbeat_stays_recent():
    def go(self):
        first = conditions_of(self, "n1")
        for wait in (200, 200, 3600, 290):
            time.sleep(wait)
            last = conditions_of(self, "n1")
            assert all(time.time() - seconds(each["lastHeartbeatTime"]) < 311 for each in last)
        return first, last

    first, last = once(go, Empty)
    assert [(each["type"], each["status"], each["reason"]) for each in first] == [
        ("MemoryPressure", "False", "KubeletHasSufficientMemory"),
        ("DiskPressure", "False", "KubeletHasNoDiskPressure"),
        ("PIDPressure", "False", "KubeletHasSufficientPID"),
        ("Ready", "True", "KubeletReady"),
    ]
    assert first[-1]["message"] == "kubelet is posting ready status"
    assert {each["lastTransitionTime"] for each in first + last} == {"2026-01-01T00:00:00Z"}


@pytest.mark.costly
def test_a_new_heartbeat_time_does_not_keep_the_cluster_from_settling():
    def go(self):
        posted = conditions_of(self, "n1")
        before = self._wavetank.plane
        time.sleep(400)
        assert conditions_of(self, "n1") != posted
        assert not has_cluster_changed(before, self._wavetank.plane)
        self.kubectl.cordon("n1")
        assert has_cluster_changed(before, self._wavetank.plane)

    once(go, Empty)


@pytest.mark.costly
def test_the_conditions_follow_a_node_that_stops_and_returns():
    def go(self):
        posted = conditions_of(self, "n1")[-1]["lastHeartbeatTime"]
        self.workers.shut_down("n1")
        time.sleep(120)
        for each in conditions_of(self, "n1"):
            assert (each["status"], each["reason"]) == ("Unknown", "NodeStatusUnknown")
            assert each["message"] == "Kubelet stopped posting node status."
            assert each["lastHeartbeatTime"] == posted < each["lastTransitionTime"]
        self.workers.power_on("n1")
        time.sleep(200)
        return conditions_of(self, "n1")

    memory, _, _, ready = once(go, Empty)
    assert (ready["type"], ready["reason"]) == ("Ready", "KubeletReady")
    assert memory["message"] == "kubelet has sufficient memory available"


# Names and IDs.


def test_uids_are_distinct_ascending_uuids_even_when_shortened():
    uids = [numbered_uuid(number) for number in range(1, 3000)]
    assert all(UUID(each).version == 4 and str(UUID(each)) == each for each in uids)
    assert uids == sorted(uids)
    assert len({each[:5] for each in uids}) == len({each[-5:] for each in uids}) == len(uids)
    assert len({name_suffix("x-", count) for count in range(3000)}) == 3000


@pytest.mark.costly
def test_an_object_has_one_name_and_one_uid_everywhere():
    def go(self):
        created = self.send("POST", CONFIG_MAPS, {"metadata": {"generateName": "x-"}})[1]
        assert re.fullmatch("x-[bcdfghjklmnpqrstvwxz2456789]{5}", created["metadata"]["name"])
        for kind, path in (("ConfigMap", CONFIG_MAPS), ("Pod", PODS), ("Event", EVENTS)):
            before = {
                e.metadata.name: e.metadata.uid
                for e in self.state.objects(kind, namespace="default", system=True)
            }
            listed = [each["metadata"] for each in self.send("GET", path)[1]["items"]]
            for each in listed:
                assert str(UUID(each["uid"])) == before[each["name"]]
                assert self.state.get(kind, each["name"]).metadata.uid == each["uid"]
            assert listed
        return sorted(each.metadata.name for each in self.state.objects("Pod"))

    assert all(re.fullmatch(r"web-\w+-\d", name) for name in once(go, Kube))


@pytest.mark.costly
def test_each_run_of_a_container_has_its_own_id():
    def go(self):
        self.send("POST", PODS, pod("p", "crashes:1"))
        seen = []
        for _ in range(12):
            time.sleep(5)
            seen += self.send("GET", f"{PODS}/p")[1]["status"]["containerStatuses"]
        return seen

    seen = once(go, Empty)
    runs = {e["containerID"]: e["state"]["running"] for e in seen if "running" in e["state"]}
    assert len(runs) == seen[-1]["restartCount"] + 1 > 1
    assert all(re.fullmatch("containerd://[0-9a-f]{64}", each) for each in runs)
    assert re.fullmatch("crashes@sha256:[0-9a-f]{64}", seen[0]["imageID"])
    restarted = [each for each in seen if each["lastState"]]
    for each in restarted:
        ended = each["lastState"]["terminated"]
        assert ended["startedAt"] == runs[ended["containerID"]]["startedAt"]
        assert (ended["containerID"] == each["containerID"]) == ("waiting" in each["state"])
    assert restarted


# Errors.


@pytest.mark.costly
def test_a_status_has_the_real_text():
    def go(self):
        self.send("POST", PODS, pod("fine"))
        requests = [
            ("GET", "/apis/apps/v1/namespaces/default/deployments/x", None),
            ("GET", f"{PODS}?fieldSelector=a%3Db", None),
            ("POST", PODS, pod("p", serviceAccountName="no")),
        ]
        for each in requests:
            with open_response(self.api_url, *each) as response:
                yield response.read().decode()

    head = '{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":'
    assert once(lambda self: list(go(self)), Empty) == [
        head + r'"deployments.apps \"x\" not found","reason":"NotFound",'
        '"details":{"name":"x","group":"apps","kind":"deployments"},"code":404}\n',
        head + '"field label not supported: a","reason":"BadRequest","code":400}\n',
        head + r'"pods \"p\" is forbidden: error looking up service account default/no: '
        r'serviceaccount \"no\" not found","reason":"Forbidden",'
        '"details":{"name":"p","kind":"pods"},"code":403}\n',
    ]


@pytest.mark.costly
def test_a_pod_in_a_new_namespace_gets_its_token_and_runs():
    def go(self):
        self.send("POST", "/api/v1/namespaces", {"metadata": {"name": "new"}})
        spec = self.send("POST", "/api/v1/namespaces/new/pods", pod("p"))[1]["spec"]
        assert spec["serviceAccountName"] == "default"
        assert spec["volumes"][0]["name"].startswith("kube-api-access-")
        time.sleep(5)
        return self.state.get("Pod", "new/p").status.phase

    assert once(go, Empty) == "Running"


@pytest.mark.costly
def test_a_claim_gets_the_default_class_and_a_pod_waits_for_its_claim():
    def go(self):
        volumes = [{"name": "d", "persistentVolumeClaim": {"claimName": "data"}}]
        self.send("POST", PODS, pod("p", volumes=volumes))
        time.sleep(30)
        assert self.state.get("Pod", "p").status.phase == "Pending"
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        claims = f"{CORE}/persistentvolumeclaims"
        self.send("POST", claims, {"metadata": {"name": "data"}, "spec": spec})
        time.sleep(60)
        assert self.send("GET", f"{claims}/data")[1]["status"]["phase"] == "Bound"
        return self.state.get("Pod", "p").status.phase

    assert once(go, Empty) == "Running"


@pytest.mark.costly
def test_an_object_that_is_too_large_for_etcd_is_refused():
    def go(self):
        def site(size):
            metadata = {"name": "a", "annotations": {"a": "a" * 200_000}}
            head = {"apiVersion": "example.com/v1", "kind": "Site", "metadata": metadata}
            return head | {"spec": {"text": "a" * (size - 200_000)}}

        kind = json.loads(json.dumps(SITE_KIND))
        schema = kind["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
        schema["x-kubernetes-preserve-unknown-fields"] = True
        self.send("POST", DEFINITIONS, kind)
        variable = {"env": [{"name": "A", "value": "a" * 1_600_000}]}
        answers = [
            self.send("POST", SITES, site(1_580_000)),
            self.send("POST", SITES, site(2_200_000)),
            self.send("POST", SITES, site(1_560_000)),
            self.send("PATCH", f"{SITES}/a", {"spec": {"more": "a" * 100_000}}),
            self.send("POST", PODS, pod("p", container=variable)),
        ]
        assert "more" not in self.send("GET", f"{SITES}/a")[1]["spec"]
        return [(code, body.get("message", "")[:35]) for code, body in answers]

    of_etcd = (500, "etcdserver: request is too large")
    of_grpc = (500, "rpc error: code = ResourceExhausted")
    assert once(go, Empty) == [of_etcd, of_grpc, (201, ""), of_etcd, of_etcd]


# Events.


@pytest.mark.costly
@pytest.mark.parametrize("base", [Empty, Replicated])
def test_a_pending_pod_is_explained_by_its_events(base):
    def go(self):
        self.send("POST", PODS, pod("p", container={"resources": {"requests": {"cpu": "64"}}}))
        time.sleep(5)
        return self.send("GET", f"{EVENTS}?fieldSelector=involvedObject.name%3Dp")[1]["items"]

    (event,) = once(go, base)
    assert (event["type"], event["reason"]) == ("Warning", "FailedScheduling")
    assert "Insufficient cpu" in event["message"]


@pytest.mark.costly
def test_a_watch_gets_each_event_when_it_occurs_and_a_repeat_raises_its_count():
    def go(self):
        self.send("POST", PODS, pod("p", "crashes:1"))
        began = time.time()
        with open_response(self.api_url, "GET", f"{EVENTS}?watch=1&timeoutSeconds=45") as stream:
            events = [(json.loads(line), time.time()) for line in stream]
        assert time.time() - began == pytest.approx(45, abs=1)
        started = [(each, at) for each, at in events if each["object"]["reason"] == "Started"]
        assert [each["type"] for each, _ in started] == ["ADDED", "MODIFIED"]
        assert all(at - seconds(each["object"]["lastTimestamp"]) < 1 for each, at in started)
        time.sleep(100)
        name = started[0][0]["object"]["metadata"]["name"]
        count = self.state.get("Event", name).count
        assert 2 < count == self.send("GET", f"{EVENTS}/{name}")[1]["count"]

    once(go, Empty)


@pytest.mark.costly
def test_a_deleted_event_returns_only_if_it_recurs():
    def go(self):
        self.send("POST", PODS, pod("p", "crashes:1"))
        time.sleep(5)
        self.send("DELETE", EVENTS)
        assert reasons(self) == []
        time.sleep(60)
        return reasons(self)

    later = once(go, Empty)
    assert "Started" in later
    assert "Scheduled" not in later


@pytest.mark.costly
def test_events_that_occur_before_an_outage_are_stored_after_it():
    def go(self):
        self.send("POST", PODS, pod("p"))
        time.sleep(5)
        self.hosts.shut_down("cp2")
        self.hosts.shut_down("cp3")
        assert self.send("GET", EVENTS)[0] >= 500
        self.hosts.power_on("cp2")
        time.sleep(200)
        return reasons(self)

    assert {"Scheduled", "Started"} <= set(once(go, Replicated))


@pytest.mark.costly
def test_the_default_roles_and_priority_classes_exist():
    def go(self):
        classes = self.send("GET", "/apis/scheduling.k8s.io/v1/priorityclasses")[1]["items"]
        role = self.send("GET", "/apis/rbac.authorization.k8s.io/v1/clusterroles/view")
        return len(classes), role[0]

    assert once(go, Empty) == (2, 200)


@pytest.mark.costly
def test_the_trace_of_code_that_reads_events_replays():
    class Unvaried(Kube):
        config = KubeConfig(objects=())
        vary = ()

    def wrong(self):
        self.send("POST", PODS, pod("p"))
        time.sleep(120)
        assert "Finished" in reasons(self)

    assert replays(failure_of(wrong, Unvaried), wrong, Unvaried)
