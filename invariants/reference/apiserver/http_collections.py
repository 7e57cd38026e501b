"""HTTP lists, watches and deletions: they affect exactly the objects that they select.

These are reference checks, because they assume that the watch cache is current.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.apiserver.reads import resource_versions_at
from wavetank.invariants.kube.oracle.api_objects import value_at_path
from wavetank.invariants.kube.oracle.api_writes import HttpExchange, http_exchange_of
from wavetank.invariants.kube.oracle.state import has_http_requests
from wavetank.invariants.reference.apiserver.http_writes import API_CONCEPTS_DOCS, ObservedExchanges
from wavetank.model.api.kinds import store_prefix
from wavetank.model.api.object_codec import encode_object
from wavetank.model.cluster.api_requests import Exchanged
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action

_SELECTOR_TERM_PATTERN = re.compile(r"(!?)([-\w./]+)(?:(!?=)([^,]*)| (in|notin) \((.*?)\))?")
_ZERO_VALUES = {"spec.hostNetwork": False, "spec.unschedulable": False, "status.replicas": 0}
_FINALIZER_BY_POLICY = {"Foreground": "foregroundDeletion", "Orphan": "orphan"}


def _matches_query_selectors(obj: Any, query: Mapping[str, str]) -> bool:
    for absent, key, sign, value, word, values in _SELECTOR_TERM_PATTERN.findall(
        query.get("labelSelector", "")
    ):
        found = value_at_path(obj, "metadata.labels", {}).get(key)
        matches = found in (value or values).split(",") if sign or word else found is not None
        if matches == bool(absent or sign == "!=" or word == "notin"):
            return False
    for _, path, sign, value, _, _ in _SELECTOR_TERM_PATTERN.findall(
        query.get("fieldSelector", "")
    ):
        found = value_at_path(obj, path, _ZERO_VALUES.get(path, ""))
        if ((found if isinstance(found, str) else str(found).lower()) == value) != (sign == "="):
            return False
    return True


def _selected_items(it: HttpExchange) -> list[Any]:
    return [each for each in it.old["items"] if _matches_query_selectors(each, it.query)]


def _name_and_version(obj: Any) -> str:
    name = value_at_path(obj, "metadata.name", "")
    return f"{name}@{value_at_path(obj, 'metadata.resourceVersion')}"


def _collection_key_prefix(it: HttpExchange) -> str:
    return store_prefix(it.old["kind"].removesuffix("List")) + (it.namespace and f"{it.namespace}/")


def _is_collection_read(it: HttpExchange) -> bool:
    return (
        it.sent.method == "GET"
        and not it.sent.name
        and it.is_predictable
        and bool(it.old)
        and not any(it.option_rejections())
    )


@transition(
    "kube",
    source=f"{API_CONCEPTS_DOCS}: collections, retrieving large results sets in chunks",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def list_returns_selected_objects(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A list honours its selectors, limit and resourceVersion, and says whether more follows."""
    it = http_exchange_of(observed[0], before)
    version = int(it.query.get("resourceVersion", 0)) if _is_collection_read(it) else -1
    if version < 0 or "watch" in it.query or 0 < version < before.store.compact_revision:
        return
    if it.is_accepted != (version <= before.store.revision):
        yield f"{it.seen.sentence()}, while etcd is at revision {before.store.revision}"
    if not it.is_accepted:
        return
    expected = list(map(_name_and_version, _selected_items(it)))
    if it.query.get("resourceVersionMatch") == "Exact":
        versions = sorted(
            resource_versions_at(before.store, _collection_key_prefix(it), version).items()
        )
        expected = [f"{key.rpartition('/')[2]}@{revision}" for key, revision in versions]
    limit, found = (
        int(it.query.get("limit", len(expected))),
        list(map(_name_and_version, it.response["items"])),
    )
    if it.sent.query.endswith("&continue=") and expected[limit:]:
        expected = expected[limit:]
    if found != expected[:limit]:
        yield f"{it.seen.sentence()} with {found}; expected {expected[:limit]}"
    left, metadata = len(expected[limit:]), it.response["metadata"]
    if (left and not metadata.get("continue")) or metadata.get("remainingItemCount", left) != left:
        yield f"{it.seen.sentence()} with the metadata {metadata}, but {left} objects remain"


