"""Traces and a server for the tests of the viewer, and what they read from its page."""

from contextlib import contextmanager
from threading import Thread

from tests.support.shipped_traces import shipped_traces
from wavetank.core.traces.trace_file import read_trace
from wavetank.report.viewer.server import ViewerServer
from wavetank.report.viewer.session import InteractiveSession


def shipped_trace(prefix):
    return read_trace(shipped_traces(prefix)[0])


@contextmanager
def viewer_server(trace, folder):
    with InteractiveSession(trace, folder) as session, ViewerServer(session) as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def position_when_idle(tab):
    tab.wait_for_selector("body[data-busy=false]")
    return tab.inner_text("#position")


def selected_step(tab):
    return int(tab.locator("[aria-current=step]").get_attribute("data-step"))
