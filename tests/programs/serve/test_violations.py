"""A session reports each violated invariant once, even behind another violation."""

import json

import pytest

from wavetank.core.errors import InvariantRaised
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session


def forbidden_pods_invariant(name, is_forbidden):
    def check(plane):
        return [pod.metadata.name for pod in plane.objects("Pod") if is_forbidden(pod)]

    return Invariant(name, "kube", Kind.ALWAYS, "a test", check, "No such pod exists.")


@pytest.fixture
def session(monkeypatch):
    invariants = (
        forbidden_pods_invariant("no_pods", lambda pod: True),
        forbidden_pods_invariant("no_db_pod", lambda pod: pod.metadata.name == "db"),
        forbidden_pods_invariant("no_bound_pods", lambda pod: pod.spec.node_name),
    )
    monkeypatch.setattr("wavetank.programs.serve.session.invariants_for", lambda model: invariants)
    return Session(empty_cluster_config())


def create_pod(session, name):
    pod = {"metadata": {"name": name}, "spec": {"containers": [{"name": "c", "image": "c:1"}]}}
    session.call(Call("test", "POST", "/api/v1/namespaces/default/pods", body=json.dumps(pod)))


def reported_violations(session):
    return [(each.trace.invariant, each.trace.evidence) for each in session.broken]


def test_two_new_violations_in_one_step(session):
    create_pod(session, "db")
    assert reported_violations(session) == [("no_pods", ("db",)), ("no_db_pod", ("db",))]


def test_new_violation_behind_a_reported_one(session):
    create_pod(session, "web")
    create_pod(session, "db")
    assert reported_violations(session) == [("no_pods", ("web",)), ("no_db_pod", ("db",))]


def test_new_violation_in_a_later_small_step_of_the_same_action(session):
    create_pod(session, "web")
    session.act(CatchUp("scheduler"))
    assert reported_violations(session) == [("no_pods", ("web",)), ("no_bound_pods", ("web",))]
    assert session.broken[1].trace.actions[-1] == CatchUp("scheduler")


def test_an_invariants_exception_lets_the_session_go_on_and_is_raised_at_its_end(monkeypatch):
    invariants = (forbidden_pods_invariant("has_team", lambda pod: pod.metadata.labels["team"]),)
    monkeypatch.setattr("wavetank.programs.serve.session.invariants_for", lambda model: invariants)
    errors = []
    session = Session(empty_cluster_config(), on_invariant_error=errors.append)
    create_pod(session, "web")
    create_pod(session, "db")
    session.settle()
    assert [bool(pod.spec.node_name) for pod in session.plane.objects("Pod")] == [True, True]
    with pytest.raises(InvariantRaised, match="KeyError") as caught:
        session.rest()
    assert errors == [caught.value]