def _expected_watch_events(it: HttpExchange, version: int) -> Iterator[str]:
    store = it.plane.store
    if it.query.get("sendInitialEvents", "false" if version else "true") == "true":
        yield from (f"ADDED {_name_and_version(each)}" for each in _selected_items(it))
        if "allowWatchBookmarks" in it.query:
            yield f"BOOKMARK @{store.revision}"
        return
    for event in store.events_after(version or store.revision):
        sides = event.previous, None if event.kind == "delete" else event.current
        was, now = (
            each and _matches_query_selectors(encode_object(each.value), it.query) for each in sides
        )
        if (was or now) and event.key.startswith(_collection_key_prefix(it)):
            type = "MODIFIED" if was and now else "ADDED" if now else "DELETED"
            yield f"{type} {event.key.rpartition('/')[2]}@{event.revision}"


@transition(
    "kube",
    source=f"{API_CONCEPTS_DOCS}: efficient detection of changes, streaming lists",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def watch_streams_selected_changes(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A watch streams the initial state and its bookmark, or each change to a selected object."""
    it = http_exchange_of(observed[0], before)
    if not _is_collection_read(it) or "watch" not in it.query:
        return
    version, store = int(it.query.get("resourceVersion", 0)), before.store
    oldest = max(store.compact_revision, store.revision - before.config.watch_window)
    if not version or oldest <= version <= store.revision:
        found = it.is_accepted and [
            f"{e['type']} {_name_and_version(e['object'])}" for e in it.response
        ]
        if found != (expected := list(_expected_watch_events(it, version))):
            yield f"{it.seen.sentence()} with the events {found or []}; expected {expected}"


def _deletion_state(obj: Any) -> tuple[int | None, list[str]] | None:
    """Return the grace period (None if not terminating) and finalizers, or None if it is gone."""
    if obj is None:
        return None
    grace = value_at_path(obj, "metadata.deletionTimestamp") and value_at_path(
        obj, "metadata.deletionGracePeriodSeconds", 0
    )
    return grace, sorted(value_at_path(obj, "metadata.finalizers", ()))


def _expected_deletion_state(
    obj: Any, kind: str, options: Any
) -> tuple[int | None, list[str]] | None:
    grace, finalizers = _deletion_state(obj) or (None, [])
    legacy = {True: "Orphan", False: "Background"}.get(value_at_path(options, "orphanDependents"))
    policy = value_at_path(options, "propagationPolicy", legacy)
    if policy or (kind in ("Job", "ReplicationController") and not finalizers):
        added = _FINALIZER_BY_POLICY.get(policy or "Orphan")
        finalizers = [e for e in finalizers if e not in _FINALIZER_BY_POLICY.values()] + (
            [added] if added else []
        )
    wanted = value_at_path(
        options,
        "gracePeriodSeconds",
        grace or value_at_path(obj, "spec.terminationGracePeriodSeconds", 0),
    )
    wanted = 1 if wanted < 0 else wanted
    is_running = (
        kind == "Pod"
        and value_at_path(obj, "spec.nodeName")
        and obj["status"]["phase"] not in ("Succeeded", "Failed")
    )
    grace = min(grace, wanted) if grace is not None else wanted if is_running else 0
    return (grace, sorted(finalizers)) if grace or finalizers or kind == "Namespace" else None


@transition(
    "kube",
    source=f"{API_CONCEPTS_DOCS}: resource deletion; Pod Lifecycle",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def deletion_follows_its_options(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A deletion or eviction sets the grace period and finalizers of the selected objects only."""
    it = http_exchange_of(observed[0], before)
    is_deletion = it.sent.method == "DELETE" or it.sent.subresource == "eviction"
    if (
        not is_deletion
        or it.is_dry_run
        or not it.is_predictable
        or not it.old
        or any(it.option_rejections())
        or it.old["kind"] == "CustomResourceDefinition"  # its controller acts within the request
        or (it.sent.name and not it.is_accepted)
    ):
        return
    old, new = (value_at_path(each, "items", [each]) for each in (it.old, it.seen.new))
    remaining = {value_at_path(each, "metadata.name"): each for each in new}
    for obj in old:
        name, expected = obj["metadata"]["name"], _deletion_state(obj)
        if _matches_query_selectors(obj, it.query):
            expected = _expected_deletion_state(
                obj, it.old["kind"].removesuffix("List"), it.options
            )
        if (found := _deletion_state(remaining.get(name))) != expected:
            yield (
                f"{it.seen.sentence()}, and (grace period, finalizers) of {name} is "
                f"{found or 'gone'}; expected {expected or 'gone'}"
            )
