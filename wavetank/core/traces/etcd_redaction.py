"""Redacts the etcd requests of a trace, and lists the results that redaction must not change."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from attrs import evolve

from wavetank.core.traces.codec import to_json_data
from wavetank.core.traces.etcd_passwords import setting_name
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.own_clients import OpenOwnWatch, SendOwnRequest
from wavetank.model.etcd.requests import Compare, OfKeyRange, Put, Txn, prefix_range

Hide = Callable[[str, str, str], str]
"""Takes a text, the name of its field, and the name of its setting or "". Returns it redacted."""


def hide_in_action[T](action: T, hide: Hide) -> T:
    """Return an action with the keys and values of its request hidden."""
    if isinstance(action, SendOwnRequest | OpenOwnWatch):
        return evolve(action, request=_hide_in_request(action.request, hide))
    return action


def _hide_in_request(request: Any, hide: Hide) -> Any:
    if isinstance(request, Txn):
        parts = (request.compares, request.success, request.failure)
        return Txn(*(tuple(_hide_in_request(e, hide) for e in part) for part in parts))
    if not isinstance(request, Put | Compare | OfKeyRange):
        return request
    key = hide(request.key, "key", "")
    changes = {"key": key}
    if isinstance(request, Put | Compare) and isinstance(request.value, str):
        changes["value"] = hide(request.value, "value", setting_name(request.key, request.value))
    if isinstance(request, Compare | OfKeyRange):
        is_prefix = (request.key, request.range_end) == prefix_range(request.key)
        if is_prefix and key != request.key:  # its end has all but the last character of the key
            changes["range_end"] = prefix_range(key)[1]
        else:
            changes["range_end"] = hide(request.range_end, "key", "")
    return evolve(request, **changes)  # type: ignore[arg-type]


def revisions_and_responses(state: EtcdState) -> Iterator[object]:
    """Yield what must not depend on a password: the revisions, and what each client has got.

    The revisions of a key identify it, so the texts are left out.
    """
    yield [server.store.revision for _, server in state.servers()]
    for client in state.clients.values():
        yield [_without_texts(to_json_data(each, terse=True)) for each in client.answers.values()]
        yield [sum(len(e.events) for e in watch.received) for watch in client.watches.values()]


def _without_texts(data: Any) -> Any:
    if isinstance(data, dict):
        return {k: _without_texts(each) for k, each in data.items() if k not in ("key", "value")}
    return list(map(_without_texts, data)) if isinstance(data, list) else data
