"""Loads a recorded session to rerun it with the same faults, and compares the clients' requests.

The injected faults are stored as JSON in the trace's ``made_by``. As in any trace, the actions
alone determine the states; the fault list is needed only to rerun clients.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import zip_longest
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.core.errors import BadInput
from wavetank.core.secrets.passwords import map_passwords
from wavetank.core.secrets.secret_annotations import REDACTED
from wavetank.core.secrets.secret_texts import may_stand_for
from wavetank.core.traces.secrets import redact_calls
from wavetank.core.traces.trace_file import read_trace
from wavetank.http_api.on_demand import SYSTEM_CLIENT_NAME
from wavetank.model.api.json_text import parse_json, parse_json_object
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.interface import Action
from wavetank.programs.serve.fault_schedule import InjectedFault

MODEL_BY_SESSION_NAME = {"served": "kube", "served-full": "full"}
"""The ``model`` argument of ``serving``, by the model name in a session's trace."""


@frozen
class RecordedSession:
    """A recorded session.

    - ``config``, ``model``: its cluster, as the ``config`` and ``model`` arguments of ``serving``.
    - ``faults``: the faults that were injected.
    - ``requests``: the requests that its clients sent.
    - ``fault_client``: the only client that got faults, or "".
    """

    config: KubeConfig
    model: str
    faults: tuple[InjectedFault, ...]
    requests: tuple[Call, ...]
    fault_client: str = ""


def read_session(path: Path) -> RecordedSession:
    """Read a recorded session. Raises ``BadInput`` if the trace is not one."""
    trace = read_trace(path)
    model = MODEL_BY_SESSION_NAME.get(trace.model)
    if model is None:
        raise BadInput(
            f"{path}: expected a recorded session, found a trace of the {trace.model} model; "
            "record one with `wavetank serve --record`"
        )
    config = trace.config.kube if model == "full" else trace.config
    try:
        faults: Any = parse_json(trace.made_by.get("faults", "[]"))
        injected = tuple(InjectedFault(**each) for each in faults)
    except TypeError, ValueError:
        raise BadInput(f"{path}: made_by.faults: expected a list of injected faults") from None
    client = trace.made_by.get("fault_client", "")
    return RecordedSession(config, model, injected, client_requests_in(trace.actions), client)


def client_requests_in(actions: Iterable[Action]) -> tuple[Call, ...]:
    """Return the client requests among ``actions``."""
    return tuple(
        each for each in actions if isinstance(each, Call) and each.client != SYSTEM_CLIENT_NAME
    )


def describe_divergence(before: Sequence[Call], now: Sequence[Call]) -> str:
    """Describe the first request of one client that differs between two runs, or return ""."""
    for number, (old, new) in enumerate(
        zip_longest(redact_calls(before), redact_calls(now)), start=1
    ):
        saved = _comparison_key(old)
        sent = _comparison_key(new)
        if saved != sent and not may_stand_for(repr(saved), repr(sent)):
            labels = [f"{each.method} {each.path}" if each else "nothing" for each in (old, new)]
            if labels[0] == labels[1]:
                return f"request {number} ({labels[0]}) has a different body than in the recording"
            return f"request {number} is {labels[1]}, but the recording has {labels[0]}"
    return ""


def divergences_by_client(before: Sequence[Call], now: Sequence[Call]) -> Iterator[str]:
    """Yield the first divergence of each client, ignoring how different clients interleave."""
    for client in dict.fromkeys(each.client for each in (*before, *now)):
        sides = ([each for each in calls if each.client == client] for calls in (before, now))
        divergence = describe_divergence(*sides)
        if divergence:
            yield f"{client} is not deterministic: {divergence}"


def _comparison_key(call: Call | None) -> tuple[object, ...]:
    if call is None:
        return ()
    body = parse_json_object(call.body) or call.body  # a saved one may have been reformatted
    return call.method, call.path, call.content_type, map_passwords(body, lambda e: REDACTED)
