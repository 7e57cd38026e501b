"""A session is a trace: what clients did can be done again, without them."""

import json

import pytest
from attrs import evolve

from wavetank.core.runs.run import state_digests
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.cluster.clients import Call
from wavetank.model.digest import digest
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.replicated import ReplicatedSession
from wavetank.programs.serve.session import Session

PODS = "/api/v1/namespaces/default/pods"
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"containers": [{"name": "web", "image": "web:1"}]},
}


def session_with_watched_pod() -> Session:
    """A cluster in which somebody has watched how a pod came to run."""
    session = Session(empty_cluster_config())
    watch = session.call(Call("somebody", "GET", f"{PODS}?watch=1"))
    assert watch == "somebody #1"
    assert session.deliver(watch) == ()
    made = session.call(Call("somebody", "POST", PODS, body=json.dumps(POD)))
    assert isinstance(made, HttpResponse) and made.code == 201
    session.settle()
    events = session.deliver(watch)
    assert [event.type for event in events][:2] == ["ADDED", "MODIFIED"]
    assert thaw(events[-1].object)["status"]["phase"] == "Running"
    return session


@pytest.mark.slow
def test_session_replays_from_its_trace_to_the_same_state() -> None:
    session = session_with_watched_pod()
    again = load_trace(dump_trace(session.trace()), "session.json")
    after = state_digests(session.run.model, again.config, again.actions)[-1]
    assert after == digest(session.plane)
    assert replay(again).outcome == "holds"


@pytest.mark.slow
def test_pod_has_an_unschedulable_reason_until_it_is_bound() -> None:
    session = Session(empty_cluster_config())

    def scheduled(method: str, path: str, body: object) -> dict[str, str]:
        session.call(Call("somebody", method, path, body=json.dumps(body)))
        session.settle()
        there = session.call(Call("somebody", "GET", f"{PODS}/web"))
        assert isinstance(there, HttpResponse)
        said = thaw(there.body)["status"]["conditions"]
        return next(each for each in said if each["type"] == "PodScheduled")

    reported = scheduled(
        "POST", PODS, POD | {"spec": POD["spec"] | {"nodeSelector": {"disk": "ssd"}}}
    )
    assert (reported["status"], reported["reason"]) == ("False", "Unschedulable")
    assert "didn't match Pod's node affinity/selector" in reported["message"]
    name = session.plane.nodes[0]
    node = {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "labels": {"disk": "ssd"}},
    }
    assert scheduled("PUT", f"/api/v1/nodes/{name}", node)["status"] == "True"


@pytest.mark.costly
def test_replicated_etcd_responds_after_the_write_is_committed() -> None:
    session = ReplicatedSession(empty_cluster_config())
    made = session.call(Call("somebody", "POST", PODS, body=json.dumps(POD)))
    assert isinstance(made, HttpResponse) and made.code == 201
    session.settle()
    there = session.call(Call("somebody", "GET", f"{PODS}/web"))
    assert isinstance(there, HttpResponse) and thaw(there.body)["status"]["phase"] == "Running"
    again = load_trace(dump_trace(session.trace()), "session.json")
    after = state_digests(session.run.model, again.config, again.actions)[-1]
    assert after == digest(session.run.state)
    session.rest()
    assert not session.broken


@pytest.mark.slow
def test_client_only_actions_are_never_drawn_by_a_driver() -> None:
    session = session_with_watched_pod()
    drawn = {type(action).__name__ for action in session.run.model.enabled(session.plane)}
    assert "CatchUp" in drawn or "PassTime" in drawn
    assert not drawn & {"Call", "Deliver", "HangUp"}


@pytest.mark.slow
def test_time_advances_from_one_timer_to_the_next() -> None:
    session = session_with_watched_pod()
    session.hang_up("somebody #1")
    before = session.now
    session.until_due()
    session.pass_time(100)
    assert session.now > before + 100
    assert not session.broken


def test_clock_starts_at_the_configured_time() -> None:
    noon = "2026-11-28T12:00:00Z"
    session = Session(evolve(empty_cluster_config(), begins=noon))
    assert format_time(session.now) == noon
    again = load_trace(dump_trace(session.trace()), "session.json")
    assert again.config.begins == noon
    with pytest.raises(ValueError, match="begins: expected a time"):
        evolve(empty_cluster_config(), begins="noon")


def test_bookmarks_are_sent_only_with_allow_watch_bookmarks() -> None:
    session = Session(empty_cluster_config())
    takes = session.call(Call("one", "GET", f"{PODS}?watch=1&allowWatchBookmarks=true"))
    other = session.call(Call("other", "GET", f"{PODS}?watch=1"))
    assert isinstance(takes, str) and isinstance(other, str)
    session.settle()
    assert [each.type for each in session.deliver(takes)] == ["BOOKMARK"]  # after what is there
    assert session.deliver(other) == ()
    (mark,) = session.bookmark(takes)
    assert thaw(mark.object)["metadata"] == {"resourceVersion": str(session.plane.store.revision)}
    assert session.bookmark(other) == ()


def test_write_with_a_lost_response_has_taken_effect() -> None:
    session = Session(empty_cluster_config())
    answer = session.call(Call("somebody", "POST", PODS, body=json.dumps(POD), fault="lost"))
    assert isinstance(answer, HttpResponse) and answer.code == 504
    assert session.plane.object("Pod", "default/web") is not None


@pytest.mark.slow
def test_a_claim_outlives_its_deletion_while_a_pod_uses_it() -> None:
    session = Session(empty_cluster_config())
    claims = "/api/v1/namespaces/default/persistentvolumeclaims"
    asked = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    by_default = {"storageclass.kubernetes.io/is-default-class": "true"}
    standard = {
        "metadata": {"name": "standard", "annotations": by_default},
        "provisioner": "disks.example.com",
    }

    def ask(method: str, path: str, body: object = None) -> HttpResponse:
        answer = session.call(Call("somebody", method, path, body=json.dumps(body) if body else ""))
        session.settle()
        assert isinstance(answer, HttpResponse)
        return answer

    ask("POST", "/apis/storage.k8s.io/v1/storageclasses", standard)
    ask("POST", claims, {"metadata": {"name": "data"}, "spec": asked})
    status = thaw(ask("GET", f"{claims}/data").body)["status"]
    assert status == {
        "phase": "Bound",
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Gi"},
    }
    ask("POST", PODS, {**POD, "spec": {**POD["spec"], "volumes": [volume]}})  # type: ignore[dict-item]
    ask("DELETE", f"{claims}/data")
    assert "deletionTimestamp" in thaw(ask("GET", f"{claims}/data").body)["metadata"]
    ask("DELETE", f"{PODS}/web")
    session.pass_time(60)
    assert ask("GET", f"{claims}/data").code == 404
    assert thaw(ask("GET", "/api/v1/persistentvolumes").body)["items"] == []


@pytest.mark.slow
def test_namespace_has_a_service_account_and_pod_awaits_first_probe() -> None:
    session = Session(empty_cluster_config())
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 20}
    slow = {**POD, "spec": {"containers": [{"name": "a", "image": "a", "readinessProbe": probe}]}}
    session.call(Call("somebody", "POST", PODS, body=json.dumps(slow)))
    session.settle()
    assert session.plane.object("ServiceAccount", "default/default") is not None
    session.pass_time(19)
    assert session.waits and not session.plane.object("Pod", "default/web").status.ready
    session.pass_time(1)
    assert session.plane.object("Pod", "default/web").status.ready
