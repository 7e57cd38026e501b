"""A report names the timeout with which a client has ended its own watch or request."""

import asyncio
import time
from contextlib import suppress

import kubernetes_asyncio
import pytest
from kubernetes import client, watch
from urllib3.exceptions import HTTPError

from tests.stateful.concurrency.machines import brief, failure_of
from tests.stateful.libraries.test_causes import Empty, connect, rows

pytestmark = pytest.mark.costly


def events_of(machine, **options):
    listing = client.CoreV1Api(connect(machine)).list_namespaced_pod
    return watch.Watch().stream(listing, "default", **options)


def test_a_read_timeout_is_a_row_and_the_cause():
    def go(self):
        with suppress(HTTPError):
            next(events_of(self, _request_timeout=300))
        raise AssertionError("no event")

    trace = failure_of(go, Empty)
    assert rows(trace)[-1].startswith("300 s ")
    assert rows(trace)[-1].endswith("gives up api.watch(pods) after 300 s")
    assert "gives up api.watch(pods) after 300 s (its own timeout, on line" in brief(trace, "Cause")


def test_a_timeout_of_asyncio_is_the_cause():
    def go(self):
        async def waiter():
            configuration = kubernetes_asyncio.client.Configuration(host=self.api_url)
            async with kubernetes_asyncio.client.ApiClient(configuration) as session:
                listing = kubernetes_asyncio.client.CoreV1Api(session).list_namespaced_pod
                events = kubernetes_asyncio.watch.Watch().stream(listing, "default")
                with suppress(TimeoutError):
                    return await asyncio.wait_for(anext(events), 45)

        assert self.concurrently(waiter, pause=0) != [None]

    cause = brief(failure_of(go, Empty), "Cause")
    assert cause.startswith("at 45 s, client 1 (waiter) gives up api.watch(pods) after 45 s")


def test_the_timeout_that_it_has_asked_the_server_for_is_the_cause():
    def go(self):
        assert list(events_of(self, timeout_seconds=20))

    assert "reaches timeoutSeconds=20 in api.watch(pods)" in brief(failure_of(go, Empty), "Cause")


def test_closing_a_watch_after_other_work_is_no_timeout():
    def go(self):
        listing = client.CoreV1Api(connect(self)).list_namespaced_pod
        response = listing("default", watch=True, _preload_content=False, _request_timeout=300)
        time.sleep(10)
        response.close()
        raise AssertionError("no event")

    trace = failure_of(go, Empty)
    assert "gives up" not in brief(trace, "Calls") + brief(trace, "Cause")
