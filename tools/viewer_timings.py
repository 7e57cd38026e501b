"""Measures the trace viewer: ``python tools/viewer_timings.py [MODEL...]``.

For a random run of 2,000 actions, it prints the time to write the page and to open it in Chromium.
It then prints the time from a click on an action to the redrawn page, in interactive mode.
CPU times, of the page's main thread and the server, are comparable on a busy machine.
"""

from __future__ import annotations

import sys
import tempfile
import time
from pathlib import Path
from random import Random
from statistics import median
from threading import Thread
from typing import Any

from attrs import evolve

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.report.browser import WINDOW, chromium
from wavetank.core.models import model_named
from wavetank.core.traces.trace import Trace
from wavetank.report.page import write_page
from wavetank.report.viewer.server import ViewerServer
from wavetank.report.viewer.session import InteractiveSession, empty_trace

ACTIONS = 2000
CLICKS = 40
PAINTED = "new Promise((done) => requestAnimationFrame(() => done(performance.now())))"
CLICK = """async (choice) => {
  const actions = document.querySelectorAll("#actions section:first-child .action");
  const start = performance.now();
  actions[choice % actions.length].click();
  while (document.body.dataset.busy === "true") await new Promise((done) => setTimeout(done));
  document.body.offsetHeight;
  return performance.now() - start;
}"""


def random_run(model: str) -> Trace:
    """Return a run of random enabled actions, with rules chosen by weight."""
    built_model, random = model_named(model), Random(0)
    config = built_model.config()
    state, actions = built_model.start(config), []
    while len(actions) < ACTIONS:
        (rule,) = random.choices(built_model.rules, [each.weight for each in built_model.rules])
        if enabled := list(rule.enabled(state)):
            actions.append(random.choice(enabled))
            state = built_model.step(state, actions[-1]).state
    return evolve(empty_trace(model, config), actions=tuple(actions))


def measure(tab: Any, model: str, page: Path) -> None:
    """Print the timings for one model."""
    trace, start = random_run(model), time.process_time()
    write_page(trace, page)
    written = time.process_time() - start
    profiler = tab.context.new_cdp_session(tab)
    profiler.send("Performance.enable", {"timeDomain": "threadTicks"})

    def page_cpu() -> float:
        metrics = profiler.send("Performance.getMetrics")["metrics"]
        return 1000 * next(each["value"] for each in metrics if each["name"] == "TaskDuration")

    tab.goto(page.as_uri())
    opened = f"{tab.evaluate(PAINTED):.0f} ms ({page_cpu():.0f} ms of CPU)"
    size = page.stat().st_size / 1e6
    print(f"{model}: {size:.1f} MB written in {written:.1f} s of CPU, opened in {opened}")
    with (
        InteractiveSession(empty_trace(model, trace.config), None) as session,
        ViewerServer(session) as server,
    ):
        Thread(target=server.serve_forever, daemon=True).start()
        tab.goto(server.url)
        tab.wait_for_selector(".action")
        random, cpu = Random(0), page_cpu() + 1000 * time.process_time()
        clicks = [tab.evaluate(CLICK, random.randrange(1000)) for _ in range(CLICKS)]
        cpu = (page_cpu() + 1000 * time.process_time() - cpu) / CLICKS
        server.shutdown()
    print(f"{model}: interactive step, median {median(clicks):.0f} ms, mean CPU {cpu:.0f} ms")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, chromium() as browser:
        for name in sys.argv[1:] or ("kube", "full"):
            measure(browser.new_page(viewport=WINDOW), name, Path(folder) / "page.html")
