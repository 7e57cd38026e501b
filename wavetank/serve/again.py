"""A recorded session once more, with its clients: the same goes wrong, and they are compared.

Rules of this file: a trace has what went wrong among what it was made by, as JSON. The actions
alone decide the states, as in any trace; that list is for clients.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import zip_longest
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.model.api.json_text import json_value
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.world import Action
from wavetank.serve.fate import Oddity
from wavetank.support.errors import BadInput
from wavetank.traces.trace_file import read_trace

WORLDS = {"served": "kube", "served-full": "full"}
"""The worlds of ``serving``, by the layers of their sessions."""


@frozen
class Before:
    """A session as it was recorded.

    ``config`` and ``world``: its cluster, as for ``serving``. ``oddities``: what went wrong.
    ``requests``: what its clients have sent.
    """

    config: KubeConfig
    world: str
    oddities: tuple[Oddity, ...]
    requests: tuple[Call, ...]


def read_session(path: Path) -> Before:
    """A recorded session. Raises ``BadInput`` for a trace that is none."""
    trace = read_trace(path)
    world = WORLDS.get(trace.layer)
    if world is None:
        raise BadInput(f"{path}: a trace of the layer {trace.layer}; expected a recorded session")
    config = trace.config.kube if world == "full" else trace.config
    try:
        told: Any = json_value(trace.made_by.get("faults", "[]"))
        oddities = tuple(Oddity(**each) for each in told)
    except (TypeError, ValueError):
        raise BadInput(f"{path}: made_by.faults: expected a list of what went wrong") from None
    return Before(config, world, oddities, requests_of(trace.actions))


def requests_of(actions: Iterable[Action]) -> tuple[Call, ...]:
    """What clients have sent."""
    return tuple(each for each in actions if isinstance(each, Call))


def parting(before: Sequence[Call], now: Sequence[Call]) -> str:
    """The first request of a client's that is not the same, "" if there is none."""
    for number, (one, two) in enumerate(zip_longest(before, now), start=1):
        if _sent(one) != _sent(two):
            said = [f"{each.method} {each.path}" if each else "nothing" for each in (one, two)]
            if said[0] == said[1]:
                return f"at request {number}, {said[0]}, it sends another body"
            return f"at request {number} it sends {said[1]}, there it was {said[0]}"
    return ""


def partings(before: Sequence[Call], now: Sequence[Call]) -> Iterator[str]:
    """The same for each of the clients, whose requests may come before or after each other's."""
    for client in dict.fromkeys(each.client for each in (*before, *now)):
        sides = ([each for each in calls if each.client == client] for calls in (before, now))
        found = parting(*sides)
        if found:
            yield f"{client} is not deterministic: {found}"


def _sent(call: Call | None) -> tuple[str, ...]:
    return () if call is None else (call.method, call.path, call.content_type, call.body)
