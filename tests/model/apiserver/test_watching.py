"""Watches: what a client receives, from which version on, through which selectors."""

from __future__ import annotations

import pytest
from attrs import evolve

from tests.model.apiserver.conftest import Client, named
from wavetank.model.api.json_mapping import thaw
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.apiserver.watch_cache import fill, receive
from wavetank.model.apiserver.watching import (
    INITIAL_EVENTS_END,
    Watch,
    bookmark,
    next_events,
    open_watch,
)

CONFIGS = "/api/v1/namespaces/default/configmaps"
MERGE = "application/merge-patch+json"


@pytest.fixture
def version(client: Client) -> int:
    """The version after ``a`` and ``b`` were made, of which ``a`` is then labelled."""
    for name in "ab":
        client.ask("POST", CONFIGS, {"metadata": {"name": name}})
    version = client.server.store.revision
    client.ask("PATCH", f"{CONFIGS}/a", {"metadata": {"labels": {"app": "web"}}}, MERGE)
    return version


def test_a_watch_without_a_version_begins_with_what_is_there(client: Client, version: int) -> None:
    assert client.watch(CONFIGS) == [("ADDED", "a"), ("ADDED", "b")]


def test_a_watch_from_a_version_has_what_came_after_it(client: Client, version: int) -> None:
    assert client.watch(f"{CONFIGS}?resourceVersion={version}") == [("MODIFIED", "a")]


def test_what_comes_under_a_selector_is_added_and_what_leaves_it_deleted(
    client: Client, version: int
) -> None:
    web = f"{CONFIGS}?labelSelector=app%3Dweb&resourceVersion={version}"
    assert client.watch(web) == [("ADDED", "a")]
    client.ask("PATCH", f"{CONFIGS}/a", {"metadata": {"labels": {"app": "db"}}}, MERGE)
    assert client.watch(web) == [("ADDED", "a"), ("DELETED", "a")]


def test_one_object_can_be_watched(client: Client, version: int) -> None:
    client.ask("DELETE", f"{CONFIGS}/b")
    client.ask("DELETE", f"{CONFIGS}/a")
    of_b = f"{CONFIGS}?fieldSelector=metadata.name%3Db&resourceVersion={version}"
    assert client.watch(of_b) == [("DELETED", "b")]


def test_a_watch_goes_on_where_it_was(client: Client, version: int) -> None:
    watch = open_watch(HttpRequest(path=CONFIGS), client.server.cache)
    assert isinstance(watch, Watch)
    watch, _ = next_events(watch, client.server.cache)
    assert next_events(watch, client.server.cache)[1] == ()
    client.ask("DELETE", f"{CONFIGS}/b")
    watch, events = next_events(watch, client.server.cache)
    assert [named(event) for event in events] == [("DELETED", "b")]
    assert watch.position == client.server.store.revision


def test_the_end_of_the_beginning_is_told_where_it_was_asked_for(
    client: Client, version: int
) -> None:
    query = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    watch = open_watch(HttpRequest(path=CONFIGS, query=query), client.server.cache)
    assert isinstance(watch, Watch)
    _, events = next_events(watch, client.server.cache)
    assert [event.type for event in events] == ["ADDED", "ADDED", "BOOKMARK"]
    assert thaw(events[-1].object)["metadata"]["annotations"] == {INITIAL_EVENTS_END: "true"}
    later = thaw(bookmark(watch, 99).object)
    assert (later["kind"], later["metadata"]["resourceVersion"]) == ("ConfigMap", "99")


def test_a_version_that_the_cache_has_dropped_ends_the_watch(client: Client, version: int) -> None:
    store = client.server.store
    cache = fill(1, ())
    for event in store.events_after(1):
        cache = receive(cache, event, 1)
    watch = open_watch(HttpRequest(path=CONFIGS, query="resourceVersion=1"), cache)
    assert isinstance(watch, Watch)
    over, events = next_events(evolve(watch, position=1), cache)
    assert [named(event) for event in events] == [("ERROR", "410")]
    assert next_events(over, cache) == (over, ())
