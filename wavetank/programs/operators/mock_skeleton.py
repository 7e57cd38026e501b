"""Writes the skeleton of a file of mocks, for the calls of an operator that got no answer."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager

from wavetank.core.errors import BadInput
from wavetank.programs.operators.mocks import EXEC, HTTP

_HOST = r"(?P<name>[\w.-]+)(?::(?P<port>\d+))?"
_MOCK_BY_ATTEMPT = {
    re.compile(rf"(?:connect to|resolve|call [A-Z]+) {_HOST}(/.*)?"): HTTP,
    re.compile(r"use the subresource exec of pods/(?P<name>[\w.-]+)"): EXEC,
    re.compile(r"run `.*` in Pod [\w-]+/(?P<name>[\w.-]+)", re.DOTALL): EXEC,
}
_OTHER_PROTOCOL_PORTS = ("22", "1433", "3306", "5432", "5672", "6379", "9042", "9092", "27017")
"""SSH, databases and message brokers, which no HTTP mock can stand in for."""
_FUNCTION_BY_MOCK = {
    HTTP: """
    # request has method, path, query and json(). Keep the service's records in state.
    return 200, {}""",
    EXEC: """
    # request has pod, container, command and stdin.
    return 0, \"\"""",
}


def mock_skeleton(attempts: Iterable[str]) -> str:
    """Return a Python file that answers the attempts, or "" if no mock could answer any."""
    targets: dict[tuple[str, str], None] = {}
    for attempt in attempts:
        for pattern, mock in _MOCK_BY_ATTEMPT.items():
            found = pattern.fullmatch(attempt)
            if found and mock == EXEC:  # also the pod's siblings
                targets[mock, re.sub(r"(-[a-z\d]{8,10})?-(\d+|\w{5})$", "-*", found["name"])] = None
            elif found and found["port"] not in _OTHER_PROTOCOL_PORTS:
                is_local = found["name"] in ("localhost", "127.0.0.1")
                port = f":{found['port'] or '*'}" if is_local else ""
                targets[mock, found["name"] + port] = None
    functions = "".join(
        f"\n\n\n@{mock}({json.dumps(target)})\n"
        f"def answer_{re.sub(r'[^a-z0-9]+', '_', target.lower()).strip('_')}(request, state):"
        f"{_FUNCTION_BY_MOCK[mock]}"
        for mock, target in targets
    )
    return functions and (
        "# Save this as mocks.py, fill in the responses, and add --with mocks.py\n"
        f"from wavetank import {', '.join(sorted({mock for mock, _ in targets}))}{functions}"
    )


@contextmanager
def noting_mock_skeleton(attempts: Collection[str]) -> Iterator[None]:
    """Give a ``BadInput`` from the block the skeleton for the attempts by then, as its note."""
    try:
        yield
    except BadInput as error:
        if not hasattr(error, "__notes__") and (skeleton := mock_skeleton(attempts)):
            error.add_note(skeleton)
        raise
