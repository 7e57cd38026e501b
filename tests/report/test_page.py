"""The page of a counterexample: self-contained, safe, and true to the trace."""

import json
import re
import shutil
from collections.abc import Callable, Iterator
from importlib.resources import files
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from tests.paths import ROOT
from tests.shipped_traces import shipped_traces
from wavetank.inventory.configuration import config_of
from wavetank.manifests import read_manifests
from wavetank.report.page import SCRIPTS, render_page, write_page
from wavetank.report.page_data import build_page_data
from wavetank.support.errors import BadInput
from wavetank.traces.replay import replay
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import read_trace
from wavetank.worlds import layer_named

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
BARS = 140
"""Pixels of a window's height that the browser takes for itself."""

Opened = Callable[..., Any]


@pytest.fixture(scope="module")
def tab() -> Iterator[Any]:
    """Of one browser for all: to start it takes longer than any test."""
    if CHROMIUM is None:
        pytest.skip("chromium is not installed")
    with pytest.importorskip("playwright.sync_api").sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=CHROMIUM, args=["--disable-gpu"])
        yield browser.new_page()
        browser.close()


@pytest.fixture
def opened(tab: Any, tmp_path: Path) -> Iterator[Opened]:
    """``opened(trace, place, size)``: its page in a window, with nothing said on the console."""
    complaints: list[object] = []
    for event in ("console", "pageerror"):
        tab.once(event, lambda said: complaints.append(said))

    def open_page(trace: Trace, place: str = "", size: tuple[int, int] = (800, 600)) -> Any:
        write_page(trace, tmp_path / "page.html")
        tab.set_viewport_size({"width": size[0], "height": size[1] - BARS})
        tab.goto((tmp_path / "page.html").as_uri() + place)
        return tab

    yield open_page
    assert not complaints


@pytest.fixture(scope="module")
def trace() -> Trace:
    """A counterexample of R3 in which messages fly: the shortest has one member."""
    return read_trace(shipped_traces("raft-R3-leader")[0])


@pytest.fixture(scope="module")
def data(trace: Trace) -> dict[str, Any]:
    return build_page_data(trace)


def test_the_page_needs_no_network(trace: Trace) -> None:
    text = render_page(trace)
    assert not re.search(r"""(src|href)\s*=\s*["']|@import|url\((?!#)""", text)
    assert "https://" not in text
    assert "default-src 'none'" in text


def test_each_script_stays_small() -> None:
    for name in SCRIPTS:
        script = files("wavetank.report") / name
        assert len(script.read_text(encoding="utf-8").splitlines()) <= 250


def test_text_in_a_trace_cannot_end_the_script_or_run(trace: Trace) -> None:
    evil = "</script><script>alert(1)</script><!-- $title ${x}"
    text = render_page(evolve(trace, evidence=(evil,), driver=evil))
    assert "alert(1)</script>" not in text
    embedded = re.search(r'type="application/json">(.*?)</script>', text, re.DOTALL)
    assert embedded is not None
    assert json.loads(embedded.group(1))["evidence"] == [evil]


def test_every_step_has_its_sentence_and_only_what_changed(
    trace: Trace, data: dict[str, Any]
) -> None:
    assert [step["say"] for step in data["steps"]] == [a.sentence() for a in trace.actions]
    state = dict(data["start"])
    for step in data["steps"]:
        for lane, shown in step["now"].items():
            assert shown != state.get(lane), "a lane that did not change is not repeated"
            state[lane] = shown
    assert "leads" in [standing for standing, _ in state.values()]
    facts = {tuple(map(str, fact)) for fact in data["facts"]}
    assert len(facts) == len(data["facts"]), "each line is told once"


def test_the_violation_is_marked_at_the_last_step(data: dict[str, Any], trace: Trace) -> None:
    assert [step["broken"] for step in data["steps"]] == [False] * (len(data["steps"]) - 1) + [True]
    assert data["evidence"] == list(trace.evidence)
    assert data["defect"]["id"] == "R3"
    assert data["length"] == f"{len(trace.actions)} steps"
    assert data["steps"][-1]["where"] == f"step {len(trace.actions)} of {len(trace.actions)}"


def test_a_message_flies_from_where_it_was_sent_to_where_it_arrives(data: dict[str, Any]) -> None:
    arrived = [flight for flight in data["flights"] if flight[-1] == "delivered"]
    assert arrived
    for _, _, message, word, sent, ended, _ in arrived:
        assert 0 < sent < ended
        assert data["steps"][ended - 1]["moved"] == message
        assert message.startswith(word)


def test_a_trace_that_cannot_be_replayed_says_so_on_the_page(trace: Trace) -> None:
    from wavetank.model.raft.group.rules import Apply

    stale = evolve(trace, actions=(Apply(1), *trace.actions), digests=())
    warning = build_page_data(stale)["warning"]
    assert warning.startswith("Step 1 is not possible in the model of today: ")


def test_a_trace_that_breaks_in_the_middle_of_a_schedule_has_not_drifted() -> None:
    trace = read_trace(shipped_traces("kube-B1")[0])
    assert build_page_data(trace)["warning"] == ""
    assert replay(trace).drifted is None


def test_where_it_cannot_be_written_is_bad_input(trace: Trace, tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="cannot be written"):
        write_page(trace, tmp_path / "no" / "such" / "folder" / "x.html")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("place, current", [("#step=2", "2"), ("#step=99", "last"), ("", "last")])
