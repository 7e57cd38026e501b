"""The comparison notices a wrong model, and tolerates the latencies of real nodes."""

import pytest

from tests.real_nodes.suite import compare, listed
from tools.real_nodes.comparison import differences
from tools.real_nodes.scenario import Scenario
from tools.real_nodes.timeline import Event, History, Outage, Timeline
from wavetank.core.defects.source_edit import SourceEdit, apply_edits

SCENARIO = Scenario("example", 60, {})
START = {"created": 0, "web starts": 1, "ready": 10}


def timeline(*pods, role="new pod", outages=()):
    histories = [
        History(role, events=sorted(Event(second, what) for what, second in each.items()))
        for each in pods
    ]
    return Timeline(histories, [Outage(*each, "") for each in outages])


@pytest.mark.parametrize(
    ("real", "expected"),
    [
        (START, set()),
        ({"created": 2, "web starts": 5.5, "ready": 17}, set()),
        (START | {"web gets-SIGTERM": 20}, set()),
        (START | {"unready": 59}, set()),
        (START | {"ready": 13.5}, {"new pod: ready later on real nodes"}),
        (START | {"ready": 6.5}, {"new pod: ready earlier on real nodes"}),
        ({e: at + 9 for e, at in START.items()}, {"new pod: created later on real nodes"}),
        (START | {"unready": 50}, {"new pod: unready only on real nodes"}),
        ({"created": 0, "web starts": 1}, {"new pod: ready only in the model"}),
        (
            START | {"created": 2, "web starts": 0.5},
            {"new pod: web starts precedes created on real nodes"},
        ),
    ],
)
def test_the_events_of_a_pod(real, expected):
    assert differences(SCENARIO, timeline(real), timeline(START)) == expected


def test_a_pod_that_only_one_side_has():
    found = differences(SCENARIO, timeline(START, {"created": 30}), timeline(START))
    assert found == {"new pod: created only on real nodes"}


def test_pods_of_one_role_are_interchangeable_but_others_are_not():
    late = {what: second + 20 for what, second in START.items()}
    assert not differences(SCENARIO, timeline(START, late), timeline(late, START))
    assert differences(SCENARIO, timeline(START, role="new web-0"), timeline(START))


@pytest.mark.parametrize(
    ("real", "model", "expected"),
    [
        ([(5, 5)], [], {"requests fail only on real nodes"}),
        ([], [(5, 5)], {"requests fail only in the model"}),
        ([(5, 7), (9, 12)], [(4, 10)], set()),
        ([(5, 20)], [(5, 10)], {"requests fail for longer on real nodes"}),
        ([(5, 10)], [(5, 20)], {"requests fail for longer in the model"}),
    ],
)
def test_failed_requests(real, model, expected):
    assert differences(SCENARIO, timeline(outages=real), timeline(outages=model)) == expected


def in_model(module, function, old, new):
    return SourceEdit(f"wavetank.model.{module}", function, old, new)


WRONG_MODELS = {
    "a server keeps accepting": (
        in_model("machines.listening", "closing_time", "is False", "is None"),
        "graceful-shutdown",
        "requests fail only on real nodes",
    ),
    "a preStop hook takes no time": (
        in_model("kubelet.hooks", "pre_stop_seconds", "return ", "return 0 * "),
        "tutorial-prestop-5",
        "requests fail only in the model",
    ),
    "a preStop hook takes twice as long": (
        in_model("kubelet.hooks", "pre_stop_seconds", "return ", "return 2 * "),
        "tutorial-prestop-5",
        "old pod: web exits earlier on real nodes",
    ),
    "probes count from the container's start": (
        in_model("kubelet.probe_timers", "probe_timers", "== USUAL_PHASE", "is None"),
        "liveness-default",
        "new pod: ready only on real nodes",
    ),
    "sidecars stop in the order of their start": (
        in_model("kubelet.termination", "next_containers_to_stop", "[-1:]", "[:1]"),
        "sidecar-order",
        "old pod: second exits precedes first exits on real nodes",
    ),
}


@pytest.mark.costly
@pytest.mark.parametrize("mistake", WRONG_MODELS)
def test_a_wrong_model_differs_from_the_recordings(mistake, tank_simulation, tmp_path):
    edit, name, expected = WRONG_MODELS[mistake]
    assert expected not in set.union(*listed(name).values())
    with apply_edits([edit]):
        found, timelines = compare(name, tank_simulation, tmp_path)
    assert expected in found["always"], timelines
