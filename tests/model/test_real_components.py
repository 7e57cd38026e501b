"""A real component's requests are pending requests of its process, which never reconciles."""

import json

import pytest

from wavetank.model.apiserver import requests as typed
from wavetank.model.apiserver.forwarding import to_http_response, to_typed_request
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import LoseAnswer, RefuseWrite
from wavetank.model.cluster.process_actions import Send
from wavetank.model.cluster.real_components import FailByItself, IssueRequest

NAME = "replicaset-controller"
PODS = "/api/v1/namespaces/default/pods"
POD = {"kind": "Pod", "apiVersion": "v1", "metadata": {"generateName": "web-"}}
POD["spec"] = {"containers": [{"name": "web", "image": "web:1"}]}
CREATE = IssueRequest(NAME, "POST", PODS, body=json.dumps(POD))


def state_with_pending_request():
    return KUBE.step(KUBE.start(KubeConfig(real_components=(NAME,))), CREATE).state


def test_the_models_controller_does_no_work_in_place_of_a_real_one():
    state = KUBE.start(KubeConfig(real_components=(NAME,), warm_up=2))
    assert state.objects("ReplicaSet")
    assert not state.objects("Pod")
    assert run_fair_round(KUBE, state).processes[NAME].queue == ()


@pytest.mark.parametrize(
    ("action", "code", "pods"), [(Send, 201, 1), (RefuseWrite, 503, 0), (LoseAnswer, 504, 1)]
)
def test_faults_apply_to_a_real_request(action, code, pods):
    assert not state_with_pending_request().objects("Pod")
    step = KUBE.step(state_with_pending_request(), action(NAME))
    (answer,) = (each for each in step.observed if isinstance(each, Answered))
    assert isinstance(answer.request, typed.Create)
    assert (to_http_response(answer.response).code, len(step.state.objects("Pod"))) == (code, pods)


def test_a_failure_of_the_program_ends_its_process():
    process = KUBE.step(
        state_with_pending_request(), FailByItself(NAME, "crashes")
    ).state.processes[NAME]
    assert not process.up
    assert not process.running


def test_only_a_real_component_issues_requests():
    assert KUBE.why_not(KUBE.start(KubeConfig()), CREATE)
    assert (
        KUBE.why_not(state_with_pending_request(), IssueRequest("scheduler"))
        == "the process is not a real component"
    )


@pytest.mark.parametrize(
    ("method", "path", "body", "expected"),
    [
        ("GET", f"{PODS}/a", "", typed.Get("Pod", "default/a")),
        ("GET", PODS, "", typed.List("Pod", "default/")),
        ("POST", f"{PODS}/a/binding", '{"target":{"name":"n1"}}', typed.Bind("default/a", "n1")),
        ("POST", f"{PODS}/a/eviction", "{}", typed.Evict("default/a")),
        (
            "DELETE",
            f"{PODS}/a",
            '{"preconditions":{"uid":"u","resourceVersion":"7"},"gracePeriodSeconds":0}',
            typed.Delete("Pod", "default/a", "u", 7, 0, None),
        ),
        ("PUT", "/api/v1/namespaces/a/finalize", '{"spec":{}}', typed.Finalize("a")),
    ],
)
def test_an_http_request_is_labelled_with_the_closest_typed_one(method, path, body, expected):
    assert to_typed_request(HttpRequest(method, path, body=body)) == expected


@pytest.mark.parametrize("body", ["{", "[]", '{"metadata":7}', '{"spec":{"containers":3}}'])
def test_a_malformed_body_is_rejected_by_the_api_server(body):
    state = KUBE.start(KubeConfig(real_components=(NAME,)))
    state = KUBE.step(state, IssueRequest(NAME, "POST", PODS, body=body)).state
    (answer,) = (e for e in KUBE.step(state, Send(NAME)).observed if isinstance(e, Answered))
    assert answer.response.code in (400, 422)
