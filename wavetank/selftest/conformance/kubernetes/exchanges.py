"""Reads requests and their responses from a recording or from a saved ``serve`` session.

A session is a trace of the model ``served``. It is replayed to recover what its clients sent and
received.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from attrs import evolve

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.errors import BadInput
from wavetank.core.models import model_named
from wavetank.core.traces.trace_file import read_trace
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import load_json
from wavetank.model.apiserver.http import HttpRequest, is_watch
from wavetank.model.apiserver.options import parse_query
from wavetank.model.cluster.clients import Call, Responded, WatchEventsDelivered, WatchOpened
from wavetank.selftest.conformance.kubernetes.recording import (
    COMPACT,
    FOLLOW,
    HOLD,
    LAG,
    RELEASE,
    TYPED,
    RecordedRequest,
    read_recording,
)
from wavetank.selftest.conformance.kubernetes.replay import verb_and_kind
from wavetank.selftest.conformance.kubernetes.storage_states import Exchange

SESSION_MODEL_NAME = "served"
"""The name of the model that sessions are traces of."""


def read_exchanges(path: Path) -> tuple[Exchange, ...]:
    """Return the exchanges in a recording or a session. Raises :class:`BadInput`."""
    if _is_trace_file(path):
        return _read_session(path)
    steps = (step for sequence in read_recording(path) for step in sequence.steps)
    return tuple(found for step in steps if (found := _exchange_of_step(step)) is not None)


def _is_trace_file(path: Path) -> bool:
    """Return whether the file is one JSON object with a ``"layer"`` key, and so not a recording."""
    try:
        data = json.loads(path.read_bytes())
    except OSError, ValueError, RecursionError:
        return False
    return isinstance(data, dict) and "layer" in data


def _exchange_of_step(step: RecordedRequest) -> Exchange | None:
    if step.method in (COMPACT, FOLLOW, HOLD, LAG, RELEASE, TYPED):
        return None
    exchange = Exchange(
        "",
        step.params,
        step.body,
        step.content_type,
        step.code,
        step.answer,
        step.events,
    )
    return _storage_exchange(exchange, step.method, step.path)


def _storage_exchange(exchange: Exchange, method: str, path: str) -> Exchange | None:
    """Return the exchange with its verb, or None if it is about a subresource that is not
    stored.
    """
    verb, kind = verb_and_kind(method, path)
    is_stored = "/" not in kind or kind.endswith("/status")
    return evolve(exchange, verb=verb) if is_stored else None


def _read_session(path: Path) -> tuple[Exchange, ...]:
    trace = read_trace(path)
    if trace.model != SESSION_MODEL_NAME:
        raise BadInput(
            f"{path}: a trace of the {trace.model} model has no client requests; expected a "
            "session recorded by `wavetank serve`, or recorded requests"
        )
    model = model_named(trace.model)
    exchanges: list[Exchange | None] = []
    watches: dict[str, int] = {}
    with put_back(None if trace.defect is None else defect_named(trace.defect)):
        state = model.start(trace.config)
        for action in trace.actions:
            transition = model.step(state, action)
            state = transition.state
            for observation in transition.observed:
                match observation:
                    case Responded(request, response):
                        body = None if is_watch(request) else thaw(response.body)
                        exchanges.append(exchange_from_http(request, response.code, body))
                    case WatchOpened(watch) if isinstance(action, Call):
                        watches[watch] = len(exchanges)
                        exchanges.append(exchange_from_http(action.request, 200, None))
                    case WatchEventsDelivered(watch, events):
                        index = watches[watch]
                        known = exchanges[index]
                        if known is not None:
                            new_events = (
                                {"type": e.type, "object": thaw(e.object)} for e in events
                            )
                            exchanges[index] = evolve(known, events=(*known.events, *new_events))
    return tuple(exchange for exchange in exchanges if exchange is not None)


def exchange_from_http(request: HttpRequest, code: int, answer: Any) -> Exchange | None:
    """Return the exchange for an HTTP request, or None if it is about nothing that is stored."""
    exchange = Exchange(
        "",
        parse_query(request.query),
        _parse_body(request.body),
        request.content_type,
        code,
        answer,
    )
    method = "WATCH" if is_watch(request) else request.method
    return _storage_exchange(exchange, method, request.path)


def _parse_body(text: str) -> Any:
    """Parse a request body. Return None if it is empty, or is invalid JSON that the server
    rejected.
    """
    try:
        return load_json(text) if text else None
    except ValueError, RecursionError:
        return None
