"""One browser for each test module, and a tab that must log nothing to the console."""

import pytest

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.report.browser import WINDOW, chromium
from tests.support.shipped_traces import shipped_traces
from wavetank.core.traces.trace_file import read_trace
from wavetank.report.page import write_page


@pytest.fixture(scope="module")
def shared_tab():
    with chromium() as browser:
        tab = browser.new_page()
        tab.logged = []
        tab.on("console", lambda message: tab.logged.append(message.text))
        tab.on("pageerror", lambda error: tab.logged.append(str(error)))
        yield tab


@pytest.fixture
def tab(shared_tab):
    shared_tab.logged.clear()
    shared_tab.set_viewport_size(WINDOW)
    shared_tab.emulate_media(color_scheme="light")
    yield shared_tab
    assert not shared_tab.logged


@pytest.fixture
def opened(tab, tmp_path):
    """``opened(trace, address)`` shows a trace, or the shipped trace with that prefix."""

    def open_page(trace, address=""):
        if isinstance(trace, str):
            trace = read_trace(shipped_traces(trace)[0])
        write_page(trace, tmp_path / "page.html")
        tab.goto((tmp_path / "page.html").as_uri() + address)
        return tab

    return open_page


@pytest.fixture
def no_digests(monkeypatch):
    """The trace of a failed test has no digests, which take another run and show in no report."""
    monkeypatch.setattr("wavetank.stateful.traces.machine_traces.sampled_digests", lambda *_: ())
