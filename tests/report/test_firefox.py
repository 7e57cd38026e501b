"""A page works in Firefox too. Playwright cannot drive a stock one, so the page tests itself."""

import json
import os
import shutil
import subprocess

import pytest

from tests.report.browser import LAYOUT_CHECK
from tests.report.viewer import shipped_trace
from tests.support.clock import HANG_SECONDS
from wavetank.report.page import render_page

pytestmark = pytest.mark.slow

FIREFOX = shutil.which("firefox-esr")

PREFERENCES = {
    "browser.dom.window.dump.enabled": True,
    # Without these, Firefox connects to Mozilla's services.
    "network.dns.disabled": True,
    "network.proxy.type": 0,
    "network.trr.mode": 5,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "services.settings.server": "data:,#remote-settings-dummy/v1",
    "app.normandy.enabled": False,
    "browser.region.network.url": "",
    "datareporting.policy.dataSubmissionEnabled": False,
    "datareporting.usage.uploadEnabled": False,
    "dom.push.connection.enabled": False,
    "extensions.systemAddon.update.enabled": False,
    "extensions.update.enabled": False,
    "telemetry.fog.test.localhost_port": -1,
}

USE_THE_PAGE = """async (checkLayout) => {
  const text = (selector) => document.querySelector(selector).innerText;
  const seen = { headline: text("h1"), opened: text("#position") };
  seen.problems = await checkLayout(true);
  const search = document.getElementById("search");
  search.value = "fault: break_watch";
  search.dispatchEvent(new Event("input"));
  search.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" }));
  dump(`seen ${JSON.stringify({ ...seen, found: text("#position") })}\\n`);
}"""


@pytest.mark.skipif(FIREFOX is None, reason="firefox-esr is not on PATH")
def test_a_page_is_drawn_and_searched_in_firefox(tmp_path):
    trace = shipped_trace("kube-B1-")
    script = f"<script>({USE_THE_PAGE})({LAYOUT_CHECK})</script>"
    page = tmp_path / "page.html"
    page.write_text(render_page(trace).replace("</body>", f"{script}</body>"), encoding="utf-8")
    lines = (f'user_pref("{name}", {json.dumps(value)});\n' for name, value in PREFERENCES.items())
    (tmp_path / "user.js").write_text("".join(lines))
    options = ["--headless", "--no-remote", "--window-size=1280,720", "--profile", tmp_path]
    done = subprocess.run(
        [FIREFOX, *options, "--screenshot", tmp_path / "page.png", page.as_uri()],
        env={
            "PATH": os.environ["PATH"],
            "HOME": str(tmp_path),
            "DBUS_SESSION_BUS_ADDRESS": "disabled:",
            "DBUS_SYSTEM_BUS_ADDRESS": "disabled:",
            "MOZ_CRASHREPORTER_DISABLE": "1",
            "MOZ_DISABLE_NONLOCAL_CONNECTIONS": "1",
        },
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        check=True,
    )
    (report,) = (each for each in done.stdout.splitlines() if each.startswith("seen "))
    assert json.loads(report.removeprefix("seen ")) == {
        "headline": f"{trace.invariant} is violated",
        "opened": "step 4 of 4",
        "problems": [],
        "found": "step 3 of 4",
    }
