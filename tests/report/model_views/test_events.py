"""Arrows and notes of Kubernetes steps, derived from actions, observations and states."""

import pytest

from tests.support.shipped_traces import shipped_traces
from wavetank.core.models import model_named
from wavetank.core.scene import Arrow, Fate, MessageKind, Note
from wavetank.core.traces.trace_file import read_trace
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.failures import LoseAnswer, RefuseWrite, SlowAnswer
from wavetank.model.cluster.process_actions import CatchUp, Reconcile, Send
from wavetank.report.focus import EventRanker
from wavetank.report.model_views import scene_for_model
from wavetank.report.model_views.caches import stale_informer_objects

KUBE = model_named("kube")
CONTROLLER = "deployment-controller"
DECIDED = KUBE.step(KUBE.start(KUBE.config()), Reconcile(CONTROLLER)).state


def events(model, state, action):
    return list(
        scene_for_model(model).events_of(state, action, model_named(model).step(state, action))
    )


def focus_of(prefix):
    return EventRanker.of(read_trace(shipped_traces(prefix)[0]))


def test_a_request_shares_its_arrow_with_its_write_and_its_reply():
    request = events("kube", DECIDED, Send(CONTROLLER))[0]
    assert (request.source, request.target) == (f"process/{CONTROLLER}", "apiserver/api-1")
    assert request.about == ("ReplicaSet default/web-1",)
    assert request.reply.startswith("201 Created")


@pytest.mark.parametrize(
    ("fault", "fate", "is_written"),
    [
        (LoseAnswer, Fate.LOST, True),
        (SlowAnswer, Fate.DELAYED, True),
        (RefuseWrite, Fate.REJECTED, False),
    ],
)
def test_a_response_has_the_fate_of_its_fault(fault, fate, is_written):
    request, response = [
        e for e in events("kube", DECIDED, fault(CONTROLLER)) if isinstance(e, Arrow)
    ][:2]
    assert (request.traffic, bool(request.detail), request.reply) == (
        MessageKind.REQUEST,
        is_written,
        "",
    )
    assert (response.traffic, response.fate) == (MessageKind.RESPONSE, fate)
    assert (response.source, response.target) == (request.target, request.source)


def test_a_cache_is_stale_until_its_process_catches_up():
    written = KUBE.step(DECIDED, Send(CONTROLLER)).state
    (stale,) = stale_informer_objects(written, CONTROLLER)
    assert (stale.name, stale.cached) == ("ReplicaSet default/web-1", None)
    caught_up = KUBE.step(written, CatchUp(CONTROLLER)).state
    assert stale.name not in [each.name for each in stale_informer_objects(caught_up, CONTROLLER)]


@pytest.mark.parametrize(("model", "count"), [("served", 2), ("served-full", 1)])
def test_a_request_of_an_external_client_is_drawn(model, count):
    """Over a replicated etcd, the response is a later step."""
    built_model = model_named(model)
    found = events(
        model, built_model.start(built_model.config()), Call("me", "GET", "/api/v1/nothing")
    )
    assert [(e.traffic, e.fate) for e in found] == [
        (MessageKind.REQUEST, Fate.DELIVERED),
        (MessageKind.RESPONSE, Fate.REJECTED),
    ][:count]


@pytest.mark.slow
def test_data_loss_in_etcd_is_flagged_where_it_happens():
    steps = focus_of("full-R3-").timeline.steps
    warnings = [e for step in steps for e in step.events() if isinstance(e, Note) and e.warning]
    assert any(e.lane == "member/2" and e.message.startswith("log loses") for e in warnings)
    assert ("Pod default/web-1-1",) in [e.about for e in warnings]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("prefix", "step"), [("kube-B1-", 4), ("etcd-E10-", 13), ("kube-C7-", 92), ("kube-B2-", None)]
)
def test_focus_finds_the_first_difference_from_the_correct_model(prefix, step):
    found = focus_of(prefix).divergence
    assert (found and found.step) == step


@pytest.mark.slow
def test_a_user_request_that_reaches_etcd_in_its_own_step_is_drawn_as_sent():
    step = focus_of("full-E13-").timeline.steps[2]
    arrows = [e for e in step.events() if isinstance(e, Arrow)]
    assert [(e.source, e.fate) for e in arrows] == [
        ("users", Fate.DELIVERED),
        ("apiserver/api-2", Fate.DELIVERED),
    ]