def test_a_browser_draws_every_row_and_goes_to_the_step_in_the_address(
    trace: Trace, opened: Opened, place: str, current: str
) -> None:
    dom = opened(trace, place).content()
    steps = len(trace.actions)
    assert dom.count('class="row') == steps + 1
    wanted = str(steps) if current == "last" else current
    assert _current(dom) == [wanted]
    assert f"step {wanted} of {steps}" in dom
    assert 'class="row trace broken"' in dom
    assert 'marker-end="url(#tip)"' in dom


@pytest.mark.parametrize(
    "keys, step",
    [
        (["Home"], 0),
        (["Home", "ArrowDown", "ArrowRight"], 2),
        (["ArrowUp"], -2),
        (["k", "End"], -1),
    ],
)
def test_keys_step_through_the_page(
    trace: Trace, opened: Opened, keys: list[str], step: int
) -> None:
    tab = opened(trace)
    for key in keys:
        tab.keyboard.press(key)
    dom = tab.content()
    wanted = range(len(trace.actions) + 1)[step]
    assert _current(dom) == [str(wanted)]


@pytest.mark.parametrize(
    ("name", "size"),
    [
        ("kube-B1", (1280, 800)),
        ("kube-B5", (1280, 800)),
        ("kube-B7", (1280, 800)),
        ("kube-G3", (1920, 1080)),
        ("raft-R3-leader", (1280, 800)),
    ],
)
def test_the_chart_has_the_room_and_the_lane_that_matters_is_in_sight(
    opened: Opened, name: str, size: tuple[int, int]
) -> None:
    saved = read_trace(shipped_traces(name)[0])
    seen = opened(saved, size=size).evaluate(
        """(() => {
            const chart = document.getElementById("chart");
            const heads = [...document.querySelectorAll(".lanes-head .lane")].map((head) => [
              head.textContent, head.scrollHeight <= head.clientHeight + 1,
              head.getBoundingClientRect().right <= chart.clientWidth]);
            const said = document.querySelector(".evidence li").textContent;
            const evidence = document.body.innerText.split(said).length - 1;
            const header = document.querySelector("header");
            const whole = header.scrollHeight <= header.clientHeight + 1;
            return {chart: chart.clientHeight / innerHeight, heads, evidence, whole};
        })()""",
    )
    assert seen["chart"] >= 0.6
    assert all(fits for _, fits, _ in seen["heads"]), "a lane's name stays in its head"
    if len(seen["heads"]) > 1:
        assert all(in_sight for _, _, in_sight in seen["heads"][:2])
    assert seen["evidence"] == 1, "the evidence is there once"
    assert seen["whole"], "nothing is cut off in the header"


def test_the_configuration_of_a_trace_from_manifests_is_folded_and_takes_no_room(
    opened: Opened,
) -> None:
    port = ROOT / "examples" / "port"
    config, _ = config_of(read_manifests([str(port)]))
    layer = layer_named("kube")
    action = next(a for a in layer.enabled(layer.start(config)) if a.kind() == "catch_up")
    made = Trace("kube", config, (action,), "uids_are_unique", ("made up",))
    seen = opened(made, size=(1280, 800)).evaluate(
        """(() => {
            const share = () => document.getElementById("chart").clientHeight / innerHeight;
            const settings = document.getElementById("settings");
            const folded = [settings.open, share()];
            settings.open = true;
            return [folded, share(), document.getElementById("facts").textContent];
        })()""",
    )
    (is_open, folded), unfolded, said = seen
    assert not is_open
    assert folded == unfolded >= 0.6
    assert "Deployment harbour (3 replicas, harbour/office:v1)" in said


def test_a_search_leaves_the_steps_that_match_and_escape_brings_all_back(
    opened: Opened,
) -> None:
    trace = read_trace(shipped_traces("raft-R3-leader")[0])
    seen = opened(trace).evaluate(
        """(() => {
            const rows = () => [...document.querySelectorAll(".row")]
              .map((row) => Number(row.dataset.step)).sort((a, b) => a - b);
            const search = document.getElementById("search");
            search.value = "RESTARTS";
            search.dispatchEvent(new Event("input"));
            const found = rows();
            document.dispatchEvent(new KeyboardEvent("keydown", {key: "Escape"}));
            document.querySelector(".lanes-head .lane").click();
            const lane = rows();
            document.querySelector(".lanes-head .lane").click();
            return {found, lane, all: rows().length};
        })()""",
    )
    restarts = [n for n, a in enumerate(trace.actions, 1) if "restarts" in a.sentence()]
    assert seen["found"] == [0, *restarts]
    assert 1 < len(seen["lane"]) < seen["all"] == len(trace.actions) + 1


def test_one_row_can_be_reached_by_tab_and_it_is_the_current_one(
    trace: Trace, opened: Opened
) -> None:
    seen = opened(trace).evaluate(
        """(() => {
            const row = document.querySelector(".row[tabindex='0']");
            row.focus();
            row.dispatchEvent(new KeyboardEvent("keydown", {key: "Home", bubbles: true}));
            const reached = document.querySelectorAll(".row[tabindex='0']").length;
            return [reached, document.activeElement.dataset.step];
        })()""",
    )
    assert seen == [1, "0"]


def _current(dom: str) -> list[str]:
    """The steps that the page says are the current one."""
    rows = re.findall(r'<div class="row[^>]*>', dom)
    return [
        step
        for row in rows
        if 'aria-current="step"' in row
        for step in re.findall(r'data-step="(\d+)"', row)
    ]
