"""No label overlaps another or is clipped, at 1280 pixels.

The suite checks a spread of traces. ``WAVETANK_ALL_TRACES=1 pytest tests/report/test_layout.py``
checks every shipped trace.
"""

import os

import pytest

from tests.report.browser import layout_problems, layout_problems_in_every_view
from tests.support.shipped_traces import shipped_traces
from wavetank.core.traces.trace_file import read_trace

pytestmark = pytest.mark.slow

SPREAD = ("raft-R5-", "etcd-E17-", "full-R3-", "kube-A1-", "kube-C2-", "kube-G1-", "network-N1-")
PATHS = (
    shipped_traces()
    if os.environ.get("WAVETANK_ALL_TRACES")
    else [shipped_traces(prefix)[0] for prefix in SPREAD]
)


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
