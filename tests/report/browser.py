"""Headless Chromium, and the tools that tests of the page take from npm."""

import os
import shutil
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.paths import ROOT

FLAGS = (
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)
WINDOW = {"width": 1280, "height": 720}
NODE_MODULES = Path(os.environ.get("WAVETANK_NODE_MODULES", ROOT / "build/node/node_modules"))
LAYOUT_CHECK = (Path(__file__).parent / "layout_check.js").read_text(encoding="utf-8")


def skip_for_missing_tool(reason):
    """Skip the test; fail it in CI, where .ci/run installs every tool."""
    if os.environ.get("WAVETANK_REQUIRE_BROWSER"):
        pytest.fail(reason)
    pytest.skip(reason)


def node_package(name):
    if not (NODE_MODULES / name).is_dir():
        skip_for_missing_tool(f"{name} is not installed: npm install --prefix build/node {name}")
    return NODE_MODULES / name


@contextmanager
def chromium():
    program = shutil.which("chromium") or shutil.which("chromium-browser")
    if program is None:
        skip_for_missing_tool("chromium is not on PATH")
    try:
        from playwright.sync_api import sync_playwright
    except ImportError:
        skip_for_missing_tool("playwright is not installed")
    is_root = hasattr(os, "geteuid") and os.geteuid() == 0
    with sync_playwright() as driver:
        browser = driver.chromium.launch(
            executable_path=program, args=[*FLAGS, *(["--no-sandbox"] if is_root else [])]
        )
        yield browser
        browser.close()


def layout_problems(tab):
    """Return the overlapping or clipped labels in the view that is on the screen."""
    return tab.evaluate(f"({LAYOUT_CHECK})(false)")


def layout_problems_in_every_view(tab):
    """Also open all steps, expand the last one, and open everything in each tab."""
    return tab.evaluate(f"({LAYOUT_CHECK})(true)")


def serious_axe_findings(tab):
    if not tab.evaluate("'axe' in window"):
        tab.evaluate((node_package("axe-core") / "axe.min.js").read_text(encoding="utf-8"))
    found = tab.evaluate("axe.run({preload: false, resultTypes: ['violations']})")["violations"]
    return [
        (each["id"], [node["html"][:120] for node in each["nodes"][:3]])
        for each in found
        if each["impact"] in ("serious", "critical")
    ]
