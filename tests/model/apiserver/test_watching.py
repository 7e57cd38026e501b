"""Watches: what a client receives, from which version on, through which selectors."""

from __future__ import annotations

import pytest
from attrs import evolve

from tests.model.apiserver.conftest import Client, event_type_and_name
from wavetank.model.api.json_mapping import thaw
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.apiserver.watch_cache import apply_etcd_event, init_watch_cache
from wavetank.model.apiserver.watching import (
    INITIAL_EVENTS_END,
    Watch,
    bookmark_event,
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


def test_watch_without_resource_version_starts_with_existing_objects(
    client: Client, version: int
) -> None:
    assert client.watch(CONFIGS) == [("ADDED", "a"), ("ADDED", "b")]


def test_watch_from_resource_version_sends_only_later_events(client: Client, version: int) -> None:
    assert client.watch(f"{CONFIGS}?resourceVersion={version}") == [("MODIFIED", "a")]


def test_selector_watch_sends_added_on_match_and_deleted_on_mismatch(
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


def test_watch_resumes_from_its_position(client: Client, version: int) -> None:
    watch = open_watch(HttpRequest(path=CONFIGS), client.server.cache)
    assert isinstance(watch, Watch)
    watch, _ = next_events(watch, client.server.cache)
    assert next_events(watch, client.server.cache)[1] == ()
    client.ask("DELETE", f"{CONFIGS}/b")
    watch, events = next_events(watch, client.server.cache)
    assert [event_type_and_name(event) for event in events] == [("DELETED", "b")]
    assert watch.position == client.server.store.revision


def test_initial_events_end_bookmark_is_sent_when_requested(client: Client, version: int) -> None:
    query = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    watch = open_watch(HttpRequest(path=CONFIGS, query=query), client.server.cache)
    assert isinstance(watch, Watch)
    _, events = next_events(watch, client.server.cache)
    assert [event.type for event in events] == ["ADDED", "ADDED", "BOOKMARK"]
    assert thaw(events[-1].object)["metadata"]["annotations"] == {INITIAL_EVENTS_END: "true"}
    later = thaw(bookmark_event(watch, 99).object)
    assert (later["kind"], later["metadata"]["resourceVersion"]) == ("ConfigMap", "99")


def test_watch_ends_when_its_resource_version_leaves_the_cache(
    client: Client, version: int
) -> None:
    store = client.server.store
    cache = init_watch_cache(1, ())
    for event in store.events_after(1):
        cache = apply_etcd_event(cache, event, 1)
    watch = open_watch(HttpRequest(path=CONFIGS, query="resourceVersion=1"), cache)
    assert isinstance(watch, Watch)
    over, events = next_events(evolve(watch, position=1), cache)
    assert [event_type_and_name(event) for event in events] == [("ERROR", "410")]
    assert next_events(over, cache) == (over, ())
