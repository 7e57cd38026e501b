"""The page of a counterexample: self-contained, safe, and true to the trace."""

import base64
import json
import re
import shutil
import subprocess
from importlib.resources import files
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from tests.shipped_traces import shipped_traces
from wavetank.bad_input import BadInput
from wavetank.checks.world import config_of
from wavetank.hunts.order import Order
from wavetank.manifests import read_manifests
from wavetank.report.page import SCRIPTS, page, write_page
from wavetank.report.story_data import story_data
from wavetank.runs.replay import replay
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import read_trace
from wavetank.worlds import layer_named

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")


@pytest.fixture(scope="module")
def trace() -> Trace:
    """A counterexample of R3, as found."""
    return Order.of(defect="R3", budget="5000").carry_out().traces[0]


@pytest.fixture(scope="module")
def data(trace: Trace) -> dict[str, Any]:
    return story_data(trace)


def test_the_page_needs_no_network(trace: Trace) -> None:
    text = page(trace)
    assert not re.search(r"""(src|href)\s*=\s*["']|@import|url\((?!#)""", text)
    assert "https://" not in text
    assert "default-src 'none'" in text


def test_each_script_stays_small() -> None:
    for name in SCRIPTS:
        script = files("wavetank.report") / name
        assert len(script.read_text(encoding="utf-8").splitlines()) <= 250


def test_text_in_a_trace_cannot_end_the_script_or_run(trace: Trace) -> None:
    evil = "</script><script>alert(1)</script><!-- $title ${x}"
    text = page(evolve(trace, evidence=(evil,), driver=evil))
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
    warning = story_data(stale)["warning"]
    assert warning.startswith("Step 1 is not possible in the model of today: ")


def test_a_trace_that_breaks_in_the_middle_of_a_schedule_has_not_drifted() -> None:
    trace = read_trace(shipped_traces("kube-B1")[0])
    assert story_data(trace)["warning"] == ""
    assert replay(trace).drifted is None


