"""Recorded requests to a real API server, with its answers: JSON lines, plain or gzipped.

A line is a sequence: ``id`` and ``steps``, each with ``request`` (method, path, params, body,
contentType) and ``response`` (code, body; events for the method WATCH). In sequences that nobody
has recorded, ``source`` says where the answers are from, and the method COMPACT makes etcd forget
all but the newest, and the API server start again. The method OTHERS says up to which
resourceVersion controllers within the real server have written.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from attrs import frozen

from wavetank.conform.json_lines import json_lines
from wavetank.model.apiserver.admission.config import plugins
from wavetank.support.errors import BadInput, shown

OTHERS = "OTHERS"
SECOND = "SECOND"
"""The method of a step in which the server's clock comes to another second."""
TEXT = "$text"
"""The one key of a body that is sent as it is written there."""


def text_of_body(body: Any) -> str:
    """What is sent for the body of a step."""
    if isinstance(body, dict) and TEXT in body:
        return str(body[TEXT])
    return "" if body is None else json.dumps(body, separators=(",", ":"))


COMPACT, HOLD, RELEASE, LAG, FOLLOW, TYPED = "COMPACT", "HOLD", "RELEASE", "LAG", "FOLLOW", "TYPED"
"""More methods of steps that are no requests. At HOLD the request after the next RELEASE begins,
and waits before it writes a key with the step's path in it. From LAG to FOLLOW the server's caches
hear nothing. From TYPED on requests are also asked as the model's controllers ask."""
OPEN = "OPEN"
"""The method of a watch that stays open to the end; its events have whole objects."""


@frozen
class Step:
    """A request and its answer: ``method``, ``path``, ``params``, ``body`` (None: without one),
    ``content_type``; then ``code``, ``answer`` and, for a watch, ``events``; ``warnings``: what
    they were about, None where that was not recorded; ``verbatim``: its message counts too;
    ``differs``: the model is known to answer otherwise."""

    method: str
    path: str
    params: dict[str, str]
    body: Any
    content_type: str
    code: int
    answer: Any
    events: tuple[Any, ...]
    warnings: list[str] | None = None
    verbatim: bool = False
    differs: bool = False


def warned_of(header: str) -> list[str]:
    """What the warnings of an answer are about: of each the field, without the words for people."""
    return sorted(each.partition(":")[0].strip('", ') for each in header.split('299 - "')[1:])


@frozen
class Sequence:
    """What was asked of a new namespace, one after the other.

    ``name``: of the sequence. ``line``: where it stands in the file. ``steps``: in order.
    ``release``: of the server, where ``--record`` has made it; nobody else has written there.
    ``plugins``: of admission, as far as it had others than by default.
    """

    name: str
    line: int
    steps: tuple[Step, ...]
    release: str = ""
    plugins: str = ""


def read_recording(path: Path) -> Iterator[Sequence]:
    """The sequences of a file. Raises :class:`BadInput` with the line that is none."""
    for number, data in json_lines(path, "one recorded sequence"):
        yield sequence_of(data, f"{path}:{number}", number)


def sequence_of(data: Any, at: str = "", number: int = 1) -> Sequence:
    """A line of a recording. Raises :class:`BadInput`, which says that it is ``at``."""
    if not isinstance(data, dict) or not isinstance(data.get("steps"), list):
        raise BadInput(f"{at}: expected an object with id and steps")
    steps = tuple(_step(step, f"{at}: steps[{place}]") for place, step in enumerate(data["steps"]))
    name, release = str(data.get("id", number)), str(data.get("release", ""))
    plugins_in(said := str(data.get("plugins", "")), at)
    return Sequence(name, number, steps, release, said)


def plugins_in(said: str, at: str = "") -> tuple[str, ...]:
    """The admission plugins by ``+ServiceAccount -Priority``. Raises :class:`BadInput`."""
    on = [word.removeprefix("+") for word in said.split() if word[0] != "-"]
    try:
        return plugins(on, [word[1:] for word in said.split() if word[0] == "-"])
    except ValueError as error:
        raise BadInput(f"{at}: {error}") from None


def _step(data: Any, at: str) -> Step:
    request = data.get("request") if isinstance(data, dict) else None
    response = data.get("response") if isinstance(data, dict) else None
    if not isinstance(request, dict) or not isinstance(response, dict):
        raise BadInput(f"{at}: expected an object with request and response")
    method, path, code = request.get("method"), request.get("path"), response.get("code")
    if not isinstance(method, str) or not isinstance(path, str) or not isinstance(code, int):
        found = shown([method, path, code])
        raise BadInput(f"{at}: expected a method, a path and a code, found {found}")
    params = request.get("params") or {}
    events = response.get("events") or []
    if not isinstance(params, dict) or not isinstance(events, list):
        raise BadInput(f"{at}: expected params as an object, and events as a list")
    return Step(
        method,
        path,
        {str(key): str(value) for key, value in params.items()},
        request.get("body"),
        str(request.get("contentType") or "application/json"),
        code,
        response.get("body"),
        tuple(events),
        response.get("warnings"),
        response.get("verbatim") is True,
        response.get("differs") is True,
    )
