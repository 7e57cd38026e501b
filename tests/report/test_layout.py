"""No label overlaps another or is clipped, at 1280 pixels.

The suite checks a spread of traces. ``WAVETANK_ALL_TRACES=1 pytest tests/report/test_layout.py``
checks every shipped trace.
"""

import os

import pytest

from tests.report.browser import layout_problems, layout_problems_in_every_view
from tests.support.shipped_traces import shipped_traces
from wavetank import ControlPlaneConfig, Trace, evolve
from wavetank.core.traces.trace import with_section
from wavetank.core.traces.trace_file import read_trace
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.slow

SPREAD = ("raft-R5-", "etcd-E17-", "full-R3-", "kube-A1-", "kube-C2-", "kube-G1-", "network-N1-")
PATHS = (
    shipped_traces()
    if os.environ.get("WAVETANK_ALL_TRACES")
    else [shipped_traces(prefix)[0] for prefix in SPREAD]
)


@pytest.mark.costly
@pytest.mark.parametrize("path", PATHS, ids=lambda path: path.stem)
def test_no_label_overlaps_or_is_clipped(opened, path):
    tab = opened(read_trace(path))
    chart, violation = (tab.locator(each).bounding_box() for each in ("#chart", ".violation"))
    assert chart["height"] >= 0.55 * tab.viewport_size["height"]
    assert chart["y"] < violation["y"] < chart["y"] + chart["height"], "it opens at the violation"
    assert layout_problems_in_every_view(tab) == []


@pytest.mark.parametrize(
    ("style", "problem"),
    [
        (".line { height: 4px }", "overlap"),
        (".label { max-width: 60px; white-space: nowrap; overflow: hidden }", "clipped"),
        (".label { margin-left: 700px }", "clipped"),
    ],
)
def test_the_check_detects_a_broken_layout(opened, style, problem):
    tab = opened("kube-B1-")
    tab.add_style_tag(content=style)
    assert any(each.startswith(problem) for each in layout_problems(tab))


@pytest.mark.costly
@pytest.mark.parametrize("calls", [4, 60])
def test_the_steps_get_two_thirds_of_the_height_beside_the_whole_cause(opened, tab, calls):
    tab.set_viewport_size({"width": 1400, "height": 900})
    trace = with_section(read_trace(shipped_traces("kube-B1-")[0]), "Cause", ["a reason"] * 6)
    opened(with_section(trace, "Calls", ["a call"] * calls))
    chart, headline, cause = (
        tab.locator(each).first.bounding_box() for each in ("#chart", "#headline", ".explanation")
    )
    assert 600 <= chart["height"] < 900 - chart["y"]
    assert cause["y"] + cause["height"] < headline["height"]
    assert layout_problems(tab) == []


@pytest.mark.costly
@pytest.mark.parametrize(
    ("loses_quorum", "titles"),
    [
        (True, ["control plane", "member 1", "member 2", "member 3"]),
        (False, [*(f"replicaset-controller{n}" for n in ("", "#2", "#3")), "control plane"]),
    ],
)
def test_the_lanes_follow_the_obstacle_and_not_the_message(
    opened, tank_simulation, loses_quorum, titles
):
    hosts = ControlPlaneConfig(hosts=3)
    cluster = tank_simulation(machine=FullMachine, control_plane=hosts, check_model=False)
    assert cluster.inject("crash_host", "cp1")
    if loses_quorum:
        cluster.run_for(25)  # every controller fails over
        assert cluster.inject("crash_host", "cp2")
    cluster.run_for(4)
    run = cluster.current_run
    invariant = "etcd_has_leader_while_quorum_is_healthy"
    trace = Trace("full", run.config, tuple(run.actions), invariant, ("node n1",))
    tab = opened(evolve(trace, verdict="held", objects_read=("Service default/web",)))
    assert tab.locator(".lane > :first-child").all_inner_texts() == titles
    assert layout_problems(tab) == []


@pytest.mark.costly
def test_a_long_rollout_has_a_lane_for_each_component_that_changes_it(opened, tank_simulation):
    cluster = tank_simulation(check_model=False)
    assert cluster.kubectl.scale("web", 5)
    cluster.run_for(1)
    run = cluster.current_run
    trace = Trace(
        "kube", run.config, tuple(run.actions), "replicaset_creates_no_surplus_pods", ("web",)
    )
    tab = opened(evolve(trace, verdict="held", objects_read=("Deployment default/web",)))
    assert {"replicaset-controller", "scheduler"} <= set(tab.locator(".lane").all_inner_texts())
    assert tab.locator(".label.effect").count() > 4
    assert layout_problems(tab) == []