def test_where_it_cannot_be_written_is_bad_input(trace: Trace, tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="cannot be written"):
        write_page(trace, tmp_path / "no" / "such" / "folder" / "x.html")
    assert not list(tmp_path.iterdir())


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
@pytest.mark.parametrize("place, current", [("#step=2", "2"), ("#step=99", "last"), ("", "last")])
def test_a_browser_draws_every_row_and_goes_to_the_step_in_the_address(
    trace: Trace, tmp_path: Path, place: str, current: str
) -> None:
    target = tmp_path / "page.html"
    write_page(trace, target)
    dom = _dom(target, place, tmp_path)
    steps = len(trace.actions)
    assert dom.count('class="row') == steps + 1
    wanted = str(steps) if current == "last" else current
    assert _current(dom) == [wanted]
    assert f"step {wanted} of {steps}" in dom
    assert 'class="row trace broken"' in dom
    assert 'marker-end="url(#tip)"' in dom


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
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
    trace: Trace, tmp_path: Path, keys: list[str], step: int
) -> None:
    pressed = "".join(
        f"document.dispatchEvent(new KeyboardEvent('keydown', {{key: '{key}'}}));" for key in keys
    )
    target = tmp_path / "page.html"
    target.write_text(page(trace).replace("</body>", f"<script>{pressed}</script></body>"))
    dom = _dom(target, "", tmp_path)
    wanted = range(len(trace.actions) + 1)[step]
    assert _current(dom) == [str(wanted)]


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
@pytest.mark.parametrize(
    ("name", "size"),
    [
        ("kube-B1", "1280,800"),
        ("kube-B5", "1280,800"),
        ("kube-B7", "1280,800"),
        ("kube-G3", "1920,1080"),
        ("raft-R3-leader", "1280,800"),
    ],
)
def test_the_chart_has_the_room_and_the_lane_that_matters_is_in_sight(
    tmp_path: Path, name: str, size: str
) -> None:
    saved = read_trace(shipped_traces(name)[0])
    seen = _asked(
        page(saved),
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
        tmp_path,
        f"--window-size={size}",
    )
    assert seen["chart"] >= 0.6
    assert all(fits for _, fits, _ in seen["heads"]), "a lane's name stays in its head"
    if len(seen["heads"]) > 1:
        assert all(in_sight for _, _, in_sight in seen["heads"][:2])
    assert seen["evidence"] == 1, "the evidence is there once"
    assert seen["whole"], "nothing is cut off in the header"


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_the_configuration_of_a_trace_from_manifests_is_folded_and_takes_no_room(
    tmp_path: Path,
) -> None:
    port = Path(__file__).parents[2] / "examples" / "port"
    config, _ = config_of(read_manifests([str(port)]))
    layer = layer_named("kube")
    action = next(a for a in layer.enabled(layer.start(config)) if a.kind() == "catch_up")
    made = Trace("kube", config, (action,), "uids_are_unique", ("made up",))
    seen = _asked(
        page(made),
        """(() => {
            const share = () => document.getElementById("chart").clientHeight / innerHeight;
            const settings = document.getElementById("settings");
            const folded = [settings.open, share()];
            settings.open = true;
            return [folded, share(), document.getElementById("facts").textContent];
        })()""",
        tmp_path,
        "--window-size=1280,800",
    )
    (is_open, folded), unfolded, said = seen
    assert not is_open
    assert folded == unfolded >= 0.6
    assert "Deployment harbour (3 replicas, harbour/office:v1)" in said


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_a_search_leaves_the_steps_that_match_and_escape_brings_all_back(
    tmp_path: Path,
) -> None:
    trace = read_trace(shipped_traces("raft-R3-leader")[0])
    seen = _asked(
        page(trace),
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
        tmp_path,
    )
    restarts = [n for n, a in enumerate(trace.actions, 1) if "restarts" in a.sentence()]
    assert seen["found"] == [0, *restarts]
    assert 1 < len(seen["lane"]) < seen["all"] == len(trace.actions) + 1


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_one_row_can_be_reached_by_tab_and_it_is_the_current_one(
    trace: Trace, tmp_path: Path
) -> None:
    seen = _asked(
        page(trace),
        """(() => {
            const row = document.querySelector(".row[tabindex='0']");
            row.focus();
            row.dispatchEvent(new KeyboardEvent("keydown", {key: "Home", bubbles: true}));
            const reached = document.querySelectorAll(".row[tabindex='0']").length;
            return [reached, document.activeElement.dataset.step];
        })()""",
        tmp_path,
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


def _asked(text: str, question: str, folder: Path, *options: str) -> Any:
    """What an expression is worth on the page, once it is drawn."""
    ask = (
        f"<script>const answer = JSON.stringify({question});"
        "document.body.append(Object.assign(document.createElement('pre'),"
        "{textContent: btoa(unescape(encodeURIComponent(answer)))}));</script></body>"
    )
    target = folder / "page.html"
    target.write_text(text.replace("</body>", ask))
    found = re.search(r"<pre>([\w+/=]+)</pre>", _dom(target, "", folder, *options))
    assert found is not None
    return json.loads(base64.b64decode(found.group(1)))


def _dom(target: Path, place: str, folder: Path, *more: str) -> str:
    """What the browser makes of the page, as HTML."""
    assert CHROMIUM is not None
    options = (
        "--headless --no-sandbox --disable-gpu --disable-quic --no-first-run "
        "--disable-background-networking --disable-component-update --disable-sync --dump-dom "
        "--enable-logging=stderr --log-level=0"
    )
    done = subprocess.run(
        [
            CHROMIUM,
            *options.split(),
            *more,
            f"--user-data-dir={folder / 'profile'}",
            f"{target.as_uri()}{place}",
        ],
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    )
    assert "CONSOLE" not in done.stderr, "the page complains on the console"
    return done.stdout
